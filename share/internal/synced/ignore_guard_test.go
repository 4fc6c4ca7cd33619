package synced

import (
	"io/fs"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/names"
)

// The first release sends the deletions of a renamed or deleted directory in several parts, and without modes.
func TestFirstReleaseEndsNoRuleOfASubfolderByADeletion(t *testing.T) {
	rules := content.Root([]byte("*.key\n"))
	for _, c := range []struct {
		path  names.Path
		mode  fs.FileMode // of the deletion
		stays bool
	}{{"app/.p2pignore", 0, true}, {"app/.p2pignore", 0o644, false}, {".p2pignore", 0, false}} {
		l := newTestLoop(t, "")
		f := l.store
		f.state.Enter("app", index.Version{ID: index.Dir})
		f.state.Enter(c.path, index.Version{ID: rules, Mode: 0o644})
		f.state.SetLocalFile(c.path, state.LocalFile{ID: rules})
		restore := l.guard.guardIgnoreFiles()
		f.state.Enter(c.path, index.Version{Was: rules, Mode: c.mode})
		restore()
		if stays := f.state.Get(c.path).ID == rules; stays != c.stays {
			t.Errorf("%s stays after a deletion with the mode %o: %v, want %v", c.path, c.mode, stays, c.stays)
		}
	}
}
