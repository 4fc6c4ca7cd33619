package cli

import (
	"net"
	"net/netip"
	"slices"
	"testing"

	"golang.org/x/net/dns/dnsmessage"
)

func TestNameServersAreParsed(t *testing.T) {
	got := parseNameServers("# nameserver 192.0.2.9\nnameserver 192.0.2.1\r\nnameserver nonsense\nnameserver\noptions ndots:1\nnameserver\t2001:db8::1")
	want := []netip.AddrPort{netip.MustParseAddrPort("192.0.2.1:53"), netip.MustParseAddrPort("[2001:db8::1]:53")}
	if !slices.Equal(got, want) {
		t.Errorf("parseNameServers = %v, want %v", got, want)
	}
}

func TestLookupsUseTheGivenNameServer(t *testing.T) {
	server, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	go func() { // ends when server is closed
		for buf := make([]byte, 1500); ; {
			n, from, err := server.ReadFrom(buf)
			var m dnsmessage.Message
			if err != nil || m.Unpack(buf[:n]) != nil {
				return
			}
			m.Response = true
			m.Authoritative = true
			m.Answers = []dnsmessage.Resource{{Header: dnsmessage.ResourceHeader{Name: m.Questions[0].Name, Class: dnsmessage.ClassINET},
				Body: &dnsmessage.TXTResource{TXT: []string{"answer"}}}}
			if answer, err := m.Pack(); err == nil {
				server.WriteTo(answer, from)
			}
		}
	}()
	r := &net.Resolver{PreferGo: true}
	setNameServers(r, []netip.AddrPort{netip.MustParseAddrPort(server.LocalAddr().String())})
	if got, err := r.LookupTXT(t.Context(), "boot.test."); err != nil || !slices.Equal(got, []string{"answer"}) {
		t.Errorf("LookupTXT = %q, %v, want the server's answer", got, err)
	}
}
