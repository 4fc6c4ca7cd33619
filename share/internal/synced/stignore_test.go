package synced

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestStignoreGivesTheResultsOfSyncthing(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the results are those on Linux")
	}
	text, err := os.ReadFile("stignore/testdata/syncthing.txt")
	root, openErr := os.OpenRoot(t.TempDir())
	if err := errors.Join(err, openErr); err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	write := func(local, text string) {
		if err := errors.Join(root.MkdirAll(path.Dir(local), 0o700), root.WriteFile(local, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	lines := strings.Split(string(text), "\n")[2:]
	for _, local := range strings.Fields(lines[0]) {
		write(local, "")
	}
	l := newTestLoop(t, root.Name())
	l.store.stopped = true // so that it stores no record
	for block := range slices.Chunk(lines[2:], 3) {
		write(".stignore", strings.ReplaceAll(block[0], " ", "\r"))
		if got := listSynced(t, root, l.disk.newRules(root, nil)); got != block[1] {
			t.Errorf("%s\n     syncs %s\nSyncthing: %s", block[0], got, block[1])
		}
	}
	write(".stignore", "priv\xe9")
	if _, err := l.disk.newRules(root, nil).Excludes("privé", false); !errors.Is(err, report.ErrIgnoreFile) {
		t.Errorf("a rule in Latin-1 gives %v, want ErrIgnoreFile", err)
	}
}

// listSynced returns the files and the empty directories that the rules leave.
func listSynced(t *testing.T, root *os.Root, rules *disk.Rules) string {
	synced := map[string]bool{}
	err := fs.WalkDir(root.FS(), ".", func(local string, e fs.DirEntry, err error) error {
		if err != nil || local[0] == '.' {
			return err
		}
		if excluded, err := rules.Excludes(local, e.IsDir()); excluded || err != nil {
			return err
		}
		delete(synced, path.Dir(local)+"/")
		if e.IsDir() {
			local += "/"
		}
		synced[local] = true
		return nil
	})
	if err != nil {
		t.Error(err)
	}
	return strings.Join(slices.Sorted(maps.Keys(synced)), " ")
}
