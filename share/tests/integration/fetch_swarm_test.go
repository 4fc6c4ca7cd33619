package integration

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// getTogether lets a peer for each of the download limits get a folder at once. The sharer is the first in the result.
func getTogether(t *testing.T, limits ...int64) (peers []*librarytest.Peer, folderBytes float64) {
	sharer := startPeer(t)
	sizes := append(slices.Repeat([]int{3 * kib, 60 * kib, 200 * kib}, 30), 600*kib, mib, 3*mib)
	for i, size := range sizes {
		sharer.Write(t, fmt.Sprint("album/", i), sharetest.Bytes(size, fmt.Sprint(i)))
	}
	s := sharer.Add(t, filepath.Join(sharer.Folder, "album"), share.AddOptions{})
	sharer.Lib.SetLimits(mib, 0)
	peers = append(peers, sharer)
	for _, limit := range limits {
		p := startPeer(t)
		p.Lib.SetLimits(0, limit)
		for _, other := range peers { // there is no DHT in which to find them
			must(t, p.Connect(t.Context(), other.AddrInfo()))
		}
		peers = append(peers, p)
	}
	ended := make(chan error, len(limits))
	for _, p := range peers[1:] {
		go func() {
			options := share.GetOptions{Dir: p.Folder, Peers: []peer.AddrInfo{sharer.AddrInfo()}}
			_, err := p.Lib.Get(t.Context(), names.What{Name: s.Name, Publisher: sharer.ID()}, options)
			ended <- err
		}()
	}
	for range limits {
		must(t, <-ended)
	}
	return peers, float64(s.Size)
}

func TestSwarmSparesTheSharer(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	peertest.Simulate(t, func(t *testing.T) {
		peers, size := getTogether(t, 0, 0, 0, 0)
		stats, err := peers[0].Lib.Stats()
		must(t, err)
		copies := float64(stats.Sent) / size
		t.Logf("the sharer has sent %.2f copies", copies)
		if copies > 1.25 {
			t.Error("want at most 1.25")
		}
	})
}

func TestSwarmDoesNotWasteALowDownloadLimit(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	peertest.Simulate(t, func(t *testing.T) {
		peers, size := getTogether(t, 32*kib, 0, 0, 0)
		stats, err := peers[1].Lib.Stats()
		must(t, err)
		copies := float64(stats.Received) / size
		t.Logf("the slow peer has received %.2f copies", copies)
		if copies > 1.2 {
			t.Error("want at most 1.2")
		}
	})
}

// adviser returns the answer of a guide to a report, or nil.
type adviser func(report wire.SwarmMessage) []byte

func answerWants(kind wire.SwarmKind, holder wire.Holder) adviser {
	return func(m wire.SwarmMessage) []byte {
		if m.Kind != wire.SwarmWant {
			return nil
		}
		return wire.SwarmMessage{Kind: kind, Holder: holder, Key: m.Key}.Append(nil)
	}
}

// startGuide runs a source that introduces a peer as holder 1. It needs virtual time.
func startGuide(t *testing.T, source *peertest.Liar, holder peer.ID, advise adviser) *node.Node {
	lie := source.Lie
	source.Lie = func(l *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		if q.Kind == wire.FrameInfo {
			time.Sleep(time.Second) // so that the introduction comes first
		}
		return lie(l, tag, q)
	}
	guide := func(_ context.Context, s network.Stream) error {
		in := bufio.NewReader(s)
		if _, err := wire.ReadShareRef(in); err != nil {
			return err
		}
		advice := wire.SwarmMessage{Kind: wire.SwarmMeet, Holder: 1, Peer: holder}.Append(nil)
		for {
			if len(advice) > 0 {
				s.Write(advice) // if this fails, so does the read
			}
			batch, err := wire.ReadSwarmMessages(in)
			if err != nil {
				return err
			}
			advice = nil
			for _, m := range batch {
				advice = append(advice, advise(m)...)
			}
		}
	}
	return peertest.Start(t, nil, peertest.Handlers{wire.MetaProtocol: peertest.TellsPublic, wire.DataProtocol: source.Serve, wire.SwarmProtocol: guide})
}

func TestSwarmSurvivesLies(t *testing.T) {
	t.Parallel()
	data := sharetest.Bytes(4*content.GroupSize, "film")
	honest := peertest.NoLie
	askHolder := answerWants(wire.SwarmAsk, 1)
	for name, c := range map[string]struct {
		guide, holder func(*peertest.Liar, uint32, wire.DataRequest) []byte
		advise        adviser
		blamed        string
	}{
		"wrong data":     {honest, peertest.FlipIn(1, 0), askHolder, "holder"},
		"wrong size":     {peertest.TellSize(func(int64) int64 { return kib }), honest, askHolder, "guide"},
		"no advice":      {honest, honest, func(wire.SwarmMessage) []byte { return nil }, ""},
		"unknown holder": {honest, honest, answerWants(wire.SwarmAsk, 7), ""},
		"endless skips":  {honest, honest, answerWants(wire.SwarmSkip, 0), ""},
	} {
		t.Run(name, func(t *testing.T) {
			peertest.Simulate(t, func(t *testing.T) {
				held := peertest.NewLiar(t, data, c.holder)
				holder := peertest.Start(t, nil, peertest.Handlers{wire.MetaProtocol: peertest.TellsPublic, wire.DataProtocol: held.Serve})
				guide := startGuide(t, peertest.NewLiar(t, data, c.guide), holder.ID(), c.advise)
				getter := startPeer(t)
				must(t, getter.Connect(t.Context(), holder.AddrInfo()))
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
				defer cancel()
				what := names.What{ID: held.ID, Kind: names.KindFile, Name: "film"}
				got, err := getter.Lib.Get(ctx, what, share.GetOptions{Dir: getter.Folder, Peers: []peer.AddrInfo{guide.AddrInfo()}})
				if c.blamed == "guide" {
					peertest.WantCorrupt(t, err, guide.ID())
					got, err = getter.Lib.Get(ctx, what, share.GetOptions{Dir: getter.Folder, Peers: []peer.AddrInfo{holder.AddrInfo()}})
				}
				must(t, err)
				saved, err := os.ReadFile(got.Path)
				must(t, err)
				if !bytes.Equal(saved, data) {
					t.Error("the file is wrong")
				}
				var want []peer.ID
				if c.blamed == "holder" {
					want = append(want, holder.ID())
				}
				if !slices.Equal(got.Corrupt, want) {
					t.Errorf("%v are blamed, want %v", got.Corrupt, want)
				}
			})
		})
	}
}

func TestSwarmOfAPrivateDownloadHasNoStranger(t *testing.T) {
	t.Parallel()
	for _, isPrivate := range []bool{false, true} {
		peertest.Simulate(t, func(t *testing.T) {
			stranger, getter := startPeer(t), startPeer(t)
			var isAnswered atomic.Bool
			guide := startGuide(t, peertest.NewLiar(t, []byte("x"), peertest.NoLie), stranger.ID(), func(m wire.SwarmMessage) []byte {
				isAnswered.CompareAndSwap(false, m.Holder == 1)
				return nil
			})
			engine := fetch.NewEngine(getter.Node, func(peer.ID) bool { return false }, func(bool) fetch.Source { return nil })
			sources := engine.NewSourceSet(report.NewMeter(nil, report.PhaseFetching), fetch.SourceOptions{Private: isPrivate, SkipsOwnFiles: true})
			defer sources.Close()
			sources.JoinSwarm(t.Context(), wire.ShareRef{Folder: "folder"})
			sources.TryPeer(t.Context(), guide.AddrInfo())
			time.Sleep(10 * time.Second)
			isDialled := getter.Connected(stranger.ID()) // the simulated network needs no address
			if !isAnswered.Load() || isDialled == isPrivate {
				t.Errorf("private: %v, answered: %v, dialled: %v", isPrivate, isAnswered.Load(), isDialled)
			}
		})
	}
}
