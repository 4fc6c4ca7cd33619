package human

import (
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

func TestSpan(t *testing.T) {
	for seconds, want := range map[float64]string{
		0: "0 ms", 0.051: "51 ms", 1: "1 s", 2.14: "2.1 s", 9.96: "10 s", 59.7: "1 min 00 s", 61: "1 min 01 s", 3600: "1 h 00 min", 5000: "1 h 23 min",
	} {
		if got := Span(seconds); got != want {
			t.Errorf("Span(%v) = %q, want %q", seconds, got, want)
		}
	}
}

func TestParseSpan(t *testing.T) {
	const day = 24 * time.Hour
	for _, c := range []struct {
		text string
		want time.Duration
		bad  bool
	}{
		{"90s", 90 * time.Second, false},
		{"30d", 30 * day, false},
		{"2w", 14 * day, false},
		{"1w2d12h", 9*day + 12*time.Hour, false},
		{"1.5d", 36 * time.Hour, false},
		{"0", 0, false},
		{"2 Days", 2 * day, false},
		{"1Y", 365 * day, false},
		{"1H30MIN", 90 * time.Minute, false},
		{"6M", 0, true},
		{"0s", 0, false},
		{"", 0, true},
		{"d", 0, true},
		{"-1d", 0, true},
		{"-5s", 0, true},
		{"1d2w", 15 * 24 * time.Hour, false},
		{"1d-1h", 0, true},
		{"99999999d", 0, true},
		{"NaNd", 0, true},
		{"Infd", 0, true},
		{"3 days", 72 * time.Hour, false},
		{"1y6mo", 545 * 24 * time.Hour, false},
		{"1 hour 10min", 70 * time.Minute, false},
		{"6ms", 6 * time.Millisecond, false},
	} {
		got, err := ParseSpan(c.text)
		if (err != nil) != c.bad || (err == nil && got != c.want) {
			t.Errorf("ParseSpan(%q) = %v, %v, want %v, error %v", c.text, got, err, c.want, c.bad)
		}
	}
}

// Times must be shown in the user's local time, regardless of the time zone in the API and on the disk.
func TestTimesAreLocal(t *testing.T) {
	zone := time.Local
	defer func() { time.Local = zone }()
	time.Local = time.FixedZone("far", 5*3600)
	at := time.Date(2026, 1, 2, 20, 30, 0, 0, time.UTC)
	for what, got := range map[string]string{
		"a candidate's first sight": CandidateTable([]share.Candidate{{Name: "a", FirstSeen: at}}),
		"a backup":                  LocalTime(at.Format(time.RFC3339)),
	} {
		if !strings.Contains(got, "2026-01-03 01:30:00") {
			t.Errorf("%s: %q", what, got)
		}
	}
}
