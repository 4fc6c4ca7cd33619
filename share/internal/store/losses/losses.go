// Package losses decides when so many files of a folder have vanished that its user must be asked, and which files the question
// holds back. Packages follow and synced both use it. It has only plain values, and knows no disk and no clock.
//
// Before each change of a folder, the caller passes the files that would be lost to [Guard.Weigh]. If the result is an accident,
// the caller calls [Guard.Ask], and leaves these files as they are while [Guard.Holds] reports them. Only an answer, or the
// return of a file, takes the file out of the question. New files and the passing of time do not.
//
// The question protects a collection, not a folder that files pass through. collection.go tells them apart.
package losses

import (
	"maps"
	"time"

	"github.com/p2pshare/p2pshare/share/names"
)

// Doubts are changes that may be accidents, such as deleted or emptied files. The value is true if the change counts as the loss
// of a file. The others, such as directories, only wait with these.
type Doubts = map[names.Path]bool

// Count returns the number of changes that count as the loss of a file.
func Count(doubts Doubts) (lost int64) {
	for _, counts := range doubts {
		if counts {
			lost++
		}
	}
	return lost
}

// Guard is what a folder remembers about its losses. A caller may store its fields, and make it from them again.
type Guard struct {
	MostFor  time.Duration // how long Most is remembered, because files may vanish in several steps
	BurstFor time.Duration // how long after AskedAt further losses belong to the same accident

	Most    int64 // the largest number of files since MostAt, without those in Asked
	MostAt  time.Time
	Asked   Doubts    // the files that wait for an answer
	AskedAt time.Time // when Asked has last grown
	Settled Tally
}

// Loss is the size of a change.
type Loss struct {
	Lost int64 // without the files that wait for an answer already
	Left int64 // the files that the change leaves
	Most int64 // see Guard.Most

	AskedJustNow bool
}

// IsOfMost reports whether more than half of the files are gone.
func (l Loss) IsOfMost() bool { return l.Lost > 0 && 2*l.Left < l.Most }

// IsOfFew reports whether too few files are gone for a question, even with those of earlier steps.
func (l Loss) IsOfFew() bool { return l.Lost+l.CountEarlier() < FilesMin }

// Continues reports whether the loss that the user is asked about goes on. A single file is no sign of that.
func (l Loss) Continues() bool { return l.AskedJustNow && l.Lost > 1 }

// CountEarlier returns the number of files that were lost in earlier steps, without a question.
func (l Loss) CountEarlier() int64 { return max(0, l.Most-l.Left-l.Lost) }

// Weigh measures a change. doubts must have each file of the question that is still missing, because the others count as
// returned. before is the number of files before the change, with all doubts, and after the number if the change were made.
func (g *Guard) Weigh(doubts Doubts, before, after int64, now time.Time) Loss {
	maps.DeleteFunc(g.Asked, func(p names.Path, _ bool) bool {
		_, isMissing := doubts[p]
		return !isMissing
	})
	held := Count(g.Asked)
	if held == 0 {
		clear(g.Asked)
	}
	if present := before - held; present >= g.Most || g.IsMostOutdated(now) {
		g.Most = present
		g.MostAt = now
	}
	return Loss{Lost: Count(doubts) - held, Left: after, Most: g.Most, AskedJustNow: held > 0 && isWithin(g.AskedAt, now, g.BurstFor)}
}

// IsMostOutdated reports whether the next call of Weigh forgets the earlier steps.
func (g *Guard) IsMostOutdated(now time.Time) bool { return !isWithin(g.MostAt, now, g.MostFor) }

// isWithin is false if the clock was set back, so that no span lasts for ever.
func isWithin(since, now time.Time, span time.Duration) bool {
	age := now.Sub(since)
	return 0 <= age && age < span
}

// Ask holds back the doubts of the last call of Weigh, and keeps the map. Later losses are compared with the files that are left.
func (g *Guard) Ask(doubts Doubts, left int64, now time.Time) {
	g.Asked = doubts
	g.AskedAt = now
	g.Most = left
	g.Settled = Tally{}
}

// IsAsking reports whether any file waits for an answer.
func (g *Guard) IsAsking() bool { return len(g.Asked) > 0 }

// Holds reports whether a file waits for an answer.
func (g *Guard) Holds(p names.Path) bool {
	_, asked := g.Asked[p]
	return asked
}

// NoteAnswer ends the question. The caller leaves its files out of later doubts.
func (g *Guard) NoteAnswer() { clear(g.Asked) }

// NoteDeparture records that a file has left the folder without being lost.
func (g *Guard) NoteDeparture() { g.Most-- }

// NoteRename keeps a file in the question when it gets another path.
func (g *Guard) NoteRename(from, to names.Path) {
	if counts, asked := g.Asked[from]; asked {
		g.Asked[to] = counts
		delete(g.Asked, from)
	}
}
