package share

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestVerifyFindsWhatTimesHide(t *testing.T) {
	t.Parallel()
	sharer, _ := startPeer(t, node.Config{})
	holder, _ := startPeer(t, node.Config{})
	data := sharetest.Bytes(2<<20, "verify")
	path := holder.write(t, "mine", data)
	mine := holder.add(t, path, AddOptions{})
	held := sharer.add(t, sharer.write(t, "held", sharetest.Bytes(1<<20, "held")), AddOptions{})
	holder.hold(t, held.ID, sharer.from(held))

	verify := func(what string) (found []Verified, err error) {
		t.Helper()
		err = holder.lib.Verify(t.Context(), what, VerifyOptions{Peers: []peer.AddrInfo{sharer.AddrInfo()}}, func(v Verified) error {
			found = append(found, v)
			return nil
		})
		return found, err
	}
	if found, err := verify(""); err != nil || len(found) != 2 || found[0].Damaged+found[1].Damaged != 0 || found[0].Read+found[1].Read != 3<<20 {
		t.Errorf("Verify = %+v, %v, want both, and nothing damaged", found, err)
	}
	// The disk flips a bit, and the identity of the file remains the same.
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.WriteFile(path, sharetest.Flipped(data, 1<<20), 0o644), os.Chtimes(path, time.Time{}, info.ModTime())); err != nil {
		t.Fatal(err)
	}
	f, ok, err := holder.lib.catalog.ByPath(path)
	if err != nil || !ok {
		t.Fatal(err)
	}
	record, _, err := holder.lib.catalog.File(f.Key, path)
	if err != nil {
		t.Fatal(err)
	}
	record.Identity, err = disk.Identify(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := holder.lib.catalog.UpdateFile(catalog.File{FileRecord: record, Path: path, Share: f.Key}); err != nil {
		t.Fatal(err)
	}
	holder.rot(t, held.ID, 300_000)
	if found, err := verify("mine"); err != nil || len(found) != 1 || found[0].Damaged != 1 || !errors.Is(found[0].Err, report.ErrModified) {
		t.Errorf("Verify of a file that the disk has changed = %+v, %v", found, err)
	}
	sharetest.MustHold(t, path, sharetest.Flipped(data, 1<<20)) // a shared file is not repaired
	if _, err := sharer.get(t, mine.ID.String(), GetOptions{Peers: []peer.AddrInfo{holder.AddrInfo()}}); err == nil {
		t.Error("what was found to be damaged is sent")
	}
	if found, err := verify(held.ID.String()); err != nil || len(found) != 1 || found[0].Repaired != 1 || found[0].Err != nil || found[0].Path != "" {
		t.Errorf("Verify of a damaged copy = %+v, %v, want it repaired", found, err)
	}
	if _, err := verify("nothing"); !errors.Is(err, report.ErrNotShared) {
		t.Errorf("Verify of nothing = %v, want ErrNotShared", err)
	}
}

func TestCollect(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	holder, stop := startPeer(t, node.Config{Dir: home})
	id := contentID([]byte("begun"))
	dir := unfinishedAt(holder.lib, id)
	if err := errors.Join(
		holder.lib.catalog.Replicas.Put(id, catalog.ReplicaRecord{Stage: catalog.ReplicaFetching, Kind: names.KindFile}),
		os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, "x"), make([]byte, 8192), 0o600)); err != nil {
		t.Fatal(err)
	}
	stop()
	holder, _ = startPeer(t, node.Config{Dir: home}) // the earlier replicas
	id = contentID([]byte("stray"))
	stray := storedAt(holder.lib, id)
	if err := errors.Join(os.MkdirAll(filepath.Dir(stray), 0o700), os.WriteFile(stray, make([]byte, 1000), 0o600), holder.lib.store.Recover(t.Context())); err != nil {
		t.Fatal(err)
	}
	if c, err := holder.lib.CollectExcept(t.Context(), func(content.ID) bool { return true }); err != nil || c.Holds != 0 {
		t.Errorf("CollectExcept = %+v, %v, want the needed replica kept", c, err)
	}
	c, err := holder.lib.Collect(t.Context())
	if err != nil || c.Holds != 1 || c.Bytes < 8192 {
		t.Errorf("Collect = %+v, %v, want the incomplete replica gone", c, err)
	}
	// A damaged file may be the last copy.
	if list, err := holder.lib.Strays(); err != nil || len(list) != 1 || list[0].ID != id || !list[0].Damaged || list[0].Size != 1000 {
		t.Errorf("Strays = %+v, %v, want the damaged file", list, err)
	}
	if err := holder.lib.RemoveStray(id); err != nil {
		t.Fatal(err)
	}
	if n := treeSize(t, storeDir(holder.lib)); n != 0 {
		t.Errorf("%d bytes are left", n)
	}
	if c, err := holder.lib.Collect(t.Context()); err != nil || c != (Collected{}) {
		t.Errorf("Collect again = %+v, %v", c, err)
	}
}
