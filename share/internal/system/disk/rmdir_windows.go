package disk

import (
	"os"
	"path/filepath"

	"golang.org/x/sys/windows"
)

// removeDir removes a directory if it is empty. Unlike root.Remove, it never removes a file.
func removeDir(root *os.Root, dir string) error {
	info, err := root.Lstat(dir)
	if err != nil || !info.IsDir() {
		return err
	}
	name, err := windows.UTF16PtrFromString(filepath.Join(root.Name(), filepath.FromSlash(dir)))
	if err != nil {
		return err
	}
	// Explorer makes a directory with an icon of its own read-only, and Windows does not remove such a directory.
	if info.Mode()&0o200 == 0 && len(NamesIn(root, dir)) == 0 {
		changeAttributesIn(root, dir, 0, windows.FILE_ATTRIBUTE_READONLY) // ignore the error: the removal then fails
	}
	return windows.RemoveDirectory(name)
}
