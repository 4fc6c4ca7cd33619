package share

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestAHomeIsMoved: after the data directory was moved to another path, the shares are still served, and a
// scan finds no changes.
func TestAHomeIsMoved(t *testing.T) {
	t.Parallel()
	home := filepath.Join(t.TempDir(), "home")
	dir := t.TempDir()
	sharetest.MakeFiles(t, dir, "a", "b/c")
	settle()
	open := func() (l *Library, end func()) {
		n, err := node.New(t.Context(), node.Config{Dir: home, Offline: true, NoMulticast: true})
		if err != nil {
			t.Fatal(err)
		}
		l, err = Open(n, Config{})
		if err != nil {
			t.Fatal(err)
		}
		return l, func() {
			l.Close()
			n.Close()
		}
	}
	l, end := open()
	s := addTo(t, l, dir, AddOptions{Watch: true})
	before := l.buckets(t)
	end()
	if err := os.Rename(home, home+" of before"); err != nil {
		t.Fatal(err)
	}
	home += " of before"
	l, end = open()
	defer end()
	f, size, err := l.files.Copies(false).Open(t.Context(), s.ID)
	if err != nil {
		t.Fatalf("the listing of a directory is not served: %v", err)
	}
	defer f.Close()
	if data, err := io.ReadAll(io.NewSectionReader(f, 0, size)); err != nil || contentID(data) != s.ID {
		t.Errorf("its listing is %q, %v", data, err)
	}
	if a, _ := lookAgain(t, l, dir, nil); a.News || a.Hashed != 0 {
		t.Errorf("a scan finds changes: news %v, %d bytes read", a.News, a.Hashed)
	}
	if got, want := sharedIn(t, l, dir), []string{"a", "b/c"}; !slices.Equal(got, want) {
		t.Errorf("%q is shared, want %q", got, want)
	}
	l.mustKeep(t, 1)
	if after := l.buckets(t); after["files"] != before["files"] || after["contents"] != before["contents"] {
		t.Errorf("the catalog has %v, and had %v", after, before)
	}
}
