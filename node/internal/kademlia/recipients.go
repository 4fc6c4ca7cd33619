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

	isLeftOut := r.chooseLeftOut(isRefused)
	if !slices.ContainsFunc(d.RoutingTable().ListPeers(), func(p peer.ID) bool { return !isLeftOut(p) }) {
		return errNoRecipient
	}

	// kad-dht would also send the record to the refused servers, and keep it here, where each of them can ask for it.
	closest, err := d.GetClosestPeers(ctx, o.key)
	if err != nil {
		return err
	}
	sendToServers(d, slices.DeleteFunc(closest, isLeftOut), o.sendTo)
	return ctx.Err() // like kad-dht, which does not report the failure of a server
}

// chooseLeftOut adds the neighbors to the refused servers. Multicast reaches them, and they would give a record to every caller, also
// in a tunnel. They are needed only around a bootstrap peer, whose DHT also serves other subnets.
func (r *DHT) chooseLeftOut(isRefused func(peer.ID) bool) (isLeftOut func(peer.ID) bool) {
	isAllowedEntry := func(p peer.ID) bool { return r.IsEntry(p) && !isRefused(p) }
	if r.Role == Server || slices.ContainsFunc(r.Dual.LAN.RoutingTable().ListPeers(), isAllowedEntry) {
		return isRefused
	}
	return func(p peer.ID) bool { return r.IsNeighbor(p) || isRefused(p) }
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
