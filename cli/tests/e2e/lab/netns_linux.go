package lab

import (
	"net"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// DialIn connects to a TCP address in a network namespace, or in the current one if ns is empty.
func DialIn(ns, address string) (net.Conn, error) {
	if ns == "" {
		return net.Dial("tcp", address)
	}
	type dialed struct {
		conn net.Conn
		err  error
	}
	result := make(chan dialed)
	go func() {
		runtime.LockOSThread() // never unlocked: the thread stays in the namespace, and exits with the goroutine
		conn, err := func() (net.Conn, error) {
			f, err := os.Open("/var/run/netns/" + ns)
			if err != nil {
				return nil, err
			}
			defer f.Close()
			if err := unix.Setns(int(f.Fd()), unix.CLONE_NEWNET); err != nil {
				return nil, err
			}
			return net.Dial("tcp", address)
		}()
		result <- dialed{conn, err}
	}()
	r := <-result
	return r.conn, r.err
}
