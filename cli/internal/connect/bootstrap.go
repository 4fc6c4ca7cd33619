package connect

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	madns "github.com/multiformats/go-multiaddr-dns"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/node"
)

// resolveTimeout limits the DNS lookups of bootstrap addresses without a peer ID. The other addresses are
// resolved when they are dialed.
const resolveTimeout = 3 * time.Second

// resolveBootstrap converts bootstrap addresses to peers. An address without a peer ID is looked up in the DNS. If that
// fails, it prints a note and returns the address without an ID. The node then repeats the lookup, because the network may
// not be up yet.
func resolveBootstrap(ctx context.Context, con *console.Console, addrs []ma.Multiaddr) []peer.AddrInfo {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	found := make([][]ma.Multiaddr, len(addrs))
	var wg sync.WaitGroup
	for i, addr := range addrs {
		if config.HasProtocol(addr, ma.P_P2P) {
			found[i] = []ma.Multiaddr{addr}
			continue
		}
		if !config.HasProtocol(addr, ma.P_DNSADDR) {
			continue // HOST:PORT; the node asks that peer for its ID
		}
		wg.Go(func() {
			answers, err := madns.DefaultResolver.Resolve(ctx, addr)
			if err != nil {
				con.Logger().Warn("bootstrap address does not resolve", "addr", addr, "err", err)
			}
			for _, answer := range answers {
				if config.HasProtocol(answer, ma.P_P2P) {
					found[i] = append(found[i], answer)
				}
			}
		})
	}
	wg.Wait()
	var all []ma.Multiaddr
	var unknown []peer.AddrInfo
	for i, answers := range found {
		if len(answers) == 0 {
			if config.HasProtocol(addrs[i], ma.P_DNSADDR) {
				con.PrintNote("the bootstrap address %s does not resolve yet", addrs[i])
			}
			unknown = append(unknown, peer.AddrInfo{Addrs: addrs[i : i+1]})
		}
		all = append(all, answers...)
	}
	peers, err := peer.AddrInfosFromP2pAddrs(all...)
	if err != nil { // can't happen: each address has a /p2p part
		panic(err)
	}
	return append(peers, unknown...)
}

// noteBootstrapChange warns that a bootstrap peer has an unexpected ID. The node calls it from a goroutine of its own, so it
// writes to stderr directly.
func noteBootstrapChange(con *console.Console, c node.BootstrapChange) {
	if !con.Quiet {
		fmt.Fprintf(con.IO.Err, "warning: %s: %s\n", control.DescribeBootstrapChange(c), control.BootstrapChangeRemedy)
	}
}
