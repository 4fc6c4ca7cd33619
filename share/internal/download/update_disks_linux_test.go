package download_test

import (
	"os"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestUpdateReadsOnDisksWithCoarseTimes(t *testing.T) {
	t.Parallel()
	for format, mount := range map[string]string{"mkfs.exfat": "mount.exfat-fuse", "mkfs.ext4 -q -I 128": "mount"} {
		t.Run(format, func(t *testing.T) {
			t.Parallel()
			ann, bob := startPerson(t), startPerson(t)
			bob.Folder = sharetest.MountImage(t, format, mount)
			ann.publishOld("site", "a=1 b=2")
			bob.mustGet(ann, "site", share.GetOptions{})

			bob.editInSecret("site/b")
			checkNames(t, "Edited", bob.mustSkip(0, ann, "site", share.GetOptions{}).Edited, "b")
		})
	}
}

func TestUpdateReadsAgainWhatAProgramHasOpen(t *testing.T) {
	sharetest.NeedVisibleWriters(t)
	forEachReceiver(t, func(t *testing.T, ann, bob person, o share.GetOptions) {
		ann.publishOld("site", "a=1 b=2")
		bob.mustGet(ann, "site", o)

		bob.write("site", "b=2")
		open, err := os.OpenFile(bob.path("site/b"), os.O_RDWR, 0)
		bob.must(err)
		defer open.Close()

		bob.awaitNextTick()
		bob.mustSkip(1, ann, "site", o)
		bob.mustSkip(1, ann, "site", o)
	})
}

func TestUpdateDistrustsWhatVerifyHasFoundDamaged(t *testing.T) {
	t.Parallel()
	testset.Long(t, "damages a disk")
	rotting := sharetest.NewRefusingDisk(t, 100<<20, sharetest.FormatExt4)
	if rotting == nil {
		return
	}
	ann, bob := startPerson(t), startPerson(t)
	bob.Folder = rotting.Dir
	film := sharetest.Bytes(600_000, "rots")
	ann.Write(t, "site/film", film)
	ann.publishOld("site", "a=1 b=2")
	bob.mustGet(ann, "site", share.GetOptions{})

	rotting.Damage(t, film[:4096])
	bob.mustSkip(3, ann, "site", share.GetOptions{})
	bob.must(bob.Lib.Verify(t.Context(), "site", share.VerifyOptions{}, func(v share.Verified) error {
		if v.Damaged != 1 {
			t.Errorf("Verify has found %d damaged files, want 1", v.Damaged)
		}
		return nil
	}))

	if got := bob.mustSkip(2, ann, "site", share.GetOptions{}); got.Already {
		t.Error("the damaged copy counts as the same bytes")
	}
	bob.mustSkip(0, ann, "site", share.GetOptions{Force: true})
	sharetest.MustHold(t, bob.path("site/film"), film)
}

func TestFailedSyncLeavesNoProof(t *testing.T) {
	t.Parallel()
	testset.Long(t, "needs a disk that fails")
	refusing := sharetest.NewRefusingDisk(t, 4<<20, sharetest.FormatExt4)
	if refusing == nil {
		return
	}
	ann, bob := startPerson(t), startPerson(t)
	bob.Folder = refusing.Dir
	ann.publishOld("site", "a=1 b=2")
	refusing.Grow(t)
	bob.mustGet(ann, "site", share.GetOptions{})
	refusing.Shrink(t, 4<<20)

	sharetest.MakeTree(t, ann.path("site"), "small", 20)
	ann.Write(t, "site/film", sharetest.Bytes(12<<20, "refused"))
	ann.publishOld("site", "")
	if _, err := bob.get(ann, "site", share.GetOptions{}); err == nil {
		t.Fatal("the update is called saved")
	}

	refusing.Grow(t)
	refusing.Flush(t) // takes the errors of writes that have failed since
	bob.mustGet(ann, "site", share.GetOptions{})
	sharetest.DropFromCache(t, refusing.Dir)
	if !sharetest.SameTree(t, bob.path("site"), ann.path("site")) {
		t.Error("the update is called saved, and is damaged on the disk")
	}
}
