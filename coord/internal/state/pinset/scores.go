package pinset

import (
	"slices"

	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share/content"
)

// Scores returns the members of the plan in the order in which they are considered for one content, each with the time at which its
// clock rings (see clocks). It returns nil if the content is not pinned.
func (p *Plan) Scores(id content.ID) (scores []report.Score) {
	x, pinned := p.state.findPin(id)
	if !pinned {
		return nil
	}
	at, _ := p.findEntryIndex(x)
	o := p.newOrder(x, at)
	for o.clocks != nil && o.scheduleNextLevel() {
		l := o.clocks.levels[o.level-1]
		unit := max(1, slices.Min(o.clocks.periods[l.first:l.end]))
		slices.SortFunc(o.rings, compareRingTimes)
		for _, r := range o.rings {
			// ringTime.at is measured in 64 periods.
			scores = append(scores, report.Score{Peer: p.planned[r.member].Peer, Thousandths: mulDivCapped(r.at, 64*1000, unit), Level: o.level - 1})
		}
		o.rings = o.rings[:0]
	}
	return scores
}
