package pathtree

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share/names"
)

func TestMapsBehaveLikeGoMaps(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	tree := NewTree()
	got := []*Map[int]{NewMap[int](tree), NewMap[int](tree)}
	want := []map[names.Path]int{{}, {}}
	pickPath := func() names.Path {
		p := fmt.Sprint(r.IntN(9))
		for range r.IntN(4) {
			p += fmt.Sprint("/", r.IntN(9))
		}
		return names.Path(p)
	}
	for step := range 30_000 {
		i := r.IntN(2)
		p := pickPath()
		v := r.IntN(3)
		got[i].Set(p, v)
		if v == 0 {
			delete(want[i], p)
		} else {
			want[i][p] = v
		}
		if r.IntN(5000) == 0 {
			got[i].Clear()
			clear(want[i])
		}
		p = pickPath()
		if got[i].Get(p) != want[i][p] || got[i].Len() != len(want[i]) {
			t.Fatalf("step %d: %s has %d among %d paths, want %d among %d", step, p, got[i].Get(p), got[i].Len(), want[i][p], len(want[i]))
		}
		if step%200 != 0 {
			continue
		}
		if !maps.Equal(maps.Collect(got[i].All()), want[i]) {
			t.Fatalf("step %d: All yields other values", step)
		}
		dir := path.Dir(string(p))
		below := map[names.Path]bool{}
		children := map[names.Path]bool{}
		for _, m := range want {
			for p := range m {
				for at := string(p); at != "." && (dir == "." || strings.HasPrefix(at, dir+"/")); at = path.Dir(at) {
					below[names.Path(at)] = true
					if path.Dir(at) == dir {
						children[names.Path(at)] = true
					}
				}
			}
		}
		if got := slices.Sorted(tree.Below(names.Path(dir))); !slices.Equal(got, slices.Sorted(maps.Keys(below))) {
			t.Fatalf("step %d: below %s: %q, want %v", step, dir, got, below)
		}
		if got := slices.Sorted(tree.Children(names.Path(dir))); !slices.Equal(got, slices.Sorted(maps.Keys(children))) {
			t.Fatalf("step %d: in %s: %q, want %v", step, dir, got, children)
		}
	}
	for _, m := range got {
		for p := range m.All() {
			m.Set(p, 0)
		}
	}
	if len(tree.numbers) != 1 {
		t.Errorf("the tree of empty maps has %d paths, want only the root", len(tree.numbers))
	}
}

func TestMarksSurviveChangesOfOtherPaths(t *testing.T) {
	tree := NewTree()
	files, unsaved := NewMap[int](tree), NewMap[bool](tree)
	for i := range 200 {
		files.Set(names.Path(fmt.Sprint("dir/", i)), 1)
	}
	unsaved.Set("leaves", true)
	marks := files.NewMarks()
	added := []names.Path{"dir/150", "dir/3", "dir", "leaves", "comes", "unknown"}
	for _, p := range added {
		marks.Add(p)
	}
	unsaved.Clear()
	files.Set("gets the free number", 1)
	files.Set("comes", 1)
	for _, p := range slices.AppendSeq(append([]names.Path{"", "."}, added...), files.Paths()) {
		if want := slices.Contains(added, p); marks.Has(p) != want {
			t.Errorf("Has(%q) = %v", p, !want)
		}
	}
}
