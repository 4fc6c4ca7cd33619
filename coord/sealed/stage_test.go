package sealed

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/seal"
)

func TestDamagedLastVersionIsSetAsideOnce(t *testing.T) {
	c := Config{Dir: t.TempDir()}
	intact := filepath.Join(c.Dir, "group", seal.PinPrefix+strings.Repeat("a", 26))
	damaged := lastVersionPath(filepath.Join(c.Dir, "group", seal.PinPrefix+strings.Repeat("b", 26)))
	if err := errors.Join(New(c).Bound(Staged{Dir: intact}, content.ID{1}), os.WriteFile(damaged, make([]byte, 9), 0o600)); err != nil {
		t.Fatal(err)
	}
	New(c)
	New(c)
	kept, _ := filepath.Glob(damaged + "*")
	if len(kept) != 1 || strings.Count(filepath.Base(kept[0]), osfile.DamagedMark) != 1 {
		t.Errorf("the damaged file is kept as %q, want it set aside once", kept)
	}
	if got := readLastVersion(intact).Pinned; got != (content.ID{1}) {
		t.Errorf("the intact file has the version %v, want the one that was bound", got)
	}
}
