package config

import (
	"strings"
	"testing"
)

func TestQuantitiesAreDescribedAsUnderstood(t *testing.T) {
	for _, c := range []struct{ key, text, want string }{
		{"max_up", "10Mb/s", "1.2 MiB/s, or 10 Mbit/s"},
		{"max_up", "10MB/s", "9.5 MiB/s, or 80 Mbit/s"},
		{"max_down", "16K", "16 KiB/s, or 131 kbit/s"},
		{"max_down", "0", "no limit"},
		{"max_repair", "0", "no limit"},
		{"relay", "0", "no files are carried"},
		{"relay_daily", "0", "no limit"},
		{"scrub", "2 Days", "every 2 days"},
		{"cache_max", "0", "the default, 2.0 GiB"},
		{"keep_old", "6m", "old versions are deleted after 6 minutes"},
		{"keep_old", "Forever", "old versions never expire"},
		{"keep_old", "0", "old versions never expire"},
		{"keep_old", "0d", "old versions never expire"},
		{"capacity", "500", "500 bytes"},
		{"capacity", "0", "the default, half of the free space"},
		{"accept_left", "2GB", "1.9 GiB"},
		{"timeout", "500ms", "commands give up after 500ms"},
		{"timeout", "0", "commands never give up"},
		{"alias", "10M", ""},
	} {
		s, err := parseAlone(findSetting(c.key), []string{c.text})
		if err != nil {
			t.Errorf("%s = %q: %v", c.key, c.text, err)
		} else if got := s.describeAsUnderstood(c.key); got != c.want {
			t.Errorf("%s = %q is described as %q, want %q", c.key, c.text, got, c.want)
		}
	}
}

func TestEachSizeRateAndSpanIsAQuantity(t *testing.T) {
	for _, row := range settingTable {
		for _, placeholder := range []string{"`SIZE`", "`RATE`", "`SPAN`"} {
			if _, isListed := findQuantity(row.key); strings.Contains(row.usage, placeholder) && !isListed {
				t.Errorf("quantities lacks %s", row.key)
			}
		}
	}
}
