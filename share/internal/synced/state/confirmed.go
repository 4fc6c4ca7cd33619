package state

import (
	"maps"

	"github.com/p2pshare/p2pshare/share/internal/synced/index"
)

// StampDifference stores a set of stamps that is a part of Record.Confirmed. The devices of a folder have nearly the same stamps, so
// the record stays small also with many devices. A nil difference stands for a set that is unknown.
type StampDifference struct {
	Lower index.Known `json:"lower,omitempty"` // the runs in which the set ends earlier; 0: it has nothing of that run
}

// NewStampDifference returns how part differs from all. It returns nil if part is nil.
func NewStampDifference(all, part index.Known) *StampDifference {
	if part == nil {
		return nil
	}
	lower := index.Known{}
	for _, stamp := range all.Beyond(part) {
		lower[stamp.Run] = part[stamp.Run]
	}
	return &StampDifference{Lower: lower}
}

// ApplyTo returns the set that d stands for, or nil if d is nil.
func (d *StampDifference) ApplyTo(all index.Known) index.Known {
	if d == nil {
		return nil
	}
	part := index.Known{}
	maps.Copy(part, all)
	maps.Copy(part, d.Lower)
	return part.Intersect(all)
}
