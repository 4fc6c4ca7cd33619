package share

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/lookup/publish"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// sharedTree is what a library has for its only share, without what differs between libraries.
type sharedTree struct {
	ID, Attrs               content.ID
	Size, LinkedSize, Files int64
	Problems                []report.Problem
	How                     *catalog.HowAdded
	Records                 map[string]content.ID // by path; a listing by its name
	Counts                  map[string]int        // of the buckets
	Listings                []string
	Swept                   any
}

func describeSharedTree(t *testing.T, l *Library, dir string) sharedTree {
	t.Helper()
	r := sharedAt(t, l, dir)
	s := sharedTree{ID: r.ID, Attrs: r.Attrs, Size: r.Size, LinkedSize: r.LinkedSize, Files: r.Files, Problems: r.Problems, How: r.HowAdded()}
	s.Listings = l.keptListings(t)

	s.Records = map[string]content.ID{}
	for f, err := range l.catalog.FilesOfShare(r.Key) {
		if err != nil {
			t.Fatal(err)
		}
		if err := l.files.CheckUnchanged(t.Context(), f); err != nil {
			t.Errorf("the record of %s is outdated: %v", f.Path, err)
		}
		s.Records[strings.TrimPrefix(f.Path, filepath.Dir(l.listings.Path(r.ID)))] = f.ID
	}

	var err error
	s.Swept = sortedKeys(slices.Collect(l.publisher.SweptKeys(&err)))
	if err != nil {
		t.Fatal(err)
	}
	s.Counts, err = l.catalog.CountRecords()
	if err != nil {
		t.Fatal(err)
	}
	delete(s.Counts, "excluded")  // it outlives the exclusions of a share
	delete(s.Counts, "spellings") // the catalog keeps them if a restricted path has a link, as temporary folders on macOS do
	return s
}

func mustEqualFreshAdd(t *testing.T, l *Library, dir string, o AddOptions) {
	t.Helper()
	fresh := openUnsynced(t)
	addTo(t, fresh, dir, o)
	if diff := cmp.Diff(describeSharedTree(t, fresh, dir), describeSharedTree(t, l, dir)); diff != "" {
		t.Errorf("the share differs from a fresh one (-fresh +again):\n%s", diff)
	}
}

func TestSecondAddEqualsAFreshOne(t *testing.T) {
	t.Parallel()
	type change func(t *testing.T, dir string)
	write := func(name, data string) change {
		return func(t *testing.T, dir string) { sharetest.WriteFile(t, dir, name, data) }
	}
	apply := func(name string, do func(path string) error) change {
		return func(t *testing.T, dir string) {
			if err := do(filepath.Join(dir, name)); err != nil {
				t.Fatal(err)
			}
		}
	}
	remove := func(name string) change { return apply(name, os.RemoveAll) }
	rename := func(from, to string) change {
		return apply(".", func(dir string) error { return os.Rename(filepath.Join(dir, from), filepath.Join(dir, to)) })
	}
	link := func(name, target string) change {
		return func(t *testing.T, dir string) {
			if err := os.Symlink(target, filepath.Join(dir, name)); err != nil {
				t.Skipf("no symbolic links here: %v", err)
			}
		}
	}
	large := strings.Repeat("x", 2*content.GroupSize)
	edit := write("b/c", "edited")
	links := []change{link("0", "b"), link("y", "b"), link("zz", "a")}

	for name, test := range map[string]struct {
		before, changes []change
		first, second   AddOptions
		needsNewKey     bool
	}{
		"nothing":                 {},
		"an edit":                 {changes: []change{edit}},
		"the same bytes again":    {changes: []change{write("b/c", "b/c")}},
		"a new first and last":    {changes: []change{write("0", "new"), write("zz", "new")}},
		"the first and last gone": {changes: []change{remove("a"), remove("z")}},
		"all gone":                {changes: []change{remove("a"), remove("b"), remove("b.txt"), remove("bB"), remove("z")}},
		"an emptied directory":    {changes: []change{remove("b/c"), remove("b/d")}},
		"a renamed directory":     {changes: []change{rename("b", "q")}},
		"two files swapped":       {changes: []change{rename("a", "t"), rename("z", "a"), rename("t", "z")}},
		"a file becomes a dir":    {changes: []change{remove("a"), write("a/x", "x")}},
		"a dir becomes a file":    {changes: []change{remove("b"), write("b", "x")}},
		"a mode":                  {changes: []change{apply("a", func(p string) error { return os.Chmod(p, 0o755) })}},
		"a time":                  {changes: []change{apply("a", func(p string) error { return os.Chtimes(p, time.Time{}, time.Unix(1, 0)) })}},
		"a large file edited":     {before: []change{write("l", large)}, changes: []change{write("l", large+"y")}},
		"a large file renamed":    {before: []change{write("l", large)}, changes: []change{rename("l", "m")}},
		"one of two equal gone":   {before: []change{write("l", large), write("m", large)}, changes: []change{remove("l")}},
		"names in another order":  {before: []change{write("e\u0301/x", "x"), write("f", "f")}, changes: []change{edit}},
		"another spelling":        {before: []change{write("e\u0301", "x")}, changes: []change{rename("e\u0301", "\u00e9")}},
		"a new ignore file":       {changes: []change{write("b/.p2pignore", "d\n")}},
		"an ignore file gone":     {before: []change{write(".p2pignore", "b\n")}, changes: []change{remove(".p2pignore")}},
		"new links":               {changes: links},
		"links gone":              {before: links, changes: []change{remove("0"), remove("zz")}},
		"an edit behind links":    {before: links, changes: []change{edit}},
		"an edit beside links":    {before: links, changes: []change{write("z", "edited")}},
		"a broken link":           {before: links, changes: []change{remove("a")}},
		"hidden files included":   {before: []change{write(".h", "h")}, second: AddOptions{Hidden: true}},
		"hidden files left out":   {before: []change{write(".h", "h")}, first: AddOptions{Hidden: true}},
		"an exclusion":            {second: AddOptions{Exclude: []string{"d"}}},
		"no exclusion any more":   {first: AddOptions{Exclude: []string{"d"}}},
		"an edit and a note":      {changes: []change{edit}, second: AddOptions{Note: "note"}},
		"an edit and a name":      {changes: []change{edit}, second: AddOptions{Name: "other words"}, needsNewKey: true},
		"an edit, unlisted":       {changes: []change{edit}, second: AddOptions{Scope: Scope{Unlisted: true}}, needsNewKey: true},
		"an edit, for everybody":  {changes: []change{edit}, first: AddOptions{Scope: Scope{Unlisted: true}}, needsNewKey: true},
		"now watched":             {second: AddOptions{Watch: true}, needsNewKey: true},
	} {
		t.Run(name, func(t *testing.T) {
			l := openUnsynced(t)
			dir := sharetest.MakeFiles(t, filepath.Join(t.TempDir(), "d"), "a", "b/c", "b/d/e", "b.txt", "bB", "z")
			for _, change := range test.before {
				change(t, dir)
			}
			settle()
			addTo(t, l, dir, test.first)
			before := sharedAt(t, l, dir)

			for _, change := range test.changes {
				change(t, dir)
			}
			settle()
			test.second.DropRestrictions = true
			addTo(t, l, dir, test.second)

			if hasNewKey := sharedAt(t, l, dir).Key != before.Key; hasNewKey != test.needsNewKey {
				t.Errorf("it has a new key: %v, want %v", hasNewKey, test.needsNewKey)
			}
			mustEqualFreshAdd(t, l, dir, test.second)
		})
	}
}

func writeNumberedFiles(t *testing.T, dir, data string, count int) {
	t.Helper()
	for i := range count {
		sharetest.WriteFile(t, dir, fmt.Sprintf("%d/%d", i/100, i), fmt.Sprint(data, i))
	}
	settle()
}

func TestAddAfterOneEditWritesFewPages(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	l := openUnsynced(t)
	dir := t.TempDir()
	writeNumberedFiles(t, dir, "", 2000)
	addTo(t, l, dir, AddOptions{})
	whole := l.catalog.PagesWritten()
	hashed := l.files.Hashed.Load()

	sharetest.WriteFile(t, dir, "7/777", "edited")
	addTo(t, l, dir, AddOptions{})

	if pages := l.catalog.PagesWritten() - whole; pages > whole/5 {
		t.Errorf("one edit has written %d pages, and the first add %d", pages, whole)
	}
	if read := l.files.Hashed.Load() - hashed; read != int64(len("edited")) {
		t.Errorf("it has read %d bytes, want only the edited file", read)
	}
	mustEqualFreshAdd(t, l, dir, AddOptions{})
}

func TestAddOfTooManyChangesForOneTransaction(t *testing.T) {
	t.Parallel()
	testset.Long(t, "writes 8,100 files")
	l := openUnsynced(t)
	dir := sharetest.MakeFiles(t, t.TempDir(), "a", "b", "c", "x", "y")
	settle()
	addTo(t, l, dir, AddOptions{})
	addAgain := func(wantRead int64) {
		t.Helper()
		settle()
		key := sharedAt(t, l, dir).Key
		hashed := l.files.Hashed.Load()
		addTo(t, l, dir, AddOptions{})
		if read := l.files.Hashed.Load() - hashed; read != wantRead || sharedAt(t, l, dir).Key == key {
			t.Errorf("it has read %d bytes, want %d and a new key", read, wantRead)
		}
		mustEqualFreshAdd(t, l, dir, AddOptions{})
	}

	const count = 8100
	for i := range count {
		sharetest.WriteFile(t, dir, fmt.Sprintf("m/%d", i), fmt.Sprintf("%5d", i))
	}
	sharetest.WriteFile(t, dir, "b", "edit")
	if err := errors.Join(os.Remove(filepath.Join(dir, "c")), os.Remove(filepath.Join(dir, "y"))); err != nil {
		t.Fatal(err)
	}
	addAgain(5*count + 4)

	if err := os.RemoveAll(filepath.Join(dir, "m")); err != nil {
		t.Fatal(err)
	}
	addAgain(0)
}

// addWithInterruption adds dir, and calls interrupt once during the walk.
func addWithInterruption(ctx context.Context, t *testing.T, l *Library, dir string, interrupt func()) error {
	t.Helper()
	sharetest.WriteFile(t, dir, ".hidden", "causes a warning")
	isFirst := true
	_, err := l.Add(ctx, dir, AddOptions{Warn: func(string) {
		if isFirst {
			isFirst = false
			interrupt()
		}
	}})
	return err
}

func TestInterruptedSecondAddChangesNothing(t *testing.T) {
	t.Parallel()
	l := openUnsynced(t)
	dir := t.TempDir()
	addKnown(t, l, dir, "a", "b")
	before := describeSharedTree(t, l, dir)
	sharetest.WriteFile(t, dir, "new", "new")

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if err := addWithInterruption(ctx, t, l, dir, cancel); !errors.Is(err, context.Canceled) {
		t.Fatalf("Add = %v, want it cancelled", err)
	}
	if diff := cmp.Diff(before, describeSharedTree(t, l, dir)); diff != "" {
		t.Errorf("the share has changed:\n%s", diff)
	}
}

func TestSecondAddSurvivesWhatHappensMeanwhile(t *testing.T) {
	t.Parallel()
	for name, interrupt := range map[string]func(l *Library, dir string) error{
		"a removal": func(l *Library, dir string) error {
			_, err := l.Remove(t.Context(), dir)
			return err
		},
		"another add": func(l *Library, dir string) error {
			_, err := l.Add(t.Context(), dir, AddOptions{Hidden: true})
			return err
		},
	} {
		for _, hasNewFile := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", new file: ", hasNewFile), func(t *testing.T) {
				l := openUnsynced(t)
				dir := t.TempDir()
				addKnown(t, l, dir, "a", "b")
				if hasNewFile {
					sharetest.WriteFile(t, dir, "new", "new")
				}

				var interruptErr error
				err := addWithInterruption(t.Context(), t, l, dir, func() { interruptErr = interrupt(l, dir) })
				if err := errors.Join(err, interruptErr); err != nil {
					t.Fatal(err)
				}
				mustEqualFreshAdd(t, l, dir, AddOptions{})
			})
		}
	}
}

func TestOutdatedRecordDoesNotReplaceARevisedOne(t *testing.T) {
	t.Parallel()
	l := openUnsynced(t)
	dir := t.TempDir()
	outdated := addKnown(t, l, dir, "a", "b")
	keys := keysAt(t, l, dir)
	sharetest.WriteFile(t, dir, "a", "edited")
	addTo(t, l, dir, AddOptions{})

	if err := l.catalog.Renew(outdated); !errors.Is(err, catalog.ErrChanged) {
		t.Errorf("Renew = %v, want ErrChanged", err)
	}
	stop, err := l.publisher.OutdatedKeys([]publish.Keys{keys})
	want := []multihash.Multihash{outdated.ID.Multihash(), content.Root([]byte("a")).Multihash()}
	if err != nil || !cmp.Equal(sortedKeys(stop), sortedKeys(want)) {
		t.Errorf("%q are outdated, %v, want %q", sortedKeys(stop), err, sortedKeys(want))
	}

	if _, err := l.adder.End(outdated, report.StateRemoved); err != nil {
		t.Fatal(err)
	}
	l.mustKeep(t, 0)
}

func TestEachVersionOfADirectoryReportsItsChanges(t *testing.T) {
	t.Parallel()
	l := openUnsynced(t)
	dir := t.TempDir()
	addKnown(t, l, dir, "a", "b")
	changes := l.StateChanges(t.Context())
	examine := func(r catalog.Record) {
		if err := l.files.Examine(t.Context(), new(r.Share), r); err != nil {
			t.Fatal(err)
		}
	}

	for i, data := range []string{"an edit", "another edit"} {
		sharetest.WriteFile(t, dir, "a", data)
		r := sharedAt(t, l, dir)
		examine(r)
		addTo(t, l, dir, AddOptions{})
		examine(r) // it is outdated now
		if len(changes) != i+1 {
			t.Fatalf("%d notices after %d edits", len(changes), i+1)
		}
	}
}
