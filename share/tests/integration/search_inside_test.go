package integration

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// addFolder shares a new folder with one file, and returns the file's path.
func addFolder(t *testing.T, p *librarytest.Peer, folder, file, data string, o share.AddOptions) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), folder)
	sharetest.WriteBelow(t, filepath.Join(dir, file), []byte(data))
	p.Add(t, dir, o)
	return filepath.Join(dir, file)
}

func searchAt(t *testing.T, asker *librarytest.Peer, query string, peers ...peer.AddrInfo) (share.SearchResult, error) {
	return asker.Lib.Search(t.Context(), peertest.ParseQuery(t, query), share.SearchOptions{Peers: peers})
}

func TestEachHitInsideAFolderHasAWordThatGetsIt(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	cat, _ := librarytest.Start(t, node.Config{NoDHT: true})
	bob, _ := librarytest.Start(t, node.Config{NoDHT: true})
	addFolder(t, ann, "Media", "Films/Café 1.mp4", "ann's first", share.AddOptions{})
	addFolder(t, ann, "Media", "Films/Café 1.mp4", "ann's second", share.AddOptions{})
	addFolder(t, ann, "My films", "Cafe\u0301 2.mp4", "ann's third", share.AddOptions{})
	addFolder(t, cat, "Media", "Films/Café 1.mp4", "cat's", share.AddOptions{})
	if _, err := bob.Lib.TrustPeer(ann.ID(), "ann"); err != nil {
		t.Fatal(err)
	}
	r, err := searchAt(t, bob, "cafe", ann.AddrInfo(), cat.AddrInfo())
	if err != nil || len(r.Hits) != 4 || len(r.Partial) > 0 {
		t.Fatalf("found %+v, %v", r, err)
	}
	if !slices.ContainsFunc(r.Hits, func(h share.Hit) bool { return h.Inside.What == "ann/My films/Café 2.mp4" }) {
		t.Error("no result is called by the names of the contact and the folder")
	}
	for _, h := range r.Hits {
		m, err := bob.Lib.Interpret(t.Context(), h.Inside.What, share.InterpretOptions{})
		if err != nil {
			t.Fatal(err)
		}
		target := filepath.Join(t.TempDir(), "film")
		_, err = bob.Lib.Get(t.Context(), m.What, share.GetOptions{Path: m.Inside, Target: target, NoServe: true})
		if data, _ := os.ReadFile(target); err != nil || content.Root(data) != h.ID {
			t.Errorf("%s gets %q, %v, want %s", h.Inside.What, data, err, h.ID)
		}
	}
}

func TestSearchNamesOnlyEntriesThatTheAskerMayGet(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	bob, _ := librarytest.Start(t, node.Config{NoDHT: true})
	eve, _ := librarytest.Start(t, node.Config{NoDHT: true})
	forBob := share.AddOptions{Scope: report.Scope{To: bob.ID()}}
	addFolder(t, ann, "open", "plan open.txt", "1", share.AddOptions{})
	addFolder(t, ann, "bob's", "plan for bob.txt", "2", forBob)
	addFolder(t, ann, "unlisted", "plan unlisted.txt", "3", share.AddOptions{Scope: report.Scope{Unlisted: true}})
	ann.Add(t, addFolder(t, ann, "mixed", "plan restricted.txt", "4", share.AddOptions{}), forBob)
	addFolder(t, ann, "blocked", "plan blocked.txt", "5", share.AddOptions{})
	if err := ann.Lib.Block("", content.Root([]byte("5"))); err != nil {
		t.Fatal(err)
	}
	addFolder(t, bob, "downloaded", "plan downloaded.txt", "6", share.AddOptions{})
	if _, err := ann.Get(t, "downloaded", share.GetOptions{Peers: []peer.AddrInfo{bob.AddrInfo()}}); err != nil {
		t.Fatal(err)
	}
	for asker, want := range map[*librarytest.Peer][]names.Name{
		eve: {"plan open.txt"},
		bob: {"plan downloaded.txt", "plan for bob.txt", "plan open.txt", "plan restricted.txt"}, // the first is his own
	} {
		r, err := searchAt(t, asker, "plan", ann.AddrInfo())
		if got := slices.Sorted(slices.Values(found(r))); err != nil || !slices.Equal(got, want) {
			t.Errorf("found %q, %v, want %q", got, err, want)
		}
	}
}

func TestSearchSkipsFoldersThatAreNotServed(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	bob, _ := librarytest.Start(t, node.Config{NoDHT: true})
	addFolder(t, ann, "open", "plan open.txt", "1", share.AddOptions{})
	if ann.Lib.HasLeft(report.AreaElsewhere) { // on a machine without a network, no share rests
		addFolder(t, ann, "at home", "plan elsewhere.txt", "2", share.AddOptions{Area: report.AreaElsewhere})
	}
	addFolder(t, ann, "brief", "plan expired.txt", "3", share.AddOptions{Term: share.Term{Until: time.Now()}})
	if r, err := searchAt(t, bob, "plan", ann.AddrInfo()); err != nil || !slices.Equal(found(r), []names.Name{"plan open.txt"}) {
		t.Errorf("found %q, %v, want only the file of the open folder", found(r), err)
	}
	ann.Lib.PauseShares()
	if r, err := searchAt(t, bob, "plan", ann.AddrInfo()); !errors.Is(err, report.ErrNotFound) {
		t.Errorf("found %q, %v in paused shares", found(r), err)
	}
}

func TestSearchSaysWhatWasNotSearched(t *testing.T) {
	t.Parallel()
	publisher := peertest.NewPublisher(t)
	folder := publisher.Manifest("Media", content.Root([]byte("listing")), 4)
	folder.Kind = names.KindDir
	line := string(peertest.ManifestLine(publisher.Sign(t, folder)))
	withEntry := func(path string) string {
		return fmt.Sprintf(`{"end":true,"inside":"all","dirs":[{"id":%q,"name":"Media","entries":[{"path":%q,"kind":"dir"}]}]}`, folder.ID, path)
	}
	bob, _ := librarytest.Start(t, node.Config{NoDHT: true})
	if _, err := bob.Lib.TrustPeer(sharetest.ID(t, sharetest.Key(t, 7)), "cat"); err != nil {
		t.Fatal(err)
	}
	for end, want := range map[string][]string{
		`{"end":true,"total":1}`:       {"search.offline", "search.earlier"},
		`{"end":true,"inside":"busy"}`: {"search.offline", "search.busy"},
		`{"end":true,"inside":"part"}`: {"search.offline", "search.unfinished"},
		withEntry("../holiday"):        {"search.offline"},
		withEntry("something else"):    {"search.offline"},
	} {
		other := peertest.Start(t, nil, peertest.Handlers{wire.MetaProtocol: peertest.AnswerMeta([]byte(line + end + "\n"))})
		r, err := searchAt(t, bob, "holiday", other.AddrInfo())
		if !errors.Is(err, report.ErrUnasked) || !slices.Equal(r.PartialKeys, want) {
			t.Fatalf("after %s: %+v, %v, want %q", end, r, err, want)
		}
		for _, why := range r.Partial {
			if !strings.Contains(err.Error(), why) {
				t.Errorf("the error %q does not say %q", err, why)
			}
		}
	}
}

func TestEarlierVersionWithoutFoldersIsSearchedCompletely(t *testing.T) {
	t.Parallel()
	publisher := peertest.NewPublisher(t)
	line := string(peertest.ManifestLine(publisher.Sign(t, publisher.Manifest("talk.mp4", content.Root([]byte("talk")), 4))))
	old := peertest.Start(t, nil, peertest.Handlers{wire.MetaProtocol: peertest.AnswerMeta([]byte(line + `{"end":true,"total":1}` + "\n"))})
	bob, _ := librarytest.Start(t, node.Config{NoDHT: true})
	if _, err := searchAt(t, bob, "holiday", old.AddrInfo()); !errors.Is(err, report.ErrNotFound) || errors.Is(err, report.ErrUnasked) {
		t.Errorf("got %v, want a plain ErrNotFound", err)
	}
}

func TestSameFolderOnTwoDevicesGivesOneHit(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	cat, _ := librarytest.Start(t, node.Config{NoDHT: true})
	bob, _ := librarytest.Start(t, node.Config{NoDHT: true})
	for _, p := range []*librarytest.Peer{ann, cat} {
		addFolder(t, p, "Music", "Beyoncé/Déjà vu.mp3", "song", share.AddOptions{})
	}
	r, err := searchAt(t, bob, "music beyonce deja", ann.AddrInfo(), cat.AddrInfo())
	if err != nil || len(r.Hits) != 1 || len(r.Hits[0].Publishers) != 2 {
		t.Errorf("found %+v, %v, want one result with two publishers", r, err)
	}
}
