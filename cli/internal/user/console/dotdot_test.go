//go:build unix

package console

import (
	"errors"
	"os"
	"slices"
	"testing"
)

func TestManyPathsAreSoughtBehindLink(t *testing.T) {
	t.Chdir(t.TempDir())
	err := errors.Join(os.MkdirAll("project/site", 0o755), os.Symlink("project/site", "site"), os.WriteFile("diary", nil, 0o644))
	if err != nil {
		t.Fatal(err)
	}

	exists := newExistsCheck(slices.Repeat([]string{"site/../site"}, wordsMax))
	if exists("site/../diary") {
		t.Error("site/../diary is found, although the project has no diary")
	}
}
