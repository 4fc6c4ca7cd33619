package add

import (
	"io/fs"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/add/backup"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestPatcherSetsAsideOnlyWhatMayPass(t *testing.T) {
	pt := patcher{backup: new(backup.Reading)}
	for err, want := range map[error]bool{
		fs.ErrPermission:             true,
		report.ErrModified:           true,
		fs.ErrNotExist:               false,
		report.ErrNotShareable:       false,
		catalog.ErrChanged:           false,
		&restrictedError{who: "Bob"}: false,
	} {
		if got := pt.isWorthSettingAside(t.Context(), err); got != want {
			t.Errorf("isWorthSettingAside(%v) = %t, want %t", err, got, want)
		}
		if new(patcher).isWorthSettingAside(t.Context(), err) {
			t.Errorf("a job that is no pin sets a file aside after %v", err)
		}
	}
}

func TestPatcherRecordsAPrivateCopy(t *testing.T) {
	part := &backup.Part{Copy: sharetest.WriteFile(t, t.TempDir(), "copy", "rows")}
	part.Size = 4
	pt := patcher{recorder: &recorder{}}
	must(t, pt.recordPrivateCopy(t.Context(), part))

	record, ok, err := pt.recorder.findNewRecord(part.Copy)
	must(t, err)
	if want := content.Root([]byte("rows")); !ok || record.ID != want || part.ID != want {
		t.Errorf("the record has ID %s and the part %s, want %s", record.ID, part.ID, want)
	}
}
