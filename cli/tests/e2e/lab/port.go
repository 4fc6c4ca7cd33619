package lab

import (
	"net"
	"os"
	"strconv"
	"sync/atomic"
	"testing"
)

// lastPort is the number of the last port from freePort. The ports from 10000 to 19999 are outside the range
// for outgoing connections, which could otherwise take them.
var lastPort atomic.Int32

// freePort returns a loopback port that is used only once in this run.
func freePort(t testing.TB) string {
	t.Helper()
	for range 1000 {
		port := portOf(lastPort.Add(1))
		l, err := net.Listen("tcp", "127.0.0.1:"+port)
		if err == nil {
			l.Close()
			return port
		}
	}
	t.Fatal("no port is free")
	return ""
}

// portOf returns the port for a number. Concurrent runs start with different ports. Peers choose random ports
// from 20000 on, and could otherwise take the port of a peer that a test restarts.
func portOf(number int32) string { return strconv.Itoa(10000 + (os.Getpid()*101+int(number))%9900) }

// freeLANPort returns a port for a separate local network. Its peers also use the 16 ports after it.
func freeLANPort() string { return portOf(lastPort.Add(17) - 16) }

// FreeAddress returns an address on loopback with a port from freePort.
func FreeAddress(t testing.TB) string {
	t.Helper()
	return net.JoinHostPort("127.0.0.1", freePort(t))
}

// FixedLoopback returns flags that restrict a peer to this machine, at an address that stays the same after a
// restart.
func FixedLoopback(t testing.TB) []string {
	t.Helper()
	return []string{"--listen", "/ip4/127.0.0.1/tcp/" + freePort(t), "--no-lan"}
}

// LANFlags returns flags with which peers find each other on the loopback interface, but no other peers.
func LANFlags(t testing.TB) (flags []string, port int) {
	t.Helper()
	text := freeLANPort()
	port, err := strconv.Atoi(text)
	if err != nil {
		t.Fatal(err)
	}
	return []string{"--listen", "/ip4/127.0.0.1/tcp/0", "--no-dht", "--lan-port", text}, port
}
