//go:build !linux && !windows

package localnet

import (
	"runtime"

	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

// examineSystem returns all of system except the routers.
func examineSystem([]netaddr.Interface) system {
	return system{hidesRouters: runtime.GOOS != "darwin"}
}
