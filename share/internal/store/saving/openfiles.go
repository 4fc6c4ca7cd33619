package saving

import (
	"os"
	"path"
	"sync"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// openFiles has the files of a new directory from which other downloads and other peers read. They are closed
// while the directory is renamed, because Windows refuses to rename a directory with open files. The zero value
// is empty. Its methods are safe for concurrent use.
type openFiles struct {
	mu    sync.Mutex
	files map[*openFile]bool // guarded by mu
}

type openFile struct {
	name string // path in the directory when it is complete
	all  *openFiles

	mu   sync.RWMutex // held while reading, and while the directory is renamed
	file *os.File     // nil if it could not be opened after the rename, so that reading fails
}

func (o *openFiles) add(f *os.File, name string) *openFile {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.files == nil {
		o.files = map[*openFile]bool{}
	}
	file := &openFile{name: name, all: o, file: f}
	o.files[file] = true
	return file
}

// renameDir renames the directory in parent. Reading from its files waits meanwhile.
func (o *openFiles) renameDir(parent *os.Root, from, to string) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	for f := range o.files {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.file.Close()
	}
	dir := to
	err := osfile.RenameIn(parent, from, to)
	if err != nil {
		dir = from
	}
	for f := range o.files {
		f.file, _ = parent.Open(path.Join(dir, f.name))
	}
	return err
}

// ReadAt implements io.ReaderAt.
func (f *openFile) ReadAt(b []byte, at int64) (int, error) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.file.ReadAt(b, at)
}

func (f *openFile) Close() error {
	f.all.mu.Lock()
	defer f.all.mu.Unlock()
	delete(f.all.files, f)
	return f.file.Close()
}
