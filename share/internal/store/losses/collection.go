package losses

import (
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
)

// A working folder is one in which the user has accepted a loss. There a loss of most files is only an accident if it also takes
// most of the settled files. It must take both, because a job that deletes files after a month takes all settled ones each day.

const (
	// FilesMin is the smallest number of files whose loss raises the question.
	FilesMin = 5
	// settledAfter is how long a file must have been in a folder to be settled.
	settledAfter = 30 * 24 * time.Hour
)

// Arrival is when a file came into a folder on this device, in Unix seconds. Edits and moves keep it. It is 0 in the records of
// earlier releases, whose files count as settled.
type Arrival int64

// IsSettled is also true for a time far ahead, so that a wrong clock does not end the protection of a file.
func (a Arrival) IsSettled(now time.Time) bool {
	return now.Sub(time.Unix(int64(a), 0)).Abs() >= settledAfter
}

// Arrivals has the arrivals of the files that leave their paths, by their contents.
type Arrivals map[content.ID]Arrival

// DateNewPath returns the arrival of a file at a path that had none.
func (a Arrivals) DateNewPath(id content.ID, now time.Time) Arrival {
	if arrival, isMoved := a[id]; isMoved {
		return arrival
	}
	return Arrival(now.Unix())
}

// Tally counts the settled files that a working folder has lost lately without a question.
type Tally struct {
	Lost  int64     `json:"lost"`
	Since time.Time `json:"since"`
}

// NoteSettledLoss records that a settled file is gone without a question.
func (g *Guard) NoteSettledLoss(now time.Time) {
	if g.countSettledLosses(now) == 0 {
		g.Settled = Tally{Since: now}
	}
	g.Settled.Lost++
}

func (g *Guard) countSettledLosses(now time.Time) int64 {
	if !isWithin(g.Settled.Since, now, g.MostFor) {
		return 0
	}
	return g.Settled.Lost
}

// TakesMostSettled reports whether a change, with the steps before it, takes more than half of the settled files, and at least
// FilesMin. settled has those that it takes. countLeft counts the others, and is only called if that matters.
func (g *Guard) TakesMostSettled(settled Doubts, countLeft func() int64, now time.Time) bool {
	var lost int64
	for p := range settled {
		if !g.Holds(p) {
			lost++
		}
	}
	gone := lost + g.countSettledLosses(now)
	return lost > 0 && gone >= FilesMin && gone > countLeft()
}

// SelectSettled returns the doubts that count as the loss of a settled file.
func SelectSettled(doubts Doubts, findArrival func(names.Path) Arrival, now time.Time) Doubts {
	settled := Doubts{}
	for p, counts := range doubts {
		if counts && findArrival(p).IsSettled(now) {
			settled[p] = true
		}
	}
	return settled
}

// EndUnlessHoldsAny ends the question of a working folder if it holds none of the settled files that are missing.
func (g *Guard) EndUnlessHoldsAny(settled Doubts) {
	for p := range settled {
		if g.Holds(p) {
			return
		}
	}
	clear(g.Asked)
}
