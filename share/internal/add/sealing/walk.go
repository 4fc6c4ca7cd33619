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
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/symlinks"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
)

// job is what the sealing of an offer and of a pin have in common.
type job struct {
	ctx      context.Context
	meter    *report.Meter
	problems report.Problems
}

func newJob(ctx context.Context, progress func(report.Progress)) *job {
	return &job{ctx: ctx, meter: report.NewMeter(progress, report.PhaseHashing)}
}

type readFunc func(fs.FileInfo) (seal.Head, error)

// describePath calls the function for the kind of path, and gives its result the name.
func (j *job) describePath(path string, readFile, readDir readFunc) (head seal.Head, _ error) {
	info, err := disk.Stat(path)
	if err != nil {
		return head, err
	}
	name, err := names.ParseName(filepath.Base(path))
	if err != nil {
		return head, err
	}

	switch {
	case info.IsDir():
		head, err = readDir(info)
	case info.Mode().IsRegular():
		head, err = readFile(info)
	default:
		err = fmt.Errorf("it is %s: %w", disk.DescribeMode(info.Mode()), report.ErrNotShareable)
	}
	j.meter.Flush()

	if errors.Is(err, seal.ErrChanged) {
		err = fmt.Errorf("%w: %w", err, report.ErrModified)
	}
	head.Name = name
	return head, err
}

// reportProblem records an entry that is left out. A link to a parent directory is in no listing, but the attributes have it.
func (j *job) reportProblem(p report.Problem) {
	if p.Why != disk.Circle {
		j.problems.Add(p)
	}
}

// dirWalk collects the lines of a directory, without the IDs of its files.
type dirWalk struct {
	*disk.Walker
	entries []names.Entry
	attrs   []disk.Attrs
}

// newDirWalk returns a walk that has the files for which accept returns true.
func (j *job) newDirWalk(root *os.Root, info fs.FileInfo, chosen Selection, accept func(disk.WalkEntry) bool) (*dirWalk, error) {
	excluded, err := disk.ReadPatterns(chosen.Exclude)
	if err != nil {
		return nil, err
	}

	w := &dirWalk{attrs: []disk.Attrs{disk.DirAttrs(disk.AttrsRoot, info.Mode())}}
	w.Walker = &disk.Walker{
		Root:      root,
		Hidden:    chosen.Hidden,
		Exclude:   excluded,
		Inherited: chosen.Rules.ForWalk(nil),
		Problem:   j.reportProblem,
		Links:     map[string]string{},
		Skip: func(local string, _ disk.Identity, dir bool) bool {
			return dir && node.IsHome(filepath.Join(root.Name(), filepath.FromSlash(local)))
		},
		Meant: func(local string) error {
			if chosen.Check == nil {
				return nil
			}
			return chosen.Check(local, true)
		},
		Visit: func(e disk.WalkEntry) error {
			if e.Dir || accept(e) {
				w.add(e)
			}
			return nil
		},
	}
	return w, nil
}

func (w *dirWalk) add(e disk.WalkEntry) {
	if !e.Dir {
		w.attrs = append(w.attrs, disk.AttrsOf(e.Path, e.Info, disk.IdentityOf(e.Info)))
		w.entries = append(w.entries, names.Entry{Path: e.Path, Kind: names.KindFile, Size: e.Info.Size(), Executable: disk.IsExecutableFile(e.Info)})
		return
	}

	w.attrs = append(w.attrs, disk.DirAttrs(e.Path, e.Info.Mode()))
	if !e.Passing {
		w.entries = append(w.entries, names.Entry{Path: e.Path, Kind: names.KindDir})
	}
}

// dropFiles removes the lines of files that could not be read after all.
func (w *dirWalk) dropFiles(isUnread func(names.Path) bool) {
	dropped := map[names.Path]bool{}
	w.entries = slices.DeleteFunc(w.entries, func(e names.Entry) bool {
		if e.Kind == names.KindFile && isUnread(e.Path) {
			dropped[e.Path] = true
		}
		return dropped[e.Path]
	})
	w.attrs = slices.DeleteFunc(w.attrs, func(a disk.Attrs) bool { return dropped[a.Path] })
}

// completeAttrs adds the lines of symbolic links, and returns the valid lines, sorted.
func completeAttrs(attrs []disk.Attrs, entries []names.Entry, targets map[string]string) []disk.Attrs {
	if len(targets) > 0 {
		links, _ := symlinks.Publish(withoutIDs(entries), targets) // most contents are not known yet, so only their sizes are compared
		attrs = append(attrs, symlinks.FormatLines(links)...)
	}

	attrs = slices.DeleteFunc(attrs, func(a disk.Attrs) bool { return a.Path == "" || !a.Fits() })
	slices.SortFunc(attrs, func(a, b disk.Attrs) int { return cmp.Compare(a.Path, b.Path) })
	return attrs
}

func withoutIDs(entries []names.Entry) []names.Entry {
	entries = slices.Clone(entries)
	for i := range entries {
		entries[i].ID = content.ID{}
	}
	return entries
}

func encodeAttrs(attrs []disk.Attrs) (text []byte) {
	for _, a := range attrs {
		text = disk.AppendAttrs(text, a)
	}
	return text
}

// meteredReader reports its progress, and ends with the job.
type meteredReader struct {
	job *job
	r   io.Reader
}

func (m meteredReader) Read(p []byte) (int, error) {
	if err := m.job.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := m.r.Read(p)
	m.job.meter.Add(int64(n))
	return n, err
}
