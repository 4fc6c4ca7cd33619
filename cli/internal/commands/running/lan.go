package running

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// LANCommand returns the command p2pshare lan.
func LANCommand(con *console.Console) *cobra.Command {
	var req control.ProbeRequest
	cmd := &cobra.Command{
		Use:   "lan",
		Short: "Show the devices on the local network, and what they share",
		Long: `The newest shares come first. This needs no internet, no bootstrap peer and no
configuration. Without a daemon the command announces itself and listens for a
second.

get, ls, follow and pin take a listed name, DEVICE/NAME, or the short ID.

If the network blocks multicast, --probe contacts each address of a range in this
device's own networks, and --peer IP:PORT a single device. p2pshare doctor detects this.`,
		Example: `  p2pshare lan
  p2pshare lan --watch                 # also show later changes
  p2pshare lan --probe 192.168.1.0/24  # if the network blocks multicast`,
		Args: console.ExpectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error { return runLAN(con, cmd, req) },
	}
	flags := cmd.Flags()
	flags.BoolVar(&req.Watch, "watch", false, "keep running, and show devices that arrive, change or leave")
	flags.StringVar(&req.Range, "probe", "", "contact each address of this private `CIDR` range, a thousand a second")
	config.AddNetworkFlags(cmd)
	return cmd
}

func runLAN(con *console.Console, cmd *cobra.Command, req control.ProbeRequest) error {
	var probed netip.Prefix
	if req.Range != "" {
		r, err := netip.ParsePrefix(req.Range)
		if err != nil {
			return console.UsageError(cmd, "--probe %q is not a range of addresses", req.Range).WithHint("write it like 192.168.1.0/24")
		}
		if err := node.CheckProbe(r); err != nil {
			return console.UsageError(cmd, "--probe %s", err).WithHint("write it like 192.168.1.0/24")
		}
		probed = r
		if isBeyondOwnNetworks(r) {
			con.PrintWarning("%s reaches beyond this device's own networks, and devices behind a router do not answer a probe; for them, use --peer IP:PORT or a bootstrap peer", r)
		}
	}
	s, err := config.Read(con, cmd)
	if err != nil {
		return err
	}
	ctx, cancel := connect.WithTimeout(cmd.Context(), s.Timeout)
	defer cancel()
	req.Peers = strings.Join(s.TakePeersForRequest(), " ")
	req.Self = con.IsBrief()
	if req.Watch {
		con.PrintNote("watching until Ctrl-C")
	}
	err = connect.Run(ctx, con, s, connect.NeedNetwork, func(ctx context.Context, use *connect.Session) error {
		return printNeighbors(con, use.Neighbors(ctx, req), req.Watch, probed)
	})
	if req.Watch && ctx.Err() != nil {
		return nil // Ctrl-C and --timeout are normal ends of --watch
	}
	return err
}

// isBeyondOwnNetworks reports whether r has addresses outside the subnets of this machine's interfaces. It returns
// false if they are unknown.
func isBeyondOwnNetworks(r netip.Prefix) bool {
	addrs, err := net.InterfaceAddrs()
	return err == nil && !slices.ContainsFunc(addrs, func(a net.Addr) bool {
		own, err := netip.ParsePrefix(a.String())
		return err == nil && own.Bits() <= r.Bits() && own.Contains(r.Addr())
	})
}

// printNeighbors prints the list. probed is the range of --probe, or the zero value.
func printNeighbors(con *console.Console, lines func(func(control.Neighbor, error) bool), watch bool, probed netip.Prefix) error {
	var marks human.NameWarnings
	none := true
	for n, err := range lines {
		if err != nil {
			return err
		}
		if n.Peer == con.Self {
			printThisDevice(con, n, &marks)
			continue
		}
		none = false
		switch {
		case con.JSON && watch:
			con.EmitJSON(&n)
		case con.JSON:
			con.BufferJSON(n)
		default:
			printNeighbor(con, n, &marks)
			if addr := findProbedAddress(n, probed); addr != "" && len(n.First) > 0 { // without multicast, the next command may not find this peer
				con.PrintNote("to download from it: p2pshare get --peer %s %s", fault.QuoteForShell(addr), human.NameArgument(n.First[0].Name))
			}
		}
	}
	switch {
	case !none || watch:
	case con.IsBrief():
		con.PrintNote("no other device answers; if you expect one, run p2pshare doctor")
	default:
		con.PrintNote("no device on the local network answers; p2pshare doctor finds out why")
	}
	return nil
}

// findProbedAddress returns the neighbor's IP:PORT in the range, or "".
func findProbedAddress(n control.Neighbor, probed netip.Prefix) string {
	for _, text := range n.Addrs {
		if parts := strings.Split(text, "/"); len(parts) > 4 && parts[3] == "tcp" { // /ip4/IP/tcp/PORT/…
			if at, err := netip.ParseAddrPort(net.JoinHostPort(parts[2], parts[4])); err == nil && probed.Contains(at.Addr()) {
				return at.String()
			}
		}
	}
	return ""
}

// stateMarks are the prefixes of the lines that --watch prints.
var stateMarks = map[control.NeighborState]string{
	control.NeighborJoined: "+ ", control.NeighborChanged: "~ ", control.NeighborLeft: "- ",
}

func printNeighbor(con *console.Console, n control.Neighbor, marks *human.NameWarnings) {
	what := human.Plural(n.Shares, "share")
	switch {
	case n.State == control.NeighborLeft:
		what = "left"
	case n.Problem != "":
		what = n.Problem
	case n.Shares == 0:
		what = "shares nothing"
	}
	style := con.OutStyle()
	name := human.Alias(n.Name)
	id := n.Peer.String()
	if con.IsBrief() && n.Name != "" {
		name = con.Devices().Peer(n.Peer, n.Name)
		id = share.ShortPeer(n.Peer)
	}
	con.Printf("%s%s  %s  %s\n", stateMarks[n.State], name, style.Dim(id), what)
	printShares(con, n, marks)
}

// printThisDevice prints what the neighbors see of this device, which may have further shares.
func printThisDevice(con *console.Console, n control.Neighbor, marks *human.NameWarnings) {
	what := human.Plural(n.Shares, "share")
	if n.Shares == 0 {
		what = "lists no shares here"
	}
	con.Printf("%s (this device)  %s  %s\n", human.QuoteAlias(n.Name), con.OutStyle().Dim(share.ShortPeer(n.Peer)), cmp.Or(n.Problem, what))
	printShares(con, n, marks)
}

func printShares(con *console.Console, n control.Neighbor, marks *human.NameWarnings) {
	style := con.OutStyle()
	for _, sh := range n.First {
		fmt.Fprintf(con.Out, "%11s  %s  %s%s\n", human.Size(sh.Size), style.Dim(sh.ID.Short()), human.Name(sh.Name, sh.Kind),
			marks.Add(sh.Name)+human.NoteSuffix(sh.Note))
	}
	if more := n.Shares - len(n.First); more > 0 && len(n.First) > 0 {
		fmt.Fprintf(con.Out, "%11s  and %d more%s\n", "", more, suggestListing(con, n))
	}
	con.Out.Flush()
}

// suggestListing returns the end of a line that tells a person how to see all shares of a neighbor.
func suggestListing(con *console.Console, n control.Neighbor) string {
	if !con.IsBrief() {
		return ""
	}
	devices := con.Devices()
	word := n.Peer.String()
	switch quoted := fault.QuoteForShell(n.Name); {
	case n.Peer == con.Self:
		return ": p2pshare ls"
	case devices.Petname(n.Peer) != "":
		word = fault.QuoteForShell(string(devices.Petname(n.Peer)))
	case human.NameArgument(n.Name) == quoted && !devices.ResemblesContact(n.Name):
		word = quoted
	}
	return ": p2pshare ls " + word
}
