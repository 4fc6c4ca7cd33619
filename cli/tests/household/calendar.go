package household

import (
	"slices"
	"time"
)

const day = 24 * time.Hour

// periods says of how many days, weeks and months the last version stays, and when the period of a UTC time begins.
var periods = []struct {
	count int
	begin func(time.Time) time.Time
}{
	{7, func(t time.Time) time.Time { return t.Truncate(day) }},
	{5, func(t time.Time) time.Time { return t.Truncate(7 * day) }}, // the zero time is a Monday
	{12, func(t time.Time) time.Time { return t.Truncate(day).AddDate(0, 0, 1-t.Day()) }},
}

// isOnCalendar reports whether a row is the last one of its device in one of the latest periods in which that device has pinned.
func isOnCalendar(r versionRow, all []versionRow) bool {
	for _, p := range periods {
		var later []time.Time // the periods of the later rows
		for _, other := range all {
			begin := p.begin(other.Date.UTC())
			if other.By == r.By && other.Date.After(r.Date) && !slices.ContainsFunc(later, begin.Equal) {
				later = append(later, begin)
			}
		}

		isLastOfPeriod := !slices.ContainsFunc(later, p.begin(r.Date.UTC()).Equal)
		if isLastOfPeriod && len(later) < p.count {
			return true
		}
	}
	return false
}
