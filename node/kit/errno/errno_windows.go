package errno

import "golang.org/x/sys/windows"

const (
	Access       = windows.WSAEACCES
	AddrInUse    = windows.WSAEADDRINUSE
	AddrNotAvail = windows.WSAEADDRNOTAVAIL
	ConnRefused  = windows.WSAECONNREFUSED
	ConnReset    = windows.WSAECONNRESET
	HostUnreach  = windows.WSAEHOSTUNREACH
	NetUnreach   = windows.WSAENETUNREACH

	DiskError     = windows.ERROR_IO_DEVICE
	NameTooLong   = windows.ERROR_FILENAME_EXCED_RANGE
	NoSpace       = windows.ERROR_DISK_FULL
	QuotaExceeded = windows.ERROR_DISK_QUOTA_EXCEEDED
	ReadOnly      = windows.ERROR_WRITE_PROTECT
)
