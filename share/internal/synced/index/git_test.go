package index

import (
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
)

func TestRefreshLosesWhateverTheClocksSay(t *testing.T) {
	const p = ".git/worktrees/w/index"
	edit := func(x *Index, text string, v Version) {
		v.ID, v.Was = content.Root([]byte(text)), x.Get(p).ID
		x.Edit(p, v)
	}
	ann, bob, nas := New(1), New(2), New(3)
	edit(ann, "first", Version{Staged: 1, Time: 9})
	meetAll(t, ann, bob, nas)
	first := bob.Get(p).Origin()
	edit(ann, "second", Version{Staged: 2, Time: 1})
	edit(ann, "second, refreshed", Version{Staged: 2, Time: 1, Since: ann.Get(p).Origin()})
	edit(bob, "first, refreshed", Version{Staged: 1, Time: 9, Since: first})
	edit(nas, "first, refreshed elsewhere", Version{Staged: 1, Time: 9, Since: first})
	if meetAll(t, ann, bob, nas); nas.Get(p).Staged != 2 || len(nas.Copies()) > 0 {
		t.Errorf("the index stages %d, with the copies %q; want 2 and none", nas.Get(p).Staged, nas.Copies())
	}
}
