package integration

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/shares/serve"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
)

// A peer opens streams as fast as it can, requests 16 MiB on each, reads nothing, and keeps 200 of them open.
func TestServerIsBoundedByTheStreamsOfOnePeer(t *testing.T) {
	testset.Long(t, "opens 10,000 streams")
	if testing.Short() {
		t.Skip("10,000 streams are opened")
	}
	b := startBesieged(t)
	b.mustServe(t) // so that the memory of a first download does not count as growth
	before := heapInUse()
	junk := wire.DataRequest{Kind: wire.FrameSpan, ID: b.id, Count: wire.SpanCountMax}.Append(nil, 1)
	var kept []network.Stream
	defer func() {
		for _, s := range kept {
			s.Reset()
		}
	}()
	for range 10_000 {
		s, err := b.raw.Open(t.Context(), b.ID(), wire.DataProtocol, node.OpenOptions{})
		if err != nil {
			continue // it was refused
		}
		kept = append(kept, s)
		s.SetWriteDeadline(time.Now().Add(20 * time.Second))
		s.Write(junk)
		if len(kept) > 200 { // more than the limit, so the oldest are reset by now
			kept[0].Reset()
			kept = kept[1:]
		}
	}
	if grown := heapInUse() - before; grown > 64<<20 {
		t.Errorf("the heap has grown by %d MiB", grown>>20)
	}
	b.mustServe(t)
	b.mustEndClean(t)
}

func TestServerLimitsTheBulkConnectionsOfOnePeer(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	b := startBesieged(t)
	info := wire.DataRequest{Kind: wire.FrameInfo, ID: b.id}.Append(nil, 0)
	ask := func(s node.Stream) error {
		if err := s.SetReadDeadline(time.Now().Add(20 * time.Second)); err != nil {
			return err
		}
		if _, err := s.Write(info); err != nil {
			return err
		}
		_, _, err := wire.ReadFrame(s, make([]byte, wire.AnswerMax))
		return err
	}
	var open []node.Stream
	for range serve.BulkConnsMax + 3 {
		s, err := b.raw.OpenBulk(t.Context(), b.ID(), wire.DataProtocol)
		if err != nil {
			continue
		}
		t.Cleanup(func() { s.Reset() })
		if ask(s) == nil {
			open = append(open, s)
		}
	}
	// On a slow machine, the first connections are idle when the last ones are opened, and are closed for them.
	served := 0
	for _, s := range open {
		if ask(s) == nil {
			served++
		}
	}
	if served != serve.BulkConnsMax {
		t.Errorf("%d bulk connections of one peer are served, want %d", served, serve.BulkConnsMax)
	}
	b.mustServe(t)
	b.mustEndClean(t)
}

// An unknown peer requests lists in a loop, on all streams that it may open. It gets answers, and other peers
// are served meanwhile.
func TestServerLivesThroughAFloodOfLists(t *testing.T) {
	testset.Long(t, "floods a peer with requests")
	b := startBesieged(t)
	for _, name := range []string{"a", "b", "c"} {
		b.Add(t, b.Write(t, name, []byte(name)), share.AddOptions{})
	}
	var wg sync.WaitGroup
	for range serve.MetaStreamsMax {
		s := b.open(t, wire.MetaProtocol)
		wg.Go(func() {
			for range 25 {
				end, err := manifest.Read(s, wire.MetaRequest{Op: wire.OpList}, func(report.Manifest, node.Envelope, *report.Scope) error { return nil })
				if (err != nil && !strings.Contains(err.Error(), "busy")) || (err == nil && end.Total != 4) {
					t.Errorf("answered %+v, %v", end, err)
					return
				}
			}
		})
	}
	b.mustServe(t)
	wg.Wait()
	b.mustEndClean(t)
}
