package share

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestFollowWritesOnlyChangedRecords changes a few of many files. An update must keep the records of all others, and
// have the result that an update of all files would have.
func TestFollowWritesOnlyChangedRecords(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("the disk may not support all names, and then each update visits all files")
	}
	simulateFollowing(t, func(t *testing.T, f *following) {
		for i := range 400 {
			f.write(f.from, tree{fmt.Sprintf("many/%d.txt", i): fmt.Sprint(i)})
		}
		f.write(f.from, tree{"a": "a", "sub/b": "b", "sub/c": "c", "x": "x", "large": strings.Repeat("large ", 100_000)})
		f.update(t.Context())
		first, _, err := f.bob.lib.catalog.ByPath(f.to)
		if err != nil {
			t.Fatal(err)
		}
		rename := func(from, to string) error { return os.Rename(f.from+"/"+from, f.from+"/"+to) }
		for _, step := range []struct {
			name string
			do   func() error
		}{
			{"edit", func() error { f.write(f.from, tree{"many/7.txt": "edited"}); return nil }},
			{"create", func() error { f.write(f.from, tree{"many/7.new": "new", "new/dir/file": "new"}); return nil }},
			{"delete", func() error { return errors.Join(os.Remove(f.from+"/sub/b"), os.Remove(f.from+"/many/8.txt")) }},
			{"move a large file", func() error { return rename("large", "sub/large") }},
			{"move a directory", func() error { return rename("sub", "moved") }},
			{"replace a file by a directory", func() error {
				err := os.Remove(f.from + "/x")
				f.write(f.from, tree{"x/y": "y"})
				return err
			}},
			{"change a mode", func() error { return os.Chmod(f.from+"/a", 0o755) }},
			{"change nothing", func() error { return nil }},
		} {
			f.settle()
			if err := step.do(); err != nil {
				t.Fatal(err)
			}
			before := f.bob.lib.catalog.PagesWritten()
			f.update(t.Context())
			if pages := f.bob.lib.catalog.PagesWritten() - before; pages > 50 { // new records of all files need many more
				t.Errorf("%s: the update has written %d pages of the catalog", step.name, pages)
			}
			got := readFollowed(t, f.to)
			maps.DeleteFunc(got, func(path, _ string) bool { return strings.HasPrefix(path, "old/") })
			if diff := cmp.Diff(readFollowed(t, f.from), got); diff != "" {
				t.Errorf("%s: the followed directory differs (-want +got): %s", step.name, diff)
			}
			theirs, _, annErr := f.ann.lib.catalog.ByPath(f.from)
			mine, _, bobErr := f.bob.lib.catalog.ByPath(f.to)
			if annErr != nil || bobErr != nil || mine.Key != first.Key || mine.ID != theirs.ID || mine.Attrs != theirs.Attrs || mine.Size != theirs.Size || mine.Files != theirs.Files {
				t.Errorf("%s: the copy is shared as %+v, want %+v", step.name, mine.Share, theirs.Share)
			}
			records := int64(0)
			for file, err := range f.bob.lib.catalog.FilesOfShare(mine.Key) {
				records++
				if err != nil || f.bob.lib.files.CheckUnchanged(t.Context(), file) != nil {
					t.Errorf("%s: the record of %s is outdated (%v)", step.name, file.Path, err)
				}
			}
			if records != mine.Files+2 {
				t.Errorf("%s: the share has %d records, want one for each of %d files, the listing and the attributes", step.name, records, mine.Files)
			}
		}
	})
}
