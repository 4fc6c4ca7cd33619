package synced

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"unsafe"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/names"
)

// TestJournalHasWholeCommits cuts a journal at each byte of its last commit, as a crash may.
func TestJournalHasWholeCommits(t *testing.T) {
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	s := state.New()
	j := &state.Journal{Name: "dir/journal"}
	saveFiles := func(paths ...names.Path) (text []byte) {
		for _, p := range paths {
			id := content.Root(fmt.Append(nil, p, s.Known))
			s.Edit(p, index.Version{ID: id, Was: s.Get(p).ID})
			s.SetLocalFile(p, state.LocalFile{ID: id, Name: "local " + string(p)})
		}
		if err = j.StoreState(root, "folder", s); err == nil {
			text, err = root.ReadFile(j.Name)
		}
		s.Unsaved.Clear()
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	loadText := func(text []byte, folder string) (*state.Folder, *state.Journal) {
		if err := root.WriteFile("copy", text, 0o600); err != nil {
			t.Fatal(err)
		}
		other := &state.Journal{Name: "copy"}
		return other.LoadState(root, folder), other
	}
	first := saveFiles("a")
	digest := s.Digest
	second := saveFiles("a", "b")
	for cut := len(first) + 1; cut < len(second); cut += 7 {
		if got, j := loadText(second[:cut], "folder"); got == nil || got.Digest != digest || got.Known[s.Run] != 1 || j.Current {
			t.Fatalf("with %d of %d bytes: state %+v, appendable: %t; want the first commit, and a new file", cut, len(second), got, j.Current)
		}
	}
	if got, j := loadText(second, "folder"); got == nil || got.Digest != s.Digest || !maps.Equal(maps.Collect(got.Here.All()), maps.Collect(s.Here.All())) || !maps.Equal(got.Known, s.Known) || !j.Current {
		t.Errorf("state = %+v, want %+v", got, s)
	}
	if got, _ := loadText(first[:len(first)-2], "folder"); got != nil {
		t.Error("a journal without a commit was loaded")
	}
	if got, _ := loadText(second, "other folder"); got != nil {
		t.Error("the journal of another folder was loaded")
	}
	unchecked := regexp.MustCompile(`,"crc":\d+|"v":1,`).ReplaceAll(second, nil)
	if got, _ := loadText(unchecked, "folder"); got == nil || got.Digest != s.Digest {
		t.Error("a journal of the first release was not loaded")
	}
	for _, tt := range []struct {
		from, to string
		want     error
	}{{`"local b"`, `"local c"`, state.ErrDamaged}, {`"commit":1`, `"commit":3`, state.ErrDamaged}, {`{"v"`, `["v"`, state.ErrDamaged}, {`:"folder"`, `:"golder"`, state.ErrDamaged}, {`"v":1`, `"v":2`, state.ErrTooNew}} {
		if got, j := loadText(bytes.Replace(second, []byte(tt.from), []byte(tt.to), 1), "folder"); got != nil || j.Fault != tt.want {
			t.Errorf("with %s: state %v, fault %v; want %v", tt.to, got, j.Fault, tt.want)
		}
	}
	for _, bad := range [][2]string{{`"path":"b"`, `"path":"../b"`}, {`"local b"`, `"../b"`}, {`"path":"b"`, `"path":b"`}} {
		if got, _ := loadText(bytes.Replace(unchecked, []byte(bad[0]), []byte(bad[1]), 1), "folder"); got != nil {
			t.Errorf("a journal with %s was loaded", bad[1])
		}
	}

	j.Lines += 2 * state.OutdatedMax
	if text := saveFiles("a"); bytes.Count(text, []byte(`"path"`)) != 2 {
		t.Errorf("a journal with many outdated lines was not written again:\n%s", text)
	}
}

func TestLinesWithoutCommitAreNotKeptInMemory(t *testing.T) {
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	const lines = 50_000
	text := `{"journal":"a","folder":"f"}` + "\n" + `{"commit":1}` + "\n" + strings.Repeat("{}\n", lines)
	if err := root.WriteFile("journal", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	s := (&state.Journal{Name: "journal"}).LoadState(root, "f")
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / lines; s == nil || each > 4*uint64(unsafe.Sizeof(state.JournalLine{})) {
		t.Errorf("state = %v, with %d bytes allocated for each line; a growing slice needs five times the size of a line", s, each)
	}
}

func TestOnlyAnEqualJournalIsResumed(t *testing.T) {
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	storeState := func(name string, change func(*state.Folder)) {
		s := state.New()
		j := &state.Journal{Name: name}
		s.Run = 1
		for staged := range uint64(2) {
			s.Enter(".git/index", index.Version{ID: content.ID{1, byte(staged)}, Staged: 1 + staged})
			s.SetLocalFile(".git/index", state.LocalFile{ID: content.ID{1, byte(staged)}})
		}
		s.Enter("a", index.Version{ID: content.ID{1}})
		change(s)
		if j.StoreState(root, "folder", s) != nil {
			t.Fatal("the journal can't be written")
		}
	}
	storeState("first", func(*state.Folder) {})
	for difference, change := range map[string]func(*state.Folder){
		"":              func(*state.Folder) {},
		"a version":     func(s *state.Folder) { s.Put("a", index.Version{Stamp: s.Get("a").Stamp}) },
		"a record":      func(s *state.Folder) { s.SetLocalFile("a", state.LocalFile{ID: content.ID{1}}) },
		"one more path": func(s *state.Folder) { s.SetLocalFile("b", state.LocalFile{ID: content.ID{1}}) },
		"one path less": func(s *state.Folder) { s.Put("a", index.Version{}) },
		"a stamp":       func(s *state.Folder) { s.Known[2] = 1 },
		"a deletion":    func(s *state.Folder) { s.Forgot[1] = 1 },
		"the commit":    func(s *state.Folder) { s.Commit = 2 },
	} {
		storeState("second", change)
		first, j := &state.Journal{Name: "first"}, &state.Journal{Name: "second"}
		first.LoadStateBeside(root, "folder", j, root)
		if j.Current != (difference == "") {
			t.Errorf("a journal that differs in %q is resumed: %t", difference, j.Current)
		}
	}

	first, second := &state.Journal{Name: "first"}, &state.Journal{Name: "second"}
	s := first.LoadState(root, "folder")
	s.Commit++
	s.Enter("a", index.Version{ID: content.ID{2}})
	if err := errors.Join(first.StoreState(root, "folder", s), second.StoreState(root, "folder", s)); err != nil {
		t.Fatal(err)
	}
	first.LoadStateBeside(root, "folder", second, root)
	if !second.Current {
		t.Error("a journal with the same state in fewer lines is not resumed")
	}
}
