package retry

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestAttemptsPauseAsPlanned(t *testing.T) {
	const s = time.Second
	for why, c := range map[string]struct {
		plan    Plan
		change  func(*Attempt)
		restart time.Duration // when the channel is closed; 0: never
		want    []time.Duration
	}{
		"pauses double up to Max": {plan: Plan{Min: s, Max: 5 * s}, want: []time.Duration{0, s, 3 * s, 7 * s, 12 * s, 17 * s}},
		"three equal tries":       {plan: Plan{Min: s, Tries: 3}, want: []time.Duration{0, s, 2 * s}},
		"a restart":               {plan: Plan{Min: 2 * s, Max: time.Hour}, restart: 9 * s, want: []time.Duration{0, 2 * s, 6 * s, 9 * s, 11 * s, 15 * s}},
		"the body sets pauses": {plan: Plan{Min: s, Max: time.Hour}, want: []time.Duration{0, s, 11 * s, 12 * s, 14 * s, 18 * s},
			change: func(a *Attempt) {
				if a.Number == 2 {
					a.Pause = 10 * s
					a.Next = s
				}
			}},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 20*s)
			defer cancel()
			begun := time.Now()
			moved := make(chan struct{})
			if c.restart > 0 {
				time.AfterFunc(c.restart, func() { close(moved) })
			}
			never := func() <-chan struct{} { return nil }
			next := func() <-chan struct{} {
				if time.Since(begun) < c.restart {
					return moved
				}
				return nil
			}
			var got []time.Duration
			for a := range Attempts(ctx, c.plan, never, next) {
				got = append(got, time.Since(begun))
				if c.change != nil {
					c.change(a)
				}
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("%s: attempts after %v, want %v", why, got, c.want)
			}
		})
	}
}

func TestJitterShortensPausesByUpToAHalf(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pauses []time.Duration
		last := time.Now()
		for range Attempts(t.Context(), Plan{Min: time.Second, Tries: 100, Jitter: true}) {
			pauses = append(pauses, time.Since(last))
			last = time.Now()
		}
		if least, most := slices.Min(pauses[1:]), slices.Max(pauses); least < time.Second/2 || most > time.Second || least == most {
			t.Errorf("the pauses last from %s to %s", least, most)
		}
	})
}

// Callers return the error of the last attempt, so there must be one.
func TestFirstAttemptIsMadeAfterTheEnd(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if n := len(slices.Collect(Attempts(ctx, Plan{}))); n != 1 {
		t.Errorf("%d attempts, want 1", n)
	}
}

func TestOnChangeMissesNoChangeDuringATurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		changed := make(chan struct{})
		turns := 0
		for range OnChange(ctx, func() <-chan struct{} { return changed }) {
			turns++
			if turns < 3 {
				close(changed)
				changed = make(chan struct{})
			}
		}
		if turns != 3 || ctx.Err() == nil {
			t.Errorf("%d turns, and the context has the error %v; want 3 turns, and an end with the context", turns, ctx.Err())
		}
	})
}
