package reader

import (
	"context"

	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// ReadGaps returns the gaps of a version of a pin, which may be sealed. Of the attributes, it downloads little more than their lines.
// It asks no peer if the version has no gaps. The gap of a pinned file has the name of that file.
func (op *Opener) ReadGaps(ctx context.Context, e report.Indexed) ([]report.PinGap, error) {
	switch {
	case !e.Original.HasGaps:
		return nil, nil
	case e.Kind != names.KindDir:
		return []report.PinGap{{Path: names.Path(e.Name), Kind: report.GapChanged}}, nil
	}

	m := ResolvedFromIndex(e).WithDates(report.Dates{List: e.Original.Attrs})
	m.origin.Scope = &report.Scope{Unlisted: true}
	attrs, closer, err := op.openListOfTimes(ctx, m)
	if err != nil {
		return nil, err
	}
	defer closer.Close()

	return listing.ReadGaps(attrs)
}
