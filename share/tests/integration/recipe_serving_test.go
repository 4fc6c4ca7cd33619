package integration

import (
	"bytes"
	"os"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/shares/serve"
	"github.com/p2pshare/p2pshare/share/internal/transfer/recipe"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func openStream(t *testing.T, from, to *librarytest.Peer) network.Stream {
	t.Helper()
	must(t, from.Connect(t.Context(), to.AddrInfo()))
	s, err := from.Open(t.Context(), to.ID(), wire.RecipeProtocol, node.OpenOptions{})
	must(t, err)
	t.Cleanup(func() { s.Reset() })
	return s
}

func ask(t *testing.T, s network.Stream, q wire.RecipeRequest) wire.DataAnswer {
	t.Helper()
	_, err := s.Write(q.Append(nil, 0))
	must(t, err)
	_, a := peertest.ReadAnswer(t, s)
	return a
}

// askForGroup sends q for the content data on a new stream.
func askForGroup(t *testing.T, from, to *librarytest.Peer, data []byte, q wire.RecipeRequest) wire.DataAnswer {
	t.Helper()
	q.ID, _ = peertest.HashOf(t, data)
	q.Size = int64(len(data))
	return ask(t, openStream(t, from, to), q)
}

// The change happens while the stream is open and the recipe is in the cache.
func TestRecipesHaveTheAccessRulesOfTheFile(t *testing.T) {
	data := sharetest.Bytes(mib, "film")
	id, _ := peertest.HashOf(t, data)
	type scene struct {
		*testing.T
		ann, bob *librarytest.Peer
		path     string
	}
	restrictTo := func(s scene, p peer.ID) { s.ann.Add(s.T, s.path, share.AddOptions{Scope: report.Scope{To: p}}) }
	for name, test := range map[string]struct {
		change   func(scene)
		passedOn bool
		want     wire.ErrorCode
	}{
		"the peer is blocked":    {func(s scene) { must(s.T, s.ann.Lib.Block(s.bob.ID(), content.ID{})) }, false, wire.CodeRefused},
		"the content is blocked": {func(s scene) { must(s.T, s.ann.Lib.Block("", id)) }, false, wire.CodeNotHeld},
		"the shares are paused":  {func(s scene) { s.ann.Lib.PauseShares() }, false, wire.CodeNotHeld},
		"it is for another peer": {func(s scene) { restrictTo(s, s.ann.ID()) }, false, wire.CodeNotHeld},
		"it is for this peer":    {func(s scene) { restrictTo(s, s.bob.ID()) }, false, 0},
		"it would be passed on":  {func(s scene) { restrictTo(s, s.bob.ID()) }, true, wire.CodeRestricted},
		"the file is modified":   {func(s scene) { must(s.T, os.WriteFile(s.path, data[1:], 0o644)) }, false, wire.CodeModified},
	} {
		t.Run(name, func(t *testing.T) {
			ann, bob := startPeer(t), startPeer(t)
			path := ann.Write(t, "film", data)
			ann.Add(t, path, share.AddOptions{})
			s := openStream(t, bob, ann)
			q := wire.RecipeRequest{ID: id, Size: mib, PassedOn: test.passedOn}
			if a := ask(t, s, q); !bytes.Equal(a.Data, recipe.Encode(data[:content.GroupSize])) {
				t.Fatalf("the answer before the change is %+v, want the recipe", a)
			}
			test.change(scene{t, ann, bob, path})
			for _, q.Ranges = range [][]wire.Range{nil, {{Offset: 5, Length: 10}}} {
				if a := ask(t, s, q); a.Code != test.want {
					t.Errorf("the answer for the ranges %v is %+v, want the code %d", q.Ranges, a, test.want)
				}
			}
		})
	}
}

func TestOnlyReceiversOfAnOfferGetRecipes(t *testing.T) {
	ann, bob := startPeer(t), startPeer(t)
	data := sharetest.Bytes(mib, "film")
	offer, err := ann.Lib.Send(t.Context(), share.SendOptions{Paths: []string{ann.Write(t, "film", data)}})
	must(t, err)
	wantCode := func(when string, want wire.ErrorCode) {
		t.Helper()
		if a := askForGroup(t, bob, ann, data, wire.RecipeRequest{}); a.Code != want {
			t.Errorf("%s: the answer has the code %d, want %d", when, a.Code, want)
		}
	}
	wantCode("without the code", wire.CodeNotHeld)
	code, err := names.ParseCode(offer.Code)
	must(t, err)
	_, err = bob.Lib.ReceiveCode(t.Context(), code, share.ReceiveOptions{Peers: []peer.AddrInfo{ann.AddrInfo()}})
	must(t, err)
	wantCode("with the code", 0)
	must(t, ann.Lib.EndOffer(t.Context(), offer.ID))
	wantCode("after the end", wire.CodeNotHeld)
}

func TestAnswersAreLimitedAndCounted(t *testing.T) {
	t.Parallel()
	peertest.Simulate(t, func(t *testing.T) {
		ann, bob := startPeer(t), startPeer(t)
		data := sharetest.Bytes(mib, "film")
		id := ann.Add(t, ann.Write(t, "film", data), share.AddOptions{}).ID
		s := openStream(t, bob, ann)
		if a := ask(t, s, wire.RecipeRequest{ID: id, Size: mib - 1}); a.Code != wire.CodeMalformed {
			t.Errorf("the answer for a wrong size is %+v, want CodeMalformed", a)
		}

		const requests = serve.RecipeReadRate / 2 / content.GroupSize // half a second's worth
		start := time.Now()
		for range requests {
			ask(t, s, wire.RecipeRequest{ID: id, Size: mib, Ranges: []wire.Range{{Length: 1}}})
		}
		if took := time.Since(start); took < 300*time.Millisecond {
			t.Errorf("%d chunk groups were read in %s, which exceeds the limit", requests, took)
		}

		ann.Lib.SetLimits(400*kib, 0)
		start = time.Now()
		a := ask(t, s, wire.RecipeRequest{ID: id, Size: mib, Group: 1, Ranges: []wire.Range{{Length: 200 * kib}}})
		if took := time.Since(start); took < 300*time.Millisecond || !bytes.Equal(a.Data, data[content.GroupSize:][:200*kib]) {
			t.Errorf("got %d bytes in %s, want the range at the upload limit", len(a.Data), took)
		}
		if uploads, err := ann.Lib.Uploads(); err != nil || len(uploads) != 1 || uploads[0].Bytes != requests+200*kib {
			t.Errorf("Uploads = %+v, %v, want one with %d bytes", uploads, err, requests+200*kib)
		}
	})
}
