package mainline

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
)

func TestBothSidesLearnOfAFailedAttempt(t *testing.T) {
	for name, c := range map[string]struct {
		guestHome    int
		connectAfter time.Duration
		want         int
	}{
		"no dial succeeds":          {2, time.Hour, 2},
		"one router":                {1, time.Hour, 2},
		"the guest's dial succeeds": {2, hostTurn + 3*time.Second, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			began := time.Now()
			failures := make(chan Failure, 10)
			for i, h := range []*home{w.addHome(1, ""), w.addHome(c.guestHome, "")} {
				go h.Meet(t.Context(), Meeting{Secret: []byte("secret"), Self: h.self, IsHost: i == 0, EagerFor: time.Minute,
					Addrs:       func() []ma.Multiaddr { return nil },
					IsConnected: func(peer.ID) bool { return time.Since(began) > c.connectAfter },
					Reach:       func(context.Context, Card) {},
					Failed:      func(f Failure) { failures <- f }})
			}
			time.Sleep(45 * time.Second)
			if len(failures) != c.want {
				t.Errorf("%s: %d failures, want %d", name, len(failures), c.want)
			}
			for len(failures) > 0 {
				if f := <-failures; f.HasSameAddress != (c.guestHome == 1) {
					t.Errorf("%s: %+v", name, f)
				}
			}
		})
	}
}
