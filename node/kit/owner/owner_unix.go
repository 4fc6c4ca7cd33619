//go:build unix

package owner

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
)

// MakeDirs creates dir and its parents. If root creates them, they get the owner of the directory that they are in.
func MakeDirs(dir string) error {
	above := filepath.Dir(dir)
	if _, err := os.Lstat(dir); os.Geteuid() != 0 || !os.IsNotExist(err) || above == dir {
		return os.MkdirAll(dir, 0o700)
	}
	if err := MakeDirs(above); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if root, err := os.OpenRoot(above); err == nil {
		defer root.Close()
		if owner := readOwner(root.Stat(".")); owner.Uid != 0 {
			giveFile(root, filepath.Base(dir), owner)
		}
	}
	return nil
}

// Loan is root's use of another user's data directory.
type Loan struct{ dir string }

// borrowed has the fs.FileInfo of the directory of each *Loan that has not ended.
var borrowed sync.Map

// Borrow begins this process's use of the data directory dir. It returns nil unless this process is root, and dir is
// another user's. A directory that root has set up with its own files stays as it is: there, root owns firstFile.
func Borrow(dir, firstFile string) *Loan {
	info, err := os.Stat(dir)
	if os.Geteuid() != 0 || readOwner(info, err).Uid == 0 {
		return nil
	}
	if first, err := os.Lstat(filepath.Join(dir, firstFile)); err == nil && readOwner(first, nil).Uid == 0 {
		return nil
	}
	l := &Loan{dir}
	borrowed.Store(l, info)
	return l
}

// End gives root's files in the directory to its owner. l may be nil.
func (l *Loan) End() {
	if l != nil {
		returnFilesToOwner(l.dir)
		borrowed.Delete(l)
	}
}

func isBorrowed(dir string) bool {
	for _, known := range borrowed.Range {
		if info, err := os.Stat(dir); err == nil && os.SameFile(info, known.(fs.FileInfo)) {
			return true
		}
	}
	return false
}

// returnFilesToOwner gives root's files in dir to the owner of dir, also those of a command that was killed.
func returnFilesToOwner(dir string) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return
	}
	defer root.Close()
	owner := readOwner(root.Stat("."))
	fs.WalkDir(root.FS(), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return nil
		}
		if entry.IsDir() && entry.Name() == "lost+found" {
			return fs.SkipDir
		}
		info, err := entry.Info()
		if err != nil || readOwner(info, nil).Uid != 0 || (!info.IsDir() && !info.Mode().IsRegular()) {
			return nil
		}
		if imposed := name == "config.toml" && info.Mode()&0o004 != 0; !imposed { // an administrator's settings stay read-only
			giveFile(root, name, owner)
		}
		return nil
	})
}

// keptByRoot are the files that root does not give away while it runs. With the first three, the user could control
// root's peer.
var keptByRoot = []string{"api.token", "api.sessions", "control.port", "config.toml"}

// depthMax is how many directories below a data directory ReturnNewFile still finds it.
const depthMax = 3

// ReturnNewFile gives a file that root has just written in another user's data directory to that user, with the
// directories that lead to it. So the user can continue even if this process is killed. name is the file's final name.
func ReturnNewFile(path, name string) {
	if os.Geteuid() != 0 || slices.Contains(keptByRoot, name) {
		return
	}
	dir := filepath.Dir(path)
	inside := filepath.Base(path)
	for depth := 0; !isBorrowed(dir); depth++ {
		if depth == depthMax {
			return
		}
		dir, inside = filepath.Dir(dir), filepath.Join(filepath.Base(dir), inside)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return
	}
	defer root.Close()
	for owner := readOwner(root.Stat(".")); inside != "." && inside != "/"; inside = filepath.Dir(inside) {
		giveFile(root, inside, owner)
	}
}

// giveFile changes the owner of a file or directory of root. It checks the open file, because the user can replace
// the name by a link to a file of the system at any time.
func giveFile(root *os.Root, name string, to *syscall.Stat_t) {
	f, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return
	}
	defer f.Close()
	info, err := f.Stat()
	named, nameErr := root.Lstat(name)
	if err != nil || nameErr != nil || !os.SameFile(info, named) {
		return
	}
	if now := readOwner(info, nil); now.Uid == 0 && (info.IsDir() || (info.Mode().IsRegular() && now.Nlink == 1)) {
		f.Chown(int(to.Uid), int(to.Gid))
	}
}

// readOwner returns the system's data of a file. After an error, the owner is root.
func readOwner(info fs.FileInfo, err error) *syscall.Stat_t {
	if err == nil {
		if stat, ok := info.Sys().(*syscall.Stat_t); ok {
			return stat
		}
	}
	return &syscall.Stat_t{}
}
