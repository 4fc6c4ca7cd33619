package integration

import (
	"context"
	"fmt"
	"maps"
	"os"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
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

func TestSettlingEndsInAFolderThatKeepsChanging(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, filler)
	code := bob.invite()
	ctx, stop := context.WithCancel(t.Context())
	var camera sync.WaitGroup
	defer camera.Wait()
	defer stop()
	camera.Go(func() {
		const aheadMax = 20 // otherwise a slow machine would fall ever further behind
		for i, tick := 0, time.Tick(50*time.Millisecond); ctx.Err() == nil; <-tick {
			if _, err := os.Stat(bob.path(fmt.Sprint("picture", i-aheadMax))); i >= aheadMax && err != nil {
				continue
			}
			if err := os.WriteFile(ann.path(fmt.Sprint("picture", i)), fmt.Append(nil, i), 0o666); err != nil {
				t.Error(err)
			}
			i++
		}
	})
	for _, d := range []*device{ann, bob} {
		ann.write(tree{"1": "before the run of " + d.name})
		bob.write(tree{"2": "before the run of " + d.name})
		if s := d.settle(time.Time{}); s.State != share.FollowCurrent || !s.Devices[0].Current || s.Devices[0].Unchecked {
			t.Errorf("SettleSync of %s = %+v, want both devices up to date", d.name, s)
		}
		if hers, his := readTree(ann.dir), readTree(bob.dir); hers["1"] != his["1"] || hers["2"] != his["2"] {
			t.Errorf("after the run of %s, ann has %v, and bob %v", d.name, hers, his)
		}
	}
	nas := newDevice(t, "nas", tree{"own": "by nas"})
	_, err := nas.Lib.JoinSync(ctx, code, nas.dir, share.SyncOptions{Detached: true, Peers: []peer.AddrInfo{bob.AddrInfo()}})
	must(t, err)
	s := nas.settle(time.Time{})
	if s.State != share.FollowCurrent || readTree(nas.dir)["3"] != "three" || readTree(bob.dir)["own"] != "by nas" {
		t.Errorf("after joining, SettleSync = %+v, want that the files were exchanged", s)
	}
}

func TestSettlingBringsAllDevicesTheChangesOfEachOther(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	all := startFolder(t, filler, "ann", "bob", "nas")
	film := newNoise(9 << 20) // it is read beside the loop
	all[1].write(tree{"film": film})
	all[2].remove("2")
	s := all[0].settle(time.Time{})
	for _, d := range all {
		if !maps.Equal(readTree(d.dir), with(filler, tree{"film": film, "2": ""})) {
			t.Errorf("%s lacks a change after SettleSync = %+v", d.name, s)
		}
	}
}

func TestSettlingNamesTheFilesThatNoOtherDeviceTakes(t *testing.T) {
	t.Parallel()
	ann := newDevice(t, "ann", filler)
	bob := newDevice(t, "bob", nil)
	bob.join(ann, share.SyncOptions{Exclude: []string{"*.raw"}})
	ann.write(tree{"wedding.raw": "picture"})
	if s := ann.settle(time.Time{}); s.OnlyHere != 1 || !slices.Equal(s.OnlyHerePaths, []share.Path{"wedding.raw"}) {
		t.Errorf("SettleSync = %+v, want wedding.raw only here", s)
	}
}

func TestSettlingNamesADeviceThatLeftWithoutAScan(t *testing.T) {
	t.Parallel()
	began := time.Now()
	ann, bob := startPair(t, filler)
	bob.stop()
	if s := ann.settle(began); !s.Devices[0].Unchecked {
		t.Errorf("SettleSync = %+v, want that bob was not checked", s)
	}
}

func TestDownloadOfABrowserIsNoProblem(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("other systems may not reveal the writer")
	}
	t.Parallel()
	sharetest.NeedVisibleWriters(t)
	ann, bob := startPair(t, filler)
	for _, name := range []string{"film.crdownload", "mailbox"} {
		file, err := os.Create(ann.path(name))
		must(t, err)
		defer file.Close()
	}
	ann.write(tree{"gear.part": "a drawing"})
	if s := ann.settle(time.Time{}); s.Held != 1 || len(s.Problems) != 1 || s.Problems[0].Path != "mailbox" {
		t.Errorf("SettleSync = %+v, want only a problem of mailbox", s)
	}
	bob.awaitText("gear.part", "a drawing")
}
