package index

import (
	"math/rand/v2"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
)

func TestRefreshLosesWhateverTheClocksSay(t *testing.T) {
	const p = ".git/worktrees/w/index"
	edit := func(x *Index, text string, v Version) {
		v.ID = content.Root([]byte(text))
		v.Was = x.Get(p).ID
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
	meetAll(t, ann, bob, nas)
	if nas.Get(p).Staged != 2 || len(nas.Copies()) > 0 {
		t.Errorf("the index stages %d, with the copies %q; want 2 and none", nas.Get(p).Staged, nas.Copies())
	}
}

// A device of an earlier version drops the fields Staged and Since, and so decides by the times alone.
func TestDevicesAgreeAboutGitWithAnEarlierVersion(t *testing.T) {
	const p = "repo/.git/index"
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 8))
		all := []*Index{New(1), New(2), New(3)}
		earlier := all[0]
		earlier.Changed = func(p names.Path, _ Version) {
			if v := earlier.Get(p); v != (Version{}) {
				v.Staged = 0
				v.Since = Stamp{}
				earlier.versions.Set(p, v)
			}
		}
		for step := range uint64(30) {
			x := all[r.IntN(len(all))]
			was := x.Get(p)
			v := Version{ID: content.Root([]byte{byte(step)}), Was: was.ID, Staged: 1 + step, Time: r.Int64N(100)}
			switch k := r.IntN(8); {
			case k < 4:
				learnFrom(x, all[r.IntN(len(all))])
				continue
			case k < 6 && was.Staged != 0:
				v.Staged = was.Staged
				v.Since = was.Origin()
				v.Time = was.Time
			case k == 6:
				v = Version{Was: was.ID}
			}
			x.Edit(p, v)
			x.RestoreParents()
		}
		meetAll(t, all...)
	}
}
