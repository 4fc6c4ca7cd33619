package integration

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// downloadTyped saves what a text means in a new directory, and returns the notes for the user.
func downloadTyped(t *testing.T, p *librarytest.Peer, text string, o share.GetOptions) (got share.Got, notes string, err error) {
	o.Dir = t.TempDir()
	o.NoServe = true
	o.Note = func(note string) { notes += note + "\n" }
	got, err = (&share.Peer{Library: p.Lib, Node: p.Node}).Download(t.Context(), text, o)
	return got, notes, err
}

func startTwoNeighbors(t *testing.T) (ann, bob *librarytest.Peer) {
	port := peertest.LANPort(t)
	ann, _ = librarytest.Start(t, node.Config{LANPort: port, NoDHT: true, Alias: "ann"})
	bob, _ = librarytest.Start(t, node.Config{LANPort: port, NoDHT: true, Alias: "bob"})
	for neighbors := range bob.WatchNeighbors(t.Context()) {
		if len(neighbors) > 0 {
			break
		}
	}
	return ann, bob
}

func TestEachFormOfAFileMeansItsContent(t *testing.T) {
	t.Parallel()
	ann, bob := startTwoNeighbors(t)
	ann.Write(t, "photos/b.jpg", []byte("b"))
	photos := ann.Add(t, filepath.Join(ann.Write(t, "photos/2026/a 1.jpg", []byte("a")), "../.."), share.AddOptions{})
	older := ann.Add(t, ann.Write(t, "2025/tax.pdf", []byte("2025")), share.AddOptions{})
	newer := ann.Add(t, ann.Write(t, "2026/tax.pdf", []byte("2026")), share.AddOptions{})
	link := ann.Lib.Link(photos)
	inside := "/2026/a 1.jpg"
	for want, texts := range map[string][]string{
		"a": {
			"photos" + inside, "ann/photos" + inside, ann.ID().String() + "/photos" + inside, link.String() + inside,
			link.OnPage("https://share.example/") + inside, photos.ID.String() + inside, photos.ID.Hex() + inside,
			photos.ID.Short() + inside, "photos#" + photos.ID.Short() + inside, content.Root([]byte("a")).Short(),
		},
		"2025": {older.ID.Short(), strings.ToUpper(older.ID.Short()), "tax.pdf#" + older.ID.Short()},
		"2026": {newer.ID.Short(), "tax.pdf#" + newer.ID.Short()},
	} {
		for _, text := range texts {
			t.Run(text[:min(len(text), 12)], func(t *testing.T) {
				t.Parallel()
				got, _, err := downloadTyped(t, bob, text, share.GetOptions{})
				if err != nil {
					t.Fatalf("Download(%q): %v", text, err)
				}
				sharetest.MustHold(t, got.Path, []byte(want))
			})
		}
	}
}

func TestStrictDownloadRefusesAStrangersWords(t *testing.T) {
	t.Parallel()
	ann, bob := startTwoNeighbors(t)
	s := ann.Add(t, ann.Write(t, "talk.mp4", []byte("talk")), share.AddOptions{})
	for _, text := range []string{s.ID.Short(), "ann/talk.mp4"} {
		if _, _, err := downloadTyped(t, bob, text, share.GetOptions{Strict: true}); !errors.Is(err, share.ErrRefused) {
			t.Errorf("Download(%q) = %v, want ErrRefused", text, err)
		}
	}
}

func TestShortIDOfAListedFolderSurvivesARestart(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	hidden := ann.Add(t, filepath.Dir(ann.Write(t, "photos/a.jpg", []byte("a"))), share.AddOptions{Scope: share.Scope{Unlisted: true}})
	home := node.Config{NoDHT: true, Dir: t.TempDir()}
	peers := []peer.AddrInfo{ann.AddrInfo()}
	bob, stop := librarytest.Start(t, home)
	for _, err := range bob.Lib.Entries(t.Context(), names.What{Name: hidden.Name}, share.FindOptions{Peers: peers}) {
		if err != nil {
			t.Fatal(err)
		}
	}
	stop()
	bob, _ = librarytest.Start(t, home)
	short := content.Root([]byte("a")).Short()
	if m, err := bob.Lib.Interpret(t.Context(), short, share.InterpretOptions{Peers: peers}); err != nil || m.What.ID != hidden.ID || m.Inside != "a.jpg" {
		t.Errorf("Interpret(%s) = %+v, %v, want a.jpg in %s", short, m, err, hidden.ID)
	}
	if err := bob.Lib.ClearActivity(); err != nil {
		t.Fatal(err)
	}
	if m, _ := bob.Lib.Interpret(t.Context(), short, share.InterpretOptions{Peers: peers}); m.Inside != "" {
		t.Errorf("Interpret(%s) = %+v after ClearActivity, want a name", short, m)
	}
}

func TestSecretsAreNotSearchedFor(t *testing.T) {
	t.Parallel()
	key := content.Root([]byte("key"))
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	bob, _ := librarytest.StartWith(t, node.Config{NoDHT: true}, share.Config{IsKey: func(b [32]byte) bool { return b == key }})
	ann.Add(t, filepath.Dir(ann.Write(t, "summer beach party/a.jpg", []byte("a"))), share.AddOptions{})
	ann.Add(t, ann.Write(t, "red car", []byte("car")), share.AddOptions{})
	peers := []peer.AddrInfo{ann.AddrInfo()}
	for text, want := range map[string]error{
		"4821-guitar-river-lamp": share.ErrIsCode,
		"4821 guitar river":      share.ErrMayBeCode,
		"red car":                nil,
		names.RecoveryKeyPrefix + strings.Repeat("9f3c", 16): share.ErrIsSecret,
		"summer beach party":                     nil, // a name, because Ann lists it
		strings.Repeat("legal winner thank ", 4): share.ErrIsSecret,
		node.NewNetworkKey().Reveal():            share.ErrIsSecret,
		key.Hex():                                share.ErrIsSecret,
		"p2pshare-invite-eyJ2IjoxfQ":             share.ErrIsInvitation,
	} {
		if _, err := bob.Lib.Interpret(t.Context(), text, share.InterpretOptions{Peers: peers}); !errors.Is(err, want) {
			t.Errorf("Interpret(%q) = %v, want %v", text, err, want)
		}
		q, _ := share.ParseQuery(text)
		if _, err := bob.Lib.Search(t.Context(), q, share.SearchOptions{Peers: peers}); !errors.Is(err, want) {
			t.Errorf("Search(%q) = %v, want %v", text, err, want)
		}
	}
	for _, text := range []string{"guitar river", ann.ID().String() + "/guitar-river", "guitar-river#9f3c21ab"} {
		if _, err := bob.Lib.Interpret(t.Context(), text, share.InterpretOptions{}); err != nil {
			t.Errorf("Interpret(%q) = %v, want a name", text, err)
		}
	}
	for _, text := range []string{"4821-guitar-river-lamp/a.jpg", ann.ID().String() + "/4821-guitar-river-lamp"} {
		if _, err := bob.Lib.Interpret(t.Context(), text, share.InterpretOptions{}); !errors.Is(err, share.ErrIsCode) {
			t.Errorf("Interpret(%q) = %v, want ErrIsCode", text, err)
		}
	}
}

func TestDownloadReceivesACode(t *testing.T) {
	t.Parallel()
	ann, bob := startTwoNeighbors(t)
	o, err := ann.Lib.Send(t.Context(), share.SendOptions{Paths: []string{ann.Write(t, "a.txt", []byte("a")), ann.Write(t, "b.txt", []byte("bb"))}})
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := downloadTyped(t, bob, o.Code, share.GetOptions{Path: "a.txt"}); !errors.Is(err, share.ErrBadWhat) {
		t.Errorf("Download with a path = %v, want ErrBadWhat", err)
	}
	got, _, err := downloadTyped(t, bob, "the code is "+o.Code, share.GetOptions{})
	if err != nil || got.Files != 2 || got.Size != 3 {
		t.Fatalf("Download = %+v, %v, want 2 files of 3 bytes", got, err)
	}
	sharetest.MustHold(t, filepath.Join(got.Path, "b.txt"), []byte("bb"))
}

func TestOnlyTheLinkOfAWatchedShareLeadsToItsNewestVersion(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		shared, file string
		isWatched    bool
	}{{"album", "album/1.jpg", true}, {"notes.txt", "notes.txt", true}, {"album", "album/1.jpg", false}} {
		ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
		bob, _ := librarytest.Start(t, node.Config{NoDHT: true})
		ann.Write(t, c.file, []byte("old"))
		path := filepath.Join(ann.Folder, c.shared)
		options := share.AddOptions{Watch: c.isWatched, Scope: share.Scope{To: bob.ID()}}
		old := ann.Add(t, path, options)
		link := linkOnLoopback(ann, old)
		if got, notes, err := downloadTyped(t, bob, link, share.GetOptions{}); err != nil || got.ID != old.ID || notes != "" {
			t.Errorf("%+v: the first download is %s, %v, with the notes %q", c, got.ID, err, notes)
		}
		ann.Write(t, c.file, []byte("newer"))
		now := ann.Add(t, path, options)
		got, notes, err := downloadTyped(t, bob, link, share.GetOptions{})
		if isNewest := err == nil && got.ID == now.ID && strings.Contains(notes, "newest version"); isNewest != c.isWatched {
			t.Errorf("%+v: the second download is %s, %v, with the notes %q", c, got.ID, err, notes)
		}
		m, err := bob.Lib.Interpret(t.Context(), link, share.InterpretOptions{})
		if isNewest := m.What.ID == now.ID && m.Doubt != ""; err != nil || isNewest != c.isWatched {
			t.Errorf("%+v: Interpret = %+v, %v", c, m, err)
		}
		if own, _ := ann.Lib.Lookup(link); (len(own) == 1) != c.isWatched {
			t.Errorf("%+v: for its publisher, the link means %v", c, own)
		}
		if got, _, _ := downloadTyped(t, bob, old.ID.String(), share.GetOptions{Peers: []peer.AddrInfo{ann.AddrInfo()}}); got.ID == now.ID {
			t.Errorf("%+v: the old ID has led to the new version", c)
		}
	}
}

func linkOnLoopback(p *librarytest.Peer, s share.Share) string {
	link := p.Lib.Link(s)
	link.Peers = []peer.AddrInfo{p.AddrInfo()}
	return link.String()
}

func TestLinkDoesNotLeadToAnotherFolderOfItsName(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	bob, _ := librarytest.Start(t, node.Config{NoDHT: true})
	watch := share.AddOptions{Watch: true}
	first := ann.Add(t, filepath.Dir(ann.Write(t, "x/docs/for-bob", []byte("b"))), watch)
	link := linkOnLoopback(ann, first)
	linkOnLoopback(ann, ann.Add(t, filepath.Dir(ann.Write(t, "y/docs/for-cat", []byte("c"))), watch))
	if _, err := ann.Lib.Remove(t.Context(), first.Path); err != nil {
		t.Fatal(err)
	}
	if got, _, err := downloadTyped(t, bob, link, share.GetOptions{}); !errors.Is(err, share.ErrNotFound) {
		t.Errorf("Download = %+v, %v, want ErrNotFound", got, err)
	}
}

func TestListingAFileByItsIDDownloadsNothing(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	bob, _ := librarytest.Start(t, node.Config{NoDHT: true})
	s := ann.Add(t, ann.Write(t, "tax.pdf", []byte("tax")), share.AddOptions{})
	for e, err := range bob.Lib.Entries(t.Context(), names.What{ID: s.ID}, share.FindOptions{Peers: []peer.AddrInfo{ann.AddrInfo()}}) {
		if err != nil || e.Path != "tax.pdf" || e.Size != 3 {
			t.Errorf("Entries = %+v, %v, want tax.pdf with 3 bytes", e, err)
		}
	}
	if stats, err := bob.Lib.Stats(); err != nil || stats.Received != 0 {
		t.Errorf("Stats = %+v, %v, want nothing received", stats, err)
	}
}

func TestNameOfAnAbsentPublisherOffersTheChoice(t *testing.T) {
	t.Parallel()
	ann, stopAnn := librarytest.Start(t, node.Config{NoDHT: true})
	cat, _ := librarytest.Start(t, node.Config{NoDHT: true})
	bob, _ := librarytest.Start(t, node.Config{NoDHT: true})
	ann.Add(t, ann.Write(t, "slides.pdf", []byte("of ann")), share.AddOptions{})
	other := cat.Add(t, cat.Write(t, "slides.pdf", []byte("of cat")), share.AddOptions{})
	if _, err := bob.Get(t, "slides.pdf", share.GetOptions{Peers: []peer.AddrInfo{ann.AddrInfo()}, From: ann.AddrInfo().ID}); err != nil {
		t.Fatal(err)
	}
	stopAnn()
	ask := share.GetOptions{Peers: []peer.AddrInfo{cat.AddrInfo()}}
	_, _, err := downloadTyped(t, bob, "slides.pdf", ask)
	choice, ok := errors.AsType[*share.AmbiguousError](err)
	if !ok || !slices.ContainsFunc(choice.Candidates, func(c share.Candidate) bool { return c.ID == other.ID }) {
		t.Fatalf("Download = %v, want a choice with Cat's file", err)
	}
	ask.Pick = other.ID
	if got, _, err := downloadTyped(t, bob, "slides.pdf", ask); err != nil || got.ID != other.ID {
		t.Errorf("Download with Pick = %s, %v, want %s", got.ID, err, other.ID)
	}
}

func TestLookupTypedFindsOnlyTheShareThatIsMeant(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true, Alias: "ann"})
	bobs := ann.Add(t, ann.Write(t, "bob/invoice.pdf", []byte("bob")), share.AddOptions{})
	cats := ann.Add(t, ann.Write(t, "cat/invoice.pdf", []byte("cat")), share.AddOptions{})
	ann.Write(t, "dan/invoice.pdf", []byte("not shared"))
	for _, c := range []struct {
		dir, text string
		want      []string
	}{
		{".", "cat/invoice.pdf", []string{cats.Path}},
		{"cat", "invoice.pdf", []string{cats.Path}},
		{".", "dan/invoice.pdf", nil},
		{".", "eve/invoice.pdf", nil},
		{"dan", "invoice.pdf", nil},
		{".", "invoice.pdf", []string{bobs.Path, cats.Path}},
		{".", "ann/invoice.pdf", []string{bobs.Path, cats.Path}},
		{".", strings.ToUpper(bobs.ID.Short()), []string{bobs.Path}},
		{".", bobs.ID.String() + "/inside", nil},
	} {
		found, err := ann.Lib.LookupTyped(c.text, filepath.Join(ann.Folder, c.dir, c.text))
		var paths []string
		for _, s := range found {
			paths = append(paths, s.Path)
		}
		slices.Sort(paths)
		if !slices.Equal(paths, c.want) || errors.Is(err, share.ErrNotShared) != (c.want == nil) {
			t.Errorf("in %s, %q means %q, %v, want %q", c.dir, c.text, paths, err, c.want)
		}
	}
}
