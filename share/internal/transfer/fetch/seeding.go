package fetch

import (
	"container/list"
	"os"
	"path"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/bitfield"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// Seeding lets others read what one download has written, until the catalog has it. It remembers where the complete
// files are, and opens one only for the time of a read. Package access decides who may read.
//
// Set the fields before the first file arrives. The methods are safe for concurrent use. A nil Seeding remembers nothing.
type Seeding struct {
	Scope   *report.Scope // of the finished copy; nil: no other peer may read
	Purpose Purpose
	Folder  string // path of the finished directory; empty for a single file and for a replica
	// IsRevoked, if set, reports whether Scope may have become too wide. No other peer may read then.
	IsRevoked func() bool

	all      *Transfers
	running  map[content.ID]*Transfer // guarded by all.mu
	saved    map[idPrefix]*seededFile // guarded by all.mu; nil after End
	renaming sync.RWMutex             // held for reading while a file is open; see MoveDir
}

// Purpose is what the files of a download will become.
type Purpose int

const (
	ForCopy Purpose = iota
	ForReplica
	ForSync
)

// idPrefix is the beginning of a content ID, by which neighbors ask for it.
type idPrefix [8]byte

// SavedFile is a complete file of a running download.
type SavedFile struct {
	ID        content.ID
	Size      int64
	Outboard  *content.Outboard // nil for one chunk group
	Dir, Name string            // where the file is now; Name may contain '/'
	Entry     string            // its path in Seeding.Folder, with '/'
}

// seededFile is the GroupFile of a SavedFile. Transfers.mu guards Dir, Name and the fields that change.
type seededFile struct {
	SavedFile
	seeding *Seeding
	place   *list.Element // in Transfers.byAge; nil: the file was forgotten
	moved   chan struct{} // closed when the running rename has ended; nil: there is none
}

const (
	// seededBytesMax limits the memory for the saved files of all downloads. It is enough for about 14,000 small files, or
	// for 30 GiB of large ones. The oldest are forgotten first. Garbage collection makes the process grow by twice as much.
	seededBytesMax = 4 << 20
	// seededFileBytes is the memory for one file, without its names and its outboard.
	seededFileBytes = 224
)

// BeginSeeding returns the Seeding of a new download. The caller must call its method End.
func (ts *Transfers) BeginSeeding(purpose Purpose, scope *report.Scope, folder string) *Seeding {
	s := &Seeding{Scope: scope, Purpose: purpose, Folder: folder, all: ts,
		running: map[content.ID]*Transfer{}, saved: map[idPrefix]*seededFile{}}
	ts.mu.Lock()
	defer ts.mu.Unlock()
	ts.seedings = append(ts.seedings, s)
	return s
}

// Add makes a file readable, unless s has one with the same content.
func (s *Seeding) Add(file SavedFile) {
	if s == nil || file.Size == 0 || file.countMemory() > seededBytesMax {
		return
	}
	ts := s.all
	key := idPrefix(file.ID[:])
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if s.saved == nil || s.saved[key] != nil {
		return
	}
	f := &seededFile{SavedFile: file, seeding: s}
	s.saved[key] = f
	f.place = ts.byAge.PushBack(f)
	ts.chargeMemory(f.countMemory())
}

func (f *SavedFile) countMemory() int64 {
	return seededFileBytes + int64(len(f.Name)+len(f.Entry)) + content.GroupCount(f.Size)*int64(len(content.CV{}))
}

// chargeMemory forgets the oldest files if the limit is exceeded. The caller holds ts.mu.
func (ts *Transfers) chargeMemory(bytes int64) {
	ts.seededBytes += bytes
	for ts.seededBytes > seededBytesMax {
		ts.byAge.Front().Value.(*seededFile).forget()
	}
}

// MoveFile calls rename, which moves a file with the content id from the path from to name in dir. Readers follow it.
func (s *Seeding) MoveFile(id content.ID, from, dir, name string, rename func() error) error {
	f := s.beginMove(id, from)
	err := rename()
	if f == nil {
		return err
	}
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	close(f.moved)
	f.endMove(err, dir, name)
	return err
}

// endMove is called with the result of the rename. The caller holds Transfers.mu.
func (f *seededFile) endMove(err error, dir, name string) {
	f.moved = nil
	if err == nil && f.place != nil {
		before := f.countMemory()
		f.Dir = dir
		f.Name = name
		f.seeding.all.chargeMemory(f.countMemory() - before)
	}
}

// beginMove returns nil if the content is not read from the path from.
func (s *Seeding) beginMove(id content.ID, from string) *seededFile {
	if s == nil {
		return nil
	}
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	f := s.findSaved(id)
	if f == nil || f.moved != nil || filepath.Join(f.Dir, f.Name) != from {
		return nil
	}
	f.moved = make(chan struct{})
	return f
}

// MoveSubdir is like MoveFile for a directory that has files with these contents. from is its name in SavedFile.Dir, and to its new path.
func (s *Seeding) MoveSubdir(ids []content.ID, from, to string, rename func() error) error {
	if s == nil {
		return rename()
	}
	moved := make(chan struct{})
	defer close(moved)

	var moving []*seededFile
	s.all.mu.Lock()
	for _, id := range ids {
		if f := s.findSaved(id); f != nil && f.moved == nil && path.Dir(f.Name) == from {
			f.moved = moved
			moving = append(moving, f)
		}
	}
	s.all.mu.Unlock()

	err := rename()

	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	for _, f := range moving {
		f.endMove(err, to, path.Base(f.Name))
	}
	return err
}

// MoveDir calls rename, which moves the directory of all files to the path to. No file is open meanwhile, because Windows
// would refuse.
func (s *Seeding) MoveDir(to string, rename func() error) error {
	if s == nil {
		return rename()
	}
	s.renaming.Lock()
	defer s.renaming.Unlock()
	if err := rename(); err != nil {
		return err
	}
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	for _, f := range s.saved {
		f.Dir = to
	}
	return nil
}

// Forget leaves a content to the catalog.
func (s *Seeding) Forget(id content.ID) {
	if s == nil {
		return
	}
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	if f := s.findSaved(id); f != nil {
		f.forget()
	}
}

// End forgets all files. It may be called twice.
func (s *Seeding) End() {
	if s == nil {
		return
	}
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	for _, f := range s.saved {
		f.forget()
	}
	s.saved = nil
	s.all.seedings = slices.DeleteFunc(s.all.seedings, func(other *Seeding) bool { return other == s })
}

// The caller holds Transfers.mu.
func (s *Seeding) findSaved(id content.ID) *seededFile {
	if f := s.saved[idPrefix(id[:])]; f != nil && f.ID == id {
		return f
	}
	return nil
}

// The caller holds Transfers.mu.
func (f *seededFile) forget() {
	if f.place == nil {
		return
	}
	ts := f.seeding.all
	ts.byAge.Remove(f.place)
	f.place = nil
	delete(f.seeding.saved, idPrefix(f.ID[:]))
	ts.seededBytes -= f.countMemory()
	ts.forgotten.Add(1)
}

func (f *seededFile) isForgotten() bool {
	f.seeding.all.mu.Lock()
	defer f.seeding.all.mu.Unlock()
	return f.place == nil
}

// newTransfer returns a complete Transfer that reads from f.
func (f *seededFile) newTransfer() *Transfer {
	have := bitfield.New(content.GroupCount(f.Size))
	for i := range have.Len() {
		have.Set(i)
	}
	t := &Transfer{ID: f.ID, Seeding: f.seeding, Entry: f.Entry, saved: f, scope: f.seeding.Scope}
	t.Begin(f.Size, f.Outboard, f, have)
	return t
}

// ReadAt implements io.ReaderAt.
func (f *seededFile) ReadAt(b []byte, at int64) (int, error) {
	f.seeding.renaming.RLock()
	defer f.seeding.renaming.RUnlock()
	file, err := f.open()
	if err != nil {
		return 0, err
	}
	defer file.Close()
	return file.ReadAt(b, at)
}

// Close implements io.Closer.
func (f *seededFile) Close() error { return nil }

// open opens the file where it is now. It returns disk.ErrSilent if a rename does not end in time.
func (f *seededFile) open() (*os.File, error) {
	for {
		tried, _ := f.locate()
		file, _, err := disk.OpenSharedPath(tried)
		if err == nil {
			return file, nil
		}
		now, moved := f.locate()
		if now != tried {
			continue
		}
		if moved == nil {
			return nil, err
		}
		select {
		case <-moved:
		case <-time.After(disk.PeerPatience):
			return nil, disk.ErrSilent
		}
	}
}

func (f *seededFile) locate() (path string, moved <-chan struct{}) {
	f.seeding.all.mu.Lock()
	defer f.seeding.all.mu.Unlock()
	return filepath.Join(f.Dir, f.Name), f.moved
}
