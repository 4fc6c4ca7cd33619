package download_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// The power fails while an existing directory is updated. The disk has stored the names of the files, but not
// their data, as ext4 without auto_da_alloc, XFS and others may do. Each file must have either its old or its
// new content, and the next download must resume without Force.
func TestPowerCutWhileADirectoryIsUpdated(t *testing.T) {
	testset.Long(t, "cuts the power of a disk")
	t.Parallel()
	const small = 40
	sharer, _ := librarytest.Start(t, node.Config{})
	part, _ := librarytest.Start(t, node.Config{}) // a peer that has all but the last file
	large := sharetest.Bytes(3<<20, "updated large")
	rest := peertest.StartGate(t, large, 2)
	old := map[string]string{}
	updated := map[string]string{}
	for i := range small {
		name := fmt.Sprintf("%d/file", i)
		size := 5000 + i
		if i%8 == 0 {
			size = 0
		}
		updated[name] = string(sharetest.Bytes(size, "updated"))
	}
	updated["large"] = string(large)
	var s report.Share
	for _, p := range []*librarytest.Peer{sharer, part} {
		for name, data := range updated {
			p.Write(t, filepath.Join("tree", name), []byte(data))
		}
		s = p.Add(t, filepath.Join(p.Folder, "tree"), share.AddOptions{})
	}
	if err := os.Remove(filepath.Join(part.Folder, "tree/large")); err != nil {
		t.Fatal(err)
	}

	for name, force := range map[string]bool{"replaced": true, "completed": false} {
		t.Run(name, func(t *testing.T) {
			power := newCutDisk(t, "noauto_da_alloc")
			getter, _ := librarytest.Start(t, node.Config{})
			getter.Folder = power.dir
			if err := os.Mkdir(filepath.Join(power.dir, "tree"), 0o755); err != nil {
				t.Fatal(err)
			}
			if force {
				getter.Write(t, "tree/mine", []byte("mine"))
				for name := range updated {
					old[name] = string(sharetest.Bytes(7000, "old "+name))
					getter.Write(t, filepath.Join("tree", name), []byte(old[name]))
				}
			}
			power.sync(t)
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			o := share.GetOptions{Dir: power.dir, Force: force, Peers: []peer.AddrInfo{part.AddrInfo(), rest.AddrInfo()}, Progress: func(p report.Progress) {
				if p.Files >= small {
					cancel()
				}
			}}
			_, err := getter.Lib.Get(ctx, names.What{ID: s.ID}, o)
			if !errors.Is(err, context.Canceled) {
				t.Fatalf("Get = %v, want that it was interrupted after %d files", err, small)
			}
			power.writeNames(t)
			power.cut(t)
			power.back(t)

			came := 0
			for name, want := range updated {
				got, err := os.ReadFile(filepath.Join(power.dir, "tree", name))
				if err != nil && force {
					t.Errorf("%s: %v", name, err)
				}
				if err != nil {
					continue
				}
				if string(got) == want {
					came++
				} else if !force || string(got) != old[name] {
					t.Errorf("%s has %d bytes that are neither the old nor the new ones", name, len(got))
				}
			}
			if came < small {
				t.Errorf("%d files were there before the power failed, and %d are after it", small, came)
			}
			o = share.GetOptions{Dir: power.dir, Force: force, Peers: []peer.AddrInfo{sharer.AddrInfo()}}
			if _, err := getter.Lib.Get(t.Context(), names.What{ID: s.ID}, o); err != nil {
				t.Fatalf("the next get: %v", err)
			}
			for name, want := range old {
				kept, _ := filepath.Glob(filepath.Join(power.dir, "tree/.p2pshare-old/*", name))
				if force && !slices.ContainsFunc(kept, func(path string) bool { data, _ := os.ReadFile(path); return string(data) == want }) {
					t.Errorf("the replaced %s is not kept", name)
				}
			}
			if err := os.RemoveAll(filepath.Join(power.dir, "tree/.p2pshare-old")); err != nil {
				t.Fatal(err)
			}
			updated["mine"] = "mine"
			defer delete(updated, "mine")
			for name, data := range sharetest.ReadTree(t, filepath.Join(power.dir, "tree")) {
				if want, ok := updated[name]; filepath.Base(name) != "." && data != "/" && (!ok || data != want) {
					t.Errorf("after the next get %s has %d bytes, want %d", name, len(data), len(want))
				}
			}
		})
	}
}
