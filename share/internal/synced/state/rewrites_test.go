package state

import (
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

func TestRestoredFolderIsRecognized(t *testing.T) {
	settled := disk.Identity{Dev: 1, Ino: 2, Size: 3, Mtime: 4, Ctime: 5}
	fresh := disk.Identity{Dev: 1, Ino: 2, Size: 3, Mtime: 4, Ctime: disk.CtimeUnknown}
	for _, c := range []struct {
		name     string
		was, now disk.Identity
		restored bool
	}{
		{"untouched", settled, settled, false},
		{"written in place", settled, disk.Identity{Dev: 1, Ino: 2, Size: 3, Mtime: 4, Ctime: 9}, true},
		{"edited", settled, disk.Identity{Dev: 1, Ino: 2, Size: 9, Mtime: 9, Ctime: 9}, false},
		{"no recorded ctime, untouched", fresh, settled, false},
		{"no recorded ctime, mounted again", fresh, disk.Identity{Dev: 9, Ino: 2, Size: 3, Mtime: 4, Ctime: 5}, false},
		{"no recorded ctime, another inode", fresh, disk.Identity{Dev: 1, Ino: 9, Size: 3, Mtime: 4, Ctime: 9}, true},
		{"no recorded ctime, another mtime", fresh, disk.Identity{Dev: 1, Ino: 2, Size: 3, Mtime: 9, Ctime: 9}, true},
		{"recorded on Windows by an earlier version", disk.Identity{Size: 3, Mtime: 4}, settled, false},
		{"the same, right after a change", disk.Identity{Size: 3, Mtime: 4, Ctime: disk.CtimeUnknown}, settled, false},
	} {
		var count RewriteCount
		for range 3 {
			count.CountFile(c.was, c.now)
		}
		if count.LooksRestored() != c.restored {
			t.Errorf("%s: three such files look restored: %v, want %v", c.name, !c.restored, c.restored)
		}
		count.CountFile(settled, settled)
		if count.LooksRestored() {
			t.Errorf("%s: the folder looks restored although one file is untouched", c.name)
		}
	}
}
