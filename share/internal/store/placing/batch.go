// Package placing puts new versions of files into a directory that the user also edits: a followed or a synced one.
// It never overwrites a file. What it replaces goes to the directory .p2pshare-old, and a file that the user has just
// edited stays where it is.
//
// It does not decide which files are wanted, and keeps no records of them: packages follow and synced do. Begin with Batch
// in this file. move.go places one file and sets the old one aside, download.go gets new ones, newdir.go builds whole directories of
// them, and reuse.go renames those that are here already. archive.go finds old versions by their content. They go if a file has too
// many (thin.go), after some time (old.go), or when the disk is nearly full (room.go), but only if judge.go agrees. life.go measures
// how long each one was current, and doubt.go and departures.go find those that must stay for ever, because their successors may be
// damaged.
//
// Both packages also take these rules from here: which rights a copy loses (rights.go), whether a file is damaged (reading.go), and
// for which files a deletion waits (successor.go).
package placing

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/saving"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Batch is one update of a directory. The caller opens it, fills Targets and Leaving, and then calls MoveLocal and
// DownloadMissing. Paths are relative to Root, with '/'. It is not safe for concurrent use.
type Batch struct {
	Archive
	Now time.Time
	// Foreign is true if the files come from other people; see disk.MarkForeign.
	Foreign bool
	// ModeOfDir returns the mode with which a directory is created. 0: it is not wanted, and is removed when it becomes empty.
	ModeOfDir func(dir string) fs.FileMode
	// Saved is called when a file is at its target. The outboard may be nil.
	Saved func(*Target, *content.Outboard, catalog.Origin)
	// Flush is called after a number of files were saved. It calls SyncDirs, and then records them.
	Flush func(context.Context) error
	// Intend is called before files move from disk.OldDir to their targets; see WasPlaced. Flush follows. It may be nil.
	Intend func(context.Context, []Move) error
	// Prepare is called right before a file is saved, replaced or moved away. After an error the file counts as busy. It may be nil.
	Prepare func(local string) error
	// IsEdit is asked before a file is kept for ever because its successor may be damaged; see doubt.go. It may be nil.
	IsEdit func(was, now content.ID) bool

	Targets  []*Target          // the files to save
	Later    []*Target          // files of other downloads, whose data DownloadMissing leaves in the staging directory
	Leaving  map[string]*Source // by path: the files that are replaced or removed
	Problems report.Problems    // files that could not be updated

	ownDirs int // highest number in the names of the directories for the user's files, as in "yours (2)"
	disk    *disk.TreeSync
	from    disk.OpenDir // of the file that is being placed; it stays open within a series of calls of PlaceStaged

	inherited inheritance // holds until the next call of SyncDirs
}

// Target is a file that must be saved.
type Target struct {
	Entry    names.Entry
	Attrs    disk.Attrs
	Local    string        // path in the directory
	Beside   string        // see catalog.FollowedFile.Beside
	Identity disk.Identity // identity of the saved file; zero until the file is saved
	Mode     fs.FileMode   // the mode that the saved file has got
	ReadOnly bool          // even its owner may not write to it
	Witness  Witness       // see doubt.go
	Chosen   bool          // the user has asked for this very version

	replaces bool      // there is a file at its path
	foreign  bool      // see Batch.Foreign
	dir      *builtDir // where it is staged; nil: in the staging directory itself
}

// Source is a file that must be moved away, because it is replaced or no longer wanted.
type Source struct {
	Path   string // path of the file before the update
	At     string // current path of the file; it differs from Path if the file was moved out of the way
	ID     content.ID
	Found  disk.Identity
	Read   time.Time // when the data was last compared with ID; zero: only the identity was compared
	Origin catalog.Origin
	Edited bool // set by CheckUnedited: the file has other content than ID, although its times are unchanged

	replaced   *disk.FileProperties // permissions of the file, if it was moved out of the way
	lastIntact bool                 // it is kept only because its successor may be damaged
}

// Open must be called before the first change. After success, the caller must call Close.
func (b *Batch) Open() (err error) {
	b.Leaving = map[string]*Source{}
	if b.Old.Old == nil {
		b.Old.Old = map[string]time.Time{}
	}
	b.disk, err = disk.OpenTreeSync(b.Root, 0)
	return err
}

func (b *Batch) Close() {
	b.from.Close()
	b.disk.Close()
}

// MarkChanged records that the caller has created, renamed or removed an entry of dir.
func (b *Batch) MarkChanged(dir string) { b.disk.MarkChanged(dir) }

// MarkNewLink records that the caller has created a symbolic link in dir.
func (b *Batch) MarkNewLink(dir string) { b.disk.MarkNewLink(dir) }

// SyncDirs waits until all changes of directories are on the disk.
func (b *Batch) SyncDirs() error {
	b.from.Close()
	b.inherited = inheritance{}
	return b.disk.Sync()
}

// CollectProblem adds an error to the problems, so that the update continues with the other files. An error
// that concerns all files is returned instead.
func (b *Batch) CollectProblem(local string, err error) error {
	if err != nil {
		err = saving.Explain(local, cmp.Or(saving.CheckParentLinks(b.Root, local), err))
	}
	if err == nil || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, report.ErrNoSpace) || errors.Is(err, syscall.EROFS) {
		return err
	}
	b.Problems.Add(report.Problem{Path: names.Escape(local), Why: err.Error(), Key: report.ProblemKeyOf(err)})
	return nil
}

// IsSame compares two identities of a file. It ignores the device number, which may change when a removable disk
// is mounted again.
func IsSame(was, now disk.Identity) bool {
	was.Dev = now.Dev
	return was == now
}

// ShareFiles records files in the catalog by the function put, so that other peers can download them from here.
func ShareFiles(ctx context.Context, files []catalog.HashedFile, put func([]catalog.HashedFile) error) error {
	if len(files) == 0 {
		return nil
	}
	err := put(files)
	if !errors.Is(err, catalog.ErrOutboardGone) {
		return err
	}
	for _, f := range files { // an update that was killed may have left files without hash trees, so hash these files again
		if err = put([]catalog.HashedFile{f}); errors.Is(err, catalog.ErrOutboardGone) {
			f.Outboard, err = rehashIfUnchanged(ctx, f)
			if err == nil && f.Outboard != nil {
				err = put([]catalog.HashedFile{f})
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// rehashIfUnchanged reads a file again, and returns its hash tree. The result is nil if the file has changed.
func rehashIfUnchanged(ctx context.Context, of catalog.HashedFile) (*content.Outboard, error) {
	f, info, err := disk.OpenShared(func(flag int) (*os.File, error) { return osfile.OpenFile(of.Path, flag, 0) })
	if err != nil {
		return nil, nil // the file was removed or replaced in the meantime
	}
	defer f.Close()
	id, outboard, err := disk.Hash(ctx, f, info.Size(), true, func(int) {})
	if errors.Is(err, report.ErrModified) || (err == nil && id != of.Record.ID) {
		return nil, nil
	}
	return outboard, err
}
