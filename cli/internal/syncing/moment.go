package syncing

import (
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/human"
)

// exactTime is a layout that parseMoment reads, and that needs no quotes in a shell.
const exactTime = "2006-01-02T15:04:05.000"

// momentText returns a time as parseMoment reads it.
func momentText(t, now time.Time) string {
	day, clock, _ := strings.Cut(t.In(now.Location()).Format(time.DateTime), " ")
	switch day {
	case now.Format(time.DateOnly):
		day = "today"
	case now.AddDate(0, 0, -1).Format(time.DateOnly):
		day = "yesterday"
	}
	return day + " " + clock
}

// parseMoment reads a time such as "2h", "14:02", "yesterday 18:00", "monday" or "2026-12-20 09:15". A day alone means its beginning.
func parseMoment(text string, now time.Time) (_ time.Time, ok bool) {
	text = strings.TrimSpace(text)
	if span, err := human.ParseSpan(strings.TrimSuffix(text, " ago")); err == nil {
		return now.Add(-span), span > 0
	}
	word, clock, _ := strings.Cut(strings.ToLower(text), " ")
	for back := range 8 {
		day := now.AddDate(0, 0, -back)
		if word == "today" || word == "yesterday" && back == 1 || word == strings.ToLower(day.Weekday().String()) && back > 0 {
			text = strings.TrimSpace(day.Format(time.DateOnly) + " " + clock)
			break
		}
	}
	for _, whole := range []string{text, now.Format(time.DateOnly) + " " + text} {
		for _, layout := range []string{time.DateOnly, "2006-01-02 15:04", time.DateTime, "2006-01-02T15:04", "2006-01-02T15:04:05", time.RFC3339} {
			if t, err := time.ParseInLocation(layout, whole, now.Location()); err == nil {
				return t, t.Year() > 1 // the zero time would mean the last step
			}
		}
	}
	return time.Time{}, false
}
