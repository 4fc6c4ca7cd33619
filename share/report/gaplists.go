package report

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/p2pshare/p2pshare/share/names"
)

// Gaps names the gaps of a version of a pin by their kinds. A name is the path of a file or folder inside the pinned folder, or the
// name of a pinned file. The name "." stands for entries at the top whose own names can't be stored.
type Gaps struct {
	Missing FileList `json:"missing,omitzero"` // files and folders that could not be read, and that the version lacks in whole or in part
	Carried FileList `json:"carried,omitzero"` // files and folders that could not be read, and that are as an earlier version had them
	Changed FileList `json:"changed,omitzero"` // files that changed while they were read, and may be damaged

	Unknown bool `json:"unknown,omitempty"` // true: the version has gaps, but no reachable device has sent their list
}

// SortGaps returns the gaps of a list by their kinds, or nil if it is empty.
func SortGaps(list []PinGap) *Gaps {
	if len(list) == 0 {
		return nil
	}

	sorted := new(Gaps)
	for _, g := range list {
		name := cmp.Or(string(g.Path), ".")
		switch g.Kind {
		case GapCarried:
			sorted.Carried.Add(name)
		case GapChanged:
			sorted.Changed.Add(name)
		default:
			sorted.Missing.Add(name)
		}
	}
	return sorted
}

// MayLackFiles reports whether a file is missing, or the gaps are unknown. g may be nil.
func (g *Gaps) MayLackFiles() bool { return g != nil && (g.Missing.Count > 0 || g.Unknown) }

// Shorten returns a copy for a row of a list, with at most 20 names of each kind. g may be nil.
func (g *Gaps) Shorten() *Gaps {
	if g == nil {
		return nil
	}

	short := *g
	for _, l := range []*FileList{&short.Missing, &short.Carried, &short.Changed} {
		l.Names = slices.Clone(l.Names[:min(len(l.Names), fileListAlways)])
	}
	return &short
}

// ErrGaps means that a version of a pin was saved, but lacks requested files. Got.Gaps names them. It matches ErrPartial.
var ErrGaps = fmt.Errorf("%w: some files could not be read when this version was pinned", ErrPartial)

// ErrInGap means that nothing was saved, because all that was requested is in a gap of the version (*InGapError).
var ErrInGap = errors.New("could not be read when this version was pinned")

// InGapError is ErrInGap with the paths in the pinned folder.
type InGapError struct {
	Path names.Path // the requested file or folder; empty: patterns have selected the files
	Gap  names.Path // the first missing file or folder that concerns the request
}

func (e *InGapError) Error() string {
	gap := fmt.Sprintf("%q %v", names.Escape(cmp.Or(string(e.Gap), ".")), ErrInGap)
	switch e.Path {
	case "":
		return "no file in it matches the patterns, and " + gap
	case e.Gap:
		return gap + ", so the version lacks it"
	}
	return fmt.Sprintf("%s, and the version lacks %q", gap, names.Escape(string(e.Path)))
}

func (e *InGapError) Unwrap() error { return ErrInGap }
