package disk

import (
	"os"
	"path"
)

// OpenDir keeps the directory of the last file open, because the next file is often in the same one. An os.Root opens and closes
// each directory of a path at every call, which takes longer than most calls themselves.
//
// The directory stays the same one when it is moved, so Close it after a short series of files. The zero value is ready. It is not
// safe for concurrent use.
type OpenDir struct {
	path   string
	root   *os.Root // may be nil
	handle *os.File // root as a file, once it was needed
}

// Enter returns the directory that contains the path local, and the name in it. The directory is valid until the next call. All
// calls must have the same root.
func (d *OpenDir) Enter(root *os.Root, local string) (in *os.Root, name string, err error) {
	dir, name := path.Split(local)
	if d.path != dir {
		d.Close()
	}
	d.path = dir
	if dir == "" {
		return root, name, nil
	}
	if d.root == nil {
		d.root, err = OpenRootIn(root, dir+".") // without the dot, it would wait for a FIFO at that path
	}
	return d.root, name, err
}

// callInParents calls fn with the open parent directories of a and b, and with the names in them. It keeps only that of a open, so
// that no file follows a directory which the user has moved away.
func (d *OpenDir) callInParents(root *os.Root, a, b string, fn func(dirA int, a string, dirB int, b string) error) error {
	in, a, err := d.Enter(root, a)
	if err == nil {
		err = d.openHandle(in)
	}
	if err != nil {
		return err
	}
	dirB, err := OpenFileIn(root, path.Dir(b), os.O_RDONLY|OpenNonblock)
	if err != nil {
		return err
	}
	defer dirB.Close()
	return fn(int(d.handle.Fd()), a, int(dirB.Fd()), path.Base(b))
}

// openHandle sets d.handle. in is the result of the last call of Enter.
func (d *OpenDir) openHandle(in *os.Root) (err error) {
	if d.handle == nil {
		d.handle, err = in.OpenFile(".", os.O_RDONLY|OpenNonblock, 0)
	}
	return err
}

// Close closes the directory. The next call of Enter opens it again.
func (d *OpenDir) Close() {
	if d.root != nil {
		d.root.Close()
	}
	if d.handle != nil {
		d.handle.Close()
	}
	*d = OpenDir{}
}
