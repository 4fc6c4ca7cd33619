package share

import (
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// from is HoldOptions for a share of p's.
func (p *testPeer) from(s report.Share) HoldOptions {
	return HoldOptions{Kind: s.Kind, Size: s.Size, Sources: []peer.AddrInfo{p.AddrInfo()}}
}

func (p *testPeer) hold(t *testing.T, id content.ID, o HoldOptions) Held {
	t.Helper()
	h, err := p.lib.Hold(t.Context(), id, o)
	if err != nil {
		t.Fatalf("Hold(%s): %v", id, err)
	}
	return h
}

// holding returns the replicas of a peer.
func (p *testPeer) holding(t *testing.T) map[content.ID]Held {
	t.Helper()
	all := map[content.ID]Held{}
	for h, err := range p.lib.Holding(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		all[h.ID] = h
	}
	return all
}

// storeDir returns the directory of the store, and storedAt the path of a content in it. Existing data
// directories depend on these paths.
func storeDir(l *Library) string { return filepath.Join(l.dir, "store") }

func storedAt(l *Library, id content.ID) string {
	return filepath.Join(storeDir(l), id.Hex()[:2], id.Hex())
}

// fileOfRecord is like storedAt, but also knows patches.
func fileOfRecord(l *Library, id content.ID, r catalog.StoredRecord) string {
	if r.IsPatch() {
		return storedAt(l, id) + "." + r.Patch.Base.Hex()
	}
	return storedAt(l, id)
}

// unfinishedAt returns the directory for the files of an incomplete replica.
func unfinishedAt(l *Library, id content.ID) string {
	return filepath.Join(storeDir(l), "new", id.Hex())
}

// mustBeInOrder checks that the store has exactly the files in its records, and reports their total size as
// used.
func (p *testPeer) mustBeInOrder(t *testing.T) {
	t.Helper()
	checkStore(t, p.lib)
}

func checkStore(t *testing.T, l *Library) {
	t.Helper()
	if err := l.store.Recover(t.Context()); err != nil { // Run does this in the background
		t.Fatal(err)
	}
	var files int
	var sum, unfinished catalog.Charge
	err := filepath.WalkDir(storeDir(l), func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		if filepath.Base(filepath.Dir(filepath.Dir(path))) == "new" {
			bytes := min(info.Size(), disk.Allocated(info))
			unfinished = unfinished.Plus(catalog.Charge{Bytes: bytes, Cost: bytes + catalog.StoreRecord})
			return nil
		}
		name, _, _ := strings.Cut(d.Name(), ".")
		id, err := content.Parse(name)
		if err != nil {
			return err
		}
		s, ok, err := l.catalog.Replicas.GetStored(id)
		if err != nil {
			return err
		}
		if !ok || s.FileSize() != info.Size() || s.Refs < 1 || path != fileOfRecord(l, id, s) {
			t.Errorf("%s: %d bytes, recorded %v, as %+v", path, info.Size(), ok, s)
		}
		files++
		sum = sum.Plus(s.Charge())
		return nil
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	used, err := l.catalog.Replicas.UsedSpace()
	if err != nil {
		t.Fatal(err)
	}
	all := sum.Plus(unfinished)
	if u := l.Usage(); used != sum || u.Used != all.Bytes || u.Overhead != all.Cost-all.Bytes {
		t.Errorf("the catalog says that %+v are used, and Usage %+v: %d files have %+v, and what is unfinished %+v", used, u, files, sum, unfinished)
	}
	refs := map[content.ID]int64{}
	for at, err := range l.allHolds(t) {
		if err != nil {
			t.Fatal(err)
		}
		var bytes int64
		for part, err := range l.catalog.Replicas.Parts(at.ID) {
			if err != nil {
				t.Fatal(err)
			}
			if part.There {
				refs[part.ID]++
				bytes += part.Size
			} else if at.Stage == catalog.ReplicaComplete {
				t.Errorf("%s is held whole without %s", at.ID, part.ID)
			}
		}
		if bytes != at.Bytes {
			t.Errorf("%s says to keep %d bytes, and its parts have %d", at.ID, at.Bytes, bytes)
		}
	}
	if len(refs) != files {
		t.Errorf("%d contents are held, and %d files are there", len(refs), files)
	}
	for id, n := range refs {
		if s, ok, err := l.catalog.Replicas.GetStored(id); err != nil || !ok || s.Refs != n {
			t.Errorf("stored(%s) = %+v, %v, %v, want %d refs", id, s, ok, err, n)
		}
	}
}

func (l *Library) allHolds(t *testing.T) iter.Seq2[catalog.Replica, error] {
	return l.catalog.Replicas.All()
}

func TestHoldAndRelease(t *testing.T) {
	t.Parallel()
	sharer, _ := startPeer(t, node.Config{})
	holder, _ := startPeer(t, node.Config{})
	for _, size := range []int{0, 1, content.GroupSize, content.GroupSize + 1, 5<<20 + 7} {
		data := sharetest.Bytes(size, fmt.Sprint(size))
		s := sharer.add(t, sharer.write(t, fmt.Sprint(size), data), AddOptions{})
		for range 2 {
			h := holder.hold(t, s.ID, sharer.from(s))
			if h.Size != s.Size || h.Bytes != s.Size || h.Files != 1 || h.Kind != names.KindFile || h.Verified.IsZero() {
				t.Errorf("Hold of %d bytes = %+v", size, h)
			}
			if again, ok, err := holder.lib.Held(s.ID); err != nil || !ok || again != h {
				t.Errorf("Held = %+v, %v, %v, want %+v", again, ok, err, h)
			}
		}
		if u := holder.lib.Usage(); u.Used != s.Size || u.Reserved != 0 {
			t.Errorf("Usage with %d bytes held = %+v", size, u)
		}
		holder.mustBeInOrder(t)
		if all := holder.holding(t); len(all) != 1 {
			t.Errorf("Holding = %v, want one", all)
		}
		// A third peer downloads it from the replica, which is the only source now.
		if _, err := sharer.lib.Remove(t.Context(), s.Path); err != nil {
			t.Fatal(err)
		}
		getter, stop := startPeer(t, node.Config{})
		got, err := getter.get(t, s.ID.String(), GetOptions{Peers: []peer.AddrInfo{holder.AddrInfo()}, Target: filepath.Join(getter.dir, "it")})
		if err != nil || got.BytesFetched != s.Size {
			t.Errorf("get from the holder = %+v, %v", got, err)
		}
		sharetest.MustHold(t, filepath.Join(getter.dir, "it"), data)
		stop()
		for range 2 {
			if err := holder.lib.Release(t.Context(), s.ID); err != nil {
				t.Fatal(err)
			}
		}
		if u := holder.lib.Usage(); u.Used != 0 || u.Overhead != 0 || u.Reserved != 0 {
			t.Errorf("Usage after Release = %+v", u)
		}
		holder.mustBeInOrder(t)
	}
}

func TestHeldContentsAreNoShares(t *testing.T) {
	t.Parallel()
	sharer, _ := startPeer(t, node.Config{})
	holder, _ := startPeer(t, node.Config{})
	data := sharetest.Bytes(3<<20, "unlisted")
	s := sharer.add(t, sharer.write(t, "unlisted.bin", data), AddOptions{})
	holder.hold(t, s.ID, sharer.from(s))
	for s, err := range holder.lib.List(t.Context()) {
		t.Errorf("List yields %v, %v", s, err)
	}
	if _, err := holder.lib.Remove(t.Context(), s.ID.String()); !errors.Is(err, report.ErrNotShared) {
		t.Errorf("Remove = %v, want ErrNotShared", err)
	}
	// If the same peer also downloads the file with Get, it gets a copy of its own, which is a separate
	// share.
	got, err := holder.get(t, s.ID.String(), GetOptions{Target: filepath.Join(holder.dir, "mine")})
	if err != nil || got.BytesFetched != 0 {
		t.Fatalf("get of what is held = %+v, %v, want nothing fetched", got, err)
	}
	sharetest.MustHold(t, got.Path, data)
	if err := os.WriteFile(got.Path, []byte("edited"), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := holder.lib.Remove(t.Context(), got.Path); err != nil {
		t.Fatal(err)
	}
	holder.mustBeInOrder(t)
	again, err := holder.get(t, s.ID.String(), GetOptions{Target: filepath.Join(holder.dir, "again")})
	if err != nil || again.BytesFetched != 0 {
		t.Fatalf("get after the share was removed = %+v, %v", again, err)
	}
	sharetest.MustHold(t, again.Path, data)
	// In the opposite order, the share keeps its outboard when the replica is released.
	if err := holder.lib.Release(t.Context(), s.ID); err != nil {
		t.Fatal(err)
	}
	third, _ := startPeer(t, node.Config{})
	if _, err := third.get(t, s.ID.String(), GetOptions{Peers: []peer.AddrInfo{holder.AddrInfo()}}); err != nil {
		t.Fatal(err)
	}
}

func TestHoldOfADirectory(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	sharer, _ := startPeer(t, node.Config{})
	holder, _ := startPeer(t, node.Config{})
	twin := sharetest.Bytes(2<<20, "twin")
	tree := map[string][]byte{"empty": nil, "empty2": nil, "big": sharetest.Bytes(3<<20+1, "big"), "t/win1": twin, "t/win2": twin}
	var sum int64
	for i := range 300 {
		tree[fmt.Sprintf("small/%d/%d", i%7, i)] = sharetest.Bytes(i*37%5000, fmt.Sprint(i%200))
	}
	for name, data := range tree {
		sharer.write(t, "tree/"+name, data)
		sum += int64(len(data))
	}
	s := sharer.add(t, filepath.Join(sharer.dir, "tree"), AddOptions{})
	if s.Size != sum {
		t.Fatalf("the tree has %d bytes, want %d", s.Size, sum)
	}
	// One of the files is stored as a replica before.
	big := content.ID(contentID(tree["big"]))
	holder.hold(t, big, HoldOptions{Sources: []peer.AddrInfo{sharer.AddrInfo()}})
	h := holder.hold(t, s.ID, sharer.from(s))
	if h.Files != int64(len(tree)) || h.Size != sum || h.Kind != names.KindDir {
		t.Errorf("Hold = %+v, want %d files, %d bytes", h, len(tree), sum)
	}
	holder.mustBeInOrder(t)
	if u := holder.lib.Usage(); u.Used != h.Bytes || u.Reserved != 0 || h.Bytes >= sum {
		t.Errorf("Usage = %+v, want %d used, which is less than %d", u, h.Bytes, sum)
	}
	// The original is not shared any more, and another peer downloads everything from the replica.
	if _, err := sharer.lib.Remove(t.Context(), s.Path); err != nil {
		t.Fatal(err)
	}
	getter, _ := startPeer(t, node.Config{})
	got, err := getter.get(t, s.ID.String(), GetOptions{Peers: []peer.AddrInfo{holder.AddrInfo()}, NoServe: true})
	if err != nil || got.Kind != names.KindDir || got.Files != h.Files {
		t.Errorf("get by the ID = %+v, %v, want the directory", got, err)
	}
	for _, p := range []*testPeer{getter, holder} {
		l := names.Link{ID: s.ID, Name: "tree", Kind: names.KindDir, Peers: []peer.AddrInfo{holder.AddrInfo()}}
		got, err := p.get(t, l.String(), GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if p == holder && got.BytesFetched != 0 {
			t.Errorf("get of the holder = %+v, want nothing fetched", got)
		}
		for name, data := range tree {
			sharetest.MustHold(t, filepath.Join(got.Path, filepath.FromSlash(name)), data)
		}
	}
	// Files that another replica needs remain.
	if err := holder.lib.Release(t.Context(), s.ID); err != nil {
		t.Fatal(err)
	}
	holder.mustBeInOrder(t)
	if u := holder.lib.Usage(); u.Used != int64(len(tree["big"])) {
		t.Errorf("Usage after Release = %+v, want the one file", u)
	}
	if all := holder.holding(t); len(all) != 1 || all[big].ID != big {
		t.Errorf("Holding = %v, want the one file", all)
	}
}

func contentID(data []byte) content.ID {
	o := content.NewOutboard(int64(len(data)))
	for i := range o.Groups() {
		n := content.GroupLen(int64(len(data)), i)
		o.SetGroup(i, data[i*content.GroupSize:][:n])
	}
	return o.ID()
}
