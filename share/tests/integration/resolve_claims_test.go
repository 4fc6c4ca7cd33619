package integration

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/node/nodetest"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestGetByIDBelievesNoManifestOfAnotherContent: a provider of an ID sends the manifest of another content,
// which is a directory.
func TestGetByIDBelievesNoManifestOfAnotherContent(t *testing.T) {
	t.Parallel()
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	liar := peertest.NewLiar(t, []byte("a file"), peertest.NoLie)
	p := peertest.NewPublisher(t)
	m := p.Manifest("album", content.Root([]byte("another")), 6)
	m.Kind = names.KindDir
	host := peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: liar.Serve, wire.MetaProtocol: peertest.AnswerMeta(append(peertest.ManifestLine(p.Sign(t, m)), peertest.EndLine...))})
	got, err := getter.Get(t, liar.ID.String(), share.GetOptions{NoServe: true, Peers: []peer.AddrInfo{host.AddrInfo()}})
	if got.Name == "album" || (err == nil && got.Kind != names.KindFile) {
		t.Errorf("Get = %+v, %v: it took the manifest of another content", got, err)
	}
	if err == nil {
		sharetest.MustHold(t, got.Path, []byte("a file"))
	}
	if !slices.Equal(got.Corrupt, []peer.ID{host.ID()}) {
		t.Errorf("Corrupt = %v, want the liar %s (%v)", got.Corrupt, host.ID(), err)
	}
}

// TestWhatIsAskedForIsKeptOfALongAnswer: the requested content, or the requested publisher, is at the end of
// a neighbor's long answer.
func TestWhatIsAskedForIsKeptOfALongAnswer(t *testing.T) {
	t.Parallel()
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	var answer []byte
	last := peertest.NewPublisher(t)
	id := content.Root([]byte("the last"))
	for i := range wire.MetaManifestsMax - 1 {
		p := peertest.NewPublisher(t)
		answer = append(answer, peertest.ManifestLine(p.Sign(t, p.Manifest("x", content.Root([]byte{byte(i)}), 10)))...)
	}
	answer = append(answer, peertest.ManifestLine(last.Sign(t, last.Manifest("x", id, 10)))...)
	teller := peertest.Start(t, nil, peertest.Handlers{wire.MetaProtocol: peertest.AnswerMeta(append(answer, peertest.EndLine...))})
	for name, w := range map[string]names.What{
		"prefix":    {Name: "x", Prefix: id.Hex()[:8]},
		"publisher": {Name: "x", Publisher: last.ID},
	} {
		found, err := getter.Lib.Find(t.Context(), w, share.FindOptions{Peers: []peer.AddrInfo{teller.AddrInfo()}})
		if err != nil || len(found) != 1 || found[0].ID != id {
			t.Errorf("by %s: Find = %v, %v, want the one that was told last", name, found, err)
		}
	}
	if _, err := getter.Lib.TrustPeer(last.ID, "last"); err != nil {
		t.Fatal(err)
	}
	found, err := getter.Lib.Find(t.Context(), names.What{Name: "x"}, share.FindOptions{Peers: []peer.AddrInfo{teller.AddrInfo()}})
	if err != nil || len(found) != 1 || found[0].ID != id || found[0].Tier != report.TierFriends {
		t.Errorf("with a petname: Find = %v, %v, want the one of the publisher that has it", found, err)
	}
}

// TestAFloodedNameIsAskedOfSome: one name has more providers than are asked, each with another content; on a
// fake clock.
func TestAFloodedNameIsAskedOfSome(t *testing.T) {
	testset.Simulation(t, "runs seventy nodes")
	if testing.Short() {
		t.Skip("it runs seventy nodes")
	}
	flooders := report.AskedMax + testset.Count(0, 4, 20)
	dirs := make([]string, 3)
	for i := range dirs {
		dirs[i] = t.TempDir()
	}
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, flooders+3)
		ann := nodes[1]
		getter := nodes[2]
		rest := nodes[3:]
		asked := 0
		for i, n := range rest {
			p := peertest.NewPublisher(t)
			line := peertest.ManifestLine(p.Sign(t, p.Manifest("report.pdf", content.Root([]byte{byte(i), byte(i >> 8)}), 10)))
			n.Handle(wire.MetaProtocol, node.HandlerConfig{}, peertest.AnswerMeta(append(line, peertest.EndLine...)))
		}
		var libs []*share.Library
		for i, n := range []*node.Node{ann, getter} {
			l, err := share.Open(n, share.Config{Dir: dirs[i]})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { l.Close() })
			libs = append(libs, l)
		}
		var groups []share.Indexed
		libs[1].SetIndex(func(context.Context, string, names.Name) ([]share.Indexed, error) { return groups, nil }, func() bool { return groups != nil })
		stop := nodetest.Run(t, nodes, libs[0].Run, libs[1].Run)
		defer stop()
		annTest := librarytest.NewPeer(ann, libs[0], dirs[2])
		byAnn := annTest.Add(t, annTest.Write(t, "report.pdf", []byte("ann's")), share.AddOptions{})
		for _, n := range rest {
			if _, err := n.Provide(t.Context(), names.Name("report.pdf").Key(), node.ReachAll); err != nil {
				t.Fatal(err)
			}
		}
		get := func(what string, o share.GetOptions) (content.ID, error) {
			begun := time.Now()
			o.Dir = t.TempDir()
			o.NoServe = true
			o.Tried = func(e report.Tried) {
				if e.Source == "peer" && e.Found == report.FoundDHT {
					asked++
				}
			}
			w, err := names.ParseWhat(what)
			if err != nil {
				t.Fatal(err)
			}
			asked = 0
			got, err := libs[1].Get(t.Context(), w, o)
			if took := time.Since(begun); took > 10*time.Second {
				t.Errorf("Get(%s) takes %s, want at most 10 s", what, took)
			}
			if asked > 2*report.AskedMax {
				t.Errorf("Get(%s) asks %d peers", what, asked)
			}
			return got.ID, err
		}
		_, err := get("report.pdf", share.GetOptions{})
		var two *share.AmbiguousError
		if !errors.As(err, &two) || !two.Partial || !strings.Contains(err.Error(), "partial") {
			t.Errorf("Get of a flooded name = %v, want it ambiguous, and partial", err)
		}
		groups = []share.Indexed{{Group: "office", Name: "report.pdf", ID: byAnn.ID, Kind: names.KindFile, Size: byAnn.Size}}
		for _, what := range []string{"@office/report.pdf", "report.pdf"} {
			if id, err := get(what, share.GetOptions{}); err != nil || id != byAnn.ID {
				t.Errorf("Get(%s), which a group knows, = %s, %v, want %s", what, id, err, byAnn.ID)
			}
		}
		groups = nil
		if id, err := get(ann.ID().String()+"/report.pdf", share.GetOptions{}); err != nil || id != byAnn.ID {
			t.Errorf("Get of the publisher's = %s, %v, want %s", id, err, byAnn.ID)
		}
		if id, err := get("report.pdf", share.GetOptions{From: ann.ID()}); err != nil || id != byAnn.ID {
			t.Errorf("Get from the publisher = %s, %v, want %s", id, err, byAnn.ID)
		}
		if id, err := get("report.pdf", share.GetOptions{}); err != nil || id != byAnn.ID { // as chosen
			t.Errorf("Get of what was chosen = %s, %v, want %s", id, err, byAnn.ID)
		}
	})
}
