package download_test

import (
	"path/filepath"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
)

// TestNobodyGetsAHiddenFileUnasked: a publisher gives a file the name of one that a shell executes.
func TestNobodyGetsAHiddenFileUnasked(t *testing.T) {
	t.Parallel()
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	s := sharer.Add(t, sharer.Write(t, "f", []byte("echo pwned")), share.AddOptions{Name: ".profile"})
	for what, want := range map[string]string{
		s.ID.String():               "_profile",
		".profile":                  ".profile",
		sharer.Lib.Link(s).String(): ".profile",
	} {
		getter.Folder = t.TempDir()
		got, err := getter.Get(t, what, share.GetOptions{NoServe: true, Peers: []peer.AddrInfo{sharer.AddrInfo()}})
		if err != nil || filepath.Base(got.Path) != want {
			t.Errorf("Get(%s) saves %s, %v, want %s", what, got.Path, err, want)
		}
	}

	offer, err := sharer.Lib.Send(t.Context(), share.SendOptions{Paths: []string{s.Path}, To: getter.ID()})
	if err != nil {
		t.Fatal(err)
	}
	librarytest.AwaitOffer(t, getter.Lib, getter.Lib.Inbox, offer.ID, report.OfferWaiting)
	accepted, err := getter.Lib.AcceptOffer(offer.ID, t.TempDir(), false)
	if err != nil {
		t.Fatal(err)
	}
	if taken, err := getter.Lib.Take(t.Context(), accepted, share.TakeOptions{}); err != nil || len(taken) != 1 || filepath.Base(taken[0].Path) != "_profile" {
		t.Errorf("Take = %+v, %v, want _profile", taken, err)
	}
}

// TestWhatIsHiddenInANameIsNotSaved: a publisher uses invisible characters in a name.
func TestWhatIsHiddenInANameIsNotSaved(t *testing.T) {
	t.Parallel()
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	peers := []peer.AddrInfo{sharer.AddrInfo()}
	for spelled, want := range map[string]string{
		"Report.pdf": "Report.pdf", "repo\u200drt.pdf": "report.pdf", "report.pdf\u3164": "report.pdf", "ｒeport.pdf": "ｒeport.pdf",
	} {
		s := sharer.Add(t, sharer.Write(t, "f", []byte(spelled)), share.AddOptions{Name: spelled})
		getter.Folder = t.TempDir()
		got, err := getter.Get(t, "report.pdf", share.GetOptions{NoServe: true, Peers: peers})
		if err != nil || filepath.Base(got.Path) != want {
			t.Errorf("Get of what is spelled %q saves %q, %v, want %q", spelled, got.Path, err, want)
		}
		// A user who types these characters gets them.
		getter.Folder = t.TempDir()
		got, err = getter.Get(t, spelled, share.GetOptions{NoServe: true, Peers: peers})
		if err != nil || filepath.Base(got.Path) != string(s.Name) {
			t.Errorf("Get(%q) saves %q, %v", spelled, got.Path, err)
		}
	}
}
