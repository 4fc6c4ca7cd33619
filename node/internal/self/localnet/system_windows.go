package localnet

import (
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"golang.org/x/sys/windows"
)

// These types of interface are mobile broadband. Source: IANA's ifType.
const (
	typeGSM  = 243 // IF_TYPE_WWANPP
	typeCDMA = 244 // IF_TYPE_WWANPP2
)

// examineSystem returns all of system except the routers. It asks the drivers, because Windows translates the names of
// interfaces, and users change them.
func examineSystem(interfaces []netaddr.Interface) (sys system) {
	for _, i := range interfaces {
		row := windows.MibIfRow2{InterfaceIndex: uint32(i.Index)}
		if getIfEntry.Find() != nil || windows.GetIfEntry2Ex(windows.MibIfEntryNormalWithoutStatistics, &row) != nil {
			continue // its name and its flags still count
		}

		switch {
		case row.Type == typeGSM || row.Type == typeCDMA:
			sys.modems = append(sys.modems, i.Name)
		case hasTapName(windows.UTF16ToString(row.Description[:])):
			sys.taps = append(sys.taps, i.Name)
		}
	}
	return sys
}

// getIfEntry is missing before Windows 10, version 1703.
var getIfEntry = windows.NewLazySystemDLL("iphlpapi.dll").NewProc("GetIfEntry2Ex")
