// Package gaps writes the gaps of a pinned folder as lines of its attributes, and reads them back. Package backup finds the gaps.
//
// Such a line has a path that no listing can contain, so that earlier releases pass it on and ignore it:
//
//	{"path":".gaps.p2p-part/carried/books/ledger.db","mtime":41,"mode":256}
package gaps

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// The paths of all such lines sort from FirstLine up to, but not including, AfterLines.
const (
	FirstLine  = linesDir + "/"
	AfterLines = linesDir + "0"

	linesDir = names.Path(disk.PartialPrefix + "gaps" + disk.PartialSuffix)

	fileMode = 0o400 // marks the gap of a file; a line without a mode may be that of a folder
)

// FormatLines returns the sorted lines of the gaps. If a path is too long for its line, a folder above it has the gap.
func FormatLines(list []report.PinGap) (lines []disk.Attrs) {
	for _, g := range list {
		text := path.Join(string(FirstLine), string(g.Kind), string(g.Path))
		p, err := names.ParsePath(text)
		for err != nil {
			text = path.Dir(text)
			p, err = names.ParsePath(text)
			g.IsFile = false
		}

		line := disk.Attrs{Path: p, Mtime: int64(g.From)}
		if g.IsFile {
			line.Mode = fileMode
		}
		lines = append(lines, line)
	}

	slices.SortFunc(lines, func(a, b disk.Attrs) int {
		return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.Mode, b.Mode), cmp.Compare(a.Mtime, b.Mtime))
	})
	return slices.CompactFunc(lines, func(a, b disk.Attrs) bool { return a.Path == b.Path })
}

// ParseLine returns the gap of a line. ok is false if the line describes something else. A kind of a later release counts as missing.
func ParseLine(line disk.Attrs) (g report.PinGap, ok bool) {
	text, ok := strings.CutPrefix(string(line.Path), string(FirstLine))
	kind, at, _ := strings.Cut(text, "/")

	g = report.PinGap{Path: names.Path(at), Kind: report.GapKind(kind), IsFile: line.Mode != 0, From: uint64(line.Mtime)}
	if g.Kind != report.GapCarried && g.Kind != report.GapChanged {
		g.Kind = report.GapMissing
	}
	return g, ok
}
