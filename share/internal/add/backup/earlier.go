package backup

import (
	"context"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/lookup/reader"
	"github.com/p2pshare/p2pshare/share/internal/store/gaps"
	"github.com/p2pshare/p2pshare/share/internal/store/symlinks"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// A hole gets what the newest version has at its path. An older version counts only for the paths that the newer ones name as
// missing, so that a deleted file never comes back. It also counts if it was offline when a newer one carried over still older files.

// finds says what the earlier versions have for one hole.
type finds struct {
	isKnown   bool            // a version has answered for it
	isCarried bool            // the patch has something of it
	from      uint64          // see report.PinGap.From
	gaps      []report.PinGap // those inside it that the new version inherits
}

// carrying is the search of one reading through the earlier versions.
type carrying struct {
	*Reading
	patch  *Patch
	wanted map[names.Path]*hole // the paths that are still sought, with the holes that they are in
	found  map[names.Path]finds // by the paths of the holes

	allowedDirs map[names.Path]bool // results of Reading.check
}

// carryOver adds the earlier versions of the holes to p.
func (r *Reading) carryOver(ctx context.Context, p *Patch) map[names.Path]finds {
	c := &carrying{Reading: r, patch: p, wanted: map[names.Path]*hole{}, found: map[names.Path]finds{}, allowedDirs: map[names.Path]bool{}}
	for _, h := range r.holes {
		c.wanted[h.Path] = h
	}
	if len(c.wanted) == 0 || r.options.Earlier == nil {
		return nil
	}

	var versions []*earlierVersion
	for _, e := range r.options.Earlier(ctx) {
		versions = append(versions, &earlierVersion{Indexed: e})
	}

	for i, e := range versions {
		isSingleFile := c.wanted[""] != nil
		if len(c.wanted) == 0 || isSingleFile != (e.Kind == names.KindFile) {
			break
		}
		if c.open(ctx, e) != nil {
			continue // its members have just gone offline
		}

		if isSingleFile {
			c.takeFile(e)
		} else if part, err := c.readPart(e.Version); err == nil {
			c.takePart(e, c.dropOutdated(ctx, part, e, versions[i+1:]))
		}
	}

	for path, h := range c.wanted {
		c.inherit(h, report.PinGap{Path: path, Kind: report.GapMissing})
	}
	return c.found
}

// earlierVersion is opened when it is first needed.
type earlierVersion struct {
	report.Indexed
	*reader.Version
	gaps []report.PinGap
	err  error
}

func (c *carrying) open(ctx context.Context, e *earlierVersion) error {
	if e.Version != nil || e.err != nil {
		return e.err
	}
	e.Version, e.err = c.backups.Open(ctx, e.Indexed)
	if e.err != nil {
		return e.err
	}
	c.versions = append(c.versions, e.Version)

	if e.Kind == names.KindDir && e.Original.HasGaps {
		e.gaps, e.err = readGaps(e.Version)
	}
	return e.err
}

func readGaps(v *reader.Version) (list []report.PinGap, _ error) {
	for line, err := range v.Attrs() {
		if err != nil || line.Path >= gaps.AfterLines {
			return list, err
		}
		if gap, ok := gaps.ParseLine(line); ok {
			list = append(list, gap)
		}
	}
	return list, nil
}

// lastReadAt returns the log index of the version that has read what e has at p, or 0 if e lacks p because it could not be read.
func (e *earlierVersion) lastReadAt(p names.Path) uint64 {
	index := e.LogIndex
	for _, gap := range e.gaps {
		if gap.Kind != report.GapChanged && strings.HasPrefix(string(p)+"/", string(gap.Path)+"/") {
			index = min(index, gap.From)
		}
	}
	return index
}

// dropOutdated returns part as if its version e lacked the files of which one of the older versions has a later state.
func (c *carrying) dropOutdated(ctx context.Context, part versionPart, e *earlierVersion, older []*earlierVersion) versionPart {
	for _, gap := range e.gaps {
		hasLater := func(o *earlierVersion) bool {
			return o.LogIndex > gap.From && o.Kind == names.KindDir && c.open(ctx, o) == nil && o.lastReadAt(gap.Path) > gap.From
		}
		if gap.Kind == report.GapCarried && c.isWanted(gap) && slices.ContainsFunc(older, hasLater) {
			part.entries = slices.DeleteFunc(part.entries, func(f reader.VersionEntry) bool { return gap.Concerns(f.Path) })
			part.links = slices.DeleteFunc(part.links, func(l symlinks.Link) bool { return gap.Concerns(names.Path(l.Path)) })
			gap = report.PinGap{Path: gap.Path, Kind: report.GapMissing}
		}
		part.gaps = append(part.gaps, gap)
	}
	return part
}

func (c *carrying) isWanted(gap report.PinGap) bool {
	for p := range c.wanted {
		if gap.Concerns(p) {
			return true
		}
	}
	return false
}

func (c *carrying) takeFile(e *earlierVersion) {
	c.addPart(e, c.wanted[""], reader.VersionEntry{Entry: names.Entry{Kind: names.KindFile, ID: e.ID, Size: e.Size}})
	c.patch.Original = e.Original
	clear(c.wanted)
}

// versionPart is what one version has at the wanted paths.
type versionPart struct {
	entries []reader.VersionEntry
	attrs   []disk.Attrs
	links   []symlinks.Link
	gaps    []report.PinGap // all
}

func (c *carrying) readPart(v *reader.Version) (part versionPart, _ error) {
	for e, err := range v.Entries() {
		if err != nil {
			return part, err
		}
		if c.findHole(e.Path) != nil {
			part.entries = append(part.entries, e)
		}
	}

	for line, err := range v.Attrs() {
		if err != nil {
			return part, err
		}
		if link, ok := symlinks.ParseLine(line); ok {
			part.links = append(part.links, link)
		} else if c.findHole(line.Path) != nil {
			part.attrs = append(part.attrs, line)
		}
	}
	return part, nil
}

// takePart adds part to the patch, and then wants only what its version lacks.
func (c *carrying) takePart(v *earlierVersion, part versionPart) {
	taken := map[names.Path]bool{} // with the directories above
	for _, e := range part.entries {
		h := c.findHole(e.Path)
		if c.isAllowed(h, e.Entry) && !c.disks.isInTheWay(e.Entry) {
			c.addPart(v, h, e)
			for p := e.Path; p != "" && !taken[p]; p = parentOf(p) {
				taken[p] = true
			}
		}
	}

	for _, line := range part.attrs {
		if taken[line.Path] {
			c.patch.attrs[line.Path] = line
		}
	}
	for _, link := range part.links {
		at := names.Entry{Path: names.Path(link.Path), Kind: names.KindDir}
		if h := c.findHole(at.Path); h != nil && c.isAllowed(h, at) && !c.disks.isInTheWay(at) {
			c.patch.Links[link.Path] = link.Target
		}
	}

	for _, h := range c.wanted {
		f := c.found[h.Path]
		f.isKnown = true
		c.found[h.Path] = f
	}
	c.wanted = c.followGaps(part.gaps, taken)
}

// followGaps returns the wanted paths that a version with these gaps lacks. Its marks stay with the files that were taken.
func (c *carrying) followGaps(list []report.PinGap, taken map[names.Path]bool) map[names.Path]*hole {
	still := map[names.Path]*hole{}
	missing := map[names.Path]bool{}
	for _, gap := range list {
		h := c.findHole(gap.Path)
		switch {
		case gap.Kind != report.GapMissing && h != nil && taken[gap.Path]:
			c.inherit(h, gap)
		case gap.Kind == report.GapMissing:
			missing[gap.Path] = true
			if h != nil && c.isAllowed(h, names.Entry{Path: gap.Path, Kind: names.KindFile}) {
				still[gap.Path] = h
			}
		}
	}

	for path, h := range c.wanted {
		for dir := parentOf(path); dir != ""; dir = parentOf(dir) {
			if missing[dir] && !taken[path] {
				still[path] = h
			}
		}
	}
	maps.DeleteFunc(still, func(path names.Path, _ *hole) bool { return c.disks.present[path] == names.KindFile })
	return still
}

// findHole returns the innermost hole that wants p, or nil.
func (c *carrying) findHole(p names.Path) *hole {
	for ; p != ""; p = parentOf(p) {
		if h := c.wanted[p]; h != nil {
			return h
		}
	}
	return nil
}

// isAllowed reports whether no rule leaves out an entry of a hole now.
func (c *carrying) isAllowed(h *hole, e names.Entry) bool {
	if h.LeavesOut(e) || c.check(string(e.Path)) != nil {
		return false
	}

	for dir := parentOf(e.Path); len(dir) >= len(h.Path) && dir != ""; dir = parentOf(dir) {
		isAllowed, isKnown := c.allowedDirs[dir]
		if !isKnown {
			isAllowed = c.check(string(dir)) == nil
			c.allowedDirs[dir] = isAllowed
		}
		if !isAllowed {
			return false
		}
	}
	return true
}

func (c *carrying) addPart(v *earlierVersion, h *hole, e reader.VersionEntry) {
	if c.patch.Parts[e.Path] != nil {
		return
	}
	c.patch.Parts[e.Path] = &Part{Entry: e.Entry, Open: func() (io.ReadCloser, error) { return v.OpenFile(e) }}

	f := c.found[h.Path]
	if !f.isCarried {
		f.isCarried = true
		f.from = v.lastReadAt(h.Path)
	}
	c.found[h.Path] = f
}

func (c *carrying) inherit(h *hole, gap report.PinGap) {
	f := c.found[h.Path]
	f.gaps = append(f.gaps, gap)
	c.found[h.Path] = f
}
