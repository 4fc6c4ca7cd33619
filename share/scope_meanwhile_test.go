package share

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestALookAtTheFilesKeepsWhoMayHaveThem: a directory is added again, for the local network only, during a
// scan that finds a new file.
func TestALookAtTheFilesKeepsWhoMayHaveThem(t *testing.T) {
	t.Parallel()
	private := AddOptions{Watch: true, Scope: report.Scope{LANOnly: true}}
	for name, row := range map[string]struct {
		entered       int // number of directories at which it is added again
		before, after func(dir string) error
	}{
		"in the walk that compares": {1, nil, func(dir string) error { return os.WriteFile(filepath.Join(dir, "new"), nil, 0o644) }},
		"in the walk that adds": {2, func(dir string) error { return os.WriteFile(filepath.Join(dir, "passing"), nil, 0o644) }, func(dir string) error {
			return os.WriteFile(filepath.Join(dir, "new"), nil, 0o644)
		}},
		"where only a problem is new": {1, nil, func(dir string) error { return os.Symlink("nowhere", filepath.Join(dir, "new")) }},
	} {
		t.Run(name, func(t *testing.T) {
			l := openLibrary(t, Config{})
			dir := t.TempDir()
			sharetest.WriteFile(t, dir, "a", "one")
			settle()
			addTo(t, l, dir, AddOptions{Watch: true})
			if row.before != nil {
				if err := row.before(dir); err != nil {
					t.Fatal(err)
				}
			}
			entered := 0
			_, err := l.rescan(t.Context(), dir, func(string) {
				entered++
				if entered != row.entered {
					return
				}
				os.Remove(filepath.Join(dir, "passing"))
				addTo(t, l, dir, private)
				if err := row.after(dir); err != nil {
					t.Error(err)
				}
			})
			if err != nil && !errors.Is(err, catalog.ErrReplaced) {
				t.Fatal(err)
			}
			if r := sharedAt(t, l, dir); !r.Scope.LANOnly {
				t.Errorf("after the scan it is for %s", r.Scope.Who())
			}
			if _, err := l.rescan(t.Context(), dir, nil); err != nil {
				t.Error(err)
			}
			if r := sharedAt(t, l, dir); !r.Scope.LANOnly || (r.ProblemCount == 0 && r.Files != 2) {
				t.Errorf("after the next one it is %+v", r.Share)
			}
		})
	}
}

// TestRenewKeepsWhoMayHaveIt: a file is added again, for the local network only, just before its manifest is
// renewed.
func TestRenewKeepsWhoMayHaveIt(t *testing.T) {
	l := openLibrary(t, Config{})
	path := sharetest.WriteFile(t, t.TempDir(), "a", "one")
	addTo(t, l, path, AddOptions{})
	synctest.Test(t, func(t *testing.T) {
		r := sharedAt(t, l, path)
		r.Expires = time.Now().Add(manifest.Life / 4)
		if err := l.catalog.Update(r); err != nil {
			t.Fatal(err)
		}
		end := l.publisher.LockName(r.Name.Digest())
		go func() {
			if err := l.publisher.Renew(t.Context()); err != nil {
				t.Error(err)
			}
		}()
		synctest.Wait()
		r.Scope.LANOnly = true
		if err := l.catalog.Update(r); err != nil {
			t.Error(err)
		}
		end()
		synctest.Wait()
		if now := sharedAt(t, l, path); !now.Scope.LANOnly || now.Seq == r.Seq {
			t.Errorf("it is for %s, and was signed again: %v", now.Scope.Who(), now.Seq != r.Seq)
		}
	})
}
