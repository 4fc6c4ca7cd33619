package mainline

import (
	"net"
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

func TestSocketNoticesARefusal(t *testing.T) {
	conn, err := net.ListenPacket("udp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var ss Sockets
	port := toAddrPort(conn.LocalAddr())
	if ss.reaches(port, 1) {
		t.Error("silence counts as a refusal")
	}
	conn.Close()
	for range 100 { // on a busy machine, the wait may be over before it has begun
		if ss.reaches(port, 1) {
			return
		}
	}
	t.Error("this machine seems not to refuse a packet for a closed port")
}
