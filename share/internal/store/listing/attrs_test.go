package listing

import (
	"fmt"
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// Attributes of more, and of other files than there are, mean nothing.
func TestAttrsWalk(t *testing.T) {
	f, err := NewDir(t.TempDir()).Create()
	if err != nil {
		t.Fatal(err)
	}
	defer f.Discard()
	for i, p := range []names.Path{"a", "a/b", "c", "e", "f"} {
		if err := f.WriteAttrs(disk.Attrs{Path: p, Mtime: int64(i), Mode: 0o600}); err != nil {
			t.Fatal(err)
		}
	}
	if err := f.WriteAttrs(disk.Attrs{Path: "g", Mtime: -1, Mode: 0o600}); err != nil {
		t.Fatal(err)
	}
	if _, _, err := f.Hash(t.Context()); err != nil {
		t.Fatal(err)
	}
	w := WalkAttrs(f)
	defer w.Stop()
	for _, tt := range []struct {
		path names.Path
		want disk.Attrs
	}{
		{"a/b", disk.Attrs{Path: "a/b", Mtime: 1, Mode: 0o600}}, {"b", disk.Attrs{}}, {"c", disk.Attrs{Path: "c", Mtime: 2, Mode: 0o600}},
		{"d", disk.Attrs{}}, {"f", disk.Attrs{Path: "f", Mtime: 4, Mode: 0o600}}, {"g", disk.Attrs{}}, {"h", disk.Attrs{}},
	} {
		if got := w.Of(tt.path); got != tt.want {
			t.Errorf("Of(%s) = %+v, want %+v", tt.path, got, tt.want)
		}
	}
}

func TestSeekAttrsFindsDistantFiles(t *testing.T) {
	f, err := NewDir(t.TempDir()).Create()
	if err != nil {
		t.Fatal(err)
	}
	defer f.Discard()
	const files = 20_000
	path := func(i int) names.Path { return names.Path(fmt.Sprintf("d%03d/%06d", i/100, i)) }
	for i := range files {
		if err := f.WriteAttrs(disk.Attrs{Path: path(i), Mtime: int64(i), Mode: 0o600}); err != nil {
			t.Fatal(err)
		}
	}
	if _, _, err := f.Hash(t.Context()); err != nil {
		t.Fatal(err)
	}
	w := SeekAttrs(f)
	defer w.Stop()
	for _, i := range []int{3, 4, 7000, 7001, 7600, 8200, files - 2, files - 1} {
		if a := w.Of(path(i)); a.Path != path(i) || a.Mtime != int64(i) {
			t.Errorf("Of(%s) = %+v", path(i), a)
		}
		if a := w.Of(path(i) + "x"); a.Path != "" {
			t.Errorf("Of a file without attributes = %+v", a)
		}
	}
	if a := w.Of("e"); a.Path != "" {
		t.Errorf("Of a path after the last line = %+v", a)
	}
}
