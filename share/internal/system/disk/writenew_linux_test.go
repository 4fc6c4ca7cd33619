package disk

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestTryWriteNew(t *testing.T) {
	top := t.TempDir()
	root, err := os.OpenRoot(top)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()

	var dir OpenDir
	defer dir.Close()
	attrs := Attrs{Path: "a", Mtime: time.Date(2020, 1, 2, 3, 4, 5, 6, time.UTC).UnixNano()}
	write := func(local, text string, on *TreeSync) (Identity, bool) {
		in, name, err := dir.Enter(root, local)
		if err != nil {
			t.Fatal(err)
		}
		return dir.TryWriteNew(in, name, []byte(text), 0o600, attrs, on)
	}
	whole := new(TreeSync)
	whole.whole.Store(true)

	got, isWritten := write("a", "first", whole)
	info, err := root.Stat("a")
	if !isWritten || err != nil {
		t.Fatalf("written: %v; Stat: %v", isWritten, err)
	}
	if got != IdentityOf(info) || got.Mtime != attrs.Mtime || info.Mode() != 0o600 {
		t.Errorf("identity %+v, but the file has %+v and the mode %v; want the time %d", got, IdentityOf(info), info.Mode(), attrs.Mtime)
	}

	if err := root.Symlink("elsewhere", "link"); err != nil {
		t.Fatal(err)
	}
	for _, taken := range []string{"a", "link"} {
		if _, isWritten := write(taken, "second", whole); isWritten {
			t.Errorf("%s was replaced", taken)
		}
	}
	if text, err := root.ReadFile("a"); string(text) != "first" || !IsGone(filepath.Join(top, "elsewhere")) {
		t.Errorf("a has %q, %v; want it unchanged, and no file behind the link", text, err)
	}

	if _, isWritten := write("b", "third", &TreeSync{}); isWritten || !IsGone(filepath.Join(top, "b")) {
		t.Error("a file was written that would never be synced")
	}
}
