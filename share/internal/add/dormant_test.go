package add

import (
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

func TestPinReadsFilesWhoseTimesProveNothing(t *testing.T) {
	const local, server, second, fine = 1, 2, 1e18, 1e18 + 12345
	var doubts backupDoubts
	doubts.isRemote.Store(uint64(local), false)
	doubts.isRemote.Store(uint64(server), true)

	for name, c := range map[string]struct {
		file disk.Identity
		want bool
	}{
		"a local disk":          {disk.Identity{Dev: local, Mtime: fine, Ctime: fine}, false},
		"FAT":                   {disk.Identity{Dev: local, Mtime: second, Ctime: second}, true},
		"no ctime":              {disk.Identity{Dev: local, Mtime: fine}, true},
		"Samba":                 {disk.Identity{Dev: server, Mtime: fine, Ctime: fine}, true},
		"a server with a ctime": {disk.Identity{Dev: server, Mtime: second, Ctime: fine}, false},
	} {
		if got := doubts.mayHideEdit("", c.file); got != c.want {
			t.Errorf("%s: mayHideEdit = %v, want %v", name, got, c.want)
		}
	}
}
