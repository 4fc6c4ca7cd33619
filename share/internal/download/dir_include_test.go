package download_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestGetIncludeTakesPartOfADirectory(t *testing.T) {
	t.Parallel()
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	files := []string{"tree/a.jpg", "tree/b.txt", "tree/sub/c.jpg", "tree/sub/d.txt", "tree/sub/deep/e.txt"}
	for _, name := range files {
		sharer.Write(t, name, []byte(name))
	}
	link := sharer.Lib.Link(sharer.Add(t, filepath.Join(sharer.Folder, "tree"), share.AddOptions{})).String()

	have := func() []string {
		t.Helper()
		var list []string
		err := fs.WalkDir(os.DirFS(getter.Folder), "tree", func(name string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() {
				list = append(list, name)
				sharetest.MustHold(t, filepath.Join(getter.Folder, name), []byte(name))
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		return list
	}
	got, err := getter.Get(t, link, share.GetOptions{Include: []string{"*.jpg", "sub/deep"}})
	if err != nil {
		t.Fatal(err)
	}
	if want := []string{"tree/a.jpg", "tree/sub/c.jpg", "tree/sub/deep/e.txt"}; !slices.Equal(have(), want) || got.Files != 3 {
		t.Errorf("a part came as %v, %d files, want %v", have(), got.Files, want)
	}
	for s, err := range getter.Lib.List(t.Context()) {
		t.Errorf("a part of a directory is shared: %+v, %v", s, err)
	}
	if _, err := getter.Get(t, link, share.GetOptions{Include: []string{"b.*"}}); err != nil || len(have()) != 4 {
		t.Errorf("another part: %v; there is %v", err, have())
	}
	if _, err := getter.Get(t, link, share.GetOptions{Include: []string{"*.png"}}); !errors.Is(err, report.ErrNotFound) {
		t.Errorf("what matches nothing: %v, want ErrNotFound", err)
	}
	if _, err := getter.Get(t, link, share.GetOptions{}); err != nil || !slices.Equal(have(), files) {
		t.Errorf("the whole afterwards: %v; there is %v", err, have())
	}
}
