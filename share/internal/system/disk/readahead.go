package disk

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// ReadAhead looks at the entries of directories that a walk will soon reach, so that the walk does not wait for the disk at each
// file. The zero value is ready. One goroutine calls its methods, and Wait at the end.
type ReadAhead struct {
	begun map[string]chan EarlyInfos // by the path from the root; capacity 1
}

// EarlyInfos has the results of Lstat for some entries of a directory. The zero value has none.
type EarlyInfos struct {
	dir    Identity
	byName map[string]fs.FileInfo
	names  []string // sorted; nil unless they are all, for as long as the directory has its identity
}

// These limit the memory of a ReadAhead.
const (
	aheadDirsMax    = 64
	aheadEntriesMax = 1000 // in each directory
)

// Accepts reports whether Begin may be called for a directory.
func (r *ReadAhead) Accepts(dir string) bool {
	return r.begun[dir] == nil && len(r.begun) < aheadDirsMax
}

// Begin looks at the entries of a directory in the background.
func (r *ReadAhead) Begin(root *os.Root, dir string) {
	if r.begun == nil {
		r.begun = map[string]chan EarlyInfos{}
	}
	result := make(chan EarlyInfos, 1)
	r.begun[dir] = result
	go func() { result <- readEarlyInfos(root, dir) }()
}

// readEarlyInfos ignores errors, because the walk asks again for whatever is missing.
func readEarlyInfos(root *os.Root, dir string) (early EarlyInfos) {
	in, err := root.OpenRoot(dir)
	if err != nil {
		return early
	}
	defer in.Close()
	list, err := in.Open(".")
	if err != nil {
		return early
	}
	defer list.Close()
	start := time.Now()
	info, err := StatOpen(list)
	if err != nil {
		return early
	}
	entries, err := list.Readdirnames(aheadEntriesMax)
	early = EarlyInfos{dir: IdentityOf(info), byName: make(map[string]fs.FileInfo, len(entries))}
	slices.Sort(entries)
	if err == nil && len(entries) < aheadEntriesMax && showsLaterChanges(filepath.Join(root.Name(), dir), early.dir, start) {
		early.names = slices.Compact(entries)
	}
	for _, name := range entries {
		if info, err := LstatIn(in, name); err == nil && !info.IsDir() { // Take needs the present state of a directory
			early.byName[name] = info
		}
	}
	return early
}

// Take waits for the result of Begin. There is none if the directory has changed since, according to its present info.
func (r *ReadAhead) Take(dir string, info fs.FileInfo) EarlyInfos {
	if result := r.begun[dir]; result != nil {
		delete(r.begun, dir)
		if early := <-result; early.dir == IdentityOf(info) {
			return early
		}
	}
	return EarlyInfos{}
}

// Wait waits for the directories that were not taken.
func (r *ReadAhead) Wait() {
	for _, result := range r.begun {
		<-result
	}
	r.begun = nil
}

// Lstat is LstatIn for an entry of the directory. A file may have been written to since Begin.
func (e EarlyInfos) Lstat(dir *os.Root, name string) (fs.FileInfo, error) {
	if info := e.byName[name]; info != nil {
		return info, nil
	}
	return LstatIn(dir, name)
}
