package synced

import (
	"io/fs"
	"testing"
	"testing/fstest"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
)

// A rename takes the mode from the record, and may come before the update has looked at it.
func TestRecordOfAnEditedPrivateCopyIsPrivate(t *testing.T) {
	info, err := fs.Stat(fstest.MapFS{"key": {Mode: 0o600}}, "key")
	if err != nil {
		t.Fatal(err)
	}
	s := &scan{folder: &folder{state: newState(), loopFields: loopFields{modes: modeProbe{done: true, usual: 0o755}}}}
	template := content.Root([]byte("template"))
	s.state.Enter("key", index.Version{ID: template, Mode: 0o644})
	s.state.setLocalFile("key", localFile{ID: template, Mode: 0o644, DiskMode: 0o600})
	now := localFile{ID: content.Root([]byte("secret"))}
	if entered := s.recordModes(&foundFile{place: place{path: "key", info: info}}, &now); entered != 0o600 || now.Mode != 0o600 {
		t.Errorf("the index gets %o, and the record %o; want 600", entered, now.Mode)
	}
}
