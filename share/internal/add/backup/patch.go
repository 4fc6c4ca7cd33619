package backup

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/store/gaps"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Patch has what a version gets in place of the entries that were set aside. It is valid until its Reading is closed.
type Patch struct {
	Parts    map[names.Path]*Part // a single file has the empty path
	Links    map[string]string    // see disk.Walker.Links
	Gaps     []report.PinGap
	Problems []report.Problem
	Original names.Original // only for a single file

	attrs map[names.Path]disk.Attrs
}

// Part is a private copy, or an entry of an earlier version.
type Part struct {
	names.Entry        // a private copy has no ID yet
	Copy        string // path of the private copy; empty: the part is carried over
	Open        func() (io.ReadCloser, error)
}

// IsEmpty reports whether the version is whole without the patch.
func (p *Patch) IsEmpty() bool { return len(p.Parts)+len(p.Gaps) == 0 }

// Settle must be called once, after the walk. For a single file, the patch is empty or has one part, or there is an error.
func (r *Reading) Settle(ctx context.Context) (*Patch, error) {
	p := &Patch{Parts: map[names.Path]*Part{}, Links: map[string]string{}, Gaps: r.lasting, attrs: map[names.Path]disk.Attrs{}}
	r.options.HasOpenDatabase = len(r.databases) > 0
	for _, e := range r.databases {
		if err := r.copyDatabase(ctx, p, e); err != nil {
			r.SetAside(e, err)
		}
	}

	found := r.carryOver(ctx, p)
	for _, h := range r.holes {
		if err := r.settleHole(ctx, p, h, found[h.Path]); err != nil {
			return nil, cmp.Or(ctx.Err(), err)
		}
	}

	if err := ctx.Err(); err != nil {
		return nil, err
	}
	r.saveDisks()
	return p, nil
}

// settleHole records the gap of h, and makes a marked copy of a busy file that no version has.
func (r *Reading) settleHole(ctx context.Context, p *Patch, h *hole, found finds) error {
	if h.busy != nil && !slices.Contains(r.options.Busy, h.Path) {
		r.options.Busy = append(r.options.Busy, h.Path)
	}

	problem := report.ProblemOf(h.Local, h.Why)
	switch {
	case found.isCarried:
		problem.Gap = report.GapCarried
	case r.disks.hasMovedIn(h, found):
		return nil
	case h.busy != nil:
		err := r.copyBusyFile(ctx, p, *h.busy)
		if errors.Is(err, fs.ErrNotExist) && h.Path != "" {
			return nil // it was deleted meanwhile
		}
		if err != nil {
			h.Why = err
			problem = report.ProblemOf(h.Local, err)
		} else {
			problem.Gap = report.GapChanged
			p.Original.HasGaps = true
		}
	}

	if h.Path == "" && problem.Gap == "" {
		return h.Why
	}
	p.Problems = append(p.Problems, problem)
	p.Gaps = append(p.Gaps, report.PinGap{Path: h.Path, Kind: cmp.Or(problem.Gap, report.GapMissing), IsFile: r.isFile(h), From: found.from})
	if found.isCarried {
		p.Gaps = append(p.Gaps, found.gaps...)
	}
	return nil
}

// isFile is false if the kind of the hole is unknown.
func (r *Reading) isFile(h *hole) bool {
	if r.root == nil {
		return false
	}
	info, err := r.root.Stat(h.Local)
	return err == nil && info.Mode().IsRegular()
}

// MergeEntries returns the listing of the version. entries are those that the walk has visited.
func (p *Patch) MergeEntries(entries []names.Entry) []names.Entry {
	filled := map[names.Path]bool{}
	for _, part := range p.Parts {
		for dir := parentOf(part.Path); dir != "" && !filled[dir]; dir = parentOf(dir) {
			filled[dir] = true
		}
	}
	entries = slices.DeleteFunc(entries, func(e names.Entry) bool { return filled[e.Path] }) // a listing has only empty directories

	for _, part := range p.Parts {
		entries = append(entries, part.Entry)
	}
	slices.SortFunc(entries, func(a, b names.Entry) int { return cmp.Compare(a.Path, b.Path) })
	return entries
}

// MergeAttrs returns the sorted attributes of the version, with its gaps. lines are those of the walk.
func (p *Patch) MergeAttrs(lines []disk.Attrs) []disk.Attrs {
	lines = slices.DeleteFunc(lines, func(a disk.Attrs) bool { return p.attrs[a.Path].Path != "" })
	lines = slices.AppendSeq(lines, maps.Values(p.attrs))
	lines = append(lines, gaps.FormatLines(p.Gaps)...)

	slices.SortFunc(lines, func(a, b disk.Attrs) int { return cmp.Compare(a.Path, b.Path) })
	return lines
}

// parentOf returns "" for an entry at the top.
func parentOf(p names.Path) names.Path {
	if dir := path.Dir(string(p)); dir != "." {
		return names.Path(dir)
	}
	return ""
}
