package disk

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestVolumeIDComesFromUdev(t *testing.T) {
	udev := t.TempDir()
	if err := os.WriteFile(filepath.Join(udev, "b8:17"), []byte("S:disk/by-uuid/1234-ABCD\nE:ID_FS_UUID_ENC=no\nE:ID_FS_UUID=1234-ABCD\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for dev, want := range map[uint64]string{unix.Mkdev(8, 17): "1234-ABCD", unix.Mkdev(8, 18): ""} {
		if got := readUdevVolumeID(udev, dev); got != want {
			t.Errorf("the disk of device %d has the ID %q, want %q", dev, got, want)
		}
	}
}
