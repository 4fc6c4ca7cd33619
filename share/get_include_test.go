package share

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/sharetest"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestGetIncludeTakesPartOfADirectory(t *testing.T) {
	t.Parallel()
	sharer, _ := startPeer(t, node.Config{NoDHT: true})
	getter, _ := startPeer(t, node.Config{NoDHT: true})
	files := []string{"tree/a.jpg", "tree/b.txt", "tree/sub/c.jpg", "tree/sub/d.txt", "tree/sub/deep/e.txt"}
	for _, name := range files {
		sharer.write(t, name, []byte(name))
	}
	link := sharer.lib.Link(sharer.add(t, filepath.Join(sharer.dir, "tree"), AddOptions{})).String()

	have := func() []string {
		t.Helper()
		var list []string
		err := fs.WalkDir(os.DirFS(getter.dir), "tree", func(name string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() {
				list = append(list, name)
				sharetest.MustHold(t, filepath.Join(getter.dir, name), []byte(name))
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		return list
	}
	got, err := getter.get(t, link, GetOptions{Include: []string{"*.jpg", "sub/deep"}})
	if err != nil {
		t.Fatal(err)
	}
	if want := []string{"tree/a.jpg", "tree/sub/c.jpg", "tree/sub/deep/e.txt"}; !slices.Equal(have(), want) || got.Files != 3 {
		t.Errorf("a part came as %v, %d files, want %v", have(), got.Files, want)
	}
	for s, err := range getter.lib.List(t.Context()) {
		t.Errorf("a part of a directory is shared: %+v, %v", s, err)
	}
	if _, err := getter.get(t, link, GetOptions{Include: []string{"b.*"}}); err != nil || len(have()) != 4 {
		t.Errorf("another part: %v; there is %v", err, have())
	}
	if _, err := getter.get(t, link, GetOptions{Include: []string{"*.png"}}); !errors.Is(err, report.ErrNotFound) {
		t.Errorf("what matches nothing: %v, want ErrNotFound", err)
	}
	if _, err := getter.get(t, link, GetOptions{}); err != nil || !slices.Equal(have(), files) {
		t.Errorf("the whole afterwards: %v; there is %v", err, have())
	}
}

// TestGetOfOneFileDownloadsAPartOfALargeListing needs a listing with more chunk groups than are always
// downloaded. Long paths make it large with few files.
func TestGetOfOneFileDownloadsAPartOfALargeListing(t *testing.T) {
	t.Parallel()
	sharer, _ := startPeer(t, node.Config{NoDHT: true})
	getter, _ := startPeer(t, node.Config{NoDHT: true})
	deep := strings.Repeat(strings.Repeat("d", 240)+"/", 12)
	for i := range 1700 {
		sharer.write(t, fmt.Sprintf("tree/%s%04d", deep, i), fmt.Append(nil, i))
	}
	s := sharer.add(t, filepath.Join(sharer.dir, "tree"), AddOptions{})
	link, size := sharer.lib.Link(s).String(), int64(1700*len(deep))

	got, err := getter.get(t, link, GetOptions{Path: names.Path(deep + "1234"), Target: filepath.Join(getter.dir, "one")})
	if err != nil || got.Size != 4 {
		t.Fatalf("one file: %+v, %v", got, err)
	}
	sharetest.MustHold(t, filepath.Join(getter.dir, "one"), []byte("1234"))
	if got.BytesFetched > size/2 {
		t.Errorf("one file: %d bytes fetched, and the listing has %d", got.BytesFetched, size)
	}
	if _, err := getter.get(t, link, GetOptions{Path: names.Path(deep + "no")}); !errors.Is(err, report.ErrNotFound) {
		t.Errorf("a missing file: %v, want ErrNotFound", err)
	}
	got, err = getter.get(t, link, GetOptions{Path: names.Path(strings.TrimSuffix(deep, "/")), Target: filepath.Join(getter.dir, "all")})
	if err != nil || got.Files != 1700 {
		t.Fatalf("a subdirectory: %+v, %v", got, err)
	}
	if got.BytesFetched > 2*size+1<<20 { // the attributes of the files are as large as the listing
		t.Errorf("a subdirectory: %d bytes fetched, and the listing has %d", got.BytesFetched, size)
	}

	reader, _ := startPeer(t, node.Config{NoDHT: true})
	r := openReader(t, reader, link, OpenOptions{Path: names.Path(deep + "1234")})
	if data, err := io.ReadAll(r); err != nil || string(data) != "1234" {
		t.Errorf("opened: %q, %v", data, err)
	}
	if used := cacheUsed(t, reader); used > size*3/4 {
		t.Errorf("opening one file has filled the cache with %d bytes, and the listing has %d", used, size)
	}
}
