package synced

import (
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/losses"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/names"
)

// This file decides since when a file has been in the folder; see losses.Arrival.

// dateArrivals sets the arrivals of the files that a scan has read. It follows findSuccessors.
func (s *scan) dateArrivals() {
	leaving := losses.Arrivals{}
	now := time.Now()
	for _, g := range s.gone {
		leaving[g.was.ID] = g.was.Arrived
		if g.next != nil {
			leaving[g.next.now.ID] = g.was.Arrived
		}
	}
	for _, e := range s.found {
		switch was := s.state.Here.Get(e.path); {
		case !index.IsFile(e.now.ID):
		case index.IsFile(was.ID):
			e.now.Arrived = was.Arrived
		default:
			e.now.Arrived = leaving.DateNewPath(e.now.ID, now)
		}
	}
}

// rememberArrivals is called before an update removes files, which may only be moving.
func (u *update) rememberArrivals(gone []names.Path) {
	u.arrivals = losses.Arrivals{}
	for _, p := range gone {
		was := u.state.Here.Get(p)
		u.arrivals[was.ID] = was.Arrived
	}
}

// findArrival returns the arrival of a file that an update has saved at p, and has not recorded yet.
func (u *update) findArrival(p names.Path, id content.ID) losses.Arrival {
	if was := u.state.Here.Get(p); index.IsFile(was.ID) {
		return was.Arrived
	}
	return u.arrivals.DateNewPath(id, time.Now())
}
