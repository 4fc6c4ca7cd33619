package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

func (a *app) statusCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show the state of this peer at a glance",
		Args:  expectArgs("", 0, 0),
		RunE:  func(cmd *cobra.Command, _ []string) error { return a.runWithPeer(cmd, needStatus, a.printStatus) },
	}
}

func (a *app) printStatus(ctx context.Context, use *session) error {
	st, err := use.Status(ctx)
	if err != nil {
		return err
	}
	st.Running = use.own == nil
	if !st.Running {
		st.PID = 0 // the peer ran only for this command
	}
	if a.json {
		a.emitJSON(st)
		return nil
	}
	fmt.Fprintf(a.out, "peer     %s\n", st.PeerID)
	fmt.Fprintf(a.out, "running  %s\n", daemonStateText(st))
	for _, addr := range st.Addrs {
		fmt.Fprintf(a.out, "addr     %s\n", addr)
	}
	if st.Running {
		fmt.Fprintf(a.out, "network  %s, %d of the DHT; %s\n", plural(st.Peers, "peer"), st.DHTPeers, plural(st.Neighbors, "neighbor"))
	}
	if st.Running && st.IPFS {
		fmt.Fprintf(a.out, "ipfs     a client, connected to %s\n", plural(st.IPFSPeers, "server"))
	}
	if st.Twin != "" {
		fmt.Fprintf(a.out, "problem  %s: p2pshare doctor\n", st.Twin)
	}
	for _, f := range st.Damaged {
		fmt.Fprintf(a.out, "problem  %s: p2pshare doctor\n", f.Message)
	}
	fmt.Fprintf(a.out, "shares   %d, %s%s\n", st.Shares, sizeText(st.Bytes), problemCountText(st.ProblemCount))
	if st.Running && st.Shares > 0 && !use.Hello().ServesShares() {
		fmt.Fprintf(a.out, "         not served now; p2pshare daemon serves them\n")
	}
	if st.Followed > 0 {
		fmt.Fprintf(a.out, "follows  %s: p2pshare follow\n", plural(st.Followed, "folder"))
	}
	for _, f := range st.FollowedWaiting {
		fmt.Fprintf(a.out, "         %s waits: %s\n", f.Subject, f.Message)
	}
	a.printSyncStatus(st)
	fmt.Fprintf(a.out, "names    %s, %s chosen, %d blocked\n", plural(st.Trusted, "petname"), plural(st.Choices, "name"), st.Blocked)
	fmt.Fprintf(a.out, "store    %s\n", storeText(st.Kept))
	fmt.Fprintf(a.out, "cache    %s\n", cacheText(st.Kept))
	fmt.Fprintf(a.out, "home     %s\n", share.Escape(st.Home))
	fmt.Fprintf(a.out, "version  %s\n", st.Version)
	return nil
}

func (a *app) printSyncStatus(st control.Status) {
	if st.Synced > 0 {
		fmt.Fprintf(a.out, "syncs    %s%s: p2pshare sync\n", plural(st.Synced, "folder"), waitingFoldersText(st.SyncedWaiting))
	}
	for _, f := range st.SyncedProblems {
		verb := "waits"
		if f.IsSyncQuestion() {
			verb = "asks"
		}
		fmt.Fprintf(a.out, "         %s %s: %s\n           do: %s\n", f.Subject, verb, f.Message, f.Remedy)
	}
}

func problemCountText(n int64) string {
	if n == 0 {
		return ""
	}
	return "; " + plural(int(n), "problem") + ": p2pshare ls"
}

func daemonStateText(st control.Status) string {
	if !st.Running {
		return "no; start one with p2pshare daemon"
	}
	text := fmt.Sprintf("process %d, for %s", st.PID, spanText(time.Since(st.Since).Seconds()))
	if st.API != "" {
		text += ", " + st.API
	}
	return text
}

func storeText(k control.Kept) string {
	text := sizeText(k.Store)
	if k.StoreMax > 0 {
		text += " of " + sizeText(k.StoreMax)
	}
	if k.StoreProblem != "" {
		text += "; none of it counts: " + k.StoreProblem
	}
	return text
}

func cacheText(k control.Kept) string { return sizeText(k.Cache) + " of " + sizeText(k.CacheMax) }

func (a *app) peersCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "peers",
		Short: "List the connected peers",
		Args:  expectArgs("", 0, 0),
		RunE:  func(cmd *cobra.Command, _ []string) error { return a.runWithPeer(cmd, needNetwork, a.listPeers) },
	}
	addNetworkFlags(cmd)
	return cmd
}

func (a *app) listPeers(ctx context.Context, use *session) error {
	return printLines(a, use.Peers(ctx), "no peer is connected; p2pshare doctor finds out why", connLine)
}

func connLine(c control.Conn) string {
	direction := "out"
	if c.Inbound {
		direction = "in"
	}
	return fmt.Sprintf("%s  %-6s  %-3s  %s  for %s  %s", c.Peer, c.Via, direction, c.Addr,
		spanText(time.Since(c.Opened).Seconds()), share.Escape(c.Agent))
}

func waitingFoldersText(folders int) string {
	switch folders {
	case 0:
		return ""
	case 1:
		return ", 1 waits"
	}
	return fmt.Sprintf(", %d wait", folders)
}
