package localnet

import (
	"cmp"
	"encoding/binary"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

const routeTablePath = "/proc/thread-self/net/route"

// listRouters returns nothing on Android, which hides both tables.
func listRouters(interfaces []netaddr.Interface) []router {
	routes, _ := os.ReadFile(routeTablePath)
	neighbors, _ := os.ReadFile("/proc/thread-self/net/arp")
	return parseRouters(interfaces, string(routes), string(neighbors))
}

// route is a row of the kernel's table of routes.
type route struct {
	device  string
	gateway netip.Addr
	mask    string // hexadecimal; only zeros for a default route
}

// parseRouters returns the gateways in the kernel's table of routes, those of default routes first. The others count
// because a VPN may replace the default route.
func parseRouters(interfaces []netaddr.Interface, routeTable, neighborTable string) (all []router) {
	routes := parseRoutes(routeTable)
	slices.SortStableFunc(routes, func(a, b route) int { return cmp.Compare(a.mask, b.mask) })
	for _, i := range interfaces {
		at := slices.IndexFunc(routes, func(r route) bool { return r.device == i.Name })
		if at < 0 || !isConnectedLAN(i.Flags) {
			continue
		}
		r := router{index: i.Index, addr: routes[at].gateway}
		r.hardware, r.isSilent = findNeighbor(neighborTable, i.Name, r.addr)
		all = append(all, r)
	}
	return all
}

// parseRoutes returns the routes that have a gateway. The columns are: Iface Destination Gateway Flags RefCnt Use Metric Mask.
func parseRoutes(table string) (all []route) {
	for line := range strings.Lines(table) {
		columns := strings.Fields(line)
		if len(columns) < 8 {
			continue
		}
		number, err := strconv.ParseUint(columns[2], 16, 32)
		if err != nil || number == 0 {
			continue
		}
		gateway := netip.AddrFrom4([4]byte(binary.NativeEndian.AppendUint32(nil, uint32(number))))
		all = append(all, route{columns[0], gateway, columns[7]})
	}
	return all
}

// findNeighbor looks an address up in the kernel's ARP table. The columns are: address, type, flags, hardware address, mask,
// device.
func findNeighbor(table, device string, addr netip.Addr) (hardware net.HardwareAddr, isSilent bool) {
	for line := range strings.Lines(table) {
		columns := strings.Fields(line)
		if len(columns) < 6 || columns[0] != addr.String() || columns[5] != device {
			continue
		}
		if columns[2] == "0x0" { // the row may still have the address of an earlier network
			return nil, true
		}
		hardware, _ = net.ParseMAC(columns[3]) // nil after an error
		return hardware, false
	}
	return nil, false
}
