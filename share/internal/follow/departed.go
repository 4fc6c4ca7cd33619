package follow

import (
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
)

// A file that the publisher has removed may be the last intact version of a new one, or may have changed here.

// watchForDamagedCopies compares each file that is saved from now on with the removed ones, including those that wait for an answer.
// The record of an original says that it must be kept, because a later update may be the one that sets it aside.
func (u *Update) watchForDamagedCopies(removed []*placing.Source) {
	u.departures = placing.Departures{}
	for _, s := range removed {
		if s.At == s.Path && !u.ids[s.ID] {
			u.departures.Add(s)
		}
	}
	u.Saved = func(t *placing.Target, outboard *content.Outboard, origin catalog.Origin) {
		for _, s := range u.KeepOriginalsOf(t, u.departures) {
			w := *u.written[s.Path]
			w.Origin = max(w.Origin, catalog.PerhapsUsers)
			if u.Leaving[s.Path] != nil { // as Run has recorded it
				w.Next = s.ID
			}
			u.batch.put = append(u.batch.put, w)
		}
		u.recordSaved(t, outboard, origin)
	}
}

// leftover is a file that the publisher has removed, and that the update leaves alone, because it is the user's or is missing.
type leftover struct {
	record       *catalog.FollowedFile
	mayBeDamaged bool // it has other bytes, but its size and time
}

// settleLeftovers deletes the records of the leftovers, except those that the state of the directory still needs. It returns the number
// of leftovers that belong to the open question, whose ID may be empty.
func (u *Update) settleLeftovers(question string) (asked int64) {
	for _, l := range u.leftovers {
		w := *l.record
		switch {
		case question != "" && w.Asked == question:
			asked++
		case l.mayBeDamaged:
			w.Orphaned = true
			w.Asked = ""
			if w != *l.record {
				u.batch.put = append(u.batch.put, w)
			}
		default:
			u.batch.gone = append(u.batch.gone, w.Path)
		}
	}
	return asked
}
