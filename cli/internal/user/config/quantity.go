package config

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
)

// quantity is a setting whose value is a size, a rate or a span.
type quantity struct {
	key      string
	describe func(*Settings) string // returns the parsed value in words
}

// quantities lists all such settings. Each says what its 0 means, unless parseValues refuses 0.
var quantities = []quantity{
	{"relay", func(s *Settings) string { return describeRate(s.Relay.Rate, "no files are carried") }},
	{"relay_daily", func(s *Settings) string { return describeSize(s.Relay.Daily, "no limit") }},
	{"max_up", func(s *Settings) string { return describeRate(s.MaxUp, "no limit") }},
	{"max_down", func(s *Settings) string { return describeRate(s.MaxDown, "no limit") }},
	{"max_repair", func(s *Settings) string { return describeRate(s.MaxRepair, "no limit") }},
	{"scrub", func(s *Settings) string { return "every " + human.SpanInWords(s.Scrub) }},
	{"cache_max", func(s *Settings) string {
		return describeSize(s.CacheMax, "the default, "+human.Size(share.CacheMaxDefault))
	}},
	{"keep_old", describeKeepOld},
	{"capacity", func(s *Settings) string { return describeSize(s.Capacity, "the default, "+defaults["capacity"]) }},
	{"accept_left", func(s *Settings) string { return describeSize(s.AcceptLeft, "none") }},
	{"timeout", describeTimeout},
}

// zeroMeansDefault lists the settings for which earlier versions have documented that 0 is the default.
var zeroMeansDefault = []string{"cache_max", "capacity"}

func findQuantity(key string) (quantity, bool) {
	i := slices.IndexFunc(quantities, func(q quantity) bool { return q.key == key })
	if i < 0 {
		return quantity{}, false
	}
	return quantities[i], true
}

// describeAsUnderstood returns the parsed value of a size, a rate or a span that the user has set, and otherwise "".
func (s *Settings) describeAsUnderstood(key string) string {
	q, isQuantity := findQuantity(key)
	if !isQuantity || !s.IsSet(key) {
		return ""
	}
	return q.describe(s)
}

// noteZeroAsDefault tells the user about each 0 that means the default, if the command has a flag for that setting.
func (s *Settings) noteZeroAsDefault(con *console.Console, cmd *cobra.Command) {
	for _, key := range zeroMeansDefault {
		v := s.Values[key]
		concernsCommand := cmd.Flags().Lookup(findSetting(key).flagName()) != nil
		if v.Text() == "0" && concernsCommand {
			con.PrintNote("%s 0 (%s) means %s", key, v.from, s.describeAsUnderstood(key))
		}
	}
}

func describeRate(rate int64, ifZero string) string {
	if rate <= 0 {
		return ifZero
	}
	return human.Rate(rate) + ", or " + human.BitRate(rate)
}

func describeSize(bytes int64, ifZero string) string {
	switch {
	case bytes == 0:
		return ifZero
	case bytes < 1<<10:
		return human.Plural(int(bytes), "byte")
	}
	return human.Size(bytes)
}

func describeKeepOld(s *Settings) string {
	if s.KeepOld == share.KeepForever {
		return "old versions never expire"
	}
	return "old versions are deleted after " + human.SpanInWords(s.KeepOld)
}

func describeTimeout(s *Settings) string {
	if s.Timeout == 0 {
		return "commands never give up"
	}
	return "commands give up after " + human.SpanInWords(s.Timeout)
}
