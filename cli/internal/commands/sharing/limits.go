package sharing

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
)

// LimitsCommand returns the command p2pshare limits.
func LimitsCommand(con *console.Console) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "limits",
		Short: "Show or change the rates and the cache size of the daemon",
		Long: `A change applies at once, also to transfers in progress, and lasts until the
daemon stops. If the cache is larger than the new size, the rest is deleted. To
keep a limit, use p2pshare config set with max_up, max_down or cache_max.

The space for copies that this device keeps for groups is not changed here, because
the groups plan with it: p2pshare group set --capacity changes it permanently.`,
		Example: "  p2pshare limits\n  p2pshare limits --max-up 2M\n  p2pshare limits --max-up 0 --max-down 10M --cache-max 500M",
		Args: func(cmd *cobra.Command, args []string) error {
			return console.WithHint(console.ExpectArgs("", 0, 0)(cmd, args), "p2pshare limits --max-up RATE, --max-down RATE or --cache-max SIZE", fault.Usage)
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := config.Read(con, cmd) // also checks the rates
			if err != nil {
				return err
			}
			req := control.LimitsRequest{
				MaxUp:    console.ValueIfFlagSet(cmd, "max-up", &s.MaxUp),
				MaxDown:  console.ValueIfFlagSet(cmd, "max-down", &s.MaxDown),
				CacheMax: console.ValueIfFlagSet(cmd, "cache-max", &s.CacheMax),
			}
			return connect.RunWithDaemon(con, cmd, func(ctx context.Context, c *control.Client) error {
				limits, err := c.Limits(ctx, req)
				if err == nil {
					printLimits(con, limits)
				}
				return err
			})
		},
	}
	cmd.Flags().String("max-up", "", "send at most `RATE` bytes of files a second, for example 10M, 1.5MB or 20Mbit/s; 0 for no limit")
	cmd.Flags().String("max-down", "", "receive at most `RATE` bytes of files a second; 0 for no limit")
	cmd.Flags().String("cache-max", "", "cache at most `SIZE` of what the gateway and the drive download, for example 500M or 20G; 0 for the default")
	return cmd
}

func printLimits(con *console.Console, limits *control.Limits) {
	con.PrintResult(limits, "max_up    %s", limitText(limits.MaxUp))
	con.PrintInfo("max_down  %s", limitText(limits.MaxDown))
	con.PrintInfo("cache     %s", human.Size(limits.CacheMax))
	if limits.StoreMax > 0 {
		con.PrintInfo("store     %s, by group set --capacity", human.Size(limits.StoreMax))
	}
}

func limitText(rate int64) string {
	if rate == 0 {
		return "no limit"
	}
	return human.Rate(rate)
}
