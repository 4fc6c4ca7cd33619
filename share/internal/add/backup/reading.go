// Package backup makes a pin whole although some of its files can't be read now. It is for plain and sealed pins alike.
//
// A [Reading] accompanies one walk. It sets aside the entries that a plain read would not get whole, and the caller reads the others
// as usual. Then [Reading.Settle] returns a [Patch] with what stands in for them:
//
//	an SQLite database in use   a private copy with its committed rows   copies.go
//	a busy file                 its earlier version                      earlier.go
//	                            or else a private copy, which is marked  copies.go
//	an unreadable part          its earlier version, or else nothing     earlier.go
//	a disk that is not mounted  the same                                 disks.go
package backup

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/lookup/reader"
	"github.com/p2pshare/p2pshare/share/internal/shares/inuse"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Backups has what all readings of one peer share. Its methods are safe for concurrent use.
type Backups struct {
	Home   string // the data directory
	Mounts *disk.Mounts
	Open   func(context.Context, report.Indexed) (*reader.Version, error)

	disksMu sync.Mutex // held while DisksFile is read or replaced
}

// Options has the same fields as share.Backup, which documents them.
type Options struct {
	Earlier   func(context.Context) []report.Indexed
	Busy      []names.Path
	MovedFrom string

	HasOpenDatabase bool
}

// Reading is one reading of a file or folder. It must be closed.
type Reading struct {
	backups *Backups
	options *Options
	path    string
	meter   *report.Meter

	root     *os.Root                 // of the folder, or of the one that has the single file; nil: it can't be opened
	check    func(local string) error // returns an error for a restricted path
	problem  func(report.Problem)
	waitEnds time.Time // of all waits for writers; zero before the first
	disks    innerDisks

	mu        sync.Mutex
	holes     []*hole          // guarded by mu
	databases []disk.WalkEntry // guarded by mu
	lasting   []report.PinGap  // guarded by mu: see lastingProblems

	versions []*reader.Version // those that a patch reads from
	copies   string            // directory of the private copies; empty: there are none
}

// hole is a file or folder that can't be read now.
type hole struct {
	disk.UnreadableEntry
	busy *disk.WalkEntry // set if it is a file that can be read, but not as a whole
}

// Begin begins to read the absolute path. It adds the files that it finds busy to o.Busy, so that a further reading does not wait
// for them again. o may be nil.
func (b *Backups) Begin(path string, o *Options, meter *report.Meter) *Reading {
	return &Reading{backups: b, options: cmp.Or(o, &Options{}), path: path, meter: meter, check: func(string) error { return nil }}
}

// Close also removes the private copies, unless KeepCopies was called.
func (r *Reading) Close() {
	for _, v := range r.versions {
		v.Close()
	}
	if r.root != nil {
		r.root.Close()
	}
	r.backups.RemoveCopies(r.copies)
}

// Attach makes w skip the entries that are set aside. It must be called last, when w has all its functions.
func (r *Reading) Attach(ctx context.Context, w *disk.Walker) (err error) {
	r.root, err = w.Root.OpenRoot(".")
	if err != nil {
		return err
	}
	r.check = w.Meant
	r.problem = w.Problem
	r.disks = r.backups.loadDisks(r.path, r.options.MovedFrom)

	w.Problem = r.noteProblem
	w.Unreadable = func(e disk.UnreadableEntry) { r.addHole(&hole{UnreadableEntry: e}) }
	w.Directory = r.noteDirectory
	w.IsTransient = func(local string, _ func(report.Problem)) bool { return r.isLogOfDatabase(local) }

	visit := w.Visit
	w.Visit = func(e disk.WalkEntry) error {
		r.disks.notePresent(e)
		if !e.Dir && !r.admit(ctx, &e) {
			return ctx.Err()
		}
		return visit(e)
	}
	return nil
}

// AdmitFile takes the place of Attach for a single file. It returns false if it has set the file aside. Otherwise it returns the
// file's present information.
func (r *Reading) AdmitFile(ctx context.Context, info fs.FileInfo) (_ disk.WalkEntry, isAdmitted bool) {
	real := spelling.Real(r.path)
	e := disk.WalkEntry{Local: filepath.Base(real), Info: info}
	r.root, _ = os.OpenRoot(filepath.Dir(real)) // a file may be readable although its folder is not

	isAdmitted = r.root == nil || r.admit(ctx, &e)
	return e, isAdmitted
}

// IsLeftOutSilently reports whether a problem of a walk is about a hidden socket or data directory. Programs make those, and would
// make each pin of a project or a home folder fail.
func IsLeftOutSilently(p report.Problem) bool {
	return (p.Key == "not_shareable" || p.Key == disk.KeyDataDirectory) && strings.Contains("/"+p.Path, "/.")
}

// lastingProblems are the keys of the entries that no version can have because of their names. A link that leads out of the folder
// is no gap: a rule leaves it out, as for each way to move a folder.
var lastingProblems = []string{"bad_name", "entry.same_name"}

// noteProblem passes on a problem of the walk.
func (r *Reading) noteProblem(p report.Problem) {
	if IsLeftOutSilently(p) {
		return
	}

	if slices.Contains(lastingProblems, p.Key) {
		path := strings.NewReplacer(`\\`, "%5C", `\x`, "%", `\`, "%").Replace(p.Path) // it is escaped, and a path has no backslash
		r.mu.Lock()
		r.lasting = append(r.lasting, report.PinGap{Path: names.Path(path), Kind: report.GapMissing})
		r.mu.Unlock()
	}
	r.problem(p)
}

// isLogOfDatabase is false for a log without its database, which is a file like any other.
func (r *Reading) isLogOfDatabase(local string) bool {
	if !inuse.IsDatabaseLog(r.root, local) {
		return false
	}
	database, _ := inuse.SplitLogName(local)
	_, err := r.root.Lstat(database)
	return err == nil
}

// admit returns false if it has set the file aside. Otherwise it may update e.Info.
func (r *Reading) admit(ctx context.Context, e *disk.WalkEntry) bool {
	switch {
	case inuse.IsLiveDatabase(r.root, cmp.Or(e.Real, e.Local), disk.IdentityOf(e.Info)):
		if r.mayHave(*e) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.databases = append(r.databases, *e)
		}
	case slices.Contains(r.options.Busy, e.Path):
		r.SetAside(*e, errBusy)
	case !r.awaitWriter(ctx, e):
		r.SetAside(*e, errBusy)
	default:
		return true
	}
	return false
}

// errBusy is the reason for a file that a program writes.
var errBusy = report.WithKey(errors.New("it keeps changing"), "modified", nil)

// SetAside is for a file that the caller could not read, or that has changed meanwhile. It may be called during the walk, from any
// goroutine.
func (r *Reading) SetAside(e disk.WalkEntry, why error) {
	if !r.mayHave(e) {
		return
	}

	h := &hole{UnreadableEntry: disk.UnreadableEntry{Path: e.Path, Local: e.Local, Why: why}}
	if why == errBusy || errors.Is(why, report.ErrModified) {
		h.Why = errBusy
		h.busy = &e
	}
	r.addHole(h)
}

// mayHave reports a problem if the file is restricted.
func (r *Reading) mayHave(e disk.WalkEntry) bool {
	err := r.check(e.Local)
	if err != nil {
		r.problem(report.ProblemOf(e.Local, err))
	}
	return err == nil
}

func (r *Reading) addHole(h *hole) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.holes = append(r.holes, h)
}

const (
	// writerRest is how long a file must be unchanged if a program has it open for writing. A reading waits that long for all
	// of its files together.
	writerRest      = 10 * time.Second
	writerLookEvery = 100 * time.Millisecond
)

// awaitWriter returns false if a program goes on writing the file. Otherwise it may update e.Info.
func (r *Reading) awaitWriter(ctx context.Context, e *disk.WalkEntry) bool {
	last := disk.IdentityOf(e.Info)
	restsAt := time.Now().Add(writerRest - max(0, time.Since(time.Unix(0, cmp.Or(last.Ctime, last.Mtime)))))
	if !time.Now().Before(restsAt) {
		return true
	}
	f, _, err := inuse.OpenFile(r.root, e.Local)
	if err != nil {
		return true // the caller gets the error again
	}
	defer f.Close()

	if !disk.HasWriter(f) {
		return true
	}
	if r.waitEnds.IsZero() {
		r.waitEnds = time.Now().Add(writerRest + writerLookEvery)
	}
	r.meter.SetWaits("waiting until " + names.Escape(filepath.Base(e.Local)) + " is written")
	defer r.meter.SetWaits("")

	for {
		hasWriter := disk.HasWriter(f)
		info, err := disk.StatOpen(f)
		if err != nil {
			return true
		}
		if now := disk.IdentityOf(info); now != last {
			last = now
			restsAt = time.Now().Add(writerRest)
		}

		if !hasWriter || !time.Now().Before(restsAt) {
			e.Info = info
			return true
		}
		if time.Now().After(r.waitEnds) || chans.Await(ctx, time.After(writerLookEvery)) != nil {
			return false
		}
	}
}
