package download_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// If a download was not on the disk yet when the power failed, it does not count as complete and is not
// served. The next download fetches the missing data.
func TestPowerCutAfterAGet(t *testing.T) {
	testset.Long(t, "cuts the power of a disk")
	sharer, _ := librarytest.Start(t, node.Config{})
	film := sharetest.Bytes(9<<20+5, "cut")
	tiny := sharetest.Bytes(700, "cut tiny")
	sharer.Write(t, "tree/large", sharetest.Bytes(3<<20, "cut large"))
	for i := range 40 {
		sharer.Write(t, fmt.Sprintf("tree/small/%d", i), sharetest.Bytes(5000+i, "cut small"))
	}
	shares := []report.Share{
		sharer.Add(t, sharer.Write(t, "film", film), share.AddOptions{}),
		sharer.Add(t, sharer.Write(t, "tiny", tiny), share.AddOptions{}),
		sharer.Add(t, filepath.Join(sharer.Folder, "tree"), share.AddOptions{}),
	}
	for name, role := range map[string]node.Role{"with a daemon": node.RolePeer, "without": node.RoleVisitor} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			power := newCutDisk(t)
			home := filepath.Join(power.dir, "home")
			if err := os.Mkdir(home, 0o700); err != nil {
				t.Fatal(err)
			}
			first := startCut(t, node.Config{Dir: home, Role: role})
			for _, s := range shares {
				if _, err := first.Get(t.Context(), names.What{ID: s.ID, Name: s.Name, Kind: s.Kind}, share.GetOptions{Dir: power.dir, Peers: []peer.AddrInfo{sharer.AddrInfo()}}); err != nil {
					t.Fatal(err)
				}
			}
			power.cut(t)
			first.Close() // it reports that it can't write
			power.back(t)

			getter, _ := librarytest.Start(t, node.Config{Dir: home})
			getter.Folder = power.dir
			for s, err := range getter.Lib.List(t.Context()) {
				if err != nil {
					t.Fatal(err)
				}
				whole := sharetest.SameTree(t, s.Path, filepath.Join(sharer.Folder, string(s.Name)))
				if s.State == report.StateShared && s.ProblemCount == 0 && !whole {
					t.Errorf("%s is called %s, and is damaged", s.Path, s.State)
				}
			}
			asker := startCut(t, node.Config{})
			for _, s := range shares {
				// No other peer gets a wrong byte of it.
				ctx, cancel := context.WithTimeout(t.Context(), time.Second/2)
				got, err := asker.Get(ctx, names.What{ID: s.ID, Name: s.Name, Kind: s.Kind}, share.GetOptions{Dir: t.TempDir(), Peers: []peer.AddrInfo{getter.AddrInfo()}})
				cancel()
				if err == nil && !sharetest.SameTree(t, got.Path, filepath.Join(sharer.Folder, string(s.Name))) {
					t.Errorf("%s was served, and is damaged", s.Name)
				}
			}
			asker.Close()
			for _, s := range shares {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				got, err := getter.Lib.Get(ctx, names.What{ID: s.ID}, share.GetOptions{Dir: power.dir, Peers: []peer.AddrInfo{sharer.AddrInfo()}})
				cancel()
				if err != nil {
					t.Errorf("get of %s after the cut: %v", s.Name, err)
					continue
				}
				if !sharetest.SameTree(t, got.Path, filepath.Join(sharer.Folder, string(s.Name))) {
					t.Errorf("%s is not mended", s.Name)
				}
			}
			for s, err := range getter.Lib.List(t.Context()) {
				if err != nil || s.State != report.StateShared || s.ProblemCount > 0 {
					t.Errorf("after it was mended: %+v, %v", s, err)
				}
			}
		})
	}
}

// A user may delete a sent file once it is reported as delivered. So it must then be on the disk of the
// receiver.
func TestPowerCutAfterADelivery(t *testing.T) {
	t.Parallel()
	power := newCutDisk(t)
	net := librarytest.StartNetwork(t, 2)
	ann, bob := net[1], net[2]
	for i := range 3 {
		ann.Write(t, fmt.Sprintf("photos/%d.jpg", i), sharetest.Bytes(300_000*i, "delivered"))
	}
	letter := ann.Write(t, "letter.txt", []byte("dear bob"))
	photos := filepath.Join(ann.Folder, "photos")
	sent, err := ann.Lib.Send(t.Context(), share.SendOptions{Paths: []string{letter, photos}})
	if err != nil {
		t.Fatal(err)
	}
	o, err := bob.Lib.ReceiveCode(t.Context(), peertest.ParseCode(t, sent.Code), share.ReceiveOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := bob.Lib.Take(t.Context(), o, share.TakeOptions{Dir: power.dir}); err != nil {
		t.Fatal(err)
	}
	power.cut(t)
	power.back(t)
	if !sharetest.SameTree(t, power.dir, ann.Folder) {
		t.Errorf("after a power cut the receiver lacks some of what was called delivered")
	}
}

// If a broken disk can't store a name, that is an error. Other disks return the same error only because they
// can't sync directories.
func TestNamesOnABrokenDisk(t *testing.T) {
	t.Parallel()
	power := newCutDisk(t)
	root, err := os.OpenRoot(power.dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	if err := disk.SyncRoot(root, "."); err != nil {
		t.Fatal(err)
	}
	power.cut(t)
	if err := disk.SyncRoot(root, "."); err == nil {
		t.Error("the names are called stored")
	}
}

// startCut runs a peer whose disk may lose power.
func startCut(t *testing.T, c node.Config) *share.Peer {
	t.Helper()
	c.Listen = []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/0")}
	c.NoMulticast = true
	p, err := share.Start(t.Context(), c, share.Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	return p
}
