package connect

import (
	"context"
	"errors"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/coord"
)

// This file finds a member of a group for a restore. A recovery file is kept for years, so its link may name none.

const (
	neighborsWait = 2 * time.Second // for the answers to a greeting
	neighborWait  = 5 * time.Second // for the answer of one neighbor
)

// followAnyMember asks the members that the link or the user names, and then each device on the local network. Only a restore can
// accept the word of an unknown device, because the recovery phrase proves who has sealed the files.
func (use *Session) followAnyMember(ctx context.Context, link coord.Link) (coord.Known, error) {
	n := use.Own.Node
	k, failure := use.Own.Coord.Follow(ctx, groups.AddPeers(ctx, n, link, use.Settings.Peers), "")
	if failure == nil || isRefusedAsStranger(failure) {
		return k, failure
	}

	n.Greet()
	watching, stop := context.WithTimeout(ctx, neighborsWait)
	defer stop()

	asked := map[peer.ID]bool{}
	for neighbors := range n.WatchNeighbors(watching) {
		for _, neighbor := range neighbors {
			if asked[neighbor.ID] {
				continue
			}
			asked[neighbor.ID] = true

			k, err := use.followThrough(ctx, link, peer.AddrInfo{ID: neighbor.ID, Addrs: neighbor.Addrs})
			if err == nil || isRefusedAsStranger(err) {
				return k, err
			}
		}
	}
	return k, failure
}

func (use *Session) followThrough(ctx context.Context, link coord.Link, member peer.AddrInfo) (coord.Known, error) {
	ctx, cancel := context.WithTimeout(ctx, neighborWait)
	defer cancel()
	link.Members = []peer.AddrInfo{member}
	return use.Own.Coord.Follow(ctx, link, "")
}

// isRefusedAsStranger reports whether a member has answered that this peer may not read the group.
func isRefusedAsStranger(err error) bool {
	refused, ok := errors.AsType[*coord.RefusedError](err)
	return ok && refused.Why == coord.RefusedStranger
}
