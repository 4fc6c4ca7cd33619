package groups

import (
	"net/http"
	"testing"
	"time"
)

func TestClockAheadOfWhoAsks(t *testing.T) {
	now := time.Date(2026, 12, 18, 12, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		date string
		want time.Duration
	}{
		{"", 0},
		{"yesterday", 0},
		{now.Add(-30 * time.Second).Format(http.TimeFormat), 0},
		{now.AddDate(-1, 0, 0).Format(http.TimeFormat), 365 * 24 * time.Hour},
		{now.Add(time.Hour).Format(http.TimeFormat), -time.Hour},
	} {
		r := &http.Request{Header: http.Header{"Date": {c.date}}}
		if got := clockOffsetFromClient(r, now); got != c.want {
			t.Errorf("clockOffsetFromClient of Date %q = %v, want %v", c.date, got, c.want)
		}
	}
}
