package disk

import (
	"os"
	"slices"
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
	m.editSavedMountPoints(func([]string) []string { return slices.Repeat([]string{"/mnt/old"}, rememberMax) })
	m.rememberMount("/mnt/new")
	if list := m.readSavedMountPoints(); len(list) != rememberMax || list[rememberMax-1] != "/mnt/new" {
		t.Errorf("%d lines, want %d with the newest", len(list), rememberMax)
	}
}

// /proc has another device number than /, as a subvolume of btrfs has, which is not in the list of mounts.
func TestSubvolumeIsNoMountPoint(t *testing.T) {
	if _, err := os.Stat("/proc/1"); err != nil || !IsMountPoint("/proc") {
		t.Skip("needs /proc")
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
