//go:build unix

package spelling

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestParentIsThatOfTheSystem(t *testing.T) {
	root, err := filepath.EvalSymlinks(t.TempDir())
	err = errors.Join(err,
		os.MkdirAll(root+"/work/project/site/css", 0o755),
		os.Mkdir(root+"/home", 0o755),
		os.WriteFile(root+"/work/file", nil, 0o644),
		os.Symlink("../work/project/site", root+"/home/site"),
		os.Symlink("../work/project", root+"/home/current"),
		os.Symlink("../work/file", root+"/home/file"),
		os.Symlink("../work/gone", root+"/home/dangling"),
		os.Symlink("site", root+"/work/project/latest"),
	)
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct{ why, workDir, typed, want string }{
		{"no parent", "home/site", "css/", "home/site/css"},
		{"dots in a name", "home/site", "..a/b..", "home/site/..a/b.."},
		{"linked working directory", "home/site", "..", "work/project"},
		{"two parents", "home/site", "../../file", "work/file"},
		{"typed link", "home", "site/../x", "work/project/x"},
		{"absolute path", "work", root + "/home/site/.././/x/", "work/project/x"},
		{"new target", "home/site", "../new/x", "work/project/new/x"},
		{"new folder on the way", "home/site", "new/../../x", "work/project/x"},
		{"link after the last parent", "home/site", "../latest/css", "work/project/latest/css"},
		{"parent inside the link", "home/current/site", "..", "home/current"},
		{"new target inside the link", "home/current/site", "../build", "home/current/build"},
		{"back into the link", "home/site", "../site/css", "home/site/css"},
		{"link to a file", "home", "file/../x", "home/x"},
		{"dangling link", "home", "dangling/../x", "home/x"},
	} {
		got := Absolute(c.typed, filepath.Join(root, c.workDir))
		if want := filepath.Join(root, c.want); got != want {
			t.Errorf("%s: %s in %s = %s, want %s", c.why, c.typed, c.workDir, got, want)
		}
	}
}
