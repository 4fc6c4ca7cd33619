package mainline

import (
	"unsafe"

	"golang.org/x/sys/windows"
)

const errRefused = windows.WSAECONNREFUSED

// prepareProbe also keeps Windows from trying again for seconds after a refusal, as Go does for the loopback address.
func prepareProbe(fd uintptr, ttl int) error {
	const sioTCPInitialRTO = windows.IOC_IN | windows.IOC_VENDOR | 17
	once := struct { // TCP_INITIAL_RTO_PARAMETERS
		rtt             uint16
		retransmissions uint8
	}{rtt: 0xffff, retransmissions: 0xfe} // unspecified, and none
	var written uint32
	err := windows.WSAIoctl(windows.Handle(fd), sioTCPInitialRTO, (*byte)(unsafe.Pointer(&once)), uint32(unsafe.Sizeof(once)), nil, 0, &written, nil, 0)
	if err != nil {
		return err
	}
	return windows.SetsockoptInt(windows.Handle(fd), windows.IPPROTO_IP, windows.IP_TTL, ttl)
}
