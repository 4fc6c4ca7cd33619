package human

import (
	"testing"
	"time"
)

func TestParseMoment(t *testing.T) {
	now := time.Date(2026, 12, 27, 15, 30, 0, 0, time.FixedZone("", 3600)) // a Sunday
	for text, want := range map[string]string{
		"2h": "today 13:30:00", "1d ago": "yesterday 15:30:00", "9:05": "today 09:05:00", "Today": "today 00:00:00",
		"yesterday 18:00": "yesterday 18:00:00", "Monday 18:40": "2026-12-21 18:40:00", "sunday": "today 00:00:00",
		"sunday 4pm": "2026-12-20 16:00:00", "9am": "today 09:00:00", "yesterday 9:30 PM": "yesterday 21:30:00", "12am": "today 00:00:00",
		"yesterday noon": "yesterday 12:00:00",
		"2 hours ago":    "today 13:30:00", "10min": "today 15:20:00", "6m": "today 15:24:00", "6mo": "2026-06-30 15:30:00", "1y": "2025-12-27 15:30:00",
		"yesterday at 6 pm": "yesterday 18:00:00", "at noon": "today 12:00:00", "2026-12-27T09:00+02:00": "today 08:00:00",
		"Tue 2026-12-01 21:00": "2026-12-01 21:00:00", "Tuesday, 2026-12-01 21:00": "2026-12-01 21:00:00", "Wed 2026-12-01 21:00": "",
		"an hour ago": "today 14:30:00", "A day ago": "yesterday 15:30:00", "midnight": "today 00:00:00", "18:00 yesterday": "yesterday 18:00:00",
		"an": "", "a 2h": "",
		"yesterday at": "", "13pm": "", "9": "", "6M": "",
		"2026-12-01T09:15:02.250": "2026-12-01 09:15:02", "2026-12-27T10:00:00Z": "today 11:00:00",
		"": "", "0": "", "-2h": "", "25:00": "", "yesterday afternoon": "", "0001-01-01": "",
	} {
		got, ok := ParseMoment(text, now)
		if ok != (want != "") || (ok && MomentText(got, now) != want) {
			t.Errorf("ParseMoment(%q) = %v, %t; want %q", text, got, ok, want)
		}
		if again, _ := ParseMoment(want, now); ok && !again.Equal(got.Truncate(time.Second)) {
			t.Errorf("the printed time %q is read as %v, want %v", want, again, got)
		}
	}
}

func TestPeriodEndsWithItsLastUnit(t *testing.T) {
	now := time.Date(2026, 12, 27, 15, 30, 0, 0, time.FixedZone("", 3600)) // a Sunday
	for text, want := range map[string]string{
		"tuesday": "2026-12-22 23:59:59", "last Sunday": "2026-12-20 23:59:59", "2026-12-01": "2026-12-01 23:59:59",
		"last tuesday 3:00": "2026-12-22 03:00:59", "2026-12-01T03:00": "2026-12-01 03:00:59", "9:05:00": "today 09:05:00", "2h": "today 13:30:00",
	} {
		if _, last, ok := ParsePeriod(text, now); !ok || MomentText(last, now) != want {
			t.Errorf("%q ends at %v, %t; want %q", text, last, ok, want)
		}
	}
}
