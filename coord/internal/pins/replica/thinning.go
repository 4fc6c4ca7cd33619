package replica

import (
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
)

// Besides the newest version of a name, a member keeps the first one, and the last one of each of some days, weeks and months.
// Only periods with a complete version count. So no version goes because time passes, a clock jumps, or a nightly job has stopped.
// Days are those of UTC, so that all members keep the same versions.
const (
	daysKept   = 7
	weeksKept  = 5
	monthsKept = 12
)

// fate is what happens to an earlier version of a name. A greater value keeps it longer.
type fate int

const (
	ended        fate = iota // it goes a day after it was replaced or unpinned
	kept                     // the calendar keeps it, or it is the first one
	lastComplete             // nothing deletes it until the current version is safe
)

// storedVersion is a version of which this member has a replica.
type storedVersion struct {
	pinset.Binding
	isSolid   bool // the replica is intact, and does not consist of the user's own files
	isHearsay bool // see label
	isFirst   bool // see first.go
	isDeleted bool // a person has named it; see deletions.go
}

// nameStatus is what the group's state says about a name.
type nameStatus struct {
	current pinset.Binding // zero if the name is not pinned
	isSafe  bool           // the current version has enough replicas to stand in for the earlier ones
	removal uint64         // log index at which the history of the name has last ended; 0: never
}

// judgeVersions returns the fate of each earlier version of a name. They must be sorted newest first.
// Each device's versions are thinned by its own, so that one person's nightly job does not push out another person's folder.
// Hearsay pushes out only other hearsay, so that a stolen member can't delete versions by inventing newer ones.
func judgeVersions(name nameStatus, earlier []storedVersion) []fate {
	certain := slices.Clone(earlier)
	for i, v := range certain {
		certain[i].isSolid = v.isSolid && !v.isHearsay
	}

	fates := thinVersions(name, earlier)
	for i, f := range thinVersions(name, certain) {
		if !earlier[i].isHearsay {
			fates[i] = f
		}
	}
	return fates
}

func thinVersions(name nameStatus, earlier []storedVersion) []fate {
	fates := make([]fate, len(earlier))
	if name.current.ID.IsZero() {
		return fates
	}

	calendars := map[pinset.Peer]*calendar{}
	calendarOf := func(device pinset.Peer) *calendar {
		if calendars[device] == nil {
			calendars[device] = &calendar{days: map[period]bool{}, weeks: map[period]bool{}, months: map[period]bool{}}
		}
		return calendars[device]
	}
	hasNewer := name.isSafe
	if hasNewer {
		calendarOf(name.current.By).enter(name.current.At)
	}

	for i, v := range earlier {
		c := calendarOf(v.By)
		switch {
		case v.isSolid && !hasNewer:
			fates[i] = lastComplete
			hasNewer = true
		case v.isDeleted || v.Index < name.removal:
		case v.isFirst || c.hasPlaceFor(v.At):
			fates[i] = kept
		}
		if v.isSolid && !v.isDeleted {
			c.enter(v.At)
		}
	}
	return fates
}

// calendar has the days, weeks and months in which a newer version was pinned.
type calendar struct{ days, weeks, months map[period]bool }

// period is a day, a week or a month of a year.
type period struct{ year, number int }

func findPeriods(unixMilli int64) (day, week, month period) {
	at := time.UnixMilli(unixMilli).UTC()
	day = period{at.Year(), at.YearDay()}
	week.year, week.number = at.ISOWeek()
	return day, week, period{at.Year(), int(at.Month())}
}

func (c *calendar) hasPlaceFor(unixMilli int64) bool {
	day, week, month := findPeriods(unixMilli)
	isLastOfDay := !c.days[day] && len(c.days) <= daysKept
	isLastOfWeek := !c.weeks[week] && len(c.weeks) <= weeksKept
	isLastOfMonth := !c.months[month] && len(c.months) <= monthsKept
	return isLastOfDay || isLastOfWeek || isLastOfMonth
}

func (c *calendar) enter(unixMilli int64) {
	day, week, month := findPeriods(unixMilli)
	c.days[day] = true
	c.weeks[week] = true
	c.months[month] = true
}
