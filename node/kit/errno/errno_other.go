//go:build !windows

package errno

import "syscall"

const (
	Access       = syscall.EACCES
	AddrInUse    = syscall.EADDRINUSE
	AddrNotAvail = syscall.EADDRNOTAVAIL
	ConnRefused  = syscall.ECONNREFUSED
	ConnReset    = syscall.ECONNRESET
	HostUnreach  = syscall.EHOSTUNREACH
	NetUnreach   = syscall.ENETUNREACH

	DiskError     = syscall.EIO
	NameTooLong   = syscall.ENAMETOOLONG
	NoSpace       = syscall.ENOSPC
	QuotaExceeded = syscall.EDQUOT
	ReadOnly      = syscall.EROFS
)
