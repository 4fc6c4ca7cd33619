package config

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"

	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/node"
	"github.com/spf13/cobra"
)

// This file has what the commands bootstrap and service install share about a bootstrap peer.

// AddClosedFlag adds the flag --closed to cmd.
func AddClosedFlag(cmd *cobra.Command, closed *bool) {
	cmd.Flags().BoolVar(closed, "closed", false, "admit only devices that have the network key, and make one if there is none")
}

// CloseNetwork saves a new network key, unless the settings have one. It leaves the settings of a running daemon alone.
func CloseNetwork(con *console.Console, cmd *cobra.Command) (made bool, _ error) {
	s, err := Read(con, cmd)
	if err != nil || s.IsClosed() {
		return false, err
	}
	if s.IPFS && s.Values["ipfs"].IsFromFlag() {
		return false, console.UsageError(cmd, "--closed and %s exclude each other", s.nameInternetFlag())
	}
	if client, err := con.Connect(cmd.Context(), s.Home); err == nil {
		defer client.Close()
		if !client.Hello().Temporary {
			return false, fault.Of(&node.HomeLockedError{Dir: s.Home, PID: client.Hello().PID}).WithHint("p2pshare config set network_key new closes the network of that device")
		}
	}
	if err := createHome(s.Home); err != nil {
		return false, err
	}

	groups, err := saveAndListGroups(s.Home, map[string]any{"network_key": node.NewNetworkKey().Reveal()})
	warnAboutGroups(con, s.Home, groups)
	return true, err
}

// PrintNextStep prints which ports a bootstrap peer with these addresses needs, and asks for the line that follows.
func PrintNextStep(con *console.Console, addrs []string) {
	var ports []string
	protocols := map[string][]string{}
	for _, text := range addrs {
		a, err := ma.NewMultiaddr(text)
		if err != nil || len(a) < 2 {
			continue
		}
		port := a[1].Value()
		name := strings.ToUpper(a[1].Protocol().Name)
		if protocols[port] == nil {
			ports = append(ports, port)
		}
		if !slices.Contains(protocols[port], name) {
			protocols[port] = append(protocols[port], name)
		}
	}
	for i, port := range ports {
		ports[i] = "port " + port + " for " + strings.Join(slices.Sorted(slices.Values(protocols[port])), " and ")
	}
	con.PrintInfo("next   open %s in the firewall, and type this line on each device", strings.Join(ports, ", "))
}

// NoteIfAddrsPrivate prints a note if the JoinLine of a bootstrap peer with these addresses works only on its own network,
// or only over IPv6.
func NoteIfAddrsPrivate(con *console.Console, addrs []string) {
	if line := chooseJoinAddr(addrs); len(line) == 1 {
		if only, err := netip.ParseAddrPort(line[0]); err == nil && only.Addr().Is6() && node.IsPublic(only.Addr()) {
			con.PrintNote("this device knows no public IPv4 address of its own: if it has one, for example in a cloud, add ADDRESS:%d to the line for devices without IPv6", only.Port())
			return
		}
	}
	onlyLoopback := true
	for _, addr := range addrs {
		m, err := ma.NewMultiaddr(addr)
		ip, ok := node.IPOf(m)
		if err != nil || !ok || (!ip.IsPrivate() && !ip.IsLoopback()) {
			return
		}
		onlyLoopback = onlyLoopback && ip.IsLoopback()
	}
	if onlyLoopback {
		con.PrintInfo("reach  this device only, because it listens on loopback")
		return
	}
	con.PrintNote("these addresses are private: if this device also has a public one, for example in a cloud, others must use that instead")
}

// PrintLineOfBootstrapPeer prints the JoinLine of the bootstrap peer that runs with the data directory home.
func PrintLineOfBootstrapPeer(ctx context.Context, con *console.Console, home string) error {
	client, err := con.Connect(ctx, home)
	if err != nil && !errors.Is(err, api.ErrNoPeer) {
		return err
	}
	if err == nil {
		defer client.Close()
	}
	if err != nil || !client.Hello().Bootstrap {
		return fault.Errorf(fault.Failed, "no bootstrap peer is running with this data directory").
			WithHint("start one with p2pshare bootstrap; for a system service, run sudo p2pshare --home /var/lib/p2pshare bootstrap --line")
	}
	s, err := readInHome(con, new(cobra.Command), Value{Texts: []string{home}}, nil)
	if err != nil {
		return err
	}
	hello := client.Hello()
	running, err := client.Config(ctx)
	if err != nil {
		return err
	}
	if !slices.Equal(running["network_key"].Values, s.Values["network_key"].Texts) {
		return fault.Errorf(fault.Failed, "the bootstrap peer (process %d) has another network key than the settings of this command", hello.PID).
			WithHint("set P2PSHARE_NETWORK_KEY as for that device, or restart it with p2pshare config apply")
	}
	PrintNextStep(con, hello.Addrs)
	PrintJoinLine(con, "join   ", JoinLine(s.JoinAddrs(hello.Addrs), s.NetworkKey))
	NoteIfAddrsPrivate(con, hello.Addrs)
	return nil
}
