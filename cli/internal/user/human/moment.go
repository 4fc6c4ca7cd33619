package human

import (
	"strings"
	"time"
)

// ExactTime is a layout that ParseMoment reads, and that needs no quotes in a shell.
const ExactTime = "2006-01-02T15:04:05.000"

// MomentText returns a time as ParseMoment reads it.
func MomentText(t, now time.Time) string {
	day, clock, _ := strings.Cut(t.In(now.Location()).Format(time.DateTime), " ")
	switch day {
	case now.Format(time.DateOnly):
		day = "today"
	case now.AddDate(0, 0, -1).Format(time.DateOnly):
		day = "yesterday"
	}
	return day + " " + clock
}

// PastText says how a typed time was understood.
func PastText(t, now time.Time) string {
	return t.In(now.Location()).Format("Monday, "+time.DateTime) + ", " + SpanInWords(now.Sub(t).Truncate(time.Second)) + " ago"
}

// ParseMoment reads a time such as "2h", "2 hours ago", "9am", "14:02", "yesterday 18:00", "last monday" or "2026-12-20 09:15".
// A day alone means its beginning, and a weekday the last such day on which that time has passed.
func ParseMoment(text string, now time.Time) (_ time.Time, ok bool) {
	first, _, ok := ParsePeriod(text, now)
	return first, ok
}

// ParsePeriod is like ParseMoment, but also returns the last instant of the day, minute or second that the text names.
func ParsePeriod(text string, now time.Time) (first, last time.Time, ok bool) {
	text = moveDayFirst(trimWeekday(strings.TrimSpace(text)))
	if span, err := ParseSpan(replaceArticle(trimAgo(text))); err == nil {
		return now.Add(-span), now.Add(-span), span > 0
	}
	for _, layout := range []string{"2006-01-02T15:04", "2006-01-02T15:04:05", "2006-01-02T15:04Z07:00", time.RFC3339} {
		if t, err := time.ParseInLocation(layout, text, now.Location()); err == nil {
			return t, findEnd(t, layout), t.Year() > 1 // the zero time would mean that no time was given
		}
	}
	word, clock, _ := strings.Cut(strings.ToLower(text), " ")
	if day, err := time.ParseInLocation(time.DateOnly, word, now.Location()); err == nil && day.Year() > 1 {
		return setClock(day, clock)
	}
	daysBackMin := 0
	switch word {
	case "":
		return first, last, false
	case "today":
		return setClock(now, clock)
	case "yesterday":
		return setClock(now.AddDate(0, 0, -1), clock)
	case "last":
		word, clock, _ = strings.Cut(clock, " ")
		daysBackMin = 1
	}
	for back := daysBackMin; back <= 7; back++ {
		day := now.AddDate(0, 0, -back)
		if first, last, ok := setClock(day, clock); ok && strings.EqualFold(word, day.Weekday().String()) && !first.After(now) {
			return first, last, true
		}
	}
	return setClock(now, strings.ToLower(text))
}

// findEnd returns the last instant of a time that was read with this layout.
func findEnd(t time.Time, layout string) time.Time {
	switch {
	case t.Nanosecond() != 0:
		return t
	case layout == "":
		return t.AddDate(0, 0, 1).Add(-time.Millisecond)
	case strings.Contains(layout, ":05"):
		return t.Add(time.Second - time.Millisecond)
	}
	return t.Add(time.Minute - time.Millisecond)
}

// trimWeekday removes the weekday that screens print before a date, as in "Tue 2026-12-22 21:00". A wrong weekday stays.
func trimWeekday(text string) string {
	word, rest, _ := strings.Cut(text, " ")
	date, _, _ := strings.Cut(rest, " ")
	day, err := time.Parse(time.DateOnly, date)
	if err == nil && (word == day.Format("Mon") || word == day.Format("Monday,")) {
		return rest
	}
	return text
}

// trimAgo removes the word "ago" in any case. The rest keeps its case, because 6M is no span.
func trimAgo(text string) string {
	if i := strings.LastIndexByte(text, ' '); i >= 0 && strings.EqualFold(text[i:], " ago") {
		return text[:i]
	}
	return text
}

// replaceArticle turns "an hour" into "1 hour".
func replaceArticle(text string) string {
	word, unit, _ := strings.Cut(text, " ")
	if strings.EqualFold(word, "a") || strings.EqualFold(word, "an") {
		return "1 " + unit
	}
	return text
}

// moveDayFirst turns "18:00 yesterday" into "yesterday 18:00".
func moveDayFirst(text string) string {
	for _, day := range []string{"today", "yesterday"} {
		if clock, ok := strings.CutSuffix(strings.ToLower(text), " "+day); ok {
			return day + " " + clock
		}
	}
	return text
}

// setClock returns the time of day that a text in lower case names, on the given day.
func setClock(day time.Time, text string) (first, last time.Time, ok bool) {
	text = strings.TrimPrefix(text, "at ")
	text = strings.Replace(text, "noon", "12pm", 1)
	text = strings.Replace(text, "midnight", "12am", 1)
	for _, layout := range []string{"", "15:04", time.TimeOnly, "3pm", "3 pm", "3:04pm", "3:04 pm"} {
		if t, err := time.Parse(layout, strings.TrimSpace(text)); err == nil {
			first = time.Date(day.Year(), day.Month(), day.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), day.Location())
			return first, findEnd(first, layout), true
		}
	}
	return first, last, false
}
