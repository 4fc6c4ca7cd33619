package sealing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/add/backup"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/system/packs"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
)

// If a file changes between the walk and its reading, the directory is walked again. Only such files are read again.
const (
	restlessAfter = 2  // a file that has changed during so many attempts is busy
	triesMax      = 12 // for a directory in which one file after the other changes
)

// Request says what a version is made of.
type Request struct {
	Path     string
	Chosen   Selection
	Backup   *backup.Options // may be nil
	Progress func(report.Progress)
}

// Result has the same fields as share.SealingResult, which documents them.
type Result struct {
	Head     seal.Head
	Problems *report.Problems
	Files    iter.Seq[names.Entry]
	Omitted  []string

	HasOpenDatabase bool
}

// run reads the user's files once for a version, in one or more attempts.
type run struct {
	Request
	version *Version
	former  []packs.File // as the ledger had them at the start
	doubts  disk.TimeDoubts

	// These fields are only set if the run seals the files.
	writer       *packs.Writer
	members      Members
	earlierPacks int                 // number of packs that the ledger had at the start
	damaged      map[content.ID]bool // staged packs
	isJudged     map[int]bool        // by the index of a pack
}

// Look is like Seal, but encrypts nothing.
func (v *Version) Look(ctx context.Context, q Request) (Result, error) {
	return (&run{Request: q, version: v}).repeatUntilRested(ctx)
}

// Seal encrypts the parts that the earlier version lacks, or that the members can't get. After an error, v can only be closed.
func (v *Version) Seal(ctx context.Context, q Request, m Members) (Result, error) {
	ledger := &v.record.Ledger
	r := &run{Request: q, version: v, members: m, earlierPacks: len(ledger.Packs), damaged: v.findDamagedStaged(ctx), isJudged: map[int]bool{}}
	r.writer = packs.NewWriter(ledger, v.pinned.IsZero(), v.newStageFunc())
	defer r.writer.Close()

	return r.repeatUntilRested(ctx)
}

func (r *run) repeatUntilRested(ctx context.Context) (Result, error) {
	r.Backup = cmp.Or(r.Backup, &backup.Options{})
	r.former = r.version.record.Ledger.Files
	changes := map[names.Path]int{}

	for try := 1; ; try++ {
		a := &attempt{run: r, job: newJob(ctx, r.Progress), earlier: r.version.record.Ledger.Files}
		a.backup = r.version.stages.Backups.Begin(r.Path, r.Backup, a.meter)
		head, err := a.readPath()
		a.backup.Close()
		if err == nil || len(a.changed) == 0 || try == triesMax || ctx.Err() != nil {
			return Result{head, &a.problems, listFiles(a.files), slices.Sorted(maps.Keys(a.omitted)), r.Backup.HasOpenDatabase}, err
		}

		for _, p := range a.changed {
			changes[p]++
			if changes[p] == restlessAfter {
				r.Backup.Busy = append(r.Backup.Busy, p)
			}
		}
	}
}

func listFiles(files []packs.File) iter.Seq[names.Entry] {
	return func(yield func(names.Entry) bool) {
		for _, f := range files {
			if !yield(names.Entry{Path: f.Path, Kind: names.KindFile, ID: f.ID, Size: f.Identity.Size}) {
				return
			}
		}
	}
}

// attempt is one walk, and the reading of the files that have changed.
type attempt struct {
	*run
	*job
	backup  *backup.Reading
	root    *os.Root     // nil for a single file
	earlier []packs.File // as the version before, or the attempt before, has them

	files   []packs.File // a file without an ID must still be read
	entries []names.Entry
	omitted map[string]bool
	patch   *backup.Patch
	changed []names.Path // the files that have changed during this attempt

	partsByID map[content.ID][]int32 // of the earlier files; nil until it is needed
}

func (a *attempt) readPath() (seal.Head, error) {
	return a.describePath(a.Path, a.readSingleFile, a.readDir)
}

func (a *attempt) readSingleFile(info fs.FileInfo) (seal.Head, error) {
	original := names.OriginalFile(info)
	if e, isAdmitted := a.backup.AdmitFile(a.ctx, info); isAdmitted {
		original = names.OriginalFile(e.Info)
		e.Local = ""
		a.addFile(e)
	}
	if err := a.readFiles(); err != nil {
		return seal.Head{}, err
	}

	if len(a.files) == 0 {
		if err := a.addPatch(); err != nil {
			return seal.Head{}, err
		}
		original = a.patch.Original
	}

	f := a.files[0]
	return a.finish(seal.Head{Kind: names.KindFile, ID: f.ID, Size: f.Identity.Size, Original: original}, nil)
}

func (a *attempt) readDir(info fs.FileInfo) (_ seal.Head, err error) {
	a.root, err = os.OpenRoot(a.Path)
	if err != nil {
		return seal.Head{}, err
	}
	defer a.root.Close()

	walk, err := a.newDirWalk(a.root, info, a.Chosen, a.addCheckedFile)
	if err != nil {
		return seal.Head{}, err
	}
	walk.entries = slices.Grow(walk.entries, a.guessCount())
	walk.attrs = slices.Grow(walk.attrs, a.guessCount())
	a.files = slices.Grow(a.files, a.guessCount())
	if err := a.backup.Attach(a.ctx, walk.Walker); err != nil {
		return seal.Head{}, err
	}
	a.collectOmitted(walk.Walker)
	if err := walk.Walk(a.ctx); err != nil {
		return seal.Head{}, err
	}

	if err := a.readFiles(); err != nil {
		return seal.Head{}, err
	}
	walk.dropFiles(func(p names.Path) bool { return packs.FindFile(a.files, p) == nil })
	if err := a.addPatch(); err != nil {
		return seal.Head{}, err
	}

	a.entries = a.patch.MergeEntries(walk.entries)
	maps.Copy(walk.Links, a.patch.Links)
	attrs := completeAttrs(a.patch.MergeAttrs(walk.attrs), a.entries, walk.Links)

	head := seal.Head{Kind: names.KindDir}
	for i, e := range a.entries {
		if e.Kind == names.KindFile {
			a.entries[i].ID = packs.FindFile(a.files, e.Path).ID
			head.Size += e.Size
		}
	}
	head.ID = hashListing(a.entries)
	head.Original = names.Original{Attrs: hashLines(attrs, disk.AppendAttrs), Hidden: a.Chosen.Hidden, HasGaps: len(a.patch.Gaps) > 0}
	return a.finish(head, attrs)
}

// guessCount saves the copying of long lists while they grow.
func (a *attempt) guessCount() int { return len(a.earlier) + len(a.earlier)/16 }

// collectOmitted makes w record the first entries that a rule leaves out, and that are no problem.
func (a *attempt) collectOmitted(w *disk.Walker) {
	a.omitted = map[string]bool{}
	w.Omitted = func(local string) {
		if len(a.omitted) < report.ProblemsMax {
			a.omitted[local] = true
		}
	}

	problem := w.Problem
	w.Problem = func(p report.Problem) {
		if p.Key == disk.KeyDataDirectory && backup.IsLeftOutSilently(p) {
			w.Omitted(p.Path)
		}
		problem(p)
	}
}

// addCheckedFile returns false if the file is restricted.
func (a *attempt) addCheckedFile(e disk.WalkEntry) bool {
	if a.Chosen.Check != nil {
		if err := a.Chosen.Check(e.Local, false); err != nil {
			a.leaveOut(e, err)
			return false
		}
	}
	a.addFile(e)
	return true
}

// addFile gives the file its earlier ID and parts if its identity proves that it is unchanged.
func (a *attempt) addFile(e disk.WalkEntry) {
	f := packs.File{Path: e.Path, IsOnDisk: true, Identity: disk.IdentityOf(e.Info)}
	if e.Local != string(e.Path) {
		f.Local = e.Local
	}

	was := packs.FindFile(a.earlier, e.Path)
	isUnchanged := was != nil && was.Identity.SameVersion(f.Identity) && !a.doubts.MayHideEdit(filepath.Join(a.Path, e.Local), f.Identity)
	if isUnchanged && (len(was.Parts) > 0 || a.writer == nil) {
		f.ID = was.ID
		f.Parts = was.Parts
	}
	a.files = append(a.files, f)
}

// leaveOut is for a file that can't be sealed as it is now.
func (a *attempt) leaveOut(e disk.WalkEntry, why error) {
	_, isOfDisk := errors.AsType[*fs.PathError](why)
	switch {
	case errors.Is(why, fs.ErrNotExist) && a.root != nil: // it was deleted a moment ago
	case isOfDisk || errors.Is(why, report.ErrModified) || a.root == nil:
		a.backup.SetAside(e, why)
	default:
		a.problems.Add(report.ProblemOf(e.Local, why))
	}
}

// readFiles reads the files that have no ID yet, and drops those that can't be read. It returns seal.ErrChanged if some have changed.
func (a *attempt) readFiles() error {
	var total int64
	for _, f := range a.files {
		if f.ID.IsZero() {
			total += f.Identity.Size
		}
	}
	a.meter.Begin(report.PhaseHashing, total)

	for i := range a.files {
		f := &a.files[i]
		if !f.ID.IsZero() {
			continue
		}
		a.version.hasNews = true

		err := a.readFile(f)
		if fatal := a.findFatalError(); fatal != nil {
			return fatal
		}
		switch {
		case errors.Is(err, seal.ErrChanged), errors.Is(err, fs.ErrNotExist): // the next walk finds where it has gone
			a.changed = append(a.changed, f.Path)
		case err != nil:
			a.leaveOut(disk.WalkEntry{Path: f.Path, Local: cmp.Or(f.LocalPath(), filepath.Base(a.Path))}, err)
		}
	}

	a.files = slices.DeleteFunc(a.files, func(f packs.File) bool { return f.ID.IsZero() })
	a.version.record.Ledger.Files = a.files
	return a.explainChanges()
}

// findFatalError returns an error that is not that of one file.
func (a *attempt) findFatalError() error {
	if a.writer == nil {
		return a.ctx.Err()
	}
	return cmp.Or(a.ctx.Err(), a.writer.Err())
}

func (a *attempt) explainChanges() error {
	if len(a.changed) == 0 {
		return nil
	}
	return fmt.Errorf("seal %s: %w", names.Escape(cmp.Or(string(a.changed[0]), filepath.Base(a.Path))), seal.ErrChanged)
}

func (a *attempt) openOnDisk(f packs.File) (*os.File, fs.FileInfo, error) {
	return disk.OpenShared(func(flag int) (*os.File, error) {
		if a.root == nil {
			return osfile.OpenFile(a.Path, flag, 0)
		}
		return disk.OpenFileIn(a.root, f.LocalPath(), flag)
	})
}

// readFile sets the ID and the parts of f, unless it returns an error.
func (a *attempt) readFile(f *packs.File) error {
	start := time.Now()
	in, info, err := a.openOnDisk(*f)
	if err != nil {
		return err
	}
	defer in.Close()

	before := disk.IdentityOf(info)
	if before.Size != f.Identity.Size || before.Mtime != f.Identity.Mtime {
		return seal.ErrChanged
	}
	isWritten := disk.HasWriter(in)

	id, parts, err := a.readBytes(in, before.Size, true)
	if err != nil {
		return err
	}
	if after, err := disk.IdentifyOpen(in); err != nil || after != before {
		return seal.ErrChanged
	}

	f.ID = id
	f.Parts = parts
	f.Identity = f.Identity.SettledInPlace(isWritten, start)
	return nil
}

// readBytes returns no parts if the run only looks, and the content is new.
func (a *attempt) readBytes(r io.Reader, size int64, isOnDisk bool) (id content.ID, parts []int32, err error) {
	r = meteredReader{a.job, r}
	if a.writer != nil {
		return a.writer.AddFile(r, size, isOnDisk)
	}

	head, err := seal.WriteFile(io.Discard, size, r)
	return head.ID, a.findParts(head.ID), err
}

func (a *attempt) findParts(id content.ID) []int32 {
	if a.partsByID == nil {
		a.partsByID = map[content.ID][]int32{}
		for _, f := range slices.Concat(a.former, a.earlier) {
			if len(f.Parts) > 0 {
				a.partsByID[f.ID] = f.Parts
			}
		}
	}
	return a.partsByID[id]
}

// addPatch adds what stands in for the files that were set aside. It does not read those of which it has the parts.
func (a *attempt) addPatch() (err error) {
	a.patch, err = a.backup.Settle(a.ctx)
	if err != nil {
		return err
	}
	for _, p := range a.patch.Problems {
		a.problems.Add(p)
	}

	for path, part := range a.patch.Parts {
		if part.Kind != names.KindFile {
			continue
		}
		f := packs.File{Path: path, ID: part.ID, Identity: disk.Identity{Size: part.Size}}
		if !f.ID.IsZero() {
			f.Parts = a.findParts(f.ID)
		}
		if f.ID.IsZero() || (a.writer != nil && len(f.Parts) == 0) {
			if err := a.readStandIn(&f, part); err != nil {
				return err
			}
		}
		a.files = append(a.files, f)
	}

	if len(a.patch.Parts) > 0 {
		slices.SortFunc(a.files, func(f, g packs.File) int { return cmp.Compare(f.Path, g.Path) })
		a.version.record.Ledger.Files = a.files
	}
	return nil
}

func (a *attempt) readStandIn(f *packs.File, part *backup.Part) error {
	in, err := part.Open()
	if err != nil {
		return err
	}
	defer in.Close()

	a.meter.Expect(part.Size)
	f.ID, f.Parts, err = a.readBytes(in, part.Size, false)
	if err == nil && !part.ID.IsZero() && f.ID != part.ID {
		err = fmt.Errorf("the earlier version of %s: %w", names.Escape(string(part.Path)), seal.ErrDamaged)
	}
	return err
}

func identifyPlain(h seal.Head) [2]content.ID { return [2]content.ID{h.ID, h.Original.Attrs} }

// finish completes the packs, and adds them to the head.
func (a *attempt) finish(head seal.Head, attrs []disk.Attrs) (seal.Head, error) {
	if a.writer == nil {
		return head, nil
	}
	if err := a.writer.Flush(); err != nil {
		return head, err
	}

	record := a.version.record
	a.abandonPacks(a.ctx, record.Plain != identifyPlain(head))
	if err := a.moveParts(); err != nil {
		return head, err
	}

	top, err := a.writer.Finish(head.Kind, a.entries, attrs)
	if err != nil {
		return head, err
	}
	head.Table = top.Append(nil)
	head.Packs = hashListing(record.Ledger.Entries())

	record.Path = a.Path
	record.Plain = identifyPlain(head)
	record.HasTable = true
	return head, a.ctx.Err()
}

// moveParts reads the parts of abandoned packs again. If a file fails, the next attempt reads all of it, or sets it aside.
func (a *attempt) moveParts() error {
	for i, f := range a.files {
		if !a.writer.NeedsMoving(f) {
			continue
		}

		err := a.movePartsOf(f)
		if fatal := a.findFatalError(); fatal != nil {
			return fatal
		}
		if err != nil && !f.IsOnDisk {
			return err
		}
		if err != nil {
			a.files[i].Identity.Ctime = disk.CtimeUnknown
			a.changed = append(a.changed, f.Path)
		}
	}
	return a.explainChanges()
}

func (a *attempt) movePartsOf(f packs.File) (err error) {
	var in io.ReadCloser
	if f.IsOnDisk {
		in, _, err = a.openOnDisk(f)
	} else {
		in, err = a.patch.Parts[f.Path].Open()
	}
	if err != nil {
		return err
	}
	defer in.Close()

	return a.writer.MoveParts(a.ctx, f, in)
}
