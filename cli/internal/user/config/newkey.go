package config

import (
	"context"
	"maps"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

// oldNetwork is what the running peer knows before its key is replaced.
type oldNetwork struct {
	continued share.Network // zero unless it is a bootstrap peer, because a member that makes a key founds another network
	addrs     []string      // only its own, because other bootstrap peers lack the key and would refuse the line
	members   map[peer.ID]control.Conn
}

// replaceNetworkKey saves a new key, and prints the line for the other devices, and which of them need it.
func replaceNetworkKey(con *console.Console, cmd *cobra.Command) error {
	home, err := FindHome(con, cmd)
	if err != nil {
		return err
	}
	hadKey := readSavedNetwork(home) != ""
	old, err := askAboutOldNetwork(cmd.Context(), con, home)
	if err != nil {
		return err
	}
	key := node.NewNetworkKey()
	err = changeSettings(con, cmd, map[string]any{"network_key": key.Reveal()}, func() error {
		con.PrintInfo("next     type this line on each other device")
		PrintJoinLine(con, "join     ", JoinLine(old.addrs, key))
		return changeKnownNetworks(home, func(k *knownNetworks) { k.carryOver(old.continued, networkOf(key)) })
	})
	if err == nil && hadKey {
		old.printMembers(con)
	}
	return err
}

// askAboutOldNetwork returns an error if the running peer would keep its key.
func askAboutOldNetwork(ctx context.Context, con *console.Console, home string) (old oldNetwork, _ error) {
	client, err := con.Connect(ctx, home)
	if err != nil {
		return old, nil // changeSettings reports it, unless no peer is running
	}
	defer client.Close()
	running, _ := client.Config(ctx) // nil for an earlier version
	if v := (Value{from: parseOrigin(running["network_key"].From)}); v.IsExplicit() {
		return old, fault.Errorf(fault.Refused, "nothing was saved: the running p2pshare has its key from %s, and would keep it", v.from.name).
			WithHint("stop it, run this command again, and start it without that variable")
	}
	if hello := client.Hello(); hello.Bootstrap {
		old.addrs = chooseJoinAddr(hello.Addrs)
		old.continued = readSavedNetwork(home)
	}
	old.members = map[peer.ID]control.Conn{}
	for c, err := range client.Peers(ctx) {
		if err == nil && c.Mismatch == "" {
			old.members[c.Peer] = c
		}
	}
	return old, nil
}

func (old oldNetwork) printMembers(con *console.Console) {
	devices := con.Devices()
	for _, id := range slices.Sorted(maps.Keys(old.members)) {
		c := old.members[id]
		who := devices.PetnameOrName(id)
		if a, err := ma.NewMultiaddr(c.Addr); err == nil && c.Via != node.ViaRelay {
			who += " at " + a[0].Value()
		}
		if c.Relay {
			who += ", a bootstrap peer: type the line there first, and pass on what p2pshare bootstrap --line then prints there"
		}
		con.PrintInfo("old key  %s", who)
	}
	con.PrintNote("until a device has typed the line, the old key still opens its shares; p2pshare peers marks such devices while they are connected")
}
