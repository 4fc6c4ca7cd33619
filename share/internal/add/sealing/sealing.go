// Package sealing encrypts files and directories of this machine for sealed replicas. Package seal has the
// format; this package reads the disk. It leaves out the same files as a share of the directory: see package
// disk.
package sealing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/add"
	"github.com/p2pshare/p2pshare/share/internal/add/backup"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/exclusion"
	"github.com/p2pshare/p2pshare/share/internal/store/symlinks"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
)

// Selection says which entries of a directory are sealed.
type Selection struct {
	Hidden  bool
	Exclude []string
	// Rules has the exclusions of the user's shares.
	Rules exclusion.Rules
	// Check, if set, returns an error for an entry that must be left out as a problem.
	Check func(local string, isDir bool) error
	// Tally, if set, is increased by the sealed files, and by the entries that were left out.
	Tally *report.Tally
}

// AddOptionsOfShare returns s with the exclusions of the user's shares, and with the hidden files if the share of path has them.
func (s Selection) AddOptionsOfShare(rules *access.Rules, path string) (Selection, error) {
	c := rules.Catalog
	c.ReadSpellings(path)
	shared, _, err := c.ByPath(c.PathOfShare(path))
	if err != nil {
		return s, err
	}
	how, _ := add.OptionsOf(shared)
	s.Hidden = s.Hidden || how.Hidden

	s.Rules, err = exclusion.Find(c, exclusion.Query{Dir: path, HasEnded: rules.Terms.Now().HasEnded})
	return s, err
}

// SealAsShared is like Seal, but leaves out what the user's shares exclude.
func SealAsShared(ctx context.Context, rules *access.Rules, path string, chosen Selection, w io.Writer, progress func(report.Progress)) (seal.Head, *report.Problems, error) {
	chosen, err := chosen.AddOptionsOfShare(rules, path)
	if err != nil {
		return seal.Head{}, nil, err
	}
	return Seal(ctx, path, chosen, w, progress)
}

// Seal encrypts the file or directory at path, and writes the sealed data to w. The name in the returned head
// is that of path, and Made and Readers are not set. Files of a directory that can't be read are left out and
// reported as problems. The argument progress may be nil.
//
// If w is a file, Seal first checks the free space on its disk. It returns ErrNoSpace if there is too little,
// ErrModified if a file changes or disappears in the meantime, and ErrNotShareable for special files.
func Seal(ctx context.Context, path string, chosen Selection, w io.Writer, progress func(report.Progress)) (seal.Head, *report.Problems, error) {
	return newJob(ctx, w, progress).seal(path, chosen)
}

func newJob(ctx context.Context, w io.Writer, progress func(report.Progress)) *job {
	return &job{ctx: ctx, w: w, meter: report.NewMeter(progress, report.PhaseHashing)}
}

func (j *job) seal(path string, chosen Selection) (seal.Head, *report.Problems, error) {
	info, err := disk.Stat(path)
	if err != nil {
		return seal.Head{}, nil, err
	}
	name, err := names.ParseName(filepath.Base(path))
	if err != nil {
		return seal.Head{}, nil, err
	}
	var head seal.Head
	switch {
	case info.IsDir():
		head, err = j.sealDir(path, info, chosen)
	case info.Mode().IsRegular():
		head, err = j.sealFile(path, info)
	default:
		err = fmt.Errorf("it is %s: %w", disk.DescribeMode(info.Mode()), report.ErrNotShareable)
	}
	j.meter.Flush()
	if errors.Is(err, seal.ErrChanged) {
		err = fmt.Errorf("%w: %w", err, report.ErrModified)
	}
	if chosen.Tally != nil {
		chosen.Tally.Files += j.files
		chosen.Tally.Of += j.files + j.problems.Count
	}
	head.Name = name
	head.Original = j.original
	return head, &j.problems, err
}

type job struct {
	ctx      context.Context
	w        io.Writer
	meter    *report.Meter
	files    int64
	problems report.Problems
	original names.Original

	// Only for a pin.
	backup   *backup.Reading
	failed   map[names.Path]error // the files that an attempt could not read
	failures int                  // how many of them this attempt has added
	changed  []names.Path         // the files that have changed during this attempt
}

// reportProblem records an entry that is left out. A link to a parent directory is in no listing, but the attributes have it.
func (j *job) reportProblem(p report.Problem) {
	if p.Why != disk.Circle {
		j.problems.Add(p)
	}
}

// beginProgressAndCheckSpace is called when the total size of the files is known.
func (j *job) beginProgressAndCheckSpace(size int64) error {
	j.meter.Begin(report.PhaseHashing, size)
	if f, ok := j.w.(*os.File); ok {
		return disk.CheckSpace(f, seal.SealedSize(size))
	}
	return nil
}

func (j *job) sealFile(path string, info fs.FileInfo) (seal.Head, error) {
	j.files++
	if j.backup == nil {
		return j.sealOwnFile(path, info)
	}

	e, isAdmitted := j.backup.AdmitFile(j.ctx, info)
	if isAdmitted && j.failed[""] == nil {
		head, err := j.sealOwnFile(path, e.Info)
		if errors.Is(err, seal.ErrChanged) {
			j.changed = append(j.changed, "")
		}
		return head, err
	}
	if isAdmitted {
		j.backup.SetAside(e, j.failed[""])
	}

	patch, err := j.settleBackup()
	if err != nil {
		return seal.Head{}, err
	}
	j.original = patch.Original
	return j.writeFile(patch.Parts[""].Entry, patch.Parts[""].Open)
}

func (j *job) sealOwnFile(path string, info fs.FileInfo) (seal.Head, error) {
	j.original = names.OriginalFile(info)
	return j.writeFile(names.Entry{Size: info.Size()}, func() (io.ReadCloser, error) {
		f, err := osfile.Open(path)
		if err != nil {
			j.noteFailure("", err)
			return nil, err
		}
		return &reader{j, "", f, info}, nil
	})
}

// writeFile reads nothing if e has an ID, and only the head is wanted.
func (j *job) writeFile(e names.Entry, open func() (io.ReadCloser, error)) (seal.Head, error) {
	if j.w == io.Discard && !e.ID.IsZero() {
		return seal.Head{Kind: names.KindFile, ID: e.ID, Size: e.Size}, nil
	}
	in, err := open()
	if err != nil {
		return seal.Head{}, err
	}
	defer in.Close()

	if err := j.beginProgressAndCheckSpace(e.Size); err != nil {
		return seal.Head{}, err
	}
	return seal.WriteFile(j.w, e.Size, in)
}

// settleBackup returns an empty patch if the job is not for a pin.
func (j *job) settleBackup() (*backup.Patch, error) {
	if j.backup == nil {
		return &backup.Patch{}, nil
	}
	patch, err := j.backup.Settle(j.ctx)
	if err != nil {
		return nil, err
	}

	for _, p := range patch.Problems {
		j.problems.Add(p)
	}
	return patch, nil
}

// checkFile reports whether a file of a directory can be sealed as it is.
func (j *job) checkFile(root *os.Root, e disk.WalkEntry, check func(local string, isDir bool) error) bool {
	err := j.failed[e.Path]
	if err == nil {
		var f *os.File
		f, err = root.Open(e.Local)
		f.Close() // it may be nil
	}
	if err == nil {
		err = check(e.Local, false)
	}

	_, isOfDisk := errors.AsType[*fs.PathError](err)
	switch {
	case err == nil:
	case j.backup != nil && errors.Is(err, fs.ErrNotExist): // it was deleted a moment ago
	case j.backup != nil && (isOfDisk || errors.Is(err, report.ErrModified)):
		j.backup.SetAside(e, err)
	default:
		j.problems.Add(report.ProblemOf(e.Local, err))
	}
	return err == nil
}

func (j *job) sealDir(path string, info fs.FileInfo, chosen Selection) (seal.Head, error) {
	excluded, err := disk.ReadPatterns(chosen.Exclude)
	if err != nil {
		return seal.Head{}, err
	}
	root, err := os.OpenRoot(path)
	if err != nil {
		return seal.Head{}, err
	}
	defer root.Close()
	var total int64
	var entries []names.Entry
	attrs := []disk.Attrs{disk.DirAttrs(disk.AttrsRoot, info.Mode())}
	check := chosen.Check
	if check == nil {
		check = func(string, bool) error { return nil }
	}
	walked := map[names.Path]disk.WalkEntry{}
	w := &disk.Walker{Root: root, Hidden: chosen.Hidden, Exclude: excluded, Inherited: chosen.Rules.ForWalk(nil), Problem: j.reportProblem,
		Skip: func(local string, _ disk.Identity, dir bool) bool {
			return dir && node.IsHome(filepath.Join(path, filepath.FromSlash(local)))
		},
		Links: map[string]string{},
		Meant: func(local string) error { return check(local, true) },
		Visit: func(e disk.WalkEntry) error {
			if e.Dir {
				attrs = append(attrs, disk.DirAttrs(e.Path, e.Info.Mode()))
				if !e.Passing {
					entries = append(entries, names.Entry{Path: e.Path, Kind: names.KindDir})
				}
				return nil
			}
			if !j.checkFile(root, e, check) {
				return nil
			}
			attrs = append(attrs, disk.AttrsOf(e.Path, e.Info, disk.IdentityOf(e.Info)))
			entries = append(entries, names.Entry{Path: e.Path, Kind: names.KindFile, Size: e.Info.Size(), Executable: e.Info.Mode()&0o100 != 0})
			walked[e.Path] = e
			j.files++
			total += e.Info.Size()
			return nil
		}}
	if j.backup != nil {
		if err := j.backup.Attach(j.ctx, w); err != nil {
			return seal.Head{}, err
		}
	}
	if err := w.Walk(j.ctx); err != nil {
		return seal.Head{}, err
	}

	patch, err := j.settleBackup()
	if err != nil {
		return seal.Head{}, err
	}
	entries = patch.MergeEntries(entries)
	maps.Copy(w.Links, patch.Links)
	for _, part := range patch.Parts {
		total += part.Size
	}
	if err := j.beginProgressAndCheckSpace(total); err != nil {
		return seal.Head{}, err
	}

	links, _ := symlinks.Publish(withoutIDs(entries), w.Links) // most contents are not known yet, so only their sizes are compared
	encoded := encodeAttrs(append(patch.MergeAttrs(attrs), symlinks.FormatLines(links)...))
	j.original = names.Original{Attrs: content.Root(encoded), Hidden: chosen.Hidden, HasGaps: len(patch.Gaps) > 0}

	var current names.Path
	open := func(p names.Path) (io.ReadCloser, error) {
		current = p
		if part := patch.Parts[p]; part != nil {
			return j.openPart(part)
		}
		return j.openWalked(root, walked[p])
	}
	var head seal.Head
	if j.w == io.Discard {
		head, err = seal.HashDir(entries, open)
	} else {
		head, err = seal.WriteDir(j.w, entries, encoded, open)
	}
	if errors.Is(err, seal.ErrChanged) {
		j.noteChanged(root, walked, current)
	}
	return head, err
}

func withoutIDs(entries []names.Entry) []names.Entry {
	entries = slices.Clone(entries)
	for i := range entries {
		entries[i].ID = content.ID{}
	}
	return entries
}

func (j *job) openPart(part *backup.Part) (io.ReadCloser, error) {
	j.meter.Add(part.Size)
	return part.Open()
}

func (j *job) openWalked(root *os.Root, e disk.WalkEntry) (io.ReadCloser, error) {
	f, err := root.Open(e.Local)
	if errors.Is(err, fs.ErrNotExist) {
		err = seal.ErrChanged
	}
	if err != nil {
		j.noteFailure(e.Path, err)
		return nil, err
	}
	return &reader{j, e.Path, f, e.Info}, nil
}

// encodeAttrs sorts attrs by path, and encodes those that are valid, one line for each.
func encodeAttrs(attrs []disk.Attrs) (text []byte) {
	slices.SortFunc(attrs, func(a, b disk.Attrs) int { return cmp.Compare(a.Path, b.Path) })
	for _, a := range attrs {
		if a.Path != "" && a.Fits() {
			text = disk.AppendAttrs(text, a)
		}
	}
	return text
}

// reader reads a file, and returns ErrChanged at its end if the file was modified since info was read.
type reader struct {
	job  *job
	path names.Path
	file *os.File
	info fs.FileInfo
}

func (r *reader) Close() error { return r.file.Close() }

func (r *reader) Read(p []byte) (int, error) {
	if err := r.job.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := r.file.Read(p)
	r.job.meter.Add(int64(n))
	if errors.Is(err, io.EOF) {
		if now, statErr := r.file.Stat(); statErr != nil || hasChanged(r.info, now) {
			return n, seal.ErrChanged
		}
	} else if err != nil {
		r.job.noteFailure(r.path, err)
	}
	return n, err
}

func hasChanged(before, now fs.FileInfo) bool {
	return now.Size() != before.Size() || !now.ModTime().Equal(before.ModTime())
}
