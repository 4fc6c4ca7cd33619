package placing

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/saving"
	"github.com/p2pshare/p2pshare/share/internal/store/symlinks"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
)

// stagingDir is the directory in disk.OldDir where new files are saved until they are complete and can
// replace others. It contains no user data. A later update resumes from the files in it.
const stagingDir = ".new"

var stagingPath = path.Join(disk.OldDir, stagingDir)

// DownloadMissing gets the files that the update still needs, and moves each file to its path when it is on the disk.
func (b *Batch) DownloadMissing(ctx context.Context, tree *saving.Tree) error {
	if len(b.Targets) == 0 {
		return nil
	}
	b.PlanDirs(b.Targets, b.chooseModeIfNew)
	dir, err := b.OpenStaging(b.Targets)
	if err != nil {
		return err
	}
	err = Stage(ctx, dir, tree, b.Targets, func(files []Staged) error {
		if err := b.placeFiles(ctx, b.placeWholeDirs(files)); err != nil {
			return err
		}
		return b.Flush(ctx)
	})
	dir.Close()
	if err != nil || tree.Problems.Count+b.Problems.Count+tree.Missing.Load() > 0 {
		return err // the next update resumes the missing files
	}
	return b.CleanStaging(b.Later)
}

// placeFiles moves files to their targets one by one.
func (b *Batch) placeFiles(ctx context.Context, files []Staged) error {
	links := symlinks.Finder{Root: b.Root}
	for _, f := range files {
		err := checkNoLink(&links, path.Dir(f.Target.Local))
		if err == nil {
			err = b.PlaceStaged(ctx, f, f.Target)
		}
		if err := b.CollectProblem(f.Target.Local, err); err != nil {
			return err
		}
	}
	return nil
}

// checkNoLink returns an error if dir is a link, or is below one. The user may have made it during the download.
func checkNoLink(links *symlinks.Finder, dir string) error {
	if link := links.FindInPath(dir); link != "" {
		return saving.LinkInTheWay(link)
	}
	return nil
}

// OpenStaging returns the directory for Stage, and prepares these targets for it. They must not change while Stage runs. The caller
// closes the directory.
func (b *Batch) OpenStaging(targets []*Target) (*os.Root, error) {
	for _, t := range targets {
		t.replaces = b.Leaving[t.Local] != nil
		t.foreign = b.Foreign
	}
	if err := disk.MkdirAll(b.Root, stagingPath, 0o700); err != nil {
		return nil, disk.NoSpace(err)
	}
	return b.Root.OpenRoot(stagingPath)
}

// Staged is a complete file in the staging directory.
type Staged struct {
	Target   *Target
	outboard *content.Outboard
	seeding  *fetch.Seeding // serves the file; may be nil
}

// Path returns where the file is.
func (f Staged) Path() string { return path.Join(stagingPath, stagedName(f.Target)) }

// PlaceStaged moves a file from the staging directory to a target with the same content. Call SyncDirs after a series of files.
func (b *Batch) PlaceStaged(ctx context.Context, f Staged, to *Target) error {
	b.arriving = to.Entry.ID
	defer func() { b.arriving = content.ID{} }()
	if s := b.Leaving[to.Local]; s != nil && b.mayBeLastIntact(s, to) && !b.beginsWith(ctx, f.Path(), s) {
		s.keepForEver()
	}
	dir := b.Root.Name()
	return f.seeding.MoveFile(to.Entry.ID, filepath.Join(dir, f.Path()), dir, to.Local, func() error {
		return b.placeFile(ctx, f.Path(), to, f.outboard, catalog.Written)
	})
}

// CleanStaging deletes the downloaded data that none of these targets can use.
func (b *Batch) CleanStaging(keep []*Target) error {
	if len(keep) == 0 {
		err := disk.RemoveAll(b.Root, stagingPath)
		disk.RemoveDir(b.Root, disk.OldDir) // ignore the error: the directory must stay if it has old versions
		return err
	}
	entries := disk.NamesIn(b.Root, stagingPath)
	if len(entries) == 0 {
		return nil
	}
	heirs := b.matchParts(entries, keep)
	outdated := map[string]string{} // by stagedName or nameBuiltDir
	for _, name := range entries {
		staged := trimPartial(name)
		if key, _, _ := strings.Cut(staged, keySeparator); len(key) == 2*stagedNameBytes && heirs[staged] == nil {
			outdated[staged] = name
		}
	}
	lastDir := "."
	for _, t := range keep {
		if len(outdated) == 0 {
			return nil
		}
		if t.dir == nil {
			delete(outdated, stagedName(t))
		}
		if dir := path.Dir(t.Local); dir != lastDir && !t.IsLarge() {
			delete(outdated, nameBuiltDir(dir))
			lastDir = dir
		}
	}
	for _, name := range outdated {
		disk.RemoveAll(b.Root, path.Join(stagingPath, name)) // ignore the error: the next update tries again
	}
	return nil
}

// CountStagedBytes returns how much space an earlier download of t has taken.
func (b *Batch) CountStagedBytes(t *Target) (bytes int64) {
	if t.Entry.Size <= content.GroupSize {
		return 0
	}
	for _, name := range []string{stagedName(t), namePartial(stagedName(t))} {
		if info, err := b.Root.Lstat(path.Join(stagingPath, name)); err == nil {
			bytes = max(bytes, min(disk.Allocated(info), t.Entry.Size))
		}
	}
	return bytes
}

// MoveComplete gives the complete download of one target to another one with the same content.
func (b *Batch) MoveComplete(from, to *Target) error {
	if stagedName(from) == stagedName(to) {
		return nil
	}
	return disk.Rename(b.Root, Staged{Target: from}.Path(), Staged{Target: to}.Path())
}

const stagedNameBytes = 16

// stagedName returns the path of a target in the staging directory. For large files, see parts.go.
func stagedName(t *Target) string {
	if t.dir != nil {
		return t.dir.name + "/" + path.Base(t.Local)
	}
	if t.IsLarge() {
		return makePathKey(t) + keySeparator + makeContentKey(t)
	}
	return hashName(append([]byte(t.Local), t.Entry.ID[:]...))
}

func hashName(key []byte) string {
	sum := sha256.Sum256(key)
	return hex.EncodeToString(sum[:stagedNameBytes])
}

// IsLarge reports whether the download of t can resume.
func (t *Target) IsLarge() bool { return t.Entry.Size > content.GroupSize }

// Complete files are handed over when their number is GroupMax or their total size is handOverBytes, and at least every
// handOverEvery. Each group makes the caller wait for the disk several times. Towards the end the groups shrink to groupMin, because
// nothing is downloaded while the last one is placed. The files of a built directory wait up to twice as long for each other.
const (
	GroupMax      = 4 * catalog.BatchMax
	groupMin      = catalog.BatchMax
	handOverBytes = 256 << 20
	handOverEvery = time.Second
)

// Stage downloads the targets into dir, the result of OpenStaging. It calls handOver with groups of files that are on the disk, one
// call at a time. It does not use the Batch, so it may run beside other updates.
func Stage(ctx context.Context, dir *os.Root, tree *saving.Tree, targets []*Target, handOver func([]Staged) error) error {
	synced, err := disk.OpenTreeSync(dir, int64(len(targets)))
	if err != nil {
		return err
	}
	defer synced.Close()
	filling, stop := context.WithCancel(ctx)
	s := newStaging(filling, dir, synced, targets, handOver)
	s.seeding = tree.Seeding()
	var timer sync.WaitGroup
	var failure error
	timer.Go(func() {
		defer stop()
		for failure == nil {
			select {
			case <-time.After(handOverEvery):
				failure = s.handOverWith(s.waiting.releaseOverdue)
			case <-filling.Done():
				return
			}
		}
	})
	err = tree.FillStore(filling, s, dir, synced, !s.hasLeftovers())
	stop()
	timer.Wait()
	return errors.Join(cmp.Or(failure, err), s.handOverWith(s.waiting.releaseAll))
}

// staging is the saving.Store of a download.
type staging struct {
	ctx      context.Context // context of the download, because the methods of saving.Store have no parameter for it
	root     *os.Root        // the staging directory
	synced   *disk.TreeSync
	seeding  *fetch.Seeding
	handOver func([]Staged) error

	wanted  []*Target             // the files to download, each content once
	targets map[string]*Target    // the same, by their names in the staging directory
	twins   map[*Target][]*Target // the other targets with the same content

	handing sync.Mutex // held while a group is handed over; the download continues until the next one is full

	mu      sync.Mutex
	waiting waitingFiles // guarded by mu
	whole   []Staged     // guarded by mu: the other complete files that have not been handed over
	bytes   int64        // guarded by mu: their total size
	left    int          // guarded by mu: number of targets that are not complete
}

func newStaging(ctx context.Context, root *os.Root, synced *disk.TreeSync, targets []*Target, handOver func([]Staged) error) *staging {
	s := &staging{
		ctx:      ctx,
		root:     root,
		synced:   synced,
		handOver: handOver,
		targets:  make(map[string]*Target, len(targets)),
		twins:    map[*Target][]*Target{},
		waiting:  newWaitingFiles(),
		left:     len(targets),
	}
	targets = sortByDirs(targets)

	firsts := make(map[content.ID]*Target, len(targets))
	for _, t := range targets {
		switch first := firsts[t.Entry.ID]; {
		case first == nil, hasParts(root, t):
			firsts[t.Entry.ID] = t
		case t.replaces && !hasParts(root, first): // the file that it replaces may have most of the data
			firsts[t.Entry.ID] = t
		}
	}
	for _, t := range targets {
		if first := firsts[t.Entry.ID]; first != t {
			s.twins[first] = append(s.twins[first], t)
		} else {
			s.wanted = append(s.wanted, t)
			s.targets[stagedName(t)] = t
		}
	}
	return s
}

// sortByDirs returns the targets in an order in which each built directory is complete early, and before those in it.
func sortByDirs(targets []*Target) []*Target {
	if !slices.ContainsFunc(targets, func(t *Target) bool { return t.dir != nil }) {
		return targets
	}
	byDir := map[string][]*Target{}
	for _, t := range targets {
		dir := path.Dir(t.Local)
		byDir[dir] = append(byDir[dir], t)
	}

	sorted := make([]*Target, 0, len(targets))
	for _, dir := range slices.Sorted(maps.Keys(byDir)) {
		sorted = append(sorted, byDir[dir]...)
	}
	return sorted
}

// hasLeftovers reports whether an earlier download may have completed one of the wanted files.
func (s *staging) hasLeftovers() bool {
	staged := disk.NamesIn(s.root, ".")
	for name := range s.targets {
		top, _, _ := strings.Cut(name, "/")
		if _, found := slices.BinarySearch(staged, top); found {
			return true
		}
	}
	return false
}

func (s *staging) createDirOf(t *Target) error {
	if t.dir == nil {
		return nil
	}
	return t.dir.create(s.root)
}

// Wanted implements saving.Store.
func (s *staging) Wanted(fn func(e names.Entry, local string) error) error {
	for _, t := range s.wanted {
		if err := s.createDirOf(t); err != nil {
			return err
		}
		if err := fn(t.Entry, stagedName(t)); err != nil {
			return err
		}
	}
	return nil
}

// AttrsOf implements saving.Store. A file gets its time now, so that applyAttrs need not open it again. Its mode is left to the umask.
func (s *staging) AttrsOf(name string) disk.Attrs {
	attrs := s.targets[name].Attrs
	attrs.Mode = fs.ModePerm
	return attrs
}

// Saved implements saving.Store.
func (s *staging) Saved(name string, f catalog.HashedFile) error {
	t := s.targets[name]
	s.mu.Lock()
	s.waiting.noteDownload(t)
	s.mu.Unlock()

	for _, twin := range s.twins[t] { // first, because the original may be gone once it is handed over
		if err := s.stageCopy(name, twin); err != nil {
			return err
		}
		if err := s.addWhole(Staged{twin, f.Outboard, s.seeding}); err != nil {
			return err
		}
	}
	return s.addWhole(Staged{t, f.Outboard, s.seeding})
}

// copyStep is how many bytes are copied before the next check whether the download has ended.
const copyStep = 64 << 20

// stageCopy saves a target by copying the staged file with this name.
func (s *staging) stageCopy(from string, to *Target) error {
	original, _, err := disk.OpenShared(func(flag int) (*os.File, error) { return s.root.OpenFile(from, flag, 0) })
	if err != nil {
		return err
	}
	defer original.Close()
	if err := s.createDirOf(to); err != nil {
		return err
	}
	name := stagedName(to)
	disk.Remove(s.root, name) // left by an earlier update
	f, err := s.root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, to.Attrs.FileMode(to.Entry.Executable))
	if err != nil {
		return disk.NoSpace(err)
	}
	defer f.Close()
	if !disk.CloneFile(f, original) {
		for err == nil {
			_, err = io.CopyN(f, original, copyStep)
			err = cmp.Or(s.ctx.Err(), err)
		}
		if err != io.EOF {
			disk.Remove(s.root, name) // it may have filled the disk
			return disk.NoSpace(err)
		}
	}
	if to.foreign {
		disk.MarkForeign(f)
	}
	return s.synced.Written(f)
}

func (s *staging) addWhole(f Staged) error {
	s.mu.Lock()
	s.left--
	s.addToGroup(s.waiting.add(f))
	full := s.isGroupFull()
	s.mu.Unlock()
	if !full {
		return nil
	}
	return s.handOverIf(s.isGroupFull) // another call may have taken the group meanwhile
}

// The caller holds mu.
func (s *staging) addToGroup(files []Staged) {
	s.whole = append(s.whole, files...)
	for _, f := range files {
		s.bytes += f.Target.Entry.Size
	}
}

// The caller holds mu.
func (s *staging) isGroupFull() bool {
	return len(s.whole) >= min(GroupMax, max(s.left, groupMin)) || s.bytes >= handOverBytes
}

// handOverWith hands over the group, together with the files that release takes from s.waiting.
func (s *staging) handOverWith(release func() []Staged) error {
	return s.handOverIf(func() bool {
		s.addToGroup(release())
		return true
	})
}

// handOverIf hands over the group if isDue, which is called with mu, returns true.
func (s *staging) handOverIf(isDue func() bool) error {
	s.handing.Lock()
	defer s.handing.Unlock()

	var group []Staged
	s.mu.Lock()
	if isDue() {
		group = s.whole
		s.whole = nil
		s.bytes = 0
	}
	s.mu.Unlock()
	if len(group) == 0 {
		return nil
	}

	if err := disk.Change(disk.StepWrite, s.root.Name(), ".", func() error { return s.syncGroup(group) }); err != nil {
		return err
	}
	slices.SortFunc(group, func(a, b Staged) int { return cmp.Compare(a.Target.Local, b.Target.Local) })
	return s.handOver(group)
}

// syncGroup waits until the files and their names are on the disk.
func (s *staging) syncGroup(group []Staged) error {
	for _, f := range group {
		s.synced.MarkChanged(path.Dir(stagedName(f.Target)))
	}
	return s.synced.Sync()
}
