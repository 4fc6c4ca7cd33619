package share

import (
	"context"

	"github.com/p2pshare/p2pshare/share/report"
)

// Gaps names the files that a version of a pin does not have as they were. This type is an alias; see package share/report.
type Gaps = report.Gaps

var (
	// ErrGaps is returned by Get together with a Got if a version of a pin lacks some of the requested files, because they could not be
	// read when it was pinned. Got.Gaps names them. It matches ErrPartial.
	ErrGaps = report.ErrGaps
	// ErrInGap is returned by Get if the version lacks everything that was requested, for the same reason. Nothing is saved.
	ErrInGap = report.ErrInGap
)

// FetchGaps returns the gaps of the version e of a pin, or nil if it has none. If no device sends their list, they are Unknown.
func (l *Library) FetchGaps(ctx context.Context, e Indexed) *Gaps {
	list, err := runUntilClose(ctx, l, func(ctx context.Context) ([]report.PinGap, error) { return l.opener.ReadGaps(ctx, e) })
	if err != nil {
		return &Gaps{Unknown: true}
	}
	return report.SortGaps(list)
}
