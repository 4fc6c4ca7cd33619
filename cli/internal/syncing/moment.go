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

// pastText says how a typed time was understood.
func pastText(t, now time.Time) string {
	return t.In(now.Location()).Format("Monday, "+time.DateTime) + ", " + human.SpanInWords(now.Sub(t).Truncate(time.Second)) + " ago"
}

// parseMoment reads a time such as "2h", "2 hours ago", "9am", "14:02", "yesterday 18:00", "monday" or "2026-12-20 09:15".
// A day alone means its beginning, and a weekday the last such day on which that time has passed.
func parseMoment(text string, now time.Time) (_ time.Time, ok bool) {
	text = strings.TrimSpace(text)
	if span, err := human.ParseSpan(trimAgo(text)); err == nil {
		return now.Add(-span), span > 0
	}
	for _, layout := range []string{"2006-01-02T15:04", "2006-01-02T15:04:05", "2006-01-02T15:04Z07:00", time.RFC3339} {
		if t, err := time.ParseInLocation(layout, text, now.Location()); err == nil {
			return t, t.Year() > 1 // the zero time would mean the last step
		}
	}
	word, clock, _ := strings.Cut(strings.ToLower(text), " ")
	if day, err := time.ParseInLocation(time.DateOnly, word, now.Location()); err == nil && day.Year() > 1 {
		return setClock(day, clock)
	}
	switch word {
	case "":
		return time.Time{}, false
	case "today":
		return setClock(now, clock)
	case "yesterday":
		return setClock(now.AddDate(0, 0, -1), clock)
	}
	for back := range 8 {
		day := now.AddDate(0, 0, -back)
		if t, ok := setClock(day, clock); ok && strings.EqualFold(word, day.Weekday().String()) && !t.After(now) {
			return t, true
		}
	}
	return setClock(now, strings.ToLower(text))
}

// trimAgo removes the word "ago" in any case. The rest keeps its case, because 6M is no span.
func trimAgo(text string) string {
	if i := strings.LastIndexByte(text, ' '); i >= 0 && strings.EqualFold(text[i:], " ago") {
		return text[:i]
	}
	return text
}

// setClock returns the time of day that a text in lower case names, on the given day.
func setClock(day time.Time, text string) (_ time.Time, ok bool) {
	text = strings.TrimPrefix(text, "at ")
	text = strings.Replace(text, "noon", "12pm", 1)
	for _, layout := range []string{"", "15:04", time.TimeOnly, "3pm", "3 pm", "3:04pm", "3:04 pm"} {
		if t, err := time.Parse(layout, strings.TrimSpace(text)); err == nil {
			return time.Date(day.Year(), day.Month(), day.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), day.Location()), true
		}
	}
	return time.Time{}, false
}
