package lan

import (
	"sync"

	"golang.org/x/sys/unix"
)

// Changes detects changes of the network interfaces and their addresses, which Linux reports. Reading the
// reports takes one system call, while listing the interfaces takes dozens. The zero value is ready. The
// methods are safe for concurrent use.
type Changes struct {
	mu   sync.Mutex
	open bool // guarded by mu, like all fields below
	fd   int
	dead bool // the system does not report changes, so Any always returns true
}

// Any reports whether something may have changed since its last call. The first call returns true.
func (c *Changes) Any() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.dead {
		return true
	}
	if !c.open {
		c.dead = !c.openNetlink()
		return true
	}
	var buf [4 << 10]byte
	for any := false; ; any = true {
		_, _, err := unix.Recvfrom(c.fd, buf[:], 0)
		switch err {
		case nil, unix.EINTR, unix.ENOBUFS: // ENOBUFS: the buffer has overflowed, so there were changes
		case unix.EAGAIN:
			return any
		default:
			c.close()
			return true
		}
	}
}

func (c *Changes) openNetlink() (ok bool) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_ROUTE)
	if err != nil {
		return false
	}
	groups := uint32(unix.RTMGRP_LINK | unix.RTMGRP_IPV4_IFADDR | unix.RTMGRP_IPV6_IFADDR)
	if unix.Bind(fd, &unix.SockaddrNetlink{Family: unix.AF_NETLINK, Groups: groups}) != nil {
		unix.Close(fd)
		return false
	}
	c.fd = fd
	c.open = true
	return true
}

// Close stops the system's reports. Afterwards, Any always returns true.
func (c *Changes) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.close()
}

func (c *Changes) close() {
	if c.open {
		unix.Close(c.fd)
	}
	c.open = false
	c.dead = true
}
