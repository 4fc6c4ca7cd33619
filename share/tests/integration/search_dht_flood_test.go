package integration

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/node/nodetest"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/lookup/search"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
	"golang.org/x/sync/errgroup"
)

// TestFloodFromOneNetworkDoesNotHideWhatOthersShare: 40 nodes in one /24 announce two words and their pair,
// and answer each search for it with 64 of 500 fake results each, all signed correctly. 10 nodes in other
// networks have one real match each. It runs alone, because searches beside it would miss their timeouts.
func TestFloodFromOneNetworkDoesNotHideWhatOthersShare(t *testing.T) {
	testset.Long(t, "simulates a flood, which takes eight seconds of processor time")
	if testing.Short() {
		t.Skip("52 nodes")
	}
	const hostile, honest, fakes = 40, 10, 500
	addrs := []string{"10.0.0.1"}
	for i := range hostile {
		addrs = append(addrs, fmt.Sprintf("10.66.6.%d", i+1))
	}
	for i := range honest + 1 {
		addrs = append(addrs, fmt.Sprintf("10.%d.1.1", 100+i))
	}
	nodes := nodetest.NewAt(t, addrs...)
	var libs []*share.Library
	var runs []func(context.Context) error
	for _, n := range nodes[1+hostile:] {
		lib, err := share.Open(n, share.Config{Dir: t.TempDir()})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := lib.Close(); err != nil {
				t.Error(err)
			}
		})
		libs = append(libs, lib)
		runs = append(runs, lib.Run)
	}
	for i := 1; i <= hostile; i++ {
		floodSearches(t, nodes[i], fakes)
	}
	good := map[content.ID]bool{}
	for i := range honest {
		path := sharetest.WriteFile(t, t.TempDir(), fmt.Sprintf("report of honest node %d.pdf", i), fmt.Sprint("honest", i))
		good[librarytest.Add(t, libs[i], path, share.AddOptions{}).ID] = true
	}
	stop := nodetest.Run(t, nodes, runs...)
	defer stop()
	var g errgroup.Group
	g.SetLimit(8)
	for i, n := range nodes[1 : len(nodes)-1] {
		keys := []multihash.Multihash{names.WordKey("report"), names.WordKey("pdf")}
		if i < hostile { // honest nodes have more names than are announced in pairs
			keys = append(keys, names.PairOf("report", "pdf").Key())
		}
		for _, k := range keys {
			g.Go(func() error {
				_, err := n.Provide(t.Context(), k, node.ReachAll)
				return err
			})
		}
	}
	if err := g.Wait(); err != nil {
		t.Fatal(err)
	}
	asker := libs[len(libs)-1]
	for _, query := range []string{"report", "report pdf"} {
		r, err := asker.Search(t.Context(), peertest.ParseQuery(t, query), share.SearchOptions{})
		if err != nil {
			t.Fatal(err)
		}
		first := slices.IndexFunc(r.Hits, func(h share.Hit) bool { return good[h.ID] })
		asked := 0
		for _, h := range r.Hits {
			if good[h.ID] {
				asked++
			}
		}
		t.Logf("%s: %d contents of %d peers, %d of 10 honest ones, the first as number %d; %d messages; %q",
			query, len(r.Hits), r.Asked, asked, first+1, r.Messages, r.Partial)
		if first < 0 || first > 2 {
			t.Errorf("%s: the first honest result is number %d of %d, want among the first three", query, first+1, len(r.Hits))
		}
		if want := min(honest, search.OthersMax); asked < want || (query == "report" && asked < honest) {
			t.Errorf("%s: %d of %d honest nodes were asked, want at least %d", query, asked, honest, want)
		}
		if r.Messages > search.MessagesMax || len(r.Partial) == 0 {
			t.Errorf("%s: %d messages, partial %q; want at most %d, and to be told that not all were asked", query, r.Messages, r.Partial, search.MessagesMax)
		}
	}
}

// floodSearches lets n answer each search with 64 of its fake results.
func floodSearches(t *testing.T, n *node.Node, fakes int) {
	t.Helper()
	fake := func(i int) (wire.MetaAnswer, error) {
		id := content.Root([]byte(fmt.Sprint(n.ID(), i)))
		m := manifest.New(report.Share{Name: names.Name(fmt.Sprintf("report %d.pdf", i)), ID: id, Kind: names.KindFile, Size: 1000}, n.ID(), 0, time.Now())
		e, err := manifest.Sign(m, n.Key())
		return wire.MetaAnswer{Manifest: e.Encode()}, err
	}
	n.Handle(wire.MetaProtocol, node.HandlerConfig{PerPeer: 8}, func(_ context.Context, s network.Stream) error {
		if _, err := wire.ReadLine(wire.NewLineReader(s)); err != nil {
			return err
		}
		for _, i := range rand.Perm(fakes)[:wire.MetaManifestsMax] {
			line, err := fake(i)
			if err = errors.Join(err, wire.WriteLine(s, line)); err != nil {
				return err
			}
		}
		return wire.WriteLine(s, wire.MetaAnswer{End: true})
	})
}
