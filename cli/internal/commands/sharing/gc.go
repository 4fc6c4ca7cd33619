package sharing

import (
	"cmp"
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
)

// GCCommand returns the command p2pshare gc.
func GCCommand(con *console.Console) *cobra.Command {
	var req control.CollectRequest
	cmd := &cobra.Command{
		Use:   "gc",
		Short: "Delete unused copies, and empty the cache",
		Long: `It deletes unfinished copies of what no group has pinned any more. It also empties the
cache of the gateway and the drive, except for what is being read. Shared files are never
touched. Downloads that you have deleted are taken off the list.

Copies that no group of this device needs stay, because they may be the last ones: those
for groups that it has left, and those on a disk that comes from another device. They
are listed with their age. p2pshare get b3:ID saves one as a file, joining the group
makes them count again, and --leftovers deletes them.`,
		Args: console.ExpectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return connect.RunCommand(con, cmd, connect.NeedStore, func(ctx context.Context, use *connect.Session) error {
				c, err := use.Collect(ctx, req)
				if err != nil {
					return err
				}
				printCollected(con, c)
				return nil
			})
		},
	}
	cmd.Flags().BoolVar(&req.Leftovers, "leftovers", false, "also delete the copies that no group of this device needs any more, permanently")
	return cmd
}

func printCollected(con *console.Console, c *control.Collected) {
	if con.JSON {
		con.EmitJSON(c)
		return
	}
	for _, l := range c.Leftovers {
		did := "leftover"
		if l.Damaged {
			did = "damaged"
		}
		if c.Dropped {
			did = "dropped"
		}
		age := "an unknown time"
		if !l.Since.IsZero() {
			age = ageText(time.Since(l.Since))
		}
		con.PrintInfo("%-8s  %9s  %s  %s  here for %s", did, human.Size(l.Size), l.ID, share.Escape(cmp.Or(l.Name, "(no name)")), age)
	}
	con.PrintInfo("%s removed", human.Size(c.Bytes))
	con.PrintInfo("left: store %s, cache %s", human.StoreSize(c.Left), human.CacheSize(c.Left))
	if c.LeftoverCount > 0 && !c.Dropped {
		con.PrintNote("%s, %s, that no group of this device needs; they may be the last ones; p2pshare gc --leftovers deletes them",
			human.Copies(c.LeftoverCount), human.Size(c.LeftoverBytes))
	}
}

func ageText(d time.Duration) string {
	if days := int(d.Hours() / 24); days > 1 {
		return human.Plural(days, "day")
	}
	return human.Span(max(0, d.Seconds()))
}
