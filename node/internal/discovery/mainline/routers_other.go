//go:build !windows

package mainline

import "syscall"

const errRefused = syscall.ECONNREFUSED

func prepareProbe(fd uintptr, ttl int) error {
	return syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IP, syscall.IP_TTL, ttl)
}
