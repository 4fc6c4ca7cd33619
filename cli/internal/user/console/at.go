package console

import (
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/spf13/cobra"
)

// AddAtFlag adds --at, which selects a version of a pin. ReadAtFlag reads it.
func AddAtFlag(cmd *cobra.Command, usage string) {
	cmd.Flags().String("at", "", usage+" as it was at this `TIME`, such as tuesday or 2026-12-20")
}

// ReadAtFlag returns the time of --at, or the zero time without the flag. It prints how the time was understood.
func (c *Console) ReadAtFlag(cmd *cobra.Command) (time.Time, error) {
	flag := cmd.Flags().Lookup("at")
	now := time.Now()
	if !flag.Changed {
		return time.Time{}, nil
	}
	first, last, ok := human.ParsePeriod(flag.Value.String(), now)
	switch {
	case !ok:
		return time.Time{}, UsageError(cmd, "--at %q is no time", flag.Value.String()).WithHint("write it as in tuesday, 3d, 14:02, 2026-12-20 or 'yesterday 18:00'")
	case first.After(now):
		return time.Time{}, UsageError(cmd, "%s is in the future", human.MomentText(first, now)).WithHint("name an earlier day, as in 'yesterday 18:00'")
	case last.After(now):
		last = now
	}
	if !c.JSON {
		c.PrintNote("as it was on %s", human.PastText(last, now))
	}
	return last, nil
}
