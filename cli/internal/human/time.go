package human

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// Span returns a duration, such as "51 ms", "2.1 s" or "1 h 23 min".
func Span(seconds float64) string {
	if seconds < 0.9995 {
		return fmt.Sprintf("%.0f ms", seconds*1000)
	}
	if seconds < 9.95 && seconds != math.Trunc(seconds) {
		return fmt.Sprintf("%.1f s", seconds)
	}
	d := time.Duration(math.Round(seconds)) * time.Second
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%d s", int(d.Seconds()))
	case d < time.Hour:
		return fmt.Sprintf("%d min %02d s", int(d.Minutes()), int(d.Seconds())%60)
	}
	return fmt.Sprintf("%d h %02d min", int(d.Hours()), int(d.Minutes())%60)
}

// LocalTime converts a time in the format of RFC 3339 to the user's time zone. It returns other text unchanged.
func LocalTime(text string) string {
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return text
	}
	return t.Local().Format(time.DateTime)
}

// ErrBadSpan is the error of ParseSpan.
var ErrBadSpan = errors.New("not a duration like 90s, 12h, 30d or 2w")

// ParseSpan parses a duration like time.ParseDuration, optionally with weeks and days in front, for example
// 1w2d12h. A day has 24 hours.
func ParseSpan(text string) (time.Duration, error) {
	rest := strings.TrimSpace(text)
	var total time.Duration
	for _, unit := range []struct {
		letter byte
		length time.Duration
	}{{'w', 7 * 24 * time.Hour}, {'d', 24 * time.Hour}} {
		i := strings.IndexByte(rest, unit.letter)
		if i < 0 {
			continue
		}
		n, err := strconv.ParseFloat(rest[:i], 64)
		if err != nil || !(n >= 0) || n > float64(math.MaxInt64/2-total)/float64(unit.length) {
			return 0, ErrBadSpan
		}
		total += time.Duration(n * float64(unit.length))
		rest = rest[i+1:]
	}
	if rest == "" && total > 0 {
		return total, nil
	}
	d, err := time.ParseDuration(rest)
	if err != nil || d < 0 || d > math.MaxInt64-total {
		return 0, ErrBadSpan
	}
	return total + d, nil
}
