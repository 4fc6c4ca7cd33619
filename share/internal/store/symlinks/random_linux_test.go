package symlinks_test

import (
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/symlinks"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// TestVerdictsAgreeWithTheDisk publishes random trees, lets some publishers lie, and saves what Judge says. The checks ask only
// the kernel.
func TestVerdictsAgreeWithTheDisk(t *testing.T) {
	t.Parallel()
	accepted, refused := 0, 0
	first := testset.Seed()
	for i := range testset.Count(400, 3000, 50_000) {
		seed := first + uint64(i)
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			w := &world{t: t, Rand: rand.New(rand.NewPCG(seed, 0)), data: map[content.ID]string{}}
			original := w.makeTree()
			w.publish(original)
			isHonest := seed%2 == 0
			if !isHonest {
				w.lie()
			}
			w.ignoresCase = seed%3 == 0

			verdict := w.save()
			w.checkEntries()
			w.checkLinks(verdict)
			if isHonest && !w.ignoresCase && !w.hasOddLink {
				w.checkAllLinksArrived(original)
			}
			accepted += len(verdict.Links)
			refused += len(verdict.Copies) + verdict.LeftOut
		})
	}
	t.Logf("%d links were accepted, and %d refused", accepted, refused)
}

type world struct {
	*rand.Rand
	t          *testing.T
	paths      []string // of the original
	hasOddLink bool     // it climbs after a name, or has a hidden one
	data       map[content.ID]string

	entries []names.Entry
	claimed []symlinks.Link

	ignoresCase bool
	copy        string
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func pick[T any](w *world, from ...T) T { return from[w.IntN(len(from))] }

func (w *world) makeName() string { return pick(w, "a", "A", "b", "c", "d", "a.b", "e", ".h") }

func (w *world) makeTarget(dir string) string {
	target, _ := filepath.Rel(dir, pick(w, w.paths...))
	switch w.IntN(12) {
	case 0:
		return "./" + target + "/"
	case 1, 2:
		return path.Join(target, w.makeName())
	case 3:
		w.hasOddLink = true
		return target + pick(w, "/..", "/../..", "/../"+w.makeName())
	case 4:
		return pick(w, "../", "../../", "/") + target
	}
	return target
}

func (w *world) makeTree() string {
	top := w.t.TempDir()
	dirs := []string{"."}
	w.paths = []string{"."}
	for range 4 + w.IntN(16) {
		dir := pick(w, dirs...)
		p := path.Join(dir, w.makeName())
		if slices.Contains(w.paths, p) {
			continue
		}

		switch w.IntN(5) {
		case 0:
			w.must(os.Mkdir(filepath.Join(top, p), 0o755))
			dirs = append(dirs, p)
		case 1, 2:
			w.must(os.WriteFile(filepath.Join(top, p), []byte(pick(w, "1", "2", "3")), 0o644))
		default:
			target := w.makeTarget(dir)
			w.hasOddLink = w.hasOddLink || strings.Contains(target, ".h")
			w.must(os.Symlink(target, filepath.Join(top, p)))
		}
		w.paths = append(w.paths, p)
	}
	return top
}

func (w *world) publish(original string) {
	root, err := os.OpenRoot(original)
	w.must(err)
	defer root.Close()

	walker := &disk.Walker{Root: root, Links: map[string]string{}, Problem: func(report.Problem) {}}
	walker.Skip = func(string, disk.Identity, bool) bool { return false }
	walker.Visit = func(e disk.WalkEntry) error {
		if e.Dir && !e.Passing {
			w.entries = append(w.entries, names.Entry{Path: e.Path, Kind: names.KindDir})
		}
		if e.Dir {
			return nil
		}
		data, err := root.ReadFile(e.Local)
		w.data[content.Root(data)] = string(data)
		w.entries = append(w.entries, fileEntry(string(e.Path), string(data)))
		return err
	}
	w.must(walker.Walk(w.t.Context()))

	w.claimed, _ = symlinks.Publish(w.entries, walker.Links)
	for _, l := range w.claimed {
		if strings.Contains(l.Path+l.Target, ".h") {
			w.t.Errorf("%v reveals a hidden name", l)
		}
	}
}

func (w *world) lie() {
	for range 1 + w.IntN(4) {
		switch kind := w.IntN(5); {
		case kind == 0 && len(w.entries) > 0:
			i := w.IntN(len(w.entries))
			w.entries = slices.Delete(w.entries, i, i+1)
		case kind == 1 && len(w.entries) > 0:
			e := &w.entries[w.IntN(len(w.entries))]
			*e = fileEntry(string(e.Path), "4")
			w.data[e.ID] = "4"
		case kind == 2 && len(w.claimed) > 0:
			l := &w.claimed[w.IntN(len(w.claimed))]
			l.Target = w.makeTarget(path.Dir(l.Path))
		default:
			at := path.Join(pick(w, w.paths...), pick(w, "", w.makeName()))
			w.claimed = append(w.claimed, symlinks.Link{Path: at, Target: w.makeTarget(path.Dir(at))})
		}
	}
}

// fold imitates a disk that ignores case.
func (w *world) fold(text string) string {
	if w.ignoresCase {
		return strings.ToLower(text)
	}
	return text
}

func (w *world) pathInCopy(p string) string { return filepath.Join(w.copy, w.fold(p)) }

func (w *world) save() symlinks.Verdict {
	system := disk.System{FoldCase: w.ignoresCase}
	here := disk.NewLocalizer(system)
	for i, e := range w.entries {
		local, _, err := here.Path(e.Path)
		w.must(err)
		w.entries[i].Path = names.Path(local)
	}
	symlinks.SortEntries(w.entries)
	verdict := symlinks.Judge(w.entries, w.claimed, symlinks.Disk{System: system})

	top, err := filepath.EvalSymlinks(w.t.TempDir())
	w.must(err)
	w.copy = filepath.Join(top, "copy")
	w.must(os.Mkdir(w.copy, 0o755))
	for _, e := range w.entries {
		at := w.pathInCopy(string(e.Path))
		switch l := verdict.Covering(string(e.Path)); {
		case l != nil:
			w.must(os.MkdirAll(filepath.Dir(w.pathInCopy(l.Path)), 0o755))
		case e.Kind == names.KindDir:
			w.must(os.MkdirAll(at, 0o755))
		default:
			w.must(os.MkdirAll(filepath.Dir(at), 0o755))
			w.must(os.WriteFile(at, []byte(w.data[e.ID]), 0o644))
		}
	}

	for _, l := range verdict.Links {
		w.must(os.Symlink(w.fold(l.Target), w.pathInCopy(l.Path)))
		_, err := os.Stat(w.pathInCopy(l.Path)) // Windows needs the target before the link
		w.must(err)
	}
	return verdict
}

func (w *world) checkEntries() {
	for _, e := range w.entries {
		at := w.pathInCopy(string(e.Path))
		if e.Kind == names.KindDir {
			_, err := os.ReadDir(at)
			w.must(err)
		} else if data, err := os.ReadFile(at); err != nil || string(data) != w.data[e.ID] {
			w.t.Errorf("%s has %q, %v; want %q", e.Path, data, err, w.data[e.ID])
		}
	}
}

func (w *world) checkLinks(verdict symlinks.Verdict) {
	listed := map[string]bool{}
	for _, e := range w.entries {
		listed[w.pathInCopy(string(e.Path))] = true
	}

	for _, l := range verdict.Links {
		at := w.pathInCopy(l.Path)
		real, err := filepath.EvalSymlinks(at)
		if err != nil || real != w.pathInCopy(l.Real) || !strings.HasPrefix(real+"/", w.copy+"/") {
			w.t.Fatalf("%v leads to %s, %v; want %s in the copy", l.Link, real, err, l.Real)
		}
		if strings.HasPrefix(at, real+"/") {
			continue
		}

		w.must(filepath.WalkDir(real, func(p string, _ fs.DirEntry, err error) error {
			shown := at + strings.TrimPrefix(p, real)
			if info, err := os.Stat(shown); err == nil && !info.IsDir() && !listed[shown] {
				w.t.Errorf("%v shows %s, which is not listed", l.Link, shown)
			}
			return err
		}))
	}
}

// checkAllLinksArrived checks the other direction: Judge refuses no ordinary link.
func (w *world) checkAllLinksArrived(original string) {
	if want, got := w.listWorkingLinks(original), w.listWorkingLinks(w.copy); !maps.Equal(got, want) {
		w.t.Errorf("the copy has the links %v, want %v", got, want)
	}
}

// listWorkingLinks returns the visible links that lead to something inside top, without leaving it.
func (w *world) listWorkingLinks(top string) map[string]string {
	root, err := os.OpenRoot(top)
	w.must(err)
	defer root.Close()

	links, err := symlinks.FindAll(w.t.Context(), root)
	w.must(err)
	maps.DeleteFunc(links, func(at, _ string) bool {
		_, err := root.Stat(at)
		return err != nil || strings.Contains(at, ".h")
	})
	return links
}
