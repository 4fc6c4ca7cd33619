package share

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/lookup/resolve"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// Peers that lie about names.

func TestGetSurvivesEveryLieAboutNames(t *testing.T) {
	testset.Long(t, "tries every lie, for seconds")
	t.Parallel()
	net := startNetwork(t, 2)
	honest := net[1]
	for i, test := range peertest.ManifestLies {
		t.Run(test.Name, func(t *testing.T) {
			t.Parallel()
			getter := net[2].fresh(t)
			name := names.Name(fmt.Sprintf("report %d.pdf", i))
			data := sharetest.Bytes(1000, test.Name)
			answer := test.Answer(t, peertest.NewPublisher(t), name, content.Root([]byte(test.Name)))
			liar := peertest.Start(t, nil, peertest.Handlers{wire.MetaProtocol: peertest.AnswerMeta(append(answer, peertest.EndLine...))})
			o := GetOptions{NoServe: true, Peers: []peer.AddrInfo{liar.AddrInfo()}}

			got, err := getter.get(t, string(name), o)
			peertest.WantCorrupt(t, err, liar.ID())
			liars := []peer.ID{liar.ID()}
			if test.NotNow {
				liars = nil
			}
			if !slices.Equal(got.Corrupt, liars) {
				t.Errorf("Corrupt = %v, want %v", got.Corrupt, liars)
			}
			if left := sharetest.ReadTree(t, getter.dir); left["."] != "/" {
				t.Errorf("left behind: %v", left)
			}

			honest.add(t, honest.write(t, string(name), data), AddOptions{})
			got, err = getter.get(t, string(name), o)
			if err != nil {
				t.Fatalf("Get with an honest peer: %v", err)
			}
			if !slices.Equal(got.Corrupt, liars) {
				t.Errorf("Corrupt = %v, want %v", got.Corrupt, liars)
			}
			sharetest.MustHold(t, filepath.Join(getter.dir, string(name)), data)
		})
	}
}

// rivalPlan has two chunk groups, because a probe checks only the size of a smaller file.
var rivalPlan = strings.Repeat("x", content.GroupSize+1)

// twoClaims runs two peers that report different contents under one name. The second one, a rival, may send
// wrong data.
func twoClaims(t *testing.T, lie func(l *peertest.Liar, tag uint32, q wire.DataRequest) []byte) (getter *testPeer, honest report.Share, rival *node.Node, rivalID content.ID) {
	t.Helper()
	net := startNetwork(t, 2)
	sharer, getter := net[1], net[2]
	honest = sharer.add(t, sharer.write(t, "plan.txt", []byte("the plan")), AddOptions{})
	liar := peertest.NewLiar(t, []byte(rivalPlan), lie)
	p := peertest.NewPublisher(t)
	line := peertest.ManifestLine(p.Sign(t, p.Manifest("plan.txt", liar.ID, int64(len(rivalPlan)))))
	rival = peertest.Start(t, []peer.AddrInfo{net[0].AddrInfo()}, peertest.Handlers{
		wire.DataProtocol: liar.Serve, wire.MetaProtocol: peertest.AnswerMeta(append(line, peertest.EndLine...)),
	})
	if sent, err := rival.Provide(t.Context(), names.Name("plan.txt").Key(), node.ReachAll); sent == 0 || err != nil {
		t.Fatalf("Provide = %d, %v", sent, err)
	}
	return getter, honest, rival, liar.ID
}

func TestGetNeverPicksOneOfTwoContents(t *testing.T) {
	t.Parallel()
	getter, honest, _, rival := twoClaims(t, peertest.NoLie)
	want := []content.ID{honest.ID, rival}
	slices.SortFunc(want, func(a, b content.ID) int { return bytes.Compare(a[:], b[:]) })
	for range 3 {
		var tried []report.Tried
		_, err := getter.get(t, "plan.txt", GetOptions{NoServe: true, Tried: func(e report.Tried) { tried = append(tried, e) }})
		var two *AmbiguousError
		if !errors.Is(err, ErrAmbiguous) || !errors.As(err, &two) {
			t.Fatalf("Get = %v, want ErrAmbiguous; it tried %+v", err, tried)
		}
		var ids []content.ID
		for _, c := range two.Candidates {
			ids = append(ids, c.ID)
		}
		if !slices.Equal(ids, want) {
			t.Errorf("candidates are %v, want %v", ids, want)
		}
	}
	if left := sharetest.ReadTree(t, getter.dir); left["."] != "/" {
		t.Errorf("left behind: %v", left)
	}

	for what, want := range map[string]string{
		"plan.txt#" + rival.Hex()[:8]:     rivalPlan,
		"plan.txt#" + honest.ID.Hex()[:8]: "the plan",
	} {
		getter.dir = t.TempDir()
		if _, err := getter.get(t, what, GetOptions{NoServe: true}); err != nil {
			t.Fatalf("Get(%s): %v", what, err)
		}
		sharetest.MustHold(t, filepath.Join(getter.dir, "plan.txt"), []byte(want))
	}
	if _, err := getter.get(t, "plan.txt#00000000", GetOptions{}); !errors.Is(err, report.ErrNotFound) {
		t.Errorf("Get of a prefix that no ID has = %v, want ErrNotFound", err)
	}
}

func TestGetFromTakesOnlyThatPublishersContent(t *testing.T) {
	t.Parallel()
	getter, _, rival, _ := twoClaims(t, peertest.NoLie)
	w, err := names.ParseWhat("plan.txt")
	if err != nil {
		t.Fatal(err)
	}
	candidates, err := getter.lib.Find(t.Context(), w, FindOptions{})
	if err != nil || len(candidates) != 2 {
		t.Fatalf("Find = %v, %v, want two candidates", candidates, err)
	}
	for _, c := range candidates {
		getter.dir = t.TempDir()
		got, err := getter.get(t, "plan.txt", GetOptions{From: c.Publishers[0], NoServe: true})
		if err != nil || got.ID != c.ID {
			t.Errorf("Get from %s = %s, %v, want %s", c.Publishers[0], got.ID, err, c.ID)
		}
		getter.dir = t.TempDir()
		got, err = getter.get(t, c.Publishers[0].String()+"/plan.txt", GetOptions{NoServe: true})
		if err != nil || got.ID != c.ID {
			t.Errorf("Get of the publisher's name = %s, %v, want %s", got.ID, err, c.ID)
		}
	}
	// The rival has passed a manifest on, but signed none.
	if _, err := getter.get(t, "plan.txt", GetOptions{From: rival.ID()}); !errors.Is(err, report.ErrNotFound) {
		t.Errorf("Get from a peer that signed nothing = %v, want ErrNotFound", err)
	}
}

func TestGetTakesTheOtherWhenAClaimLeadsNowhere(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	for name, nowhere := range map[string]func(l *peertest.Liar, tag uint32, q wire.DataRequest) []byte{
		"not held": func(_ *peertest.Liar, tag uint32, _ wire.DataRequest) []byte {
			return peertest.Frame(wire.FrameError, tag, []byte{byte(wire.CodeNotHeld)})
		},
		"wrong bytes": peertest.FlipIn(1, 0), // a probe asks for the last group
		"garbage":     func(*peertest.Liar, uint32, wire.DataRequest) []byte { return []byte("garbage garbage") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			getter, honest, _, rival := twoClaims(t, nowhere)
			var notes []string
			got, err := getter.get(t, "plan.txt", GetOptions{NoServe: true, Note: func(s string) { notes = append(notes, s) }})
			if err != nil || got.ID != honest.ID {
				t.Fatalf("Get = %s, %v, want %s", got.ID, err, honest.ID)
			}
			if !slices.ContainsFunc(notes, func(s string) bool { return strings.Contains(s, rival.Short()) }) {
				t.Errorf("notes are %q, want one about %s", notes, rival.Short())
			}
		})
	}
}

// Many claims of a liar can't be downloaded. They must not prevent that an honest claim is probed, because
// then a file of the liar could be the only one left.
func TestGetDoesNotPickWhatAFloodOfClaimsLeavesOver(t *testing.T) {
	testset.Long(t, "waits as long as a download searches")
	if testing.Short() {
		t.Skip("it waits for as long as one get probes")
	}
	t.Parallel()
	getter, _ := startPeer(t, node.Config{})
	liar := peertest.NewLiar(t, []byte("poison"), peertest.NoLie)
	host := peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: func(ctx context.Context, s network.Stream) error {
		var ask [wire.HeaderLen + 32]byte
		if _, err := io.ReadFull(s, ask[:]); err != nil {
			return err
		}
		if content.ID(ask[wire.HeaderLen:]) != liar.ID {
			<-ctx.Done() // never answers, like a slow peer
			return ctx.Err()
		}
		if _, err := s.Write(liar.Honest(0, wire.DataRequest{Kind: wire.FrameInfo})); err != nil {
			return err
		}
		return liar.Serve(ctx, s)
	}})
	claim := func(id content.ID) Candidate {
		c := Candidate{ID: id, Publishers: []peer.ID{host.ID()}}
		c.Holders = []peer.AddrInfo{host.AddrInfo()}
		return c
	}
	found := []Candidate{claim(liar.ID)}
	for i := range resolve.ProbeParallel {
		found = append(found, claim(content.Root([]byte{byte(i)})))
	}
	honest := claim(content.Root([]byte("never had its turn")))
	found = append(found, honest)

	sources := getter.lib.engine.NewSourceSet(report.NewMeter(nil, report.PhaseLocal), fetch.SourceOptions{})
	defer sources.Close()
	request := getter.lib.resolver.NewRequest(names.What{Name: "x"}, resolve.Options{}, sources)
	alive, err := request.Probe(t.Context(), found)
	if err != nil || len(alive) != 2 || alive[0].ID != liar.ID || alive[1].ID != honest.ID {
		t.Errorf("probe leaves %d candidates, %v, want the one that answered and the one that was not asked", len(alive), err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if alive, err := request.Probe(ctx, found); !errors.Is(err, context.Canceled) {
		t.Errorf("probe after Ctrl-C = %d candidates, %v, want the context's error", len(alive), err)
	}
}
