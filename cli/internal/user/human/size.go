package human

import (
	"errors"
	"math"
	"regexp"
	"strconv"
	"strings"
	"sync"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/language"
	"github.com/p2pshare/p2pshare/share"
)

// Size returns a number of bytes with its unit, such as "1.2 GiB".
func Size(n int64) string { return control.SizeText(n) }

// SizeOrUnknown is like Size, but returns "?" for a negative number.
func SizeOrUnknown(n int64) string {
	if n < 0 {
		return "?"
	}
	return Size(n)
}

// ContentSize returns the size of a file or directory, such as "3.0 MiB" or "3.0 MiB in 12 files".
func ContentSize(kind share.Kind, bytes, files int64) string {
	if kind == share.KindDir {
		return Size(bytes) + " in " + Plural(int(files), "file")
	}
	return Size(bytes)
}

// StoreSize returns how much space the replicas of groups take, and their limit.
func StoreSize(k control.Kept) string {
	text := Size(k.Store)
	if k.StoreMax > 0 {
		text += " of " + Size(k.StoreMax)
	}
	if k.StoreProblem != "" {
		text += "; none of it counts: " + k.StoreProblem
	}
	return text
}

// CacheSize returns how much space the cache takes, and its limit.
func CacheSize(k control.Kept) string { return Size(k.Cache) + " of " + Size(k.CacheMax) }

// Rate returns a number of bytes per second, such as "2.0 MiB/s", or "-" for 0.
func Rate(rate int64) string {
	if rate == 0 {
		return "-"
	}
	return Size(rate) + "/s"
}

// BitRate returns a number of bytes per second as internet providers state it, such as "10 Mbit/s".
func BitRate(rate int64) string {
	return language.FormatSize(min(rate, math.MaxInt64/8)*8, 1000, "bit kbit Mbit Gbit Tbit Pbit Ebit") + "/s"
}

// Speed returns the rate of n bytes in this time, or "" if there are no bytes or the time is too short to measure.
func Speed(n int64, seconds float64) string {
	if seconds < 0.001 || n == 0 {
		return ""
	}
	return Size(int64(float64(n)/seconds)) + "/s"
}

// ExactRate returns a rate as a person would write it into config.toml, without rounding it.
func ExactRate(rate int64) string {
	for _, unit := range []string{"MB", "M", "kB", "K"} {
		if one, err := ParseSize("1" + unit); err == nil && rate > 0 && rate%one == 0 {
			return strconv.FormatInt(rate/one, 10) + unit
		}
	}
	return strconv.FormatInt(rate, 10)
}

// ParseSize parses a size of more than 0 bytes, such as 500M or 1.5TB.
func ParseSize(text string) (int64, error) {
	n, ok := ParseBytes(strings.TrimSpace(text))
	if !ok || n < 1 {
		return 0, errors.New("not a size like 500M, 20G or 1.5TB")
	}
	return int64(n), nil
}

// ParseRate parses a rate such as 10M, 1.5MB/s or 20 Mbit/s, and returns bytes per second. An empty text and 0 mean no limit.
func ParseRate(text string) (int64, error) {
	text = strings.TrimSpace(text)
	if text == "" {
		return 0, nil
	}
	size, isBits := cutRateUnit(text)
	n, ok := ParseBytes(size)
	if !ok {
		return 0, errors.New("not a rate in bytes a second, like 10M, 512K or 1.5MB, or in bits, like 20Mbit/s; 0 means no limit")
	}
	wasValidAsBytes := strings.HasSuffix(text, "b/s") && n >= float64(share.LimitMin)
	if isBits {
		n /= 8
	}
	switch {
	case n == 0 || int64(n) >= share.LimitMin:
		return int64(n), nil
	case wasValidAsBytes: // earlier versions have saved such a rate, and an error in config.toml would stop every command
		return share.LimitMin, nil
	}
	return 0, errors.New("less than 16K (132 kbit/s), which is the lowest rate")
}

// bitRateUnit matches the end of a rate in bits. In Mb/s only the case tells bits from bytes, so mb/s stays a rate in bytes.
var bitRateUnit = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(.*[\d. ])(?:([kKMGT])b/s|(?i:([kmgt]?)(?:bits?(?:/s)?|bps)))$`)
})

// cutRateUnit returns the amount per second in a rate, as a text for ParseBytes.
func cutRateUnit(text string) (size string, isBits bool) {
	if number, isBytes := strings.CutSuffix(text, "Bps"); isBytes {
		return number + "B", false
	}
	if m := bitRateUnit().FindStringSubmatch(text); m != nil {
		return m[1] + m[2] + m[3] + "B", true
	}
	return strings.TrimSuffix(text, "/s"), false
}

// byteUnits maps the accepted units, in capitals, to bytes. A bare K is 1,024 bytes, as in the program's
// output.
var byteUnits = map[string]float64{
	"": 1, "B": 1,
	"K": 1 << 10, "KIB": 1 << 10, "KB": 1e3,
	"M": 1 << 20, "MIB": 1 << 20, "MB": 1e6,
	"G": 1 << 30, "GIB": 1 << 30, "GB": 1e9,
	"T": 1 << 40, "TIB": 1 << 40, "TB": 1e12,
}

// ParseBytes parses a number of bytes, for example 500M or 1.5 TB.
func ParseBytes(text string) (n float64, ok bool) {
	digits := strings.TrimRight(text, "KMGTiBkmgtb")
	unit, ok := byteUnits[strings.ToUpper(text[len(digits):])]
	n, err := strconv.ParseFloat(strings.TrimSpace(digits), 64)
	n *= unit
	return n, ok && err == nil && n >= 0 && n <= math.MaxInt64/2
}
