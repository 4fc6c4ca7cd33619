package netaddr

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Interfaces returns the network interfaces that have an address. It does not use net.Interfaces, because that binds
// a netlink socket and asks for hardware addresses, and Android refuses both.
func Interfaces() ([]Interface, error) {
	replies, err := dumpNetlinkAddrs()
	if err != nil {
		return nil, fmt.Errorf("list network interfaces: %w", err)
	}
	control, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("socket", err)
	}
	defer unix.Close(control)
	var all []Interface
	for _, m := range replies {
		if m.Header.Type != unix.RTM_NEWADDR || len(m.Data) < unix.SizeofIfAddrmsg {
			continue
		}
		about := (*unix.IfAddrmsg)(unsafe.Pointer(&m.Data[0]))
		addr := addrOfNetlinkMessage(&m)
		if !addr.IsValid() {
			continue
		}
		at := slices.IndexFunc(all, func(i Interface) bool { return i.Index == int(about.Index) })
		if at < 0 {
			i, err := describeInterface(control, about.Index)
			if err != nil {
				continue // the interface has just been removed
			}
			at, all = len(all), append(all, i)
		}
		all[at].Prefixes = append(all[at].Prefixes, netip.PrefixFrom(addr, int(about.Prefixlen)))
	}
	return all, nil
}

// dumpNetlinkAddrs returns the kernel's answers to a request for the addresses of all interfaces.
func dumpNetlinkAddrs() ([]syscall.NetlinkMessage, error) {
	s, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_ROUTE)
	if err != nil {
		return nil, os.NewSyscallError("socket", err)
	}
	defer unix.Close(s)
	var request [unix.SizeofNlMsghdr + unix.SizeofRtGenmsg]byte // all address families
	*(*unix.NlMsghdr)(unsafe.Pointer(&request)) = unix.NlMsghdr{Len: uint32(len(request)), Type: unix.RTM_GETADDR, Flags: unix.NLM_F_REQUEST | unix.NLM_F_DUMP}
	if err := unix.Sendto(s, request[:], 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
		return nil, os.NewSyscallError("sendto", err)
	}
	var all []syscall.NetlinkMessage
	for {
		buf := make([]byte, 32<<10) // the kernel sends at most this much at once
		n, _, err := unix.Recvfrom(s, buf, 0)
		if err == unix.EINTR {
			continue
		} else if err != nil {
			return nil, os.NewSyscallError("recvfrom", err)
		}
		replies, err := syscall.ParseNetlinkMessage(buf[:n])
		if err != nil {
			return nil, err
		}
		for _, m := range replies {
			switch m.Header.Type {
			case unix.NLMSG_DONE:
				return all, nil
			case unix.NLMSG_ERROR:
				return nil, unix.EINVAL
			}
			all = append(all, m)
		}
	}
}

// addrOfNetlinkMessage returns the address that the kernel reports in m. At a point-to-point interface, IFA_ADDRESS is
// the address of the other end.
func addrOfNetlinkMessage(m *syscall.NetlinkMessage) (addr netip.Addr) {
	attrs, err := syscall.ParseNetlinkRouteAttr(m)
	if err != nil {
		return addr
	}
	for _, a := range attrs {
		if a.Attr.Type == unix.IFA_LOCAL || (a.Attr.Type == unix.IFA_ADDRESS && !addr.IsValid()) {
			addr, _ = netip.AddrFromSlice(a.Value)
		}
	}
	return addr
}

// describeInterface returns the name and the flags of an interface. The argument control is any internet
// socket.
func describeInterface(control int, index uint32) (Interface, error) {
	request, err := unix.NewIfreq("")
	if err != nil {
		return Interface{}, err
	}
	request.SetUint32(index)
	if err := unix.IoctlIfreq(control, unix.SIOCGIFNAME, request); err != nil {
		return Interface{}, err
	}
	i := Interface{Index: int(index), Name: request.Name()}
	if err := unix.IoctlIfreq(control, unix.SIOCGIFFLAGS, request); err != nil {
		return Interface{}, err
	}
	for bit, flag := range map[uint16]net.Flags{
		unix.IFF_UP: net.FlagUp, unix.IFF_RUNNING: net.FlagRunning, unix.IFF_LOOPBACK: net.FlagLoopback,
		unix.IFF_POINTOPOINT: net.FlagPointToPoint, unix.IFF_MULTICAST: net.FlagMulticast,
	} {
		if request.Uint16()&bit != 0 {
			i.Flags |= flag
		}
	}
	return i, nil
}
