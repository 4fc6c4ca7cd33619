package disk

import (
	"os"
	"slices"
	"strconv"
	"sync"
	"testing"
)

func TestMountsAreRememberedOnce(t *testing.T) {
	m := NewMounts(t.TempDir())
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() { m.rememberMount("/mnt/usb") })
	}
	all.Wait()
	if list := m.readSavedMountPoints(); len(list) != 1 {
		t.Errorf("%q, want one line", list)
	}
}

func TestOldMountIsNotForgotten(t *testing.T) {
	m := NewMounts(t.TempDir())
	m.rememberMount("/mnt/usb")
	m.editSavedMountPoints(func(list []string) []string { return append(list, slices.Repeat([]string{"/mnt/backup"}, 2000)...) })
	m.rememberMount("/mnt/new")
	if list := m.readSavedMountPoints(); list[0] != "/mnt/usb" || list[len(list)-1] != "/mnt/new" {
		t.Errorf("the list goes from %s to %s, want the oldest and the newest", list[0], list[len(list)-1])
	}
}

func TestWalkRecordsEachMount(t *testing.T) {
	var w Walker
	const mounts = 300
	for i := range mounts {
		if err := w.checkAndRecordMount(strconv.Itoa(i), true); err != nil {
			t.Fatal(err)
		}
	}
	if len(w.Mounts) != mounts {
		t.Errorf("%d mounts are recorded, want %d", len(w.Mounts), mounts)
	}
}

// /proc has another device number than /, as a subvolume of btrfs has, which is not in the list of mounts.
func TestSubvolumeIsNoMountPoint(t *testing.T) {
	if _, err := os.Stat("/proc/1"); err != nil {
		t.Skip("needs /proc")
	}
	if !IsMountPoint("/proc") {
		t.Error("/proc is no mount point")
	}
	for _, tt := range []struct {
		mounted []string
		want    string
	}{{[]string{"/", "/proc"}, "/proc"}, {nil, "/proc"}, {[]string{"/", "/home"}, ""}} {
		if got := findMountPoint("/proc/1/none", tt.mounted); got != tt.want {
			t.Errorf("with the mounts %q, the mount point is %q, want %q", tt.mounted, got, tt.want)
		}
	}
}
