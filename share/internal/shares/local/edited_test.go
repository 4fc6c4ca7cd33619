package local

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// A large file may be read for an hour. Other peers do not wait for it.
func TestPeersDoNotWaitForALongRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		checks := newRecheckQueue()
		large := disk.Identity{Size: disk.ReadWholeMax + 1}
		small := disk.Identity{Size: 1}
		end, err := checks.awaitRecheckTurn(t.Context(), large, true)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := checks.awaitRecheckTurn(t.Context(), large, false); !errors.Is(err, ErrRereading) {
			t.Errorf("another large file: %v, want %v", err, ErrRereading)
		}
		if _, err := checks.awaitRecheckTurn(t.Context(), small, false); err != nil {
			t.Errorf("a small file: %v", err)
		}
		end()
		if _, err := checks.awaitRecheckTurn(t.Context(), large, false); err != nil {
			t.Errorf("a large file after the read: %v", err)
		}
	})
}

// btrfs and network disks get another device number at each start.
func TestFileIsNotReadAgainForANewDeviceNumber(t *testing.T) {
	now := disk.Identity{Dev: 1, Ino: 2, Size: 3, Mtime: 4, Ctime: 5}
	f := &catalog.File{FileRecord: catalog.FileRecord{Identity: now}}
	f.Identity.Dev++
	if err := new(Files).CheckOpenFile(t.Context(), f, nil, now, false); err != nil { // without a catalog, a read would panic
		t.Error(err)
	}
}
