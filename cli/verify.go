package cli

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

func (a *app) verifyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "verify [WHAT]",
		Short: "Verify shared files and copies for groups, and repair the copies",
		Long: `It reads all shared files again and all copies that this peer keeps for groups, or
only WHAT: a name, a content ID, a link, or a path with a slash in it.

The damaged parts of a copy are downloaded again from other members. Your own files
are never changed: if a shared file no longer matches, this peer stops serving it.`,
		Example: "  p2pshare verify\n  p2pshare verify talk.mp4",
		Args:    expectArgs("at most one WHAT", 0, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := a.readSettings(cmd)
			if err != nil {
				return err
			}
			ctx, cancel := withOptionalTimeout(cmd.Context(), s.timeout)
			defer cancel()
			req := control.VerifyRequest{Peers: s.takePeersForRequest()}
			if len(args) == 1 {
				if req.What, err = absoluteIfPath(args[0]); err != nil {
					return err
				}
				if req.What == "" {
					return commandUsageError(cmd, "an empty WHAT")
				}
			}
			return a.connectAndRun(ctx, s, needNetwork, func(ctx context.Context, use *session) error { return a.verifyAndRepair(ctx, use, req) })
		},
	}
	addNetworkFlags(cmd)
	return cmd
}

func (a *app) verifyAndRepair(ctx context.Context, use *session, req control.VerifyRequest) error {
	show := a.newProgress()
	done, err := use.Verify(ctx, req, func(e api.Event) {
		if v, ok := e.(*control.Verified); ok {
			show.eraseBar()
			a.printVerified(v)
			return
		}
		show.printEvent(e)
	})
	show.eraseBar()
	if err != nil {
		return addNotSharedHint(ctx, use, req.What, err)
	}
	a.printResult(done, "%s read, in %s: %s", sizeText(done.Read), plural(int(done.Contents), "content"), damageText(done.Damaged, done.Repaired))
	return nil
}

func (a *app) printVerified(v *control.Verified) {
	if a.json {
		if !a.quiet {
			a.emitJSON(v)
		}
		return
	}
	name, where := share.Escape(string(v.Name)), share.Escape(v.Path)
	if v.Held {
		name, where = "held for a group", ""
	}
	line := fmt.Sprintf("%-9s %s  %s  %s", v.State, name, v.ID, where)
	if v.State == control.VerifyRepaired {
		line += fmt.Sprintf("  %s, %s fetched", plural(int(v.Repaired), "chunk group"), sizeText(v.BytesFetched))
	}
	if v.Message != "" {
		line += "  " + v.Message
	}
	a.printInfo("%s", line)
}

func damageText(damaged, repaired int64) string {
	switch damaged {
	case 0:
		return "nothing is damaged"
	case repaired:
		return "everything that was damaged is repaired"
	}
	return fmt.Sprintf("%d damaged, %d repaired", damaged, repaired)
}

func (a *app) gcCommand() *cobra.Command {
	var req control.CollectRequest
	cmd := &cobra.Command{
		Use:   "gc",
		Short: "Delete unused copies, and empty the cache",
		Long: `It deletes unfinished copies for groups; a group that still needs them downloads
them again. It also empties the cache of the gateway and the drive, except for what is
being read. Shared files are never touched.

Copies that no group of this peer needs stay, because they may be the last ones: those
for groups that it has left, and those on a disk that comes from another machine. They
are listed with their age. p2pshare get b3:ID saves one as a file, joining the group
makes them count again, and --leftovers deletes them.`,
		Args: expectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.runWithPeer(cmd, needStore, func(ctx context.Context, use *session) error {
				c, err := use.Collect(ctx, req)
				if err != nil {
					return err
				}
				a.printCollected(c)
				return nil
			})
		},
	}
	cmd.Flags().BoolVar(&req.Leftovers, "leftovers", false, "also delete the copies that no group of this peer needs any more, permanently")
	return cmd
}

func (a *app) printCollected(c *control.Collected) {
	if a.json {
		a.emitJSON(c)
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
		a.printInfo("%-8s  %9s  %s  %s  here for %s", did, sizeText(l.Size), l.ID, share.Escape(cmp.Or(l.Name, "(no name)")), age)
	}
	a.printInfo("%s removed", sizeText(c.Bytes))
	a.printInfo("left: store %s, cache %s", storeText(c.Left), cacheText(c.Left))
	if c.LeftoverCount > 0 && !c.Dropped {
		a.printNote("%s, %s, that no group of this peer needs; they may be the last ones; p2pshare gc --leftovers deletes them",
			copiesText(c.LeftoverCount), sizeText(c.LeftoverBytes))
	}
}

func copiesText(n int) string {
	if n == 1 {
		return "1 copy"
	}
	return fmt.Sprintf("%d copies", n)
}

func ageText(d time.Duration) string {
	if days := int(d.Hours() / 24); days > 1 {
		return plural(days, "day")
	}
	return spanText(max(0, d.Seconds()))
}
