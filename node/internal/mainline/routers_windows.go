package mainline

import (
	"errors"
	"net"
	"unsafe"

	"golang.org/x/sys/windows"
)

// reportRefusals turns on what Go turns off for each UDP socket. After an error, the router only seems silent.
func reportRefusals(conn *net.UDPConn) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return
	}
	raw.Control(func(fd uintptr) {
		on, written := uint32(1), uint32(0)
		windows.WSAIoctl(windows.Handle(fd), windows.SIO_UDP_CONNRESET, (*byte)(unsafe.Pointer(&on)), uint32(unsafe.Sizeof(on)), nil, 0, &written, nil, 0)
	})
}

func isRefusal(err error) bool {
	return errors.Is(err, windows.WSAECONNRESET) || errors.Is(err, windows.ERROR_PORT_UNREACHABLE)
}
