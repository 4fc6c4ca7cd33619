package help

import (
	"context"
	"iter"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
)

type completer func(ctx context.Context, c *control.Client, add func(text, about string))

func completeOwnShares(ctx context.Context, c *control.Client, add func(text, about string)) {
	forEachUntilError(c.Shares(ctx), func(l control.Listed) { add(nameUnlessFlagLike(l.Name, l.Path), human.Size(l.Size)) })
}

func completeOwnDirs(ctx context.Context, c *control.Client, add func(text, about string)) {
	forEachUntilError(c.Shares(ctx), func(l control.Listed) {
		if l.Kind == share.KindDir {
			add(nameUnlessFlagLike(l.Name, l.ID.String()), human.Size(l.Size))
		}
	})
}

func completeNeighborShares(ctx context.Context, c *control.Client, add func(text, about string)) {
	forEachUntilError(c.Neighbors(ctx, control.ProbeRequest{}), func(n control.Neighbor) {
		for _, s := range n.First {
			add(nameUnlessFlagLike(s.Name, s.ID.String()), human.Size(s.Size)+", "+human.Alias(n.Name))
		}
	})
}

func completeNeighborPeers(ctx context.Context, c *control.Client, add func(text, about string)) {
	forEachUntilError(c.Neighbors(ctx, control.ProbeRequest{}), func(n control.Neighbor) {
		add(n.Peer.String(), human.Alias(n.Name))
	})
}

func completePinnedNames(ctx context.Context, c *control.Client, add func(text, about string)) {
	forEachUntilError(c.Pins(ctx, url.Values{"stale": {"true"}}), func(p groups.PinLine) {
		add(nameUnlessFlagLike(p.Name, p.ID.String()), human.Size(p.Size)+", pinned")
	})
}

func completeGroupNames(ctx context.Context, c *control.Client, add func(text, about string)) {
	forEachUntilError(c.Groups(ctx, ""), func(g groups.GroupStatus) { add(g.Group, "") })
}

func completeMemberPeers(ctx context.Context, c *control.Client, add func(text, about string)) {
	forEachUntilError(c.GroupMembers(ctx, url.Values{"stale": {"true"}}), func(m groups.MemberLine) { add(string(m.Peer), "") })
}

func completeTransferIDs(ctx context.Context, c *control.Client, add func(text, about string)) {
	forEachUntilError(c.Transfers(ctx), func(t jobs.Transfer) { add(t.ID, t.Name) })
}

func completeInboxIDs(ctx context.Context, c *control.Client, add func(text, about string)) {
	forEachUntilError(c.Inbox(ctx, false), func(o share.Offer) { add(o.ID, o.Alias) })
}

func completeSentOfferIDs(ctx context.Context, c *control.Client, add func(text, about string)) {
	forEachUntilError(c.Offers(ctx), func(o share.Offer) { add(o.ID, string(o.State)) })
}

func trustEntryCompleter(kind string) completer {
	return func(ctx context.Context, c *control.Client, add func(text, about string)) {
		forEachUntilError(c.Names(ctx), func(e control.TrustEntry) {
			switch {
			case e.Kind != kind:
			case kind == "choice":
				add(string(e.Name), "")
			case kind == "petname":
				add(string(e.Petname), e.Peer.String())
			case e.Peer != "":
				add(e.Peer.String(), string(e.Petname))
			default:
				add(e.ID.String(), "")
			}
		})
	}
}

func completeSyncedDirs(ctx context.Context, c *control.Client, add func(text, about string)) {
	forEachUntilError(c.Synced(ctx), func(d control.SyncedDir) { add(d.Dir, "") })
}

func completeSyncedDevices(ctx context.Context, c *control.Client, add func(text, about string)) {
	forEachUntilError(c.Synced(ctx), func(d control.SyncedDir) {
		for _, device := range d.Devices {
			add(nameUnlessFlagLike(device.Name, device.Peer.String()), d.Dir)
		}
	})
}

func completeCode(_ *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
	if codes := share.CompleteCode(begun); len(args) == 0 && len(codes) > 0 {
		return codes, cobra.ShellCompDirectiveNoFileComp
	}
	return nil, cobra.ShellCompDirectiveDefault
}

func completePetnames(con *console.Console, cmd *cobra.Command, typed string) (found []string) {
	home, err := config.FindHome(con, cmd)
	if err != nil {
		return nil
	}
	for _, friend := range share.ReadTrust(home).Friends {
		if strings.HasPrefix(string(friend.Name), typed) {
			found = append(found, string(friend.Name))
		}
	}
	return found
}

func forEachUntilError[T any](lines iter.Seq2[T, error], fn func(T)) {
	for l, err := range lines {
		if err != nil {
			return
		}
		fn(l)
	}
}

// nameUnlessFlagLike returns name, or fallback if name begins with -, because a command would parse that name as a flag.
func nameUnlessFlagLike(name, fallback string) string {
	if strings.HasPrefix(name, "-") {
		return fallback
	}
	return name
}
