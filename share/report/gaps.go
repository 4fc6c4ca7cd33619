package report

import (
	"strings"

	"github.com/p2pshare/p2pshare/share/names"
)

// GapKind says how a version of a pin differs from the folder that it was made of.
type GapKind string

const (
	GapCarried GapKind = "carried" // it could not be read, so the version has it as an earlier version had it
	GapChanged GapKind = "changed" // it changed while it was read, so it may be damaged
	GapMissing GapKind = "missing" // it could not be read, and the version lacks it
)

// PinGap is a file or folder that a version of a pin does not have as it was. A path may have gaps of several kinds.
type PinGap struct {
	Path names.Path `json:"path"` // inside the pinned folder; empty: the pinned file, or a part of the folder whose name can't be stored
	Kind GapKind    `json:"kind"` // carried: it is from an earlier version; changed: it may be damaged; missing: the version lacks it

	IsFile bool `json:"is_file,omitempty"` // false: it may be a folder
	// For a carried gap: log index of the version that was made when the files could last be read.
	From uint64 `json:"-"`
}

// Concerns reports whether the gap is at, inside or above a path of the pinned folder. The empty path is the whole folder.
func (g PinGap) Concerns(p names.Path) bool {
	return isAtOrInside(g.Path, p) || isAtOrInside(p, g.Path)
}

func isAtOrInside(p, dir names.Path) bool {
	return dir == "" || strings.HasPrefix(string(p)+"/", string(dir)+"/")
}
