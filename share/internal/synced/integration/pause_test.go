package integration

import (
	"maps"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
)

func (d *device) pause(length time.Duration) {
	d.t.Helper()
	_, err := d.Lib.PauseSync(d.dir, length)
	must(d.t, err)
}

func (d *device) resume() {
	d.t.Helper()
	_, err := d.Lib.ResumeSync(d.dir)
	must(d.t, err)
}

func TestPauseOutlastsARestartAndEnds(t *testing.T) {
	t.Parallel()
	testset.Long(t, "waits for the end of a pause")
	all := startFolder(t, filler, "ann", "bob", "nas")
	ann, bob, nas := all[0], all[1], all[2]
	bob.pause(time.Hour)
	ann.awaitStatus("bob's pause", func(s share.Synced) bool { return s.Devices[0].Paused })
	bob.stop()
	bob.write(tree{"2": "by bob"})
	bob.start()
	files := ann.change(filler, tree{"1": "by ann"}, ann, nas)
	entries, err := bob.Lib.SyncEntries(bob.dir)
	if s := bob.status(); !s.Paused || s.State != share.FollowWaiting || !maps.Equal(readTree(bob.dir), with(filler, tree{"2": "by bob"})) || len(entries) != len(filler) {
		t.Errorf("the paused folder is %+v with %v, and lists %v (%v)", s, readTree(bob.dir), entries, err)
	}
	bob.pause(time.Second)
	awaitFiles(t, with(files, tree{"2": "by bob"}), all...)
}
