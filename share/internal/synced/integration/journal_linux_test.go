package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestMissingDiskIsNoticedAfterTheDataDirectoryWasFull(t *testing.T) {
	t.Parallel()
	small := sharetest.MountSmall(t, "1")
	ann := newDevice(t, "ann", filler)
	bob := newDevice(t, "bob", nil)
	sharetest.MountAt(t, small, filepath.Join(bob.home, "synced"))
	bob.join(ann, share.SyncOptions{})
	awaitFiles(t, filler, ann, bob)
	full := sharetest.FillDisk(t, small)
	more := tree{}
	for i := range 50 { // more than fit into the last block of the journal
		more[fmt.Sprint("new ", i)] = fmt.Sprint(i)
	}
	ann.write(more)
	awaitFiles(t, with(filler, more), ann, bob)
	bob.stop()
	must(t, os.Remove(full))
	bob.rename(".", "../away")
	must(t, os.Mkdir(bob.dir, 0o777))
	bob.start()
	s := bob.awaitStatus("the end of its update", func(s share.Synced) bool { return s.State == share.FollowAsking || s.State == share.FollowCurrent })
	if s.State != share.FollowAsking {
		t.Errorf("bob does not ask, and has filled the empty directory with %d files", s.Files)
	}
}
