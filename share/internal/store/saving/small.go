package saving

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
)

// createSmallFile writes a small file in a directory that is being built. If the file exists, an earlier download
// has left it with invalid content, so createSmallFile replaces it.
func createSmallFile(in *os.Root, base string, f *fetch.SmallFile, data []byte, foreign bool, on *disk.TreeSync) (now disk.Identity, err error) {
	mode := f.Attrs.FileMode(f.Entry.Executable)
	const flag = os.O_WRONLY | os.O_CREATE | os.O_EXCL | disk.OpenNonblock // otherwise Go sets and clears that flag, in four system calls
	file, err := in.OpenFile(base, flag, mode)
	if errors.Is(err, fs.ErrExist) {
		if err = in.Remove(base); err == nil {
			file, err = in.OpenFile(base, flag, mode)
		}
	}
	if err != nil {
		return now, disk.NoSpace(err)
	}
	defer func() {
		file.Close()
		if err != nil { // remove the incomplete file, because the directory may be completed even if one file fails
			in.Remove(base)
		}
	}()
	if err := writeWhole(file, data); err != nil {
		return now, err
	}
	if foreign {
		disk.MarkForeign(file)
	}
	f.Attrs.SetTime(file, in, base)
	if err := on.Written(file); err != nil {
		return now, err
	}
	return disk.IdentifyOpen(file)
}

func writeWhole(file *os.File, data []byte) error {
	if len(data) == 0 {
		return nil
	}
	_, err := file.Write(data)
	return disk.NoSpace(err)
}

// dirMaker creates each directory only once. It is safe for concurrent use.
type dirMaker struct {
	root *os.Root
	tree *Tree

	mu   sync.Mutex // guards last; held while creating directories
	last string
}

// makeAll creates dir and its missing parents. The function mode chooses the permissions of each directory,
// which the system may restrict further.
func (m *dirMaker) makeAll(dir string, mode func(dir string) fs.FileMode) error {
	if dir == "." {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if dir == m.last {
		return nil
	}
	isNew := !m.tree.inPlace // an interrupted download may have made it
	for end, c := range dir + "/" {
		if c != '/' || strings.HasPrefix(m.last, dir[:end]+"/") {
			continue
		}
		err := disk.MkdirIn(m.root, filepath.FromSlash(dir[:end]), mode(dir[:end]))
		isNew = isNew || err == nil
		if errors.Is(err, fs.ErrExist) {
			err = m.adoptDir(dir[:end], mode(dir[:end]))
		}
		if err != nil {
			return disk.NoSpace(err)
		}
	}
	if isNew {
		m.tree.disk.MarkChanged(dir)
	}
	m.last = dir
	return nil
}

// adoptDir checks a directory that exists already.
func (m *dirMaker) adoptDir(dir string, mode fs.FileMode) error {
	if err := checkIsDir(m.root, dir); err != nil || !m.tree.isResumed() {
		return err
	}
	return renewModeInNewDir(m.root, dir, mode)
}

// checkIsDir returns an error unless dir is a directory. A link is none, because a file behind it may also have another path.
func checkIsDir(root *os.Root, dir string) error {
	info, err := root.Lstat(filepath.FromSlash(dir))
	switch {
	case err != nil:
		return err
	case osfile.IsLink(info):
		return LinkInTheWay(dir)
	case !info.IsDir():
		return InTheWay(fmt.Sprintf("%s is %s, but a folder is needed there", names.Escape(dir), disk.DescribeMode(info.Mode())))
	}
	return nil
}

func leadsToDir(root *os.Root, local string) bool {
	info, err := root.Stat(filepath.FromSlash(local))
	return err == nil && info.IsDir()
}

// LinkInTheWay returns the error for a symbolic link through which something would have to be written.
func LinkInTheWay(link string) error {
	return InTheWay(names.Escape(link) + " is a symbolic link to another place, but a folder is needed there")
}

// CheckParentLinks returns an error if a parent directory of name is a symbolic link that leads out of root, because
// nothing may be written there.
func CheckParentLinks(root *os.Root, name string) error {
	for i, c := range name {
		if c != '/' {
			continue
		}
		info, err := root.Lstat(filepath.FromSlash(name[:i]))
		if err != nil {
			return nil
		}
		if info.Mode()&fs.ModeSymlink == 0 {
			continue
		}
		if _, err := root.Stat(filepath.FromSlash(name[:i])); err != nil {
			return LinkInTheWay(name[:i])
		}
	}
	return nil
}
