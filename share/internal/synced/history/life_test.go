package history

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/names"
)

func TestLifeReachesBackOverAllRenames(t *testing.T) {
	for _, paths := range []int{2, 40} { // with 2, the file is renamed back and forth
		const renames = 39
		pathAfter := func(rename int) names.Path { return names.Path(fmt.Sprint("draft-", rename%paths)) }
		first := state.File{ID: content.Root([]byte("first")), Size: 5, Mode: 0o644}
		second := state.File{ID: content.Root([]byte("second")), Size: 6, Mode: 0o644}
		changes := []Change{{Step: 1, Path: "older", Was: first, Now: second}, {Step: 2, Path: pathAfter(0), From: "older", Now: second}}
		for i := range renames {
			changes = append(changes, Change{Step: int64(i + 3), Path: pathAfter(i + 1), From: pathAfter(i), Now: second})
		}

		life := writeLog(t, changes).LifeOf(pathAfter(renames))
		if _, hasFirst := life.Versions[first.ID]; !hasFirst || len(life.Paths) != paths+1 {
			t.Errorf("the life has %d versions at %q, want 2 at %d paths", len(life.Versions), life.Paths, paths+1)
		}
	}
}

func writeLog(t *testing.T, changes []Change) *Log {
	t.Helper()
	var text []byte
	for _, c := range changes {
		line, err := json.Marshal(c)
		if err != nil {
			t.Fatal(err)
		}
		text = fmt.Appendf(text, "%s\n", line)
	}

	l := &Log{Path: filepath.Join(t.TempDir(), "history")}
	if err := os.WriteFile(l.Path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return l
}
