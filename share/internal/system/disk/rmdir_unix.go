//go:build unix

package disk

import (
	"os"
	"path"

	"golang.org/x/sys/unix"
)

// removeDir removes a directory if it is empty. Unlike root.Remove, it never removes a file.
func removeDir(root *os.Root, dir string) error {
	parent, err := root.Open(path.Dir(dir))
	if err != nil {
		return err
	}
	defer parent.Close()
	return unix.Unlinkat(int(parent.Fd()), path.Base(dir), unix.AT_REMOVEDIR)
}
