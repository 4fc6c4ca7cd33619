package running

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/internal/config"
	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/console"
	"github.com/p2pshare/p2pshare/cli/internal/human"
	"github.com/p2pshare/p2pshare/cli/internal/syncing"
	"github.com/p2pshare/p2pshare/share"
)

// StatusCommand returns the command p2pshare status.
func StatusCommand(con *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show the state of this peer at a glance",
		Args:  console.ExpectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return connect.RunCommand(con, cmd, connect.NeedStatus, func(ctx context.Context, use *connect.Session) error {
				return printStatus(ctx, con, use)
			})
		},
	}
}

func printStatus(ctx context.Context, con *console.Console, use *connect.Session) error {
	st, err := use.Status(ctx)
	if err != nil {
		return err
	}
	st.Running = use.Own == nil
	if !st.Running {
		st.PID = 0 // the peer ran only for this command
	}
	if con.JSON {
		con.EmitJSON(st)
		return nil
	}
	fmt.Fprintf(con.Out, "peer     %s\n", st.PeerID)
	fmt.Fprintf(con.Out, "running  %s\n", daemonStateText(st))
	for _, addr := range st.Addrs {
		fmt.Fprintf(con.Out, "addr     %s\n", addr)
	}
	if st.Running {
		fmt.Fprintf(con.Out, "network  %s, %d of the DHT; %s\n", human.Plural(st.Peers, "peer"), st.DHTPeers, human.Plural(st.Neighbors, "neighbor"))
	}
	if st.ClosedNetwork {
		fmt.Fprintf(con.Out, "closed   only devices with the network key find this peer\n")
	}
	for _, o := range st.Obstacles {
		if strings.HasPrefix(o.Key, "network.") { // a wrong key or proxy, which waiting does not cure
			fmt.Fprintf(con.Out, "problem  %s: p2pshare doctor\n", o.Message)
		}
	}
	for _, f := range st.BootstrapChanges {
		fmt.Fprintf(con.Out, "problem  %s: p2pshare doctor\n", f.Message)
	}
	if st.Running && st.IPFS {
		fmt.Fprintf(con.Out, "ipfs     a client, connected to %s\n", human.Plural(st.IPFSPeers, "server"))
	}
	if st.Twin != "" {
		fmt.Fprintf(con.Out, "problem  %s: p2pshare doctor\n", st.Twin)
	}
	for _, f := range st.Damaged {
		fmt.Fprintf(con.Out, "problem  %s: p2pshare doctor\n", f.Message)
	}
	fmt.Fprintf(con.Out, "shares   %d, %s%s\n", st.Shares, human.Size(st.Bytes), problemCountText(st.ProblemCount))
	if hello := use.Hello(); hello.PassesOn && !hello.ServesShares() {
		fmt.Fprintf(con.Out, "         only the download of get --serve is served now\n")
	} else if st.Running && st.Shares > 0 && !use.Hello().ServesShares() {
		fmt.Fprintf(con.Out, "         not served now; p2pshare daemon serves them\n")
	}
	if st.Followed > 0 {
		fmt.Fprintf(con.Out, "follows  %s: p2pshare follow\n", human.Plural(st.Followed, "folder"))
	}
	for _, f := range st.FollowedWaiting {
		fmt.Fprintf(con.Out, "         %s waits: %s\n", f.Subject, f.Message)
	}
	syncing.PrintStatus(con, st)
	fmt.Fprintf(con.Out, "names    %s, %s chosen, %d blocked\n", human.Plural(st.Trusted, "petname"), human.Plural(st.Choices, "name"), st.Blocked)
	fmt.Fprintf(con.Out, "store    %s\n", human.StoreSize(st.Kept))
	fmt.Fprintf(con.Out, "cache    %s\n", human.CacheSize(st.Kept))
	fmt.Fprintf(con.Out, "home     %s\n", share.Escape(st.Home))
	fmt.Fprintf(con.Out, "version  %s\n", st.Version)
	return nil
}

func problemCountText(n int64) string {
	if n == 0 {
		return ""
	}
	return "; " + human.Plural(int(n), "problem") + ": p2pshare ls"
}

func daemonStateText(st control.Status) string {
	if !st.Running {
		return "no; start one with p2pshare daemon"
	}
	text := fmt.Sprintf("process %d, for %s", st.PID, human.Span(time.Since(st.Since).Seconds()))
	if st.API != "" {
		text += ", " + st.API
	}
	return text
}

// PeersCommand returns the command p2pshare peers.
func PeersCommand(con *console.Console) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "peers",
		Short: "List the connected peers",
		Args:  console.ExpectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return connect.RunCommand(con, cmd, connect.NeedNetwork, func(ctx context.Context, use *connect.Session) error {
				return listPeers(ctx, con, use)
			})
		},
	}
	config.AddNetworkFlags(cmd)
	return cmd
}

func listPeers(ctx context.Context, con *console.Console, use *connect.Session) error {
	return console.PrintLines(con, use.Peers(ctx), "no peer is connected; p2pshare doctor finds out why", connLine)
}

func connLine(c control.Conn) string {
	direction := "out"
	if c.Inbound {
		direction = "in"
	}
	return fmt.Sprintf("%s  %-6s  %-3s  %s  for %s  %s", c.Peer, c.Via, direction, c.Addr,
		human.Span(time.Since(c.Opened).Seconds()), share.Escape(c.Agent))
}
