package disk

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestWalkSaysWhyALinkThatEndsInsideIsLeftOut(t *testing.T) {
	sharetest.NeedLinks(t)
	dir := sharetest.MakeFiles(t, t.TempDir(), "c0")
	sharetest.Symlink(t, filepath.Join(dir, "c0"), filepath.Join(dir, "absolute"))
	sharetest.Symlink(t, filepath.Join("..", filepath.Base(dir), "c0"), filepath.Join(dir, "back"))
	for i := range 9 {
		sharetest.WriteLinked(t, dir, fmt.Sprintf("c%d>c%d", i+1, i))
	}

	const detour = ": the symbolic link uses an absolute path, or one that leaves the folder and returns"
	wantWalk(t, walkDir(t, dir, nil), []string{"c0", "c1", "c2", "c3", "c4", "c5", "c6", "c7", "c8"},
		"left out absolute"+detour, "left out back"+detour, "left out c9: the symbolic link begins a chain of more than 8 links")
}
