package kademlia

import (
	"bufio"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	pb "github.com/libp2p/go-libp2p-kad-dht/pb"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/test"
	mh "github.com/multiformats/go-multihash"
)

func TestRefillWaitsWhileServerMakesProgress(t *testing.T) {
	for _, c := range []struct {
		server    string
		perRecord time.Duration
		wantAll   bool
	}{{"busy", refillWait / confirmEvery / 2, true}, {"stuck", 100 * refillWait, false}} {
		synctest.Test(t, func(t *testing.T) {
			ours, theirs := net.Pipe()
			stored := make(chan int)
			go func() { stored <- storeSlowly(theirs, c.perRecord) }()
			keys := slices.Repeat([]mh.Multihash{[]byte("key")}, refillBatch)
			err := sendWhileConfirmed(t.Context(), ours, func() { ours.Close() }, peer.AddrInfo{ID: test.RandPeerIDFatal(t)}, keys)
			if count := <-stored; (err == nil) != c.wantAll || (count == len(keys)) != c.wantAll {
				t.Errorf("a %s server has stored %d of %d records: %v", c.server, count, len(keys), err)
			}
		})
	}
}

// storeSlowly answers pings and counts records until conn fails.
func storeSlowly(conn net.Conn, perRecord time.Duration) (stored int) {
	in, out := bufio.NewReader(conn), bufio.NewWriter(conn)
	for {
		m, err := readKadMessage(in)
		switch {
		case err != nil:
			return stored
		case m.GetType() != pb.Message_PING:
			time.Sleep(perRecord)
			stored++
		case writeKadMessage(out, m) != nil || out.Flush() != nil:
			return stored
		}
	}
}
