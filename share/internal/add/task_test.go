package add

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestTaskRefusesWhatMustNotBeShared(t *testing.T) {
	dir := t.TempDir()
	byID := Options{Scope: report.ScopeOfPins()}
	for _, x := range []struct {
		name string
		task task
		want error
	}{
		{"a plain share", task{path: dir}, nil},
		{"a pin by its ID", task{path: dir, options: byID, owner: report.Owner{Kind: report.OwnerPin}}, nil},
		{"a share by its ID", task{path: dir, options: byID}, report.ErrRefused},
		{"a listed share by link", task{path: dir, options: Options{Scope: report.Scope{ByLink: true}}}, report.ErrRefused},
		{"an old version", task{path: filepath.Join(dir, disk.OldDir, "a")}, report.ErrNotShareable},
		{"no UTF-8", task{path: filepath.Join(dir, "\xff")}, names.ErrBadName},
	} {
		if err := x.task.checkRequest(); !errors.Is(err, x.want) {
			t.Errorf("%s: checkRequest = %v, want %v", x.name, err, x.want)
		}
	}
}
