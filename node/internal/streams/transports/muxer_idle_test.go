package transports

import (
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
)

type countingConn struct {
	net.Conn
	writes *atomic.Int64
}

func (c countingConn) Write(b []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(b)
}

// An idle connection must cost little, because a member of the DHT has more than a hundred. Each ping and each answer is
// one write.
func TestIdleConnectionsRarelyPing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const hours = 2
		var writes atomic.Int64
		ours, theirs := net.Pipe()
		for isServer, c := range map[bool]net.Conn{false: ours, true: theirs} {
			muxed, err := NewMuxer().NewConn(countingConn{c, &writes}, isServer, &network.NullScope{})
			if err != nil {
				t.Fatal(err)
			}
			defer muxed.Close()
		}
		time.Sleep(hours * time.Hour) // fake
		pings := float64(writes.Load()) / 2 / hours
		if most := float64(time.Hour/pingEvery + time.Hour/acceptedPingEvery); pings < 1 || pings > most+1 {
			t.Errorf("%.0f pings an hour, want at most %.0f", pings, most)
		}
	})
}
