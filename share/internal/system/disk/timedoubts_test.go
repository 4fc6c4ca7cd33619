package disk

import "testing"

func TestBackupReadsFilesWhoseTimesProveNothing(t *testing.T) {
	const local, server, second, fine = 1, 2, 1e18, 1e18 + 12345
	var doubts TimeDoubts
	doubts.isRemote.Store(uint64(local), false)
	doubts.isRemote.Store(uint64(server), true)

	for name, c := range map[string]struct {
		file Identity
		want bool
	}{
		"a local disk":          {Identity{Dev: local, Mtime: fine, Ctime: fine}, false},
		"FAT":                   {Identity{Dev: local, Mtime: second, Ctime: second}, true},
		"no ctime":              {Identity{Dev: local, Mtime: fine}, true},
		"Samba":                 {Identity{Dev: server, Mtime: fine, Ctime: fine}, true},
		"a server with a ctime": {Identity{Dev: server, Mtime: second, Ctime: fine}, false},
	} {
		if got := doubts.MayHideEdit("", c.file); got != c.want {
			t.Errorf("%s: MayHideEdit = %v, want %v", name, got, c.want)
		}
	}
}
