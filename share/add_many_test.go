package share

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestAddManyIsAddOfEach: new and known files, links and directories, repeated names, and missing paths. All
// new files are recorded in one write to the catalog.
func TestAddManyIsAddOfEach(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	dir := t.TempDir()
	file := func(name string) string {
		return sharetest.WriteFile(t, dir, name, "what "+name+" says")
	}
	known, withdrawn := file("known"), file("withdrawn")
	for _, path := range []string{known, withdrawn} {
		if _, err := l.Add(t.Context(), path, AddOptions{Scope: report.Scope{LANOnly: true}}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := l.Remove(t.Context(), withdrawn); err != nil {
		t.Fatal(err)
	}
	settle()

	var fresh []string
	for i := range 300 {
		fresh = append(fresh, file(fmt.Sprintf("new %d", i)))
	}
	before := writesOf(t, l)
	for i, o := range l.AddMany(t.Context(), fresh, AddOptions{}) {
		if o.Err != nil || o.Share.Path != fresh[i] || len(o.Warnings) > 0 {
			t.Fatalf("%s: %+v", fresh[i], o)
		}
	}
	if n := writesOf(t, l) - before; n != 1 {
		t.Errorf("%d new files are %d writes to the catalog, want 1", len(fresh), n)
	}

	old := []string{file(disk.OldDir + "/day/a"), file(disk.OldDir + "/day/b")}
	for i, o := range l.AddMany(t.Context(), old, AddOptions{}) {
		if !errors.Is(o.Err, ErrNotShareable) {
			t.Errorf("the old version %s of a file in a followed directory: %+v, want ErrNotShareable", old[i], o)
		}
	}

	paths := []string{known, withdrawn, filepath.Join(dir, "nothing"), file("same/name"), file("also/same/name"), filepath.Join(dir, "same"), fresh[0]}
	all := l.AddMany(t.Context(), paths, AddOptions{DropRestrictions: true})
	for i, o := range all {
		switch {
		case i == 2 && !errors.Is(o.Err, fs.ErrNotExist):
			t.Errorf("where nothing is: %v", o.Err)
		case i != 2 && (o.Err != nil || o.Share.Path != paths[i]):
			t.Errorf("%s: %+v", paths[i], o)
		}
	}
	if w := all[0].Warnings; len(w) != 1 || !strings.Contains(w[0], "is now shared with everybody") {
		t.Errorf("what was for the local network only: warnings %q", w)
	}
	if newest, err := l.Lookup("name"); err != nil || len(newest) != 2 || newest[0].Path != paths[4] {
		t.Errorf("of one name the newest is %+v, %v, want the last that was added", newest, err)
	}
	for _, path := range append(paths[3:], fresh...) {
		r, ok, err := l.catalog.ByPath(path)
		if err != nil || !ok || r.Envelope == nil || r.Seq == 0 {
			t.Fatalf("%s is recorded as %+v, %v, %v", path, r, ok, err)
		}
		if m, err := manifest.Open(*r.Envelope, r.Added); err != nil || m.ID != r.ID || m.Name != r.Name {
			t.Fatalf("%s has the manifest %+v, %v", path, m, err)
		}
	}

	ended, end := context.WithCancel(t.Context())
	end()
	if o := l.AddMany(ended, []string{file("late")}, AddOptions{}); !errors.Is(o[0].Err, context.Canceled) {
		t.Errorf("after the end of the context: %+v", o)
	}
}

func writesOf(t *testing.T, l *Library) int {
	t.Helper()
	n, err := l.catalog.CountWrites()
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// TestAddManyAgainAllocatesLessThanTheFirstTime limits the work for unchanged files by the number of
// allocations, which does not depend on the load of the machine. It must not run in parallel with other tests,
// because their allocations are counted as well.
func TestAddManyAgainAllocatesLessThanTheFirstTime(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows must open each file for its identity, which allocates")
	}
	l := openLibrary(t, Config{})
	dir := t.TempDir()
	var paths []string
	for i := range 300 {
		paths = append(paths, sharetest.WriteFile(t, dir, fmt.Sprintf("file %d", i), fmt.Sprint(i)))
	}
	add := func() uint64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for _, o := range l.AddMany(t.Context(), paths, AddOptions{}) {
			if o.Err != nil {
				t.Fatal(o.Err)
			}
		}
		runtime.ReadMemStats(&after)
		return after.Mallocs - before.Mallocs
	}
	first := add()
	again := uint64(0)
	for before := -1; before != writesOf(t, l); { // until the catalog recognises all files without reading them
		before = writesOf(t, l)
		again = add()
	}
	most := first * 2 / 5
	if f, err := disk.Identify(paths[0]); err != nil || f.Settable() { // then a part of each file is read
		most = first * 4 / 5
	}
	if again > most {
		t.Errorf("adding %d unchanged files makes %d allocations, and the first time made %d", len(paths), again, first)
	}
}

// TestAddManyAgainIsAddOfEach changes files that are already shared, and compares the results of AddMany with
// those of Add in another library: the share, the error, the warnings, and whether there is a new record or
// manifest.
func TestAddManyAgainIsAddOfEach(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	for name, o := range map[string]AddOptions{
		"same options": {}, "fewer people": {Scope: report.Scope{LANOnly: true}}, "a note": {Note: "new"}, "watched": {Watch: true}, "narrow": {Narrow: true},
		"a restricted file": {},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			root := t.TempDir()
			file := func(name, text string) string { return sharetest.WriteFile(t, root, filepath.FromSlash(name), text) }
			do := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			paths := []string{
				file("same", "same"), file("edited", "one"), file("grown", "one"), file("touched", "one"), file("mode", "one file"), file("gone", "gone"),
				file("replaced", "the data stays"), file("linked", "linked"), file("old name", "renamed"), file("for fewer", "for fewer"), file("seen", "seen"),
				file("first/name", "first"), file("second/name", "second"), file("watched/in", "in a watched folder"), file("watched/edited", "one"),
			}
			settle()
			libraries := []*Library{openLibrary(t, Config{}), openLibrary(t, Config{}), openLibrary(t, Config{})}
			for _, l := range libraries {
				addTo(t, l, filepath.Join(root, "watched"), AddOptions{Watch: true})
				for _, path := range paths {
					addTo(t, l, path, AddOptions{Scope: report.Scope{LANOnly: strings.HasSuffix(path, "fewer")}})
				}
				if name == "a restricted file" {
					do(l.catalog.Restrict("", report.Scope{Unlisted: true}, sharedAt(t, l, paths[10]).ID))
				}
			}

			at := func(name string) string { return filepath.Join(root, filepath.FromSlash(name)) }
			file("edited", "two")
			file("grown", "one and two")
			do(os.Chtimes(at("touched"), time.Time{}, time.Unix(1_600_000_000, 0)))
			do(os.Chmod(at("mode"), 0o400))
			do(os.Remove(at("gone")))
			do(os.Remove(at("replaced")))
			file("replaced", "the data stays")
			do(os.Link(at("linked"), at("link")))
			do(os.Rename(at("old name"), at("new name")))
			file("watched/edited", "two")
			paths = append(paths, at("link"), at("new name"), file("new", "new"), file("copy", "same"))
			settle()

			type result struct {
				Share         report.Share
				Err           string
				Record, Again bool // there is a new record, or a new manifest
				Warnings      []string
			}
			var results [3]map[string]result
			for i, l := range libraries {
				results[i] = map[string]result{}
				before := map[string]catalog.Record{}
				for _, path := range paths {
					r, _, err := l.catalog.ByPath(path)
					do(err)
					before[path] = r
				}
				o.DropRestrictions = true
				add := func(path string) AddOutcome {
					o := o
					warnings := []string(nil)
					o.Warn = func(line string) { warnings = append(warnings, line) }
					s, err := l.Add(t.Context(), path, o)
					return AddOutcome{Share: s, Err: err, Warnings: warnings}
				}
				var all []AddOutcome
				switch i {
				case 0:
					for _, path := range paths {
						all = append(all, add(path))
					}
				case 1:
					for _, path := range paths {
						all = append(all, l.AddMany(t.Context(), []string{path}, o)...)
					}
				case 2:
					all = l.AddMany(t.Context(), paths, o)
				}
				for j, path := range paths {
					after, _, err := l.catalog.ByPath(path)
					do(err)
					all[j].Share.Added = time.Time{}
					results[i][path] = result{all[j].Share, fmt.Sprint(all[j].Err), after.Key != before[path].Key, after.Seq != before[path].Seq, all[j].Warnings}
				}
			}
			for _, path := range paths {
				one := results[0][path]
				each := results[1][path]
				together := results[2][path]
				if !reflect.DeepEqual(one, each) {
					t.Errorf("%s: AddMany returns\n%+v, and Add\n%+v", path, each, one)
				}
				one.Warnings, together.Warnings = nil, nil // they depend on the order in which the files are added
				if !reflect.DeepEqual(one, together) {
					t.Errorf("%s: AddMany of all files returns\n%+v, and Add\n%+v", path, together, one)
				}
			}
			if name != "same options" {
				return
			}
			for name, kept := range map[string]bool{"same": true, "for fewer": false, "edited": false, "grown": false, "touched": false, "replaced": false, "new": false} {
				if r := results[2][at(name)]; r.Err != "<nil>" || kept == r.Again {
					t.Errorf("%s: %+v, want that its manifest is kept: %v", name, r, kept)
				}
			}
			if r := results[2][at("gone")]; !strings.Contains(r.Err, "no such file") && runtime.GOOS != "windows" {
				t.Errorf("a vanished file: %+v", r)
			}
			if w := results[2][at("for fewer")].Warnings; len(w) != 1 || !strings.Contains(w[0], "is now shared with everybody") {
				t.Errorf("a file that was for fewer people: warnings %q", w)
			}
		})
	}
}
