package running

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/commands/syncing"
	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/cli/internal/user/service"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

// StatusCommand returns the command p2pshare status.
func StatusCommand(con *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show the state of this device at a glance",
		Long: `It shows whether p2pshare runs, and names each problem. To test the network, run
p2pshare doctor.`,
		Example: `  p2pshare status
  p2pshare status -v      # with more details
  p2pshare status --json  # for a script`,
		Args: console.ExpectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return connect.RunCommand(con, cmd, connect.NeedStatus, func(ctx context.Context, use *connect.Session) error {
				return printStatus(ctx, con, use)
			})
		},
	}
}

func printStatus(ctx context.Context, con *console.Console, use *connect.Session) error {
	st, err := use.StatusWithGroups(ctx)
	if err != nil {
		return err
	}
	st.Running = use.Own == nil
	if !st.Running {
		st.PID = 0 // the peer ran only for this command
	}
	st.Findings = append(st.Findings, service.ExamineEntries(con.IO.Env, use.Settings.Home)...)
	if con.JSON {
		con.EmitJSON(st)
		return nil
	}
	if con.IsBrief() {
		con.Printf("device   %s  %s\n", human.Alias(st.Alias), con.OutStyle().Dim(share.ShortPeer(st.PeerID)))
		st.Addrs = nil
	} else {
		con.Printf("peer     %s\n", st.PeerID)
	}
	con.Printf("running  %s\n", con.OutStyle().Commands(daemonStateText(st)))
	for _, addr := range st.Addrs {
		con.Printf("addr     %s\n", addr)
	}
	if st.Running {
		con.Printf("network  %s\n", describeConnections(st, con.IsBrief()))
	}
	if p := st.Places; p != nil {
		con.Printf("places   %d of %d taken, %s refused\n", p.Taken, p.Total, human.Plural(int(p.Refusals), "request"))
	}
	if st.ClosedNetwork {
		con.Printf("closed   only devices with the network key find this device\n")
	}
	if st.Running && st.Mainline {
		con.Printf("mainline a client of BitTorrent's network; %s answered its last search\n", human.Plural(st.MainlineNodes, "node"))
	}
	if st.Running && st.IPFS {
		con.Printf("ipfs     a client, connected to %s\n", human.Plural(st.IPFSPeers, "server"))
	}
	for _, f := range listProblems(st) {
		con.Printf("%s\n", human.ProblemLine(f))
	}
	printOwnShares(con, st, use.Hello())
	if st.Downloads > 0 {
		con.Printf("got      %s, %s, which others can't list\n", human.Plural(int(st.Downloads), "download"), human.Size(st.DownloadsBytes))
	}
	if st.Private > 0 {
		con.Printf("private  %d, %s, for you only\n", st.Private, human.Size(st.PrivateBytes))
	}
	if st.Followed > 0 {
		con.Printf("follows  %s: p2pshare follow\n", human.Plural(st.Followed, "folder"))
	}
	for _, f := range st.FollowedWaiting {
		con.Printf("         %s waits: %s\n", f.Subject, f.Message)
	}
	syncing.PrintStatus(con, st)
	con.Printf("names    %s, %s chosen, %d blocked\n", human.Plural(st.Trusted, "contact"), human.Plural(st.Choices, "name"), st.Blocked)
	con.Printf("store    %s\n", human.StoreSize(st.Kept))
	con.Printf("cache    %s\n", human.CacheSize(st.Kept))
	con.Printf("home     %s\n", share.Escape(st.Home))
	con.Printf("version  %s\n", st.Version)
	return nil
}

func printOwnShares(con *console.Console, st control.Status, hello api.Hello) {
	own := st.Shares - st.Private - st.Downloads
	con.Printf("shares   %d, %s%s\n", own, human.Size(st.Bytes-st.PrivateBytes-st.DownloadsBytes), problemCountText(st.ProblemCount))
	if halted := haltedSharesText(st); halted != "" {
		con.Printf("         of these, %s: p2pshare ls\n", halted)
	}
	servable := own - st.Expired - st.HeldBack - st.Suspended // by a daemon
	switch {
	case hello.ServesShares():
	case hello.PassesOn:
		con.Printf("         only the download of get --serve is served now\n")
	case !st.Running || servable == 0:
	case servable == own:
		con.Printf("         not served now; p2pshare daemon serves them\n")
	default:
		con.Printf("         not served now; p2pshare daemon serves %d of them\n", servable)
	}
}

// listProblems returns the findings that have no line of their own below a folder.
func listProblems(st control.Status) []control.Finding {
	waiting := slices.Concat(st.FollowedWaiting, st.SyncedProblems)
	return slices.DeleteFunc(st.Findings, func(f control.Finding) bool {
		return slices.ContainsFunc(waiting, func(w control.Finding) bool { return w.Subject == f.Subject && w.Key == f.Key })
	})
}

// haltedSharesText counts the shares that are not served for a reason of their own.
func haltedSharesText(st control.Status) string {
	var parts []string
	add := func(n int64, state string) {
		if n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, state))
		}
	}
	add(st.Stopped, "stopped")
	add(st.Expired, "expired")
	add(st.HeldBack, "held back")
	add(st.Suspended, "suspended")
	return strings.Join(parts, ", ")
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
		Short: "List the connected devices",
		Long: `It includes connections to other networks. To see the devices on the local
network and their shares, use p2pshare lan.`,
		Args: console.ExpectArgs("", 0, 0),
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
	devices := sync.OnceValue(con.Devices) // a new peer learns names while it connects
	columns := []human.Column{{Header: "DEVICE"}, {Header: "VIA"}, {Header: "WAY"}, {Header: "FOR", IsNumber: true}, {Header: "NOTE", IsProse: true}}
	return console.PrintListing(con, use.Peers(ctx), "no device is connected; p2pshare doctor finds out why", columns, func(c control.Conn) (string, []string) {
		direction := "out"
		age := human.Span(time.Since(c.Opened).Seconds())
		if c.Inbound {
			direction = "in"
		}
		line := fmt.Sprintf("%s  %-6s  %-3s  %s  for %s  %s", c.Peer, c.Via, direction, c.Addr, age, share.Escape(c.Agent))
		if c.Mismatch != "" {
			line += "  (" + c.Mismatch + ")"
		}
		return line, []string{devices().Name(c.Peer), string(c.Via), direction, age, c.Mismatch}
	})
}

// describeConnections counts the other devices, for a person or in the form that scripts know.
func describeConnections(st control.Status, isBrief bool) string {
	if isBrief {
		return fmt.Sprintf("connected to %s; sees %d on the local network", human.Plural(st.Peers, "device"), st.Neighbors)
	}
	return fmt.Sprintf("%s, %d of the DHT; %s", human.Plural(st.Peers, "peer"), st.DHTPeers, human.Plural(st.Neighbors, "neighbor"))
}
