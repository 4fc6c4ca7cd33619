package add

import (
	"errors"
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestDataDirsKeepTheirFilesOutOfShares(t *testing.T) {
	dir := t.TempDir()
	key := sharetest.WriteFile(t, dir, "identity.key", "secret")
	sealed := sharetest.WriteFile(t, dir, "sealed/copy", "encrypted")
	song := sharetest.WriteFile(t, t.TempDir(), "song", "la")
	home, err := disk.IdentifyNumbered(dir)
	must(t, err)
	d := &dataDirs{paths: []string{dir}, home: home, isTemporary: func(path string) bool { return path == sealed }}

	for path, want := range map[string]error{key: report.ErrNotShareable, sealed: nil, song: nil} {
		if _, err := d.refuseDataDir(path, true); !errors.Is(err, want) {
			t.Errorf("refuseDataDir(%s) = %v, want %v", path, err, want)
		}
	}

	guard, err := d.refuseDataDir(song, true)
	must(t, err)
	for path, want := range map[string]bool{key: true, song: false} {
		id, err := disk.IdentifyNumbered(path)
		must(t, err)
		if got := guard.isInDataDir(id); got != want {
			t.Errorf("isInDataDir(%s) = %t, want %t", path, got, want)
		}
	}
}
