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
	"os"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/shares/add"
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
	info, err := os.Stat(path)
	if err != nil {
		return seal.Head{}, nil, err
	}
	name, err := names.ParseName(filepath.Base(path))
	if err != nil {
		return seal.Head{}, nil, err
	}
	j := &job{ctx: ctx, w: w, meter: report.NewMeter(progress, report.PhaseHashing)}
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
	f, err := osfile.Open(path)
	if err != nil {
		return seal.Head{}, err
	}
	in := &reader{j, f, info}
	defer in.Close()
	if err := j.beginProgressAndCheckSpace(info.Size()); err != nil {
		return seal.Head{}, err
	}
	j.original = names.OriginalFile(info)
	j.files++
	return seal.WriteFile(j.w, info.Size(), in)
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
			f, err := root.Open(e.Local)
			if err == nil {
				f.Close()
				err = check(e.Local, false)
			}
			if err != nil {
				j.problems.Add(report.ProblemOf(e.Local, err))
				return nil
			}
			attrs = append(attrs, disk.AttrsOf(e.Path, e.Info, disk.IdentityOf(e.Info)))
			entries = append(entries, names.Entry{Path: e.Path, Kind: names.KindFile, Size: e.Info.Size(), Executable: e.Info.Mode()&0o100 != 0})
			walked[e.Path] = e
			j.files++
			total += e.Info.Size()
			return nil
		}}
	if err := w.Walk(j.ctx); err != nil {
		return seal.Head{}, err
	}
	if err := j.beginProgressAndCheckSpace(total); err != nil {
		return seal.Head{}, err
	}
	links, _ := symlinks.Publish(entries, w.Links) // the contents are not known yet, so only their sizes are compared
	encoded := encodeAttrs(append(attrs, symlinks.FormatLines(links)...))
	j.original = names.Original{Attrs: content.Root(encoded), Hidden: chosen.Hidden}
	var current string
	head, err := seal.WriteDir(j.w, entries, encoded, func(p names.Path) (io.ReadCloser, error) {
		current = walked[p].Local
		f, err := root.Open(current)
		if errors.Is(err, fs.ErrNotExist) {
			err = seal.ErrChanged
		}
		if err != nil {
			return nil, err
		}
		return &reader{j, f, walked[p].Info}, nil
	})
	if errors.Is(err, seal.ErrChanged) {
		err = &changedError{err, current}
	}
	return head, err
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
		if now, statErr := r.file.Stat(); statErr != nil || now.Size() != r.info.Size() || !now.ModTime().Equal(r.info.ModTime()) {
			return n, seal.ErrChanged
		}
	}
	return n, err
}
