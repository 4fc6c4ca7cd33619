package disk

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path"
	"strings"
)

// An os.Root keeps links from leading out by opening each level of a path itself, at every call. For a deep path, the functions of
// this file let the system find the parent in one step. They have the same results as the root, and keep nothing open.

// deepFrom is the number of levels from which that is faster.
const deepFrom = 8

// InParent returns the result of call(root, local), which may be a method such as (*os.Root).Lstat. After an error, it may call
// it a second time.
func InParent[T any](root *os.Root, local string, call func(in *os.Root, name string) (T, error)) (T, error) {
	dir, name := path.Split(local)
	if strings.Count(dir, "/") < deepFrom {
		return call(root, local)
	}

	parent := openWithoutLinks(root, dir)
	if parent == nil {
		return call(root, local)
	}
	defer parent.Close()

	result, err := call(parent, cmp.Or(name, "."))
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrExist) { // a link may lead above the parent
		return call(root, local)
	}
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		failed.Path = local
	}
	return result, err
}

// OpenFileIn is root.OpenFile for a file that exists.
func OpenFileIn(root *os.Root, local string, flag int) (*os.File, error) {
	return InParent(root, local, func(in *os.Root, name string) (*os.File, error) { return in.OpenFile(name, flag, 0) })
}

// OpenRootIn is root.OpenRoot.
func OpenRootIn(root *os.Root, dir string) (*os.Root, error) {
	return InParent(root, dir, (*os.Root).OpenRoot)
}

// MkdirIn is root.Mkdir.
func MkdirIn(root *os.Root, dir string, mode fs.FileMode) error {
	_, err := InParent(root, dir, func(in *os.Root, name string) (struct{}, error) { return struct{}{}, in.Mkdir(name, mode) })
	return err
}
