package disk

import (
	"errors"
	"fmt"
	"os"
	"testing"
)

func TestReadAheadIsUsedOnlyForTheSameDirectory(t *testing.T) {
	for _, replaced := range []bool{false, true} {
		t.Run(fmt.Sprint("replaced=", replaced), func(t *testing.T) {
			root, err := os.OpenRoot(t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			defer root.Close()
			if err := errors.Join(root.Mkdir("dir", 0o700), root.Mkdir("other", 0o700), root.WriteFile("dir/a", []byte("abc"), 0o600)); err != nil {
				t.Fatal(err)
			}
			var ahead ReadAhead
			defer ahead.Wait()
			ahead.Begin(root, "dir")
			if ahead.Accepts("dir") {
				t.Error("a directory would be read twice")
			}
			now, err := LstatIn(root, map[bool]string{false: "dir", true: "other"}[replaced])
			if err != nil {
				t.Fatal(err)
			}
			info, err := ahead.Take("dir", now).Lstat(root, "a") // root has no such entry, so only an early result finds it
			if found := err == nil && info.Size() == 3; found == replaced {
				t.Errorf("Lstat = %v, %v", info, err)
			}
		})
	}
}

func TestNamesFromReadAheadMissNoLaterFile(t *testing.T) {
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	var cache NameCache
	for count, name := range []string{"a", "b", "c"} {
		cache.Remember(readEarlyInfos(root, "."))
		if err := root.WriteFile(name, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if names, err := cache.ReadNames(root, "."); len(names) != count+1 {
			t.Errorf("after %s was added: %q, %v", name, names, err)
		}
	}
}
