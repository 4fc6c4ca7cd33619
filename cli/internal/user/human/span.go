package human

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// ErrBadSpan is the error of ParseSpan.
var ErrBadSpan = errors.New("not a duration like 90s, 12h, 30d or 2w")

const oneDay = 24 * time.Hour

// spanUnits has the units that ParseSpan knows beyond those of time.ParseDuration. Each may end in "s".
var spanUnits = []struct {
	names  string
	length time.Duration
}{
	{"y yr year", 365 * oneDay}, {"mo month", 30 * oneDay}, {"w week", 7 * oneDay}, {"d day", oneDay},
	{"hr hour", time.Hour}, {"min minute", time.Minute}, {"sec second", time.Second},
}

// ParseSpan parses a duration like time.ParseDuration, but also with longer units and with words, as in 1w2d12h, 6mo or "2 hours".
// A day has 24 hours, a month 30 days, and a year 365. Units may have any case, except for M, which could be minutes or months.
func ParseSpan(text string) (total time.Duration, err error) {
	const digits = "0123456789."
	rest := strings.TrimPrefix(strings.TrimSpace(text), "+")
	for first := true; first || rest != ""; first = false {
		number := rest[:len(rest)-len(strings.TrimLeft(rest, digits))]
		unit := rest[len(number):]
		unit = unit[:strings.IndexAny(unit+"0", digits)]
		rest = rest[len(number)+len(unit):]
		part, err := parseSpanPart(number, strings.TrimSpace(unit))
		if err != nil || part < 0 || part > math.MaxInt64-total {
			return 0, ErrBadSpan
		}
		total += part
	}
	return total, nil
}

func parseSpanPart(number, unit string) (time.Duration, error) {
	if unit == "M" {
		return 0, ErrBadSpan
	}
	unit = strings.ToLower(unit)
	for _, known := range spanUnits {
		if !slices.Contains(strings.Fields(known.names), strings.TrimSuffix(unit, "s")) {
			continue
		}
		n, err := strconv.ParseFloat(number, 64)
		if err != nil || n > math.MaxInt64/2/float64(known.length) {
			return 0, ErrBadSpan
		}
		return time.Duration(n * float64(known.length)), nil
	}
	return time.ParseDuration(number + unit)
}

// SpanInWords returns the two largest parts of a duration, such as "6 minutes" or "1 day 12 hours".
func SpanInWords(d time.Duration) string {
	if 0 < d && d < time.Second {
		return d.String()
	}
	counts := []time.Duration{d / oneDay, d % oneDay / time.Hour, d % time.Hour / time.Minute, d % time.Minute / time.Second}
	words := []string{"day", "hour", "minute", "second"}
	for len(counts) > 1 && counts[0] == 0 {
		counts, words = counts[1:], words[1:]
	}
	text := Plural(int(counts[0]), words[0])
	if len(counts) > 1 && counts[1] > 0 {
		text += " " + Plural(int(counts[1]), words[1])
	}
	return text
}
