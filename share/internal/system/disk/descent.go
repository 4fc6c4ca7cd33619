package disk

import (
	"os"
	"path"
	"strings"
)

// Descent looks at each level of a path, from the top down. An os.Root would open all levels above again for each of them.
//
// The open directory stays the same one when it is moved, so use a Descent only for reading, and Close it after one path. The zero
// value is ready. It is not safe for concurrent use.
type Descent struct {
	dir  string   // with a slash at its end
	root *os.Root // of dir; may be nil
}

// Locate returns a directory, and the path in it that means local in root. The directory is valid until the next call. If the parent
// of local can't be opened, the results are the arguments, so that the caller gets the error from root.
//
// A link at local may lead above its parent, so follow it only through root.
func (d *Descent) Locate(root *os.Root, local string) (in *os.Root, name string) {
	dir, name := path.Split(local)
	if dir == "" {
		return root, local
	}

	from, rest := root, dir
	if below, isBelow := strings.CutPrefix(dir, d.dir); isBelow && d.root != nil {
		from, rest = d.root, below
	}
	parent, err := OpenRootIn(from, rest+".") // without the dot, it would wait for a FIFO at that path
	if err != nil {
		return root, local
	}

	d.Close()
	*d = Descent{dir, parent}
	return parent, name
}

// Close closes the directory. The next call of Locate begins at the top.
func (d *Descent) Close() {
	if d.root != nil {
		d.root.Close()
	}
	*d = Descent{}
}
