package state

import (
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/names"
)

func TestLookupsAgreeWithAWalkOverAllRecords(t *testing.T) {
	testset.Slow(t)
	r := rand.New(rand.NewPCG(1, 3))
	s := New()
	here := map[names.Path]LocalFile{}
	pickPath := func() string {
		p := fmt.Sprint(r.IntN(4))
		for range r.IntN(3) {
			p += fmt.Sprint("/", r.IntN(4))
		}
		return p
	}
	ids := []content.ID{{}, index.Dir, {1}, {2}}
	permissions := []fs.FileMode{0, 0o644, 0o755}
	for step := range 5000 {
		p := names.Path(pickPath())
		id, mode := ids[r.IntN(len(ids))], permissions[r.IntN(len(permissions))]
		switch k := r.IntN(10); {
		case k < 3:
			s.Enter(p, index.Version{ID: id, Mode: mode})
		case k < 4:
			s.ForgetDeletions(1)
			s.Unsaved.Clear()
		case k < 6:
			s.SetLocalFile(p, LocalFile{})
		default:
			f := LocalFile{ID: id, Mode: mode, Executable: mode == 0o755, Excluded: k == 6}
			if k == 7 && step > 1000 {
				f.Name = fmt.Sprint(r.IntN(4))
			}
			s.SetLocalFile(p, f)
			if s.Here.Get(p) != f {
				t.Fatalf("step %d: %s has the record %+v, want %+v", step, p, s.Here.Get(p), f)
			}
		}
		here[p] = s.Here.Get(p)
		if here[p] == (LocalFile{}) {
			delete(here, p)
		}
		scope := map[string]bool{pickPath(): true, pickPath(): false}
		inScope := []names.Path{}
		differing := map[names.Path]bool{}
		for p := range here {
			if index.IsAtOrBelowAny(s.FindLocalPath(p), scope) {
				inScope = append(inScope, p)
			}
		}
		for p := range s.listAllPaths {
			if mayDiffer(s.Get(p), here[p]) {
				differing[p] = true
			}
		}
		var listed []names.Path
		for p := range s.ListInScope(scope) {
			listed = append(listed, p)
		}
		slices.Sort(listed)
		slices.Sort(inScope)
		if !slices.Equal(listed, inScope) {
			t.Fatalf("step %d: in the scope %v: %q, want %q", step, scope, listed, inScope)
		}
		if got, want := slices.Sorted(s.Differing()), slices.Sorted(maps.Keys(differing)); !slices.Equal(got, want) {
			t.Fatalf("step %d: differing: %q, want %q", step, got, want)
		}
	}
}
