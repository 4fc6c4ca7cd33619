package disk

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestDeepPathsHaveTheResultsOfTheirRoot(t *testing.T) {
	around := t.TempDir()
	deep := strings.Repeat("in/", deepFrom+1)
	write := func(at, text string) {
		at = filepath.Join(around, at)
		if err := os.MkdirAll(filepath.Dir(at), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(at, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("top/"+deep+"file", "inside")
	write("top/"+deep+"../above", "above")
	write("outside/"+deep+"file", "secret")
	for link, target := range map[string]string{"out": "../outside", "same": ".", deep + "up": "../above", deep + "dead": "nothing"} {
		if err := os.Symlink(target, filepath.Join(around, "top", link)); err != nil {
			t.Skip("this user can't make links:", err)
		}
	}

	root, err := os.OpenRoot(filepath.Join(around, "top"))
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	compare := func(when string) {
		for _, local := range []string{deep + "file", deep + "up", deep + "dead", deep + "none", deep + "file/below", "out/" + deep + "file", "same/" + deep + "file"} {
			got := fmt.Sprint(InParent(root, local, (*os.Root).ReadFile))
			if want := fmt.Sprint(root.ReadFile(local)); got != want {
				t.Errorf("%s, %s has %s, want %s", when, local, got, want)
			}
		}
	}
	compare("at first")

	if os.Rename(filepath.Join(around, "top"), filepath.Join(around, "moved")) == nil { // Windows refuses that
		write("top/"+deep+"file", "another folder")
		compare("after a move")
	}
}
