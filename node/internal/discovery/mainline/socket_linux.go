package mainline

import (
	"encoding/binary"
	"net/netip"

	"golang.org/x/sys/unix"
)

func (s *socket) writeWithTTL(b []byte, to netip.AddrPort, ttl int) {
	const intSize = 4
	header := unix.Cmsghdr{Level: unix.IPPROTO_IP, Type: unix.IP_TTL}
	header.SetLen(unix.CmsgLen(intSize))
	control := make([]byte, unix.CmsgSpace(intSize))
	binary.Encode(control, binary.NativeEndian, header) // the buffer is large enough
	binary.NativeEndian.PutUint32(control[unix.CmsgLen(0):], uint32(ttl))
	s.WriteMsgUDPAddrPort(b, control, to) // an error is like a lost packet
}
