package mainline

import (
	"net"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestKnockPassesTheOwnRoutersAndNoMore(t *testing.T) {
	for routers, want := range [][]int{{5, 2}, {2}, {3}, {4}} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			host, guest := w.addHome(1, ""), w.addHome(2, "")
			guest.depth = routers
			host.attend(t.Context(), true, "")
			guest.attend(t.Context(), false, "")
			time.Sleep(2 * time.Minute)
			w.mu.Lock()
			defer w.mu.Unlock()
			if got := slices.Compact(guest.knocks); !slices.Equal(got, want) {
				t.Errorf("behind %d routers, knocks have the TTLs %d, want %d", routers, got, want)
			}
		})
	}
}

// lossyHome misses the first refusal.
type lossyHome struct {
	*home
	hasMissed bool
}

func (h *lossyHome) reaches(closed netip.AddrPort, ttl int) bool {
	reaches := h.home.reaches(closed, ttl)
	hadMissed := h.hasMissed
	h.hasMissed = hadMissed || reaches
	return reaches && hadMissed
}

func TestLostRefusalAddsNoRouter(t *testing.T) {
	h := newWorld(t).addHome(1, "")
	h.depth = 2
	h.cfg.Sockets = &lossyHome{home: h}
	if got := h.countRouters(h.outside.Addr()); got != 2 {
		t.Errorf("countRouters = %d, want 2", got)
	}
}

func TestSocketNoticesARefusal(t *testing.T) {
	listener, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	listener.Close()
	var ss Sockets
	port := listener.Addr().(*net.TCPAddr).AddrPort()
	for range 100 { // on a busy machine, the wait may be over before it has begun
		if ss.reaches(port, 1) {
			return
		}
	}
	t.Error("this machine seems not to refuse a dial of a closed port")
}
