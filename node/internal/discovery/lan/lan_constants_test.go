package lan

import (
	"fmt"
	"net"
	"testing"
)

// Peers of one release find each other with any values. Other releases rely on those in cli/manual/protocols-discovery.md.
func TestConstantsAreThoseOfTheProtocol(t *testing.T) {
	const want = "239.192.42.42 ff02::4242 42042 1200"
	if got := fmt.Sprint(group4, group6, DefaultPort, DatagramMax); got != want {
		t.Errorf("the groups, the port and the longest datagram are %s, want %s", got, want)
	}
}

func TestMulticastsPassNoRouter(t *testing.T) {
	for network, wrap := range map[string]func(*net.UDPConn) (packetConn, error){"udp4": newPacketConn4, "udp6": newPacketConn6} {
		t.Run(network, func(t *testing.T) {
			probe, err := net.ListenUDP(network, nil)
			if err != nil {
				t.Skipf("needs %s: %v", network, err)
			}
			probe.Close()

			c, err := listenUDP(network, 0, false)
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			p, err := wrap(c)
			if err != nil {
				t.Fatal(err)
			}
			var hops int
			switch p := p.(type) {
			case packetConn4:
				hops, err = p.MulticastTTL()
			case packetConn6:
				hops, err = p.MulticastHopLimit()
			}
			if err != nil || hops != 1 {
				t.Errorf("the hop limit is %d, %v, want 1", hops, err)
			}
		})
	}
}
