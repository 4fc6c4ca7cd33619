package integration

import (
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/errno"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// unknown returns the address of p without its ID.
func unknown(p *librarytest.Peer) peer.AddrInfo { return peer.AddrInfo{Addrs: p.Addrs()[:1]} }

// closedPort returns an address where no peer listens, without an ID.
func closedPort(t *testing.T) peer.AddrInfo {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return peer.AddrInfo{Addrs: []ma.Multiaddr{ma.StringCast(fmt.Sprintf("/ip4/127.0.0.1/tcp/%d", l.Addr().(*net.TCPAddr).Port))}}
}

func TestGetFromAPeerKnownByItsAddressAlone(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	data := sharetest.Bytes(3*content.GroupSize, "talk")
	talk := ann.Add(t, ann.Write(t, "talk.mp4", data), share.AddOptions{})
	for form, w := range map[string]names.What{"name": {Name: "talk.mp4"}, "ID": {ID: talk.ID}} {
		t.Run(form, func(t *testing.T) {
			ben, _ := librarytest.Start(t, node.Config{NoDHT: true})
			var told sharetest.Notes
			got, err := ben.Lib.Get(t.Context(), w, share.GetOptions{Target: filepath.Join(ben.Folder, form), Note: told.Add,
				Peers: []peer.AddrInfo{closedPort(t), unknown(ann), unknown(ann), ann.AddrInfo()}})
			if err != nil || got.BytesFetched != int64(len(data)) || got.Sources[0].Peer != ann.ID() {
				t.Fatalf("Get = %+v, %v, want %d bytes from %s", got, err, len(data), ann.ID())
			}
			_, at, _ := manet.DialArgs(ann.Addrs()[0])
			if lines := told.About("device "); len(lines) != 1 || lines[0] != "device "+at+" is "+ann.ID().String() {
				t.Errorf("notes about peers: %q, want one that tells who is at %s", lines, at)
			}
		})
	}
}

func TestPeerThatCantBeLearntIsUnreachable(t *testing.T) {
	t.Parallel()
	ben, _ := librarytest.Start(t, node.Config{NoDHT: true})
	for form, w := range map[string]names.What{"name": {Name: "talk.mp4"}, "ID": {ID: content.Root([]byte("talk"))}} {
		_, err := ben.Lib.Get(t.Context(), w, share.GetOptions{Target: filepath.Join(ben.Folder, form), Peers: []peer.AddrInfo{closedPort(t)}})
		if !errors.Is(err, report.ErrUnreachable) || !errors.Is(err, errno.ConnRefused) {
			t.Errorf("Get by %s from a closed port = %v, want ErrUnreachable, because the connection was refused", form, err)
		}
	}
}

func TestEntriesOfAPeerKnownByItsAddressAlone(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	ben, _ := librarytest.Start(t, node.Config{NoDHT: true})
	ann.Add(t, filepath.Dir(ann.Write(t, "photos/a.txt", []byte("a"))), share.AddOptions{})
	var paths []names.Path
	for e, err := range ben.Lib.Entries(t.Context(), names.What{Name: "photos"}, share.FindOptions{Peers: []peer.AddrInfo{unknown(ann)}}) {
		if err != nil {
			t.Fatal(err)
		}
		paths = append(paths, e.Path)
	}
	if len(paths) != 1 || paths[0] != "a.txt" {
		t.Errorf("Entries = %q, want a.txt", paths)
	}
}
