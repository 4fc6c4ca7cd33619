package integration

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestAnnounceAlone(t *testing.T) {
	t.Parallel()
	l := librarytest.Open(t, share.Config{})
	s := librarytest.Add(t, l, sharetest.WriteFile(t, t.TempDir(), "a", "x"), share.AddOptions{})
	if a := l.Announce(t.Context(), s); a != share.AnnouncedNone {
		t.Errorf("Announce without a network = %s, want none", a)
	}
	s.Path += " elsewhere"
	if a := l.Announce(t.Context(), s); a != share.AnnouncedNone {
		t.Errorf("Announce of what is not shared = %s, want none", a)
	}
}

func TestLinkHasTheFourBestAddresses(t *testing.T) {
	t.Parallel()
	listen := []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/udp/0/quic-v1")}
	for range 4 {
		listen = append(listen, ma.StringCast("/ip4/127.0.0.1/tcp/0"))
	}
	p, _ := librarytest.Start(t, node.Config{Listen: listen, NoDHT: true})
	if n := len(p.Addrs()); n < 5 {
		t.Fatalf("the peer has %d addresses", n)
	}
	s := p.Add(t, p.Write(t, "talk.mp4", []byte("x")), share.AddOptions{})
	link := p.Lib.Link(s)
	if len(link.Peers) != 1 || link.Peers[0].ID != p.ID() || len(link.Peers[0].Addrs) != 4 {
		t.Fatalf("Link = %+v, want 4 addresses", link)
	}
	if slices.ContainsFunc(link.Peers[0].Addrs, func(a ma.Multiaddr) bool { return !strings.Contains(a.String(), "/tcp/") }) {
		t.Errorf("addresses %v, want the TCP ones first", link.Peers[0].Addrs)
	}
	w, err := names.ParseWhat(link.String())
	if err != nil {
		t.Fatal(err)
	}
	if len(w.Peers) != 1 || w.Peers[0].String() != link.Peers[0].String() || w.Name != "talk.mp4" || w.ID != s.ID || w.Kind == names.KindDir {
		t.Errorf("%s parses to %+v", link, w)
	}
}

func TestLinkOfAPeerWithoutAddresses(t *testing.T) {
	t.Parallel()
	l := librarytest.Open(t, share.Config{})
	s := librarytest.Add(t, l, sharetest.MakeFiles(t, filepath.Join(t.TempDir(), "d"), "a"), share.AddOptions{})
	if got, want := l.Link(s).String(), (share.Link{ID: s.ID, Name: "d", Kind: names.KindDir}).String(); got != want {
		t.Errorf("Link = %s, want %s", got, want)
	}
}

func TestScopeAllows(t *testing.T) {
	t.Parallel()
	ann := sharetest.ID(t, sharetest.Key(t, 7))
	bob := sharetest.ID(t, sharetest.Key(t, 8))
	type call struct {
		p   peer.ID
		via node.Via
	}
	all := []call{{ann, node.ViaLAN}, {ann, node.ViaDirect}, {ann, node.ViaRelay}, {bob, node.ViaLAN}, {bob, node.ViaDirect}, {bob, node.ViaRelay}}
	for _, tt := range []struct {
		scope report.Scope
		want  []call
	}{
		{report.Scope{}, all},
		{report.Scope{Unlisted: true}, all},
		{report.Scope{LANOnly: true}, []call{{ann, node.ViaLAN}, {bob, node.ViaLAN}}},
		{report.Scope{To: ann}, []call{{ann, node.ViaLAN}, {ann, node.ViaDirect}, {ann, node.ViaRelay}}},
		{report.Scope{To: ann, LANOnly: true, Unlisted: true}, []call{{ann, node.ViaLAN}}},
	} {
		var got []call
		for _, c := range all {
			if tt.scope.Allows(c.p, c.via) {
				got = append(got, c)
			}
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%+v allows %v, want %v", tt.scope, got, tt.want)
		}
	}
}

func TestShareToOnePeerIsServedToThatPeerOnly(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 3)
	sharer, friend, stranger := net[1], net[2], net[3]
	data := []byte("for a friend's eyes")
	s := sharer.Add(t, sharer.Write(t, "letter.txt", data), share.AddOptions{Scope: report.Scope{To: friend.ID()}})
	for _, what := range []string{"letter.txt", s.ID.String(), sharer.Lib.Link(s).String()} {
		friend.Folder = t.TempDir()
		if _, err := friend.Get(t, what, share.GetOptions{NoServe: true}); err != nil {
			t.Errorf("the friend's Get(%s): %v", what, err)
		} else {
			sharetest.MustHold(t, filepath.Join(friend.Folder, "letter.txt"), data)
		}
		if got, err := stranger.Get(t, what, share.GetOptions{}); err == nil {
			t.Errorf("the stranger's Get(%s) = %+v", what, got)
		} else if errors.Is(err, report.ErrCorrupt) || errors.Is(err, share.ErrAmbiguous) {
			t.Errorf("the stranger's Get(%s) = %v, want that it is not found or refused", what, err)
		}
	}
	if left, err := os.ReadDir(stranger.Folder); (err != nil && !errors.Is(err, fs.ErrNotExist)) || len(left) != 0 {
		t.Errorf("the stranger has %v", left)
	}
}

func TestLANOnlyShareIsGotOnTheLAN(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	sharer, getter := net[1], net[2]
	data := []byte("for this house")
	sharer.Add(t, sharer.Write(t, "plan.txt", data), share.AddOptions{Scope: report.Scope{LANOnly: true}})
	if _, err := getter.Get(t, "plan.txt", share.GetOptions{NoServe: true}); err != nil {
		t.Fatal(err)
	}
	sharetest.MustHold(t, filepath.Join(getter.Folder, "plan.txt"), data)
}

func TestServerElsewhereGetsTheRecordsThatAnnounceLeavesToRun(t *testing.T) {
	peertest.SimulateLAN(t, func(t *testing.T) {
		ann, _ := librarytest.Start(t, node.Config{LANPort: 4242})
		librarytest.Start(t, node.Config{LANPort: 4242}) // her neighbor
		bob, _ := librarytest.Start(t, node.Config{})    // no multicast reaches him
		if err := bob.Connect(t.Context(), ann.AddrInfo()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second) // of simulated time, in which they form a DHT

		// Nothing else announces a share for the local network, because the sweep leaves it out.
		s := librarytest.Add(t, ann.Lib, ann.Write(t, "plan.txt", []byte("x")), share.AddOptions{Scope: report.Scope{LANOnly: true}})
		if a := ann.Lib.Announce(t.Context(), s); a != share.AnnouncedLAN {
			t.Errorf("Announce = %s, want lan", a)
		}

		time.Sleep(time.Second)
		if found := slices.Collect(bob.FindProviders(t.Context(), s.Name.Key())); len(found) != 1 {
			t.Errorf("the DHT names %v, want Ann", found)
		}
	})
}
