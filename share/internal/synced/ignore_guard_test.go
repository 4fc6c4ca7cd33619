package synced

import (
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/names"
)

// The first release sends the move of an ignore file at once, and the deletion of the directory perhaps never.
func TestRulesOutliveARenameByTheFirstRelease(t *testing.T) {
	const old = "app/.p2pignore"
	rules := content.Root([]byte("*.key\n"))
	for _, movedTo := range []names.Path{"shop/.p2pignore", ""} {
		f := &folder{state: newState(), syncer: &Syncer{}}
		f.state.Enter("app", index.Version{ID: index.Dir})
		f.state.Enter(old, index.Version{ID: rules, Mode: 0o644})
		f.state.setLocalFile(old, localFile{ID: rules})
		restore := f.guardIgnoreFiles()
		if f.state.Enter(old, index.Version{Was: rules}); movedTo != "" {
			f.state.Enter(movedTo, index.Version{ID: rules, Mode: 0o644})
		}
		restore()
		if stays := f.state.Get(old).ID == rules; stays != (movedTo != "") {
			t.Errorf("the rules were deleted, and have appeared at %q; they stay: %v", movedTo, stays)
		}
	}
}
