package integration

import (
	"maps"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

func (d *device) settle(since time.Time) share.Synced {
	d.t.Helper()
	s, err := d.Lib.SettleSync(d.t.Context(), d.dir, since, share.SyncOptions{})
	must(d.t, err)
	return s
}

func TestSettlingIncludesTheLastEditsOfBothDevices(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, filler)
	ann.write(tree{"1": "by ann"})
	bob.write(tree{"new": "by bob"})
	bob.remove("2")
	s := ann.settle(time.Time{})
	want := with(filler, tree{"1": "by ann", "new": "by bob", "2": ""})
	if hers, his := readTree(ann.dir), readTree(bob.dir); !maps.Equal(hers, want) || !maps.Equal(his, want) {
		t.Errorf("ann has %v, and bob %v, want %v", hers, his, want)
	}
	if s.State != share.FollowCurrent || !s.Devices[0].Current {
		t.Errorf("SettleSync = %+v, want both devices up to date", s)
	}
}

func TestSettlingCountsADeviceThatHasFinishedFirst(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, filler)
	began := time.Now()
	bob.write(tree{"new": "by bob"})
	bob.settle(began)
	bob.stop()
	ann.awaitStatus("bob's end", func(s share.Synced) bool { return !s.Devices[0].Online })
	if s := ann.settle(began); s.State != share.FollowCurrent || !s.Devices[0].Online {
		t.Errorf("SettleSync = %+v, want that bob has answered", s)
	}
	ann.write(tree{"late": "by ann"})
	if s := ann.settle(began); s.Devices[0].Current {
		t.Errorf("after a later edit, SettleSync = %+v, want that bob lacks it", s)
	}
}

func TestSettlingEndsIfAFolderIsPaused(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, filler)
	bob.pause(time.Hour)
	if s := bob.settle(time.Time{}); !s.Paused {
		t.Errorf("SettleSync = %+v, want the pause", s)
	}
	ann.awaitStatus("bob's pause", func(s share.Synced) bool { return s.Devices[0].Paused })
	if s := ann.settle(time.Time{}); s.Devices[0].Online || s.Devices[0].Current {
		t.Errorf("SettleSync = %+v, want that bob does not count", s)
	}
}
