package pace

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// One peer with eight streams and one with a single stream transfer as much as they can for 5 s on a fake
// clock. They are first two flows and then two members of one flow.
func TestPacerSharesFairly(t *testing.T) {
	t.Run("flows", func(t *testing.T) { sharesFairly(t, func(who string) (flow, member string) { return who, "" }) })
	t.Run("members", func(t *testing.T) { sharesFairly(t, func(who string) (flow, member string) { return "network", who }) })
}

func sharesFairly(t *testing.T, of func(who string) (flow, member string)) {
	synctest.Test(t, func(t *testing.T) {
		const rate = 1_000_000
		l := &Pacer{}
		l.SetRate(rate)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		var mu sync.Mutex
		moved := map[string]int{}
		var streams sync.WaitGroup
		for i := range 9 {
			who := "many"
			if i == 8 {
				who = "one"
			}
			streams.Go(func() {
				for ctx.Err() == nil {
					n := l.Piece()
					flow, member := of(who)
					l.Wait(ctx.Done(), flow, member, n)
					mu.Lock()
					moved[who] += n
					mu.Unlock()
				}
			})
		}
		streams.Wait()
		for who, n := range moved {
			if part := float64(n) / (5 * rate); part < 0.49 || part > 0.54 {
				t.Errorf("%s moved %.3f of what the rate allows, want a half", who, part)
			}
		}
		if len(l.turns) > 0 {
			t.Errorf("%d turns are left over", len(l.turns))
		}
	})
}
