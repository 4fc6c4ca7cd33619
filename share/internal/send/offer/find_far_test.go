package offer

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/node/nodetest"
)

const (
	// farMax is the time from typing a code until the text of the offer is here, in 95 of 100 cases.
	farMax = 10 * time.Second
	// relayAfter is when a peer in a home network usually has the address of a relay.
	relayAfter = 4 * time.Second
	// farSettle is a time after which kad-dht's SweepingProvider can be closed on the clock of synctest.
	farSettle = 3 * time.Minute
)

// startFar runs a peer in a simulated IPFS network until stop is called. The peer must then be closed.
func startFar(t *testing.T, net *nodetest.SimulatedIPFS) (d *Desk, stop, close func()) {
	h := net.Join(relayAfter)
	n, err := node.New(t.Context(), node.Config{Host: h, IPFS: true, IPFSPeers: net.Entries(), NoMulticast: true})
	if err != nil {
		t.Fatal(err)
	}
	d = openDesk(t, n)
	d.Serve()
	ctx, cancel := context.WithCancel(t.Context())
	var runs sync.WaitGroup
	runs.Go(func() { n.Run(ctx) })
	runs.Go(func() { d.Run(ctx) })
	stop = func() {
		cancel()
		runs.Wait()
	}
	return d, stop, func() {
		n.Close()
		h.Close()
	}
}

// sendFar sends a text with new peers several times, and returns how long each receiver has waited. The sender starts
// when its code appears, and the receiver when the code is typed after the given delay.
func sendFar(t *testing.T, net *nodetest.SimulatedIPFS, count int, delay time.Duration) []time.Duration {
	took := make([]time.Duration, count)
	var stops, closes []func()
	var pairs sync.WaitGroup
	for i := range count {
		ann, stopAnn, closeAnn := startFar(t, net)
		_, code := makeOffer(t, ann)
		time.Sleep(delay)
		begun := time.Now()
		bob, stopBob, closeBob := startFar(t, net)
		stops = append(stops, stopAnn, stopBob)
		closes = append(closes, closeAnn, closeBob)
		pairs.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if o, err := bob.Find(ctx, code, nil, SearchNews{}); err != nil || o.Text != "hello" {
				t.Errorf("Find = %+v, %v", o, err)
			}
			took[i] = time.Since(begun)
		})
	}
	pairs.Wait()
	time.Sleep(farSettle)
	for _, stop := range stops {
		stop()
	}
	time.Sleep(time.Minute) // libp2p's mock network leaks a stream that is opened while its connection closes
	for _, close := range closes {
		close()
	}
	return took
}

func TestCodeWorksInALargeNetwork(t *testing.T) {
	testset.Simulation(t, "simulates 150 servers")
	checkFar(t, testset.Count(0, 150, 2000), testset.Count(1, 1, 20), 5)
}

func TestCodeWorksInASmallNetwork(t *testing.T) {
	testset.Slow(t)
	checkFar(t, 30, 1, 1)
}

// checkFar lets pairs of peers send a text in each of several random networks. All peers of a network run until its end, so
// many pairs in one network would take much longer.
func checkFar(t *testing.T, servers, networks, pairs int) {
	for _, delay := range []time.Duration{2 * time.Second, time.Minute} {
		var took []time.Duration
		for seed := range networks {
			synctest.Test(t, func(t *testing.T) {
				net := nodetest.SimulateIPFS(t, servers, uint64(seed+1))
				defer net.Close()
				took = append(took, sendFar(t, net, pairs, delay)...)
			})
		}
		slices.Sort(took)
		count := len(took)
		most := took[max(0, count*95/100-1)] // rounded down, because even a few codes may include one of the slow 5 %
		t.Logf("%d codes typed %s after they appeared: median %s, 95 %% within %s, slowest %s", count, delay, took[count/2], most, took[count-1])
		if most > farMax {
			t.Errorf("95 of 100 receivers have waited up to %s, want %s", most, farMax)
		}
	}
}
