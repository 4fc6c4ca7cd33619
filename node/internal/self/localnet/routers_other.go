//go:build !linux && !darwin && !windows

package localnet

import "github.com/p2pshare/p2pshare/node/internal/self/netaddr"

// listRouters returns nothing, so that networks are known only by their subnets.
func listRouters([]netaddr.Interface) []router { return nil }
