package integration

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// writeProject makes a directory with hidden files, and returns its path.
func writeProject(t *testing.T, p *librarytest.Peer) string {
	p.Write(t, "proj/.env", []byte("secret"))
	p.Write(t, "proj/.git/config", []byte("remote"))
	p.Write(t, "proj/lib/.keep", nil)
	return filepath.Dir(p.Write(t, "proj/main.c", []byte("code")))
}

// takeOffer saves an offer in the folder of the receiver, and returns the notes.
func takeOffer(t *testing.T, made report.Offer, from, to *librarytest.Peer) (notes []string) {
	t.Helper()
	code, err := share.ParseCode(made.Code)
	if err != nil {
		t.Fatal(err)
	}
	found, err := to.Lib.ReceiveCode(t.Context(), code, share.ReceiveOptions{Peers: []peer.AddrInfo{from.AddrInfo()}})
	if err == nil {
		_, err = to.Lib.Take(t.Context(), found, share.TakeOptions{Dir: to.Folder, Note: func(text string) { notes = append(notes, text) }})
	}
	if err != nil {
		t.Fatal(err)
	}
	return notes
}

func TestOfferLacksExcludedFiles(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	for _, leaves := range []bool{false, true} {
		n := startLeftNet(t, 1<<30)
		bob, _ := librarytest.Start(t, node.Config{Bootstrap: n.boot})
		proj := writeProject(t, n.ann)
		source := n.ann
		var hidden []string
		made, err := n.ann.Lib.Send(t.Context(), share.SendOptions{Paths: []string{proj}, Exclude: map[string][]string{proj: {".env"}},
			Leave: leaves, LeaveAt: []peer.ID{n.nas.ID()}, HasHidden: func(paths []string) { hidden = paths }})
		if want := []string{".git/", "lib/.keep"}; err != nil || !slices.Equal(hidden, want) {
			t.Fatalf("Leave %t: Send = %v with the hidden entries %q, want %q", leaves, err, hidden, want)
		}
		if leaves {
			librarytest.AwaitOffer(t, n.ann.Lib, n.ann.Lib.Offers, made.ID, report.OfferLeft)
			source = n.nas
		}
		n.ann.Write(t, "proj/main.c", []byte("edited code")) // so that the directory is shared again
		takeOffer(t, made, source, bob)
		for name, want := range map[string]bool{".env": false, ".git/config": true} {
			if _, err := os.Stat(filepath.Join(bob.Folder, "proj", name)); (err == nil) != want {
				t.Errorf("Leave %t: the receiver's %s: %v", leaves, name, err)
			}
		}
	}
}

func TestReceiverGetsNoExcludedFileByItsID(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 3)
	ann, bob, cat := net[1], net[2], net[3]
	proj := writeProject(t, ann)
	fromAnn := []peer.AddrInfo{ann.AddrInfo()}
	made, err := ann.Lib.Send(t.Context(), share.SendOptions{Paths: []string{proj}, Exclude: map[string][]string{proj: {".env"}}})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := bob.Lib.ReceiveCode(t.Context(), peertest.ParseCode(t, made.Code), share.ReceiveOptions{Peers: fromAnn}); err != nil {
		t.Fatal(err)
	}
	ann.Write(t, "proj/copy.c", []byte("code"))
	whole := ann.Add(t, proj, share.AddOptions{Hidden: true, Scope: report.Scope{To: cat.ID()}})
	secret := content.Root([]byte("secret"))
	for _, id := range []content.ID{secret, whole.ID, whole.Attrs} {
		if _, err := bob.Get(t, id.String(), share.GetOptions{Peers: fromAnn}); err == nil {
			t.Errorf("the receiver gets %s, which is not in the offer", id)
		}
	}
	takeOffer(t, made, ann, bob)
	sharetest.MustHold(t, filepath.Join(bob.Folder, "proj", "main.c"), []byte("code"))
	if _, err := cat.Get(t, secret.String(), share.GetOptions{Peers: fromAnn}); err != nil {
		t.Errorf("the peer for whom the whole directory is shared: %v", err)
	}
}

func TestOffersOfOneDirectoryDoNotMixTheirExclusions(t *testing.T) {
	t.Parallel()
	busy := startPeer(t)
	proj := writeProject(t, busy)
	for _, patterns := range [][]string{{".env"}, nil, {".git"}, {"!.env"}} {
		o := share.SendOptions{Paths: []string{proj}, Exclude: map[string][]string{proj: patterns}, Warn: func(text string) { t.Error(text) }}
		beside, err := busy.Lib.Send(t.Context(), o)
		if err != nil {
			t.Fatal(err)
		}
		alone, err := librarytest.Open(t, share.Config{}).Send(t.Context(), o)
		if err != nil {
			t.Fatal(err)
		}
		if beside.Items[0].ID != alone.Items[0].ID {
			t.Errorf("with the patterns %q, the offer has other files than alone", patterns)
		}
	}
}

func TestOnlyTheFinalNameOfAnOfferedDirectoryIsNoted(t *testing.T) {
	t.Parallel()
	n := startLeftNet(t, 1<<30)
	bob, _ := librarytest.Start(t, node.Config{Bootstrap: n.boot})
	bob.Write(t, "proj/a", []byte("first"))
	bob.Write(t, "proj (2)/a", []byte("second"))
	made, err := n.ann.Lib.Send(t.Context(), share.SendOptions{Paths: []string{writeProject(t, n.ann)}})
	if err != nil {
		t.Fatal(err)
	}
	if notes, want := takeOffer(t, made, n.ann, bob), []string{"proj was saved as proj (3)"}; !slices.Equal(notes, want) {
		t.Errorf("the notes are %q, want %q", notes, want)
	}
}
