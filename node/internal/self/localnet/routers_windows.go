package localnet

import (
	"bytes"
	"cmp"
	"net"
	"net/netip"
	"slices"
	"unsafe"

	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"golang.org/x/sys/windows"
)

// listRouters returns the next hops of the routes, those of default routes first. The others count because a VPN may
// replace the default route.
func listRouters([]netaddr.Interface) (all []router) {
	var table *windows.MibIpForwardTable2
	if windows.GetIpForwardTable2(windows.AF_INET, &table) != nil {
		return nil
	}
	defer windows.FreeMibTable(unsafe.Pointer(table))
	neighbors := listNeighbors()
	routes := slices.Clone(table.Rows())
	slices.SortStableFunc(routes, func(a, b windows.MibIpForwardRow2) int {
		return cmp.Compare(a.DestinationPrefix.PrefixLength, b.DestinationPrefix.PrefixLength)
	})
	for _, route := range routes {
		hop := netip.AddrFrom4((*windows.RawSockaddrInet4)(unsafe.Pointer(&route.NextHop)).Addr)
		isFirst := !slices.ContainsFunc(all, func(r router) bool { return r.index == int(route.InterfaceIndex) })
		if isFirst && !hop.IsUnspecified() {
			r := router{index: int(route.InterfaceIndex), addr: hop}
			r.hardware, r.isSilent = findNeighbor(neighbors, r)
			all = append(all, r)
		}
	}
	return all
}

var getIPNetTable = windows.NewLazySystemDLL("iphlpapi.dll").NewProc("GetIpNetTable")

// neighbor is MIB_IPNETROW, a row of the ARP table.
type neighbor struct {
	index       uint32
	hardwareLen uint32
	hardware    [8]byte
	addr        [4]byte
	kind        uint32
}

const (
	invalidNeighbor = 2 // MIB_IPNET_TYPE_INVALID
	neighborsMax    = 4096
)

// listNeighbors returns nothing if the table can't be read, or has more than neighborsMax rows.
func listNeighbors() []neighbor {
	table := new(struct {
		count uint32
		rows  [neighborsMax]neighbor
	})
	size := uint32(unsafe.Sizeof(*table))
	if getIPNetTable.Find() != nil {
		return nil
	}
	status, _, _ := getIPNetTable.Call(uintptr(unsafe.Pointer(table)), uintptr(unsafe.Pointer(&size)), 0)
	if status != 0 {
		return nil
	}
	return table.rows[:min(table.count, neighborsMax)]
}

func findNeighbor(all []neighbor, r router) (hardware net.HardwareAddr, isSilent bool) {
	for _, n := range all {
		if int(n.index) != r.index || n.addr != r.addr.As4() {
			continue
		}
		if n.kind == invalidNeighbor || n.hardware == [8]byte{} {
			return nil, true
		}
		return bytes.Clone(n.hardware[:min(n.hardwareLen, 8)]), false
	}
	return nil, false
}
