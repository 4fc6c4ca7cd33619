package disk

import (
	"errors"
	"io/fs"
	"testing"
)

func TestOpenDirFollowsThePathsAndNeverOverwrites(t *testing.T) {
	root, _ := openTestFile(t)
	if err := errors.Join(root.MkdirAll("a/b", 0o700), root.WriteFile("1", []byte("moved"), 0o600), root.WriteFile("a/taken", nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	var d OpenDir
	defer d.Close()
	from := "1"
	for _, to := range []string{"a/1", "a/2", "a/b/2", "2", "3", "a/3"} {
		err := d.RenameNew(root, from, to)
		if data, _ := root.ReadFile(to); err != nil || string(data) != "moved" {
			t.Fatalf("after renaming %s, %s has %q; error: %v", from, to, data, err)
		}
		from = to
	}
	if err := d.RenameNew(root, from, "a/taken"); !errors.Is(err, fs.ErrExist) {
		t.Errorf("renaming onto a file: %v, want ErrExist", err)
	}
}
