package integration

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/lookup/search"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// awaitHits repeats a search until it has the wanted number of results.
// Words are announced some time after the share.
func awaitHits(t *testing.T, p *librarytest.Peer, want int, query string) share.SearchResult {
	t.Helper()
	q, err := names.ParseQuery(query)
	if err != nil {
		t.Fatal(err)
	}
	var r share.SearchResult
	for deadline := time.Now().Add(20 * time.Second); time.Now().Before(deadline); {
		r, err = p.Lib.Search(t.Context(), q, share.SearchOptions{})
		if err != nil && !errors.Is(err, report.ErrNotFound) {
			t.Fatalf("Search(%s): %v", query, err)
		}
		if len(r.Hits) >= want {
			break
		}
	}
	if r.Messages > search.MessagesMax {
		t.Errorf("Search(%s) took %d messages, want at most %d", query, r.Messages, search.MessagesMax)
	}
	return r
}

// found returns the names of the results, the best first.
func found(r share.SearchResult) (names []names.Name) {
	for _, h := range r.Hits {
		names = append(names, h.Name)
	}
	return names
}

func TestSearchFindsSharesByWord(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 4)
	ann := net[1]
	bob := net[2]
	eve := net[3]
	asker := net[4]
	final := ann.Add(t, ann.Write(t, "Final Report 2024.pdf", sharetest.Bytes(3000, "final")), share.AddOptions{})
	ann.Add(t, ann.Write(t, "report draft.txt", []byte("a draft")), share.AddOptions{})
	ann.Add(t, ann.Write(t, "secret report.pdf", []byte("not for lists")), share.AddOptions{Scope: report.Scope{Unlisted: true}})
	bob.Add(t, bob.Write(t, "report for bob.pdf", []byte("of bob")), share.AddOptions{Scope: report.Scope{To: asker.ID()}})
	bob.Add(t, bob.Write(t, "東京タワー.jpg", []byte("a tower")), share.AddOptions{})
	if _, err := bob.Get(t, final.ID.String(), share.GetOptions{}); err != nil {
		t.Fatal(err)
	}

	r := awaitHits(t, asker, 3, "report")
	i := slices.IndexFunc(r.Hits, func(h share.Hit) bool { return h.ID == final.ID })
	if len(r.Hits) != 3 || i < 0 {
		t.Fatalf("found %q", found(r))
	}
	best := r.Hits[i]
	if best.ID != final.ID || best.Size != 3000 || best.Verified || !best.Reachable || !slices.Equal(best.Publishers, []peer.ID{ann.ID()}) ||
		!slices.Equal(best.Where, []string{"dht"}) || !slices.Equal(best.Words, []string{"report"}) {
		t.Errorf("the hit is %+v", best)
	}
	for query, want := range map[string][]names.Name{
		"REPORT -draft":           {"Final Report 2024.pdf", "report for bob.pdf"},
		`"final report"`:          {"Final Report 2024.pdf"},
		"report ext:txt":          {"report draft.txt"},
		"report size:>2K":         {"Final Report 2024.pdf"},
		"東京":                      {"東京タワー.jpg"},
		"塔 report":                nil,
		"タ":                       {"東京タワー.jpg"},
		"ext:jpg":                 {"東京タワー.jpg"},
		"report 2024 size:1K..4K": {"Final Report 2024.pdf"},
	} {
		got := found(awaitHits(t, asker, len(want), query))
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("Search(%s) found %q, want %q", query, got, want)
		}
	}
	if got := found(awaitHits(t, eve, 2, "report")); slices.Contains(got, "report for bob.pdf") || slices.Contains(got, "secret report.pdf") || len(got) != 2 {
		t.Errorf("a stranger found %q", got)
	}
}

// TestSearchSurvivesEveryLie asks a lying peer, which the user named, and an honest one.
func TestSearchSurvivesEveryLie(t *testing.T) {
	testset.Long(t, "waits for seconds on the real clock")
	t.Parallel()
	honest, _ := librarytest.Start(t, node.Config{NoDHT: true})
	good := honest.Add(t, honest.Write(t, "an honest report.pdf", sharetest.Bytes(1000, "honest")), share.AddOptions{})
	asker, _ := librarytest.Start(t, node.Config{NoDHT: true})
	fake := content.Root([]byte("fake"))
	manifest := func(p peertest.Publisher, name string, change func(*report.Manifest)) []byte {
		m := p.Manifest(names.Name(name), fake, 10)
		if change != nil {
			change(&m)
		}
		return peertest.ManifestLine(p.Sign(t, m))
	}
	end := []byte(`{"end":true}` + "\n")
	for name, tt := range map[string]struct {
		answer []byte
		want   int // number of contents
	}{
		"it does not match": {slices.Concat(manifest(peertest.NewPublisher(t), "other.pdf", nil), end), 1},
		"it has expired": {slices.Concat(manifest(peertest.NewPublisher(t), "report.pdf", func(m *report.Manifest) {
			m.Issued = time.Now().Add(-50 * time.Hour)
			m.Expires = time.Now().Add(-25 * time.Hour)
		}), end), 1},
		"it is of the far future": {slices.Concat(manifest(peertest.NewPublisher(t), "report.pdf", func(m *report.Manifest) {
			m.Issued = time.Now().Add(100 * time.Hour)
			m.Expires = m.Issued.Add(time.Hour)
		}), end), 1},
		"it is forged":          {slices.Concat(manifest(peertest.NewPublisher(t), "report.pdf", func(m *report.Manifest) { m.Publisher = honest.ID() }), end), 1},
		"a lie at the end":      {slices.Concat(manifest(peertest.NewPublisher(t), "report.pdf", nil), []byte("{}\n")), 1},
		"it does not end":       {bytes.Repeat(manifest(peertest.NewPublisher(t), "report.pdf", nil), wire.MetaManifestsMax+1), 1},
		"it is no JSON":         {[]byte("hello\n"), 1},
		"a line without an end": {bytes.Repeat([]byte("a"), wire.MetaLineMax+10), 1},
		"an error":              {[]byte(`{"end":true,"error":"\u001b[31munknown op"}` + "\n"), 1},
		"nothing":               {nil, 1},
		"a claim it can't keep": {slices.Concat(manifest(peertest.NewPublisher(t), "report.pdf", nil), end), 2},
	} {
		t.Run(name, func(t *testing.T) {
			liar := peertest.Start(t, nil, peertest.Handlers{wire.MetaProtocol: peertest.AnswerMeta(tt.answer)})
			r, err := asker.Lib.Search(t.Context(), peertest.ParseQuery(t, "report"), share.SearchOptions{Peers: []peer.AddrInfo{liar.AddrInfo(), honest.AddrInfo()}})
			if err != nil || len(r.Hits) != tt.want || r.Hits[0].ID != good.ID || !r.Hits[0].Reachable {
				t.Fatalf("found %q, %v, want the honest one first of %d", found(r), err, tt.want)
			}
			if tt.want == 2 && r.Hits[1].Reachable {
				t.Errorf("what can't be had counts as %+v", r.Hits[1])
			}
		})
	}
}

func TestSearchHeedsTheTrustBook(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	eve, _ := librarytest.Start(t, node.Config{NoDHT: true})
	asker, _ := librarytest.Start(t, node.Config{NoDHT: true})
	of := ann.Add(t, ann.Write(t, "the long name of a report by ann.pdf", []byte("ann's")), share.AddOptions{})
	other := eve.Add(t, eve.Write(t, "report.pdf", []byte("eve's")), share.AddOptions{})
	o := share.SearchOptions{Peers: []peer.AddrInfo{ann.AddrInfo(), eve.AddrInfo()}}
	search := func() (ids []content.ID, tiers []int) {
		r, err := asker.Lib.Search(t.Context(), peertest.ParseQuery(t, "report"), o)
		if err != nil {
			t.Fatal(err)
		}
		for _, h := range r.Hits {
			ids = append(ids, h.ID)
			tiers = append(tiers, h.Tier)
		}
		return ids, tiers
	}
	if ids, _ := search(); !slices.Equal(ids, []content.ID{other.ID, of.ID}) {
		t.Fatalf("strangers: %v", ids)
	}
	if _, err := asker.Lib.TrustPeer(ann.ID(), "ann"); err != nil {
		t.Fatal(err)
	}
	if ids, tiers := search(); !slices.Equal(ids, []content.ID{of.ID, other.ID}) || !slices.Equal(tiers, []int{report.TierFriends, report.TierStrangers}) {
		t.Errorf("with ann in the book: %v, tiers %v", ids, tiers)
	}
	if err := asker.Lib.Block(eve.ID(), content.ID{}); err != nil {
		t.Fatal(err)
	}
	if ids, _ := search(); !slices.Equal(ids, []content.ID{of.ID}) {
		t.Errorf("with eve blocked: %v", ids)
	}
	if err := asker.Lib.Block("", of.ID); err != nil {
		t.Fatal(err)
	}
	if r, err := asker.Lib.Search(t.Context(), peertest.ParseQuery(t, "report"), o); !errors.Is(err, report.ErrNotFound) {
		t.Errorf("with its content blocked: %q, %v", found(r), err)
	}
}

func TestSearchTakesUpGroupsNamesAndItsOwn(t *testing.T) {
	t.Parallel()
	asker, _ := librarytest.Start(t, node.Config{NoDHT: true})
	own := asker.Add(t, asker.Write(t, "own report.pdf", []byte("own")), share.AddOptions{})
	pinned := share.Indexed{Group: "office", Name: "pinned report.pdf", ID: content.Root([]byte("pinned")), Kind: names.KindFile, Size: 6}
	asker.Lib.SetSearchIndex(func(_ context.Context, match func(names.Name, int64) bool, found func(share.Indexed)) error {
		for _, e := range []share.Indexed{pinned, {Group: "office", Name: "other.pdf", ID: content.Root([]byte("other"))}} {
			if match(e.Name, e.Size) {
				found(e)
			}
		}
		return errors.New("another group can't be asked")
	})
	var tried []report.Tried
	r, err := asker.Lib.Search(t.Context(), peertest.ParseQuery(t, "report"), share.SearchOptions{Tried: func(s report.Tried) { tried = append(tried, s) }})
	if err != nil || len(r.Hits) != 2 {
		t.Fatalf("found %q, %v", found(r), err)
	}
	if h := r.Hits[0]; h.ID != own.ID || !slices.Equal(h.Where, []string{"local"}) || h.Tier != report.TierBook || !h.Verified {
		t.Errorf("its own: %+v", h)
	}
	if h := r.Hits[1]; h.ID != pinned.ID || !slices.Equal(h.Where, []string{"group office"}) || h.Tier != report.TierGroups || h.Reachable {
		t.Errorf("the group's: %+v", h)
	}
	if !slices.ContainsFunc(tried, func(s report.Tried) bool { return s.Source == "groups" && s.Error != "" }) {
		t.Errorf("tried: %+v", tried)
	}
}

// TestSearchFindsNeighborsWithoutADHT uses only the local network.
func TestSearchFindsNeighborsWithoutADHT(t *testing.T) {
	t.Parallel()
	port := peertest.LANPort(t)
	asker, _ := librarytest.Start(t, node.Config{NoDHT: true, LANPort: port})
	_, s := librarytest.StartNeighbor(t, port, "report for the LAN.pdf", []byte("x"), share.AddOptions{Scope: report.Scope{LANOnly: true}})
	r := awaitHits(t, asker, 1, "report")
	if len(r.Hits) != 1 || r.Hits[0].ID != s.ID || !slices.Equal(r.Hits[0].Where, []string{"lan"}) || !r.Hits[0].Reachable {
		t.Errorf("found %+v", r.Hits)
	}
}

// Content waits longer for a hole punch than a search waits for its probes.
func TestSlowHolderStaysReachable(t *testing.T) {
	testset.Long(t, "waits for seconds on the real clock")
	t.Parallel()
	publisher := peertest.NewPublisher(t)
	line := peertest.ManifestLine(publisher.Sign(t, publisher.Manifest("report.pdf", content.Root([]byte("slow")), 4)))
	slow := peertest.Start(t, nil, peertest.Handlers{
		wire.MetaProtocol: peertest.AnswerMeta(append(line, `{"end":true}`+"\n"...)),
		wire.DataProtocol: func(_ context.Context, s network.Stream) error {
			_, err := io.Copy(io.Discard, s)
			return err
		}})
	asker, _ := librarytest.Start(t, node.Config{NoDHT: true})
	r, err := asker.Lib.Search(t.Context(), peertest.ParseQuery(t, "report"), share.SearchOptions{Peers: []peer.AddrInfo{slow.AddrInfo()}})
	if err != nil || !r.Hits[0].Reachable || r.Hits[0].Verified {
		t.Errorf("Search = %+v, %v, want a reachable result that is not verified", r.Hits, err)
	}
}

func TestSearchIsNoUpload(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	bob, _ := librarytest.Start(t, node.Config{NoDHT: true})
	ann.Add(t, ann.Write(t, "contract.pdf", []byte("small enough for one piece")), share.AddOptions{})
	r, err := bob.Lib.Search(t.Context(), peertest.ParseQuery(t, "contract"), share.SearchOptions{Peers: []peer.AddrInfo{ann.AddrInfo()}})
	if err != nil || !r.Hits[0].Reachable {
		t.Fatalf("Search = %+v, %v, want a reachable result", r.Hits, err)
	}
	running, _ := ann.Lib.Uploads()
	ended, _ := ann.Lib.EndedUploads()
	if len(running)+len(ended) > 0 || r.Hits[0].Verified {
		t.Errorf("the search has caused the uploads %+v and %+v, and found %+v", running, ended, r.Hits[0])
	}
}
