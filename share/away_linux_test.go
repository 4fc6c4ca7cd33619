package share

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestReplicasCountWhileTheirDiskIsMounted(t *testing.T) {
	t.Parallel()
	disk := sharetest.MountSmall(t, "8")
	sharer, _ := startPeer(t, node.Config{})
	holder, _ := startPeer(t, node.Config{})
	store := storeDir(holder.lib)
	unmount := sharetest.MountAt(t, disk, store)
	a := sharer.add(t, sharer.write(t, "a", sharetest.Bytes(300_000, "a")), AddOptions{})
	b := sharer.add(t, sharer.write(t, "b", sharetest.Bytes(300_000, "b")), AddOptions{})
	holder.hold(t, a.ID, sharer.from(a))

	unmount()
	if ids, err := holder.lib.Damaged(t.Context()); err != nil || len(ids) != 1 {
		t.Errorf("%d replicas count as missing, %v, want 1", len(ids), err)
	}
	if h, ok, err := holder.lib.Held(a.ID); err != nil || !ok || !h.Damaged || !errors.Is(holder.lib.Usage().NotMounted, report.ErrNotMounted) {
		t.Errorf("Held = %+v, %v, %v; Usage = %+v", h, ok, err, holder.lib.Usage())
	}
	_, held := holder.lib.Hold(t.Context(), b.ID, sharer.from(b))
	_, scrubbed := holder.lib.Scrub(t.Context(), a.ID, ScrubOptions{})
	_, collected := holder.lib.Collect(t.Context())
	for _, err := range []error{held, scrubbed, collected, holder.lib.Release(t.Context(), a.ID)} {
		if !errors.Is(err, report.ErrNotMounted) || !strings.Contains(err.Error(), store) {
			t.Errorf("%v, want ErrNotMounted with the directory", err)
		}
	}
	sharetest.MustBeEmpty(t, store)

	unmount = sharetest.MountAt(t, disk, store)
	if ids, err := holder.lib.Damaged(t.Context()); err != nil || len(ids) != 0 {
		t.Errorf("%d replicas are damaged when the disk is back, %v", len(ids), err)
	}
	if h, _, err := holder.lib.Held(a.ID); err != nil || h.Damaged {
		t.Errorf("Held = %+v, %v", h, err)
	}
	holder.mustBeInOrder(t)

	// Another disk in the same place gets new files.
	unmount()
	if _, err := holder.lib.Damaged(t.Context()); err != nil {
		t.Fatal(err)
	}
	sharetest.MountAt(t, sharetest.MountSmall(t, "8"), store)
	if ids, err := holder.lib.Damaged(t.Context()); err != nil || len(ids) != 1 {
		t.Errorf("%d replicas are missing on the new disk, %v, want 1", len(ids), err)
	}
	if found, err := holder.lib.Scrub(t.Context(), a.ID, ScrubOptions{Sources: sharer.from(a).Sources}); err != nil || found.Repaired == 0 {
		t.Errorf("Scrub = %+v, %v", found, err)
	}
	holder.mustBeInOrder(t)
}

// Such a mount has the device number and the ID of the disk below it.
func TestWatchedFolderWaitsForItsBindMount(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct{ ontoItself, away bool }{
		"from another folder":          {away: true},
		"onto itself, as in sandboxes": {ontoItself: true},
	} {
		t.Run(name, func(t *testing.T) {
			l := openLibrary(t, Config{})
			disk := sharetest.MakeFiles(t, sharetest.MountSmall(t, "8"), "files/a", "files/b")
			files, dir := filepath.Join(disk, "files"), filepath.Join(disk, "shared")
			if row.ontoItself {
				dir = files
			}
			unmount := sharetest.MountAt(t, files, dir)
			settle()
			addTo(t, l, dir, AddOptions{Watch: true})
			unmount()
			if _, err := rescanned(t, l, dir); errors.Is(err, catalog.ErrAway) != row.away {
				t.Errorf("scan: %v; want away: %v", err, row.away)
			}
		})
	}
}
