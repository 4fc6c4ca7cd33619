package sealing

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/add/backup"
	"github.com/p2pshare/p2pshare/share/internal/lookup/reader"
	"github.com/p2pshare/p2pshare/share/internal/shares/local"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/system/packs"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
)

// Config has what the sealing of pins needs from the rest of the library.
type Config struct {
	Dir     string // "sealed" in the data directory; it has a directory for each group
	Backups *backup.Backups
	Open    func(context.Context, report.Indexed) (*reader.Packed, error)
	// FindLacking returns the files that a member, which may be this peer, does not have intact.
	FindLacking func(context.Context, peer.ID, []names.Entry) []names.Entry
	// StagedMax limits the packs that wait on the disk for the members, in bytes. 0: stagedMaxDefault.
	StagedMax int64
}

// Stages has the versions that this device has sealed, until the members have them. It serves their packs that are not on the disk.
// Its methods are safe for concurrent use.
type Stages struct {
	Config

	load  sync.Once
	mu    sync.Mutex
	byDir map[string]*stage // guarded by mu
}

// stage is one such version. Only the marks of its packs change.
type stage struct {
	id       content.ID
	path     string        // of the user's file or directory
	unstaged []names.Entry // the packs that are not in its directory
	toMake   map[content.ID]*madePack
}

type madePack struct {
	recipe   *packs.Recipe
	failedAt atomic.Pointer[time.Time] // nil: making it has never failed
}

// failurePause is how long a pack is refused after it could not be made. Its files have usually changed, but their disk may come back.
const failurePause = time.Minute

func (p *madePack) hasJustFailed() bool {
	at := p.failedAt.Load()
	return at != nil && time.Since(*at) < failurePause
}

func newStage(r *record) *stage {
	s := &stage{id: r.ID, path: r.Path, toMake: map[content.ID]*madePack{}}
	for _, p := range r.Ledger.Packs {
		if !p.IsStaged {
			s.unstaged = append(s.unstaged, p.Entry())
		}
	}
	for _, recipe := range r.Ledger.ListRecipes() {
		s.toMake[recipe.Pack.ID] = &madePack{recipe: recipe}
	}
	return s
}

// lock loads the stages of earlier runs when it is first called.
func (st *Stages) lock() {
	st.load.Do(func() {
		st.byDir = map[string]*stage{}
		for _, dir := range st.listDirsWith(pendingPrefix) {
			if r := loadRecord(pathBeside(dir, pendingPrefix)); r != nil {
				st.byDir[dir] = newStage(r)
			}
		}
	})
	st.mu.Lock()
}

// listDirsWith returns the sealed directories, existing or not, that have a record with this prefix.
func (st *Stages) listDirsWith(prefix string) (dirs []string) {
	records, _ := fs.Glob(os.DirFS(st.Dir), "*/"+prefix+seal.PinPrefix+"*") // the pattern is valid
	for _, name := range records {
		group, base := filepath.Split(name)
		dirs = append(dirs, filepath.Join(st.Dir, group, strings.TrimPrefix(base, prefix)))
	}
	return dirs
}

// find returns nil if dir has no stage.
func (st *Stages) find(dir string) *stage {
	st.lock()
	defer st.mu.Unlock()
	return st.byDir[dir]
}

// replace returns the former stage of dir. Both may be nil.
func (st *Stages) replace(dir string, s *stage) (former *stage) {
	st.lock()
	defer st.mu.Unlock()

	former = st.byDir[dir]
	delete(st.byDir, dir)
	if s != nil {
		st.byDir[dir] = s
	}
	return former
}

// Describe returns the ID of the version in a sealed directory, and the entries that its listing has besides the files that
// are there. The ID is zero if dir has no such version.
func (st *Stages) Describe(dir string) (content.ID, []names.Entry) {
	s := st.find(dir)
	if s == nil {
		return content.ID{}, nil
	}
	return s.id, s.unstaged
}

// End removes a sealed directory. If it has the version pinned, the next one will share its parts.
func (st *Stages) End(dir string, pinned content.ID) (err error) {
	pending := pathBeside(dir, pendingPrefix)
	if s := st.replace(dir, nil); s != nil && s.id == pinned {
		err = osfile.Rename(pending, pathBeside(dir, knownPrefix))
	}
	return errors.Join(err, osfile.RemoveAll(pending), osfile.RemoveAll(dir))
}

// Forget removes the records, with their file names and keys, of the sealed directories for which isUnpinned returns true.
func (st *Stages) Forget(isUnpinned func(dir string) bool) (err error) {
	for _, dir := range st.listDirsWith(knownPrefix) {
		if isUnpinned(dir) {
			err = errors.Join(err, osfile.RemoveAll(pathBeside(dir, knownPrefix)))
		}
	}
	for _, dir := range st.listDirsWith(pendingPrefix) {
		if disk.IsGone(dir) && isUnpinned(dir) { // otherwise End removes it
			st.replace(dir, nil)
			err = errors.Join(err, osfile.RemoveAll(pathBeside(dir, pendingPrefix)))
		}
	}
	return err
}

// OpenMade opens a pack that is made from the user's files as it is read. It returns nil if there is no such pack.
func (st *Stages) OpenMade(id content.ID) local.Content {
	st.lock()
	defer st.mu.Unlock()

	for dir, s := range st.byDir {
		if p := s.toMake[id]; p != nil && !p.hasJustFailed() {
			isStaged := func() bool { return st.find(dir) == s }
			return &madeContent{pack: p, isStaged: isStaged, maker: packs.Maker{Recipe: p.recipe, Open: s.openFile}}
		}
	}
	return nil
}

// openFile need not distrust links, because only bytes with the sealed IDs are used.
func (s *stage) openFile(local string) (io.ReadSeekCloser, error) {
	f, _, err := disk.OpenSharedPath(filepath.Join(s.path, filepath.FromSlash(local)))
	return f, err
}

// isSpoilt reports whether making a pack has failed. s may be nil.
func (s *stage) isSpoilt(pack content.ID) bool {
	return s != nil && s.toMake[pack] != nil && s.toMake[pack].failedAt.Load() != nil
}

// madeContent is a local.Content.
type madeContent struct {
	pack     *madePack
	isStaged func() bool
	maker    packs.Maker
}

func (c *madeContent) Size() int64                               { return c.pack.recipe.Pack.Size }
func (c *madeContent) Current() bool                             { return !c.pack.hasJustFailed() && c.isStaged() }
func (c *madeContent) Have(int64, int) ([][2]int64, int64, bool) { return nil, 0, true }
func (c *madeContent) Close()                                    {}

func (c *madeContent) Values(_ byte, first, count int64) ([]byte, error) {
	const cvLen = int64(len(content.CV{}))
	return c.pack.recipe.Outboard.Bytes()[first*cvLen:][:count*cvLen], nil // a pack has only one level
}

func (c *madeContent) ReadGroup(index int64, buf *[content.GroupSize]byte) error {
	err := c.maker.MakeGroup(index, buf[:content.GroupLen(c.Size(), index)])
	if err == nil {
		return nil
	}
	c.pack.failedAt.Store(new(time.Now()))
	return errors.Join(fetch.ErrNotHeld, err)
}
