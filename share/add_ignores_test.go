package share

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// Some editors empty an ignore file, or rename it, before they write it again. Ignored files must not be
// published meanwhile.
func TestIgnoreFileIsReadAgainBeforeAnythingIsPublished(t *testing.T) {
	t.Parallel()
	for name, begin := range map[string]func(file string) error{
		"emptied":   func(file string) error { return os.Truncate(file, 0) },
		"put aside": os.Remove,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := openLibrary(t, Config{})
			dir := sharetest.MakeFiles(t, t.TempDir(), "a", "sub/secret.key", "sub/x", "z/z")
			save := func() string { return sharetest.WriteFile(t, dir, "sub/"+disk.IgnoreFile, "*.key\n") }
			file := save()
			settle()
			addTo(t, l, dir, AddOptions{Watch: true})
			before := sharedIn(t, l, dir)
			sharetest.WriteFile(t, dir, "new", "x")
			walks, last := 0, 0 // number of walks, and of visits to the last directory in the current one
			_, err := l.rescan(t.Context(), dir, func(in string) {
				switch {
				case in == dir:
					save()
					walks++
					last = 0
					if walks <= 2 { // one walk compares, and one publishes
						if err := begin(file); err != nil {
							t.Error(err)
						}
					}
				case in == filepath.Join(dir, "z"):
					last++
					if last == 2 {
						save()
					}
				}
			})
			want := append(slices.Clone(before), "new")
			slices.Sort(want)
			if got := sharedIn(t, l, dir); err != nil || !slices.Equal(got, want) {
				t.Errorf("%q are shared (%v), want %q", got, err, want)
			}
		})
	}
}
