package follow

import (
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/names"
)

func TestFindCopy(t *testing.T) {
	list := func(files ...string) *listing.File { // pairs of path and content, sorted by path
		l, err := listing.NewDir(t.TempDir()).Create()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(l.Discard)
		for i := 0; i < len(files); i += 2 {
			e := names.Entry{Path: names.Path(files[i]), Kind: names.KindFile, ID: content.Root([]byte(files[i+1])), Size: int64(len(files[i+1]))}
			if err := l.Write(e); err != nil {
				t.Fatal(err)
			}
		}
		if _, _, err := l.Hash(t.Context()); err != nil {
			t.Fatal(err)
		}
		return l
	}
	share := list("ann.txt", "ann", "from-bob/bob.txt", "bob", "sub/notes", "n")
	for _, tt := range []struct {
		what      string
		publisher *listing.File
		byName    bool
		want      names.Path
	}{
		{"no copy", list("bob.txt", "bob"), false, ""},
		{"the same files, but not in a directory", list("ann.txt", "ann", "sub/notes", "n"), false, ""},
		{"a copy", list("bob.txt", "bob", "from-ann/ann.txt", "ann", "from-ann/sub/notes", "n"), false, "from-ann"},
		{"an older copy", list("a/from-ann/ann.txt", "ann", "a/from-ann/sub/notes", "older"), false, "a/from-ann"},
		{"another directory with the same names", list("from-ann/ann.txt", "1", "from-ann/sub/notes", "2"), false, ""},
		{"a copy that was found before, and is outdated now", list("from-ann/ann.txt", "1", "from-ann/sub/notes", "2"), true, "from-ann"},
	} {
		if got, err := FindCopy(share, tt.publisher, "from-bob", tt.byName); err != nil || got != tt.want {
			t.Errorf("%s: %q (%v), want %q", tt.what, got, err, tt.want)
		}
	}
}
