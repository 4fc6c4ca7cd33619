package saving

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"sync"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

const (
	// seedFilesMax limits the indexed files in seed directories. Each indexed file takes 200 bytes of memory.
	seedFilesMax = 1 << 20
	// seedsLikeMax is how many similar files are searched for chunk groups of one file.
	seedsLikeMax = 4
)

// Seeds are directories on this machine that may contain parts of the wanted content. They are indexed on
// first use. Callers verify the data that they copy. A nil *Seeds has no files. Its methods are safe for
// concurrent use.
type Seeds struct {
	dirs     []string
	samePath bool       // use only files that have the same relative path as the file to download
	roots    []*os.Root // the open directories

	walk   sync.Once
	err    error // why the directories could not be indexed
	bySize map[int64]*seedSize
	byName map[string][]seedFile
}

// seedFile is a file in a seed directory. Symbolic links in its path are followed only if they stay inside
// the directory, even if they were changed after indexing.
type seedFile struct {
	root *os.Root
	path string
}

func (f seedFile) open() (*os.File, fs.FileInfo, error) {
	return disk.OpenShared(func(flag int) (*os.File, error) { return f.root.OpenFile(f.path, flag, 0) })
}

// seedSize has all files of one size in the seed directories (Seeds.dirs).
type seedSize struct {
	files []seedFile
	hash  sync.Once
	ids   map[content.ID]seedFile
}

// NewSeeds returns nil if dirs is empty.
func NewSeeds(dirs []string) *Seeds {
	if len(dirs) == 0 {
		return nil
	}
	return &Seeds{dirs: dirs}
}

// SeedsForUpdate returns Seeds for an update: dir contains an earlier version of the wanted directory. Each
// wanted file is only compared with the file at the same path, so nothing is indexed.
func SeedsForUpdate(dir string) *Seeds { return &Seeds{dirs: []string{dir}, samePath: true} }

// Open opens the directories. It returns an error if one is missing or unreadable, because otherwise the user
// would not notice. The caller calls Close, even after an error.
func (s *Seeds) Open() error {
	if s == nil {
		return nil
	}
	for _, dir := range s.dirs {
		root, err := os.OpenRoot(dir)
		if err != nil {
			return fmt.Errorf("seed from: %w", err)
		}
		s.roots = append(s.roots, root)
		d, err := root.Open(".")
		if err == nil {
			_, err = d.ReadDir(1)
			d.Close()
		}
		if err != nil && !errors.Is(err, io.EOF) {
			return fmt.Errorf("seed from: %w", err)
		}
	}
	return nil
}

func (s *Seeds) Close() {
	if s == nil {
		return
	}
	for _, root := range s.roots {
		root.Close()
	}
}

// indexDirs indexes the directories on the first call. It skips links and unreadable files, because a missing
// seed only costs a download.
func (s *Seeds) indexDirs(ctx context.Context) error {
	s.walk.Do(func() {
		s.bySize = map[int64]*seedSize{}
		s.byName = map[string][]seedFile{}
		files := 0
		if s.samePath {
			return
		}
		for _, root := range s.roots {
			s.err = fs.WalkDir(root.FS(), ".", func(p string, d fs.DirEntry, err error) error {
				if ctx.Err() != nil {
					return ctx.Err()
				}
				if err != nil || !d.Type().IsRegular() {
					return nil
				}
				files++
				if files > seedFilesMax {
					return fs.SkipAll
				}
				if info, err := d.Info(); err == nil && info.Size() > 0 {
					s.addFile(seedFile{root, filepath.FromSlash(p)}, info.Size())
				}
				return nil
			})
			if s.err != nil {
				return
			}
		}
	})
	return s.err
}

func (s *Seeds) addFile(f seedFile, size int64) {
	z := s.bySize[size]
	if z == nil {
		z = new(seedSize)
		s.bySize[size] = z
	}
	z.files = append(z.files, f)
	base := filepath.Base(f.path)
	s.byName[base] = append(s.byName[base], f)
}

// findByID returns a file in the seed directories (Seeds.dirs) that had this content ID when it was hashed. The
// first call for a size hashes all files of that size.
func (s *Seeds) findByID(ctx context.Context, id content.ID, size int64) (f seedFile, ok bool, err error) {
	if s == nil {
		return f, false, nil
	}
	if err := s.indexDirs(ctx); err != nil {
		return f, false, err
	}
	z := s.bySize[size]
	if z == nil {
		return f, false, nil
	}
	z.hash.Do(func() {
		z.ids = map[content.ID]seedFile{}
		for _, f := range z.files {
			if id, err := hashSeed(ctx, f, size); err == nil {
				z.ids[id] = f
			}
		}
	})
	f, ok = z.ids[id]
	return f, ok, ctx.Err()
}

func hashSeed(ctx context.Context, seed seedFile, size int64) (content.ID, error) {
	f, _, err := seed.open()
	if err != nil {
		return content.ID{}, err
	}
	defer f.Close()
	id, _, err := disk.Hash(ctx, f, size, true, func(int) {})
	return id, err
}

// similarFiles returns files that may be other versions of the content: those with the same path, the same name
// or the same size.
func (s *Seeds) similarFiles(ctx context.Context, at names.Path, size int64) ([]seedFile, error) {
	if s == nil {
		return nil, nil
	}
	if err := s.indexDirs(ctx); err != nil {
		return nil, err
	}
	var found []seedFile
	add := func(files ...seedFile) {
		for _, f := range files {
			if len(found) < seedsLikeMax && !slices.Contains(found, f) {
				found = append(found, f)
			}
		}
	}
	for _, root := range s.roots {
		f := seedFile{root, filepath.FromSlash(string(at))}
		if at == "" {
			continue
		}
		if info, err := root.Lstat(f.path); err == nil && info.Mode().IsRegular() {
			add(f)
		}
	}
	add(s.byName[path.Base(string(at))]...)
	if z := s.bySize[size]; z != nil {
		add(z.files...)
	}
	return found, nil
}

// readSmallFile reads the content with this ID, which has at most one chunk group, into buf. It returns false if no
// seed file has it.
func (s *Seeds) readSmallFile(ctx context.Context, id content.ID, size int64, buf *[content.GroupSize]byte) (found bool) {
	seed, ok, err := s.findByID(ctx, id, size)
	if !ok || err != nil {
		return false
	}
	f, _, err := seed.open()
	if err != nil {
		return false // the file was removed, so download its content
	}
	defer f.Close()
	return disk.ReadGroup(f, size, 0, buf) == nil
}

// duplicateFinder finds files with the same content in a listing, so that equal files are downloaded once and then
// copied. Call the method add for every entry, then indexRepeatedContent. After that call, memory is only needed for
// IDs that occur more than once. It is not safe for concurrent use.
type duplicateFinder struct {
	seen     []uint64            // the first 8 bytes of the ID of each file; nil after indexRepeatedContent
	repeated map[uint64]struct{} // the first 8 bytes of each ID that occurs more than once
	first    map[content.ID]string
}

// duplicatesMax is the maximum number of recorded IDs that occur more than once. If there are more, some
// equal files are downloaded separately.
const duplicatesMax = 1 << 17

func idPrefix(id content.ID) uint64 { return binary.BigEndian.Uint64(id[:8]) }

func (f *duplicateFinder) add(e names.Entry) {
	if e.Kind == names.KindFile && e.Size > 0 {
		f.seen = append(f.seen, idPrefix(e.ID))
	}
}

func (f *duplicateFinder) indexRepeatedContent() {
	slices.Sort(f.seen)
	f.repeated = map[uint64]struct{}{}
	f.first = map[content.ID]string{}
	for i := 1; i < len(f.seen) && len(f.repeated) < duplicatesMax; i++ {
		if f.seen[i] == f.seen[i-1] {
			f.repeated[f.seen[i]] = struct{}{}
		}
	}
	f.seen = nil
}

func (f *duplicateFinder) hasRepeated() bool { return len(f.repeated) > 0 }

// findOrRecordOriginal returns the local path of the first file with the same content as e, or "" if e is that file or
// has no duplicate. local is the path of e. Call the method for each file in the order of the listing. Later calls
// for the same file return the same result.
func (f *duplicateFinder) findOrRecordOriginal(e names.Entry, local string) string {
	if _, ok := f.repeated[idPrefix(e.ID)]; !ok || e.Size == 0 {
		return ""
	}
	first, ok := f.first[e.ID]
	if !ok {
		if len(f.first) < duplicatesMax { // f.first needs its own limit, because an attacker can create many IDs with the same first 8 bytes
			f.first[e.ID] = local
		}
		return ""
	}
	if first == local {
		return ""
	}
	return first
}
