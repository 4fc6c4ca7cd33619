package share

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// The catalog is lost, or the disk with the store comes from another machine: the replicas on it may be the
// last ones.
func TestReplicasWithoutARecordCountAgain(t *testing.T) {
	t.Parallel()
	sharer, _ := startPeer(t, node.Config{})
	film := sharer.add(t, sharer.write(t, "film", sharetest.Bytes(2*content.GroupSize+5, "film")), AddOptions{})
	sharer.write(t, "tree/a", []byte("a"))
	sharer.write(t, "tree/b/film", sharetest.Bytes(2*content.GroupSize+5, "film"))
	sharer.write(t, "tree/b/c", []byte("c"))
	tree := sharer.add(t, filepath.Join(sharer.dir, "tree"), AddOptions{})
	sharer.write(t, "half/a", []byte("first half"))
	sharer.write(t, "half/b", []byte("second half"))
	half := sharer.add(t, filepath.Join(sharer.dir, "half"), AddOptions{})
	old, stop := startPeer(t, node.Config{})
	for _, s := range []report.Share{film, tree, half} {
		old.hold(t, s.ID, sharer.from(s))
	}
	want := old.holding(t)
	store := storeDir(old.lib)
	stop()

	dir := t.TempDir()
	if err := errors.Join(os.Rename(store, filepath.Join(dir, "store")),
		os.Remove(filepath.Join(dir, "store", contentID([]byte("second half")).Hex()[:2], contentID([]byte("second half")).Hex()))); err != nil {
		t.Fatal(err)
	}
	holder, _ := startPeer(t, node.Config{Dir: dir})
	if err := holder.lib.store.Recover(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := holder.lib.Collect(t.Context()); err != nil {
		t.Fatal(err)
	}
	held := holder.holding(t)
	for _, s := range []report.Share{film, tree} {
		got := held[s.ID]
		if got.Verified.IsZero() || got.Damaged || got.Kind != s.Kind || got.Size != want[s.ID].Size || got.Files != want[s.ID].Files || got.Bytes != want[s.ID].Bytes {
			t.Errorf("%s is held as %+v, want %+v", s.Name, got, want[s.ID])
		}
		if found, err := holder.lib.Scrub(t.Context(), s.ID, ScrubOptions{}); err != nil || found.Damaged != 0 {
			t.Errorf("Scrub(%s) = %+v, %v", s.Name, found, err)
		}
	}

	// An incomplete directory does not count, but nothing of it is lost, and only the rest is downloaded.
	if _, counts := held[half.ID]; counts {
		t.Error("a directory with a missing file counts as a replica")
	}
	if list, err := holder.lib.Strays(); err != nil || len(list) != 1 || list[0].ID != half.ID || list[0].Damaged {
		t.Errorf("Strays = %+v, %v, want the listing of the incomplete directory", list, err)
	}
	if _, err := holder.lib.Hold(t.Context(), half.ID, HoldOptions{Kind: half.Kind}); err == nil {
		t.Error("a file came from nowhere")
	}
	if err := holder.lib.Release(t.Context(), half.ID); err != nil {
		t.Fatal(err)
	}
	holder.hold(t, half.ID, sharer.from(half))

	// Files of complete directories are not replicas of their own any more, unless a group needs them.
	if err := holder.lib.SetHeldFor([]HeldFor{{ID: film.ID}}, nil); err != nil {
		t.Fatal(err)
	}
	if err := holder.lib.store.MergeRecovered(t.Context()); err != nil {
		t.Fatal(err)
	}
	if held := holder.holding(t); len(held) != 3 {
		t.Errorf("held: %v, want 3", held)
	}
	holder.mustBeInOrder(t)
	for id := range want {
		if err := holder.lib.Release(t.Context(), id); err != nil {
			t.Fatal(err)
		}
	}
	if n := treeSize(t, storeDir(holder.lib)); n != 0 {
		t.Errorf("%d bytes are left after all replicas were released", n)
	}
}
