package kademlia

import (
	"context"
	"errors"
	"slices"

	dht "github.com/libp2p/go-libp2p-kad-dht"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
)

type refusalKey struct{}

// WithoutServers is documented in package node.
func WithoutServers(ctx context.Context, isRefused func(peer.ID) bool) context.Context {
	return context.WithValue(ctx, refusalKey{}, isRefused)
}

// errNoRecipient means that no server of a DHT is to get a record.
var errNoRecipient = errors.New("no server is to get the record")

// sendRecord sends a record to the servers of d that ctx and reach allow.
func (r *DHT) sendRecord(ctx context.Context, d *dht.IpfsDHT, reach Reach, o outgoingRecord) error {
	if d == r.Dual.LAN && reach&reachSkipsNearLookup != 0 {
		return r.sendToConnectedEntries(ctx, d, o)
	}

	isRefused, isLimited := ctx.Value(refusalKey{}).(func(peer.ID) bool)
	if !isLimited || d != r.Dual.LAN {
		return r.sendUnlessRepeated(ctx, d, o)
	}

	// A server gives a record to every caller, also in a tunnel. So the record is sent only if this DHT has a bootstrap peer,
	// through which other subnets find it.
	isNeeded := func(p peer.ID) bool { return (r.Role == Server || r.IsEntry(p)) && !isRefused(p) }
	if !slices.ContainsFunc(d.RoutingTable().ListPeers(), isNeeded) {
		return errNoRecipient
	}

	// kad-dht would also send the record to the refused servers, and keep it here, where each of them can ask for it.
	closest, err := d.GetClosestPeers(ctx, o.key)
	if err != nil {
		return err
	}
	sendToServers(d, slices.DeleteFunc(closest, isRefused), o.sendTo)
	return ctx.Err() // like kad-dht, which does not report the failure of a server
}

// sendToConnectedEntries sends a record to the connected bootstrap peers among the servers of d that ctx allows.
func (r *DHT) sendToConnectedEntries(ctx context.Context, d *dht.IpfsDHT, o outgoingRecord) error {
	isRefused, isLimited := ctx.Value(refusalKey{}).(func(peer.ID) bool)
	entries := slices.DeleteFunc(d.RoutingTable().ListPeers(), func(p peer.ID) bool {
		isConnectedEntry := r.IsEntry(p) && r.Host.Network().Connectedness(p) == network.Connected
		return !isConnectedEntry || (isLimited && isRefused(p))
	})
	if len(entries) == 0 {
		return errNoRecipient
	}

	sendToServers(d, entries, o.sendTo)
	return ctx.Err()
}
