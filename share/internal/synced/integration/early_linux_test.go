package integration

import (
	"os"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// joinAtOnce is like join, but neither device waits for its files.
func (d *device) joinAtOnce(inviter *device) {
	d.t.Helper()
	s, err := inviter.Lib.Sync(d.t.Context(), inviter.dir, share.SyncOptions{Detached: true})
	must(d.t, err)
	code, err := names.ParseCode(s.Code)
	must(d.t, err)
	_, err = d.Lib.JoinSync(d.t.Context(), code, d.dir, share.SyncOptions{Peers: []peer.AddrInfo{inviter.AddrInfo()}, Detached: true})
	must(d.t, err)
}

func TestFilesArriveWhileTheFirstDeviceStillReads(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	sharetest.NeedVisibleWriters(t) // otherwise a large new file waits before it is read
	files := with(filler, tree{"films/long": "begins"})
	ann, bob := newDevice(t, "ann", files), newDevice(t, "bob", nil)
	must(t, os.Truncate(ann.path("films/long"), 200<<30))

	bob.joinAtOnce(ann)
	s := bob.awaitStatus("the small files", func(s share.Synced) bool { return s.Files == 5 })
	if s.State != share.FollowUpdating || !s.Devices[0].Reading {
		t.Errorf("bob has %+v, want an update while ann reads", s)
	}
	if _, err := os.Stat(bob.path("films")); err == nil {
		t.Error("a directory has arrived before its first file")
	}

	ann.write(tree{"1": "edited"})
	bob.awaitText("1", "edited")

	bob.stop()
	bob.start()
	bob.awaitStatus("ann", func(s share.Synced) bool { return s.Devices[0].Reading })
	ann.stop()
	s = bob.awaitStatus("the end of the update", func(s share.Synced) bool { return s.State != share.FollowUpdating })
	if key, _ := report.KeyOf(s.Err); key != report.KeySyncEarlyIndex {
		t.Errorf("bob has %+v, want a wait for the rest of the index", s)
	}

	files["1"] = "edited"
	ann.write(tree{"films/long": files["films/long"]})
	ann.start()
	awaitFiles(t, files, ann, bob)
	if steps := bob.listSteps("."); len(steps) > 0 {
		t.Errorf("bob can undo %+v, want no step for the first files", steps)
	}
}
