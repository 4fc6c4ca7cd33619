package names

import (
	"errors"
	"strings"
	"testing"

	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestParsePeer(t *testing.T) {
	ann := sharetest.ID(t, sharetest.Key(t, 7)).String()
	for _, tt := range []struct{ in, want string }{
		{"192.0.2.7:4001", "/ip4/192.0.2.7/tcp/4001"},
		{"127.0.0.1:1", "/ip4/127.0.0.1/tcp/1"},
		{"127.0.0.1:65535", "/ip4/127.0.0.1/tcp/65535"},
		{"[::1]:4001", "/ip6/::1/tcp/4001"},
		{"[2001:DB8:0::7]:04001", "/ip6/2001:db8::7/tcp/4001"},
		{"[::ffff:192.0.2.7]:4001", "/ip4/192.0.2.7/tcp/4001"},
		{"localhost:4001", "/dns/localhost/tcp/4001"},
		{"host-7.example.:4001", "/dns/host-7.example/tcp/4001"},
		{"my_host:4001", "/dns/my_host/tcp/4001"},
		{"7.example:4001", "/dns/7.example/tcp/4001"},
		{"/ip4/192.0.2.7/tcp/4001/p2p/" + ann, "/ip4/192.0.2.7/tcp/4001/p2p/" + ann},
		{"/dnsaddr/example.org/p2p/" + ann, "/dnsaddr/example.org/p2p/" + ann},
	} {
		p, err := ParsePeer(tt.in)
		if err != nil || len(p.Addrs) != 1 {
			t.Errorf("ParsePeer(%q) = %v, %v, want %s", tt.in, p, err, tt.want)
			continue
		}
		got := p.Addrs[0].String()
		if p.ID != "" {
			got += "/p2p/" + p.ID.String()
		}
		if got != tt.want {
			t.Errorf("ParsePeer(%q) = %s, want %s", tt.in, got, tt.want)
		}
	}
}

func TestParsePeerRefuses(t *testing.T) {
	ann := sharetest.ID(t, sharetest.Key(t, 7)).String()
	for _, tt := range []struct{ in, why string }{
		{"", "port is missing"}, {"nonsense", "port is missing"}, {"192.0.2.7", "port is missing"}, {"[::1]", "port is missing"}, {"host.example", "port is missing"}, {ann, "port is missing"},
		{"192.0.2.7:", "from 1 to 65535"}, {"192.0.2.7:0", "from 1 to 65535"}, {"192.0.2.7:65536", "from 1 to 65535"},
		{"192.0.2.7:-1", "from 1 to 65535"}, {"192.0.2.7:+1", "from 1 to 65535"}, {"192.0.2.7:http", "from 1 to 65535"}, {"192.0.2.7:4001/", "from 1 to 65535"},
		{"::1:4001", "brackets"}, {"2001:db8::7", "brackets"}, {"1:2:3:4:5:6:7:8:4001", "brackets"},
		{":4001", "neither an IP"}, {"192.0.2:4001", "neither an IP"}, {"192.0.2.300:4001", "neither an IP"}, {"7:4001", "neither an IP"},
		{"a b:4001", "neither an IP"}, {"a/b:4001", "neither an IP"}, {"-a:4001", "neither an IP"}, {"a..b:4001", "neither an IP"},
		{"[a:b]:4001", "neither an IP"}, {"bücher.example:4001", "neither an IP"}, {strings.Repeat("a", 64) + ":4001", "neither an IP"},
		{strings.Repeat("a.", 127) + "a:4001", "neither an IP"}, {"\x1b[31m:4001", "neither an IP"}, {"http://192.0.2.7:4001", "neither an IP"},
		{"0.0.0.0:4001", "single device"}, {"[::]:4001", "single device"}, {"239.192.42.42:4001", "single device"},
		{"[fe80::1%eth0]:4001", "link-local"}, {"[fe80::1]:4001", "link-local"}, {"[2001:db8::7%eth0]:4001", "link-local"},
		{"/ip4/192.0.2.7/tcp/4001", "/p2p/ID part is missing"}, {"/ip4/300.0.2.7/tcp/1/p2p/" + ann, "not a multiaddr"}, {"/nonsense", "not a multiaddr"},
	} {
		p, err := ParsePeer(tt.in)
		if !errors.Is(err, ErrBadPeer) || !strings.Contains(err.Error(), tt.why) {
			t.Errorf("ParsePeer(%.80q) = %v, %v, want that it has %q", tt.in, p, err, tt.why)
		}
		_, err = ParsePeers([]string{"192.0.2.7:4001", tt.in})
		if !errors.Is(err, ErrBadPeer) || !strings.Contains(err.Error(), Escape(tt.in)) || strings.ContainsRune(err.Error(), '\x1b') {
			t.Errorf("ParsePeers with %.80q: %v, want an error with the escaped address", tt.in, err)
		}
	}
}

func TestParsePeersMergesTheAddressesOfOneID(t *testing.T) {
	ann := "/p2p/" + sharetest.ID(t, sharetest.Key(t, 7)).String()
	got, err := ParsePeers([]string{"192.0.2.7:1", "/ip4/192.0.2.7/tcp/2" + ann, "192.0.2.7:3", "/ip4/192.0.2.7/tcp/4" + ann})
	if err != nil || len(got) != 3 || len(got[0].Addrs) != 1 || len(got[1].Addrs) != 2 || len(got[2].Addrs) != 1 {
		t.Errorf("ParsePeers = %v, %v, want ann with two addresses, and two unknown peers", got, err)
	}
}

func FuzzParsePeer(f *testing.F) {
	for _, s := range []string{"192.0.2.7:4001", "[::1]:1", "a.example:1", "[fe80::1%a]:1", "/ip4/192.0.2.7/tcp/1/p2p/" + sharetest.ID(f, sharetest.Key(f, 7)).String()} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		p, err := ParsePeer(s)
		if err != nil {
			if !errors.Is(err, ErrBadPeer) {
				t.Fatalf("ParsePeer(%q): %v does not match ErrBadPeer", s, err)
			}
			return
		}
		if p.ID != "" {
			return
		}
		_, at, err := manet.DialArgs(p.Addrs[0])
		if err != nil {
			t.Fatalf("ParsePeer(%q) = %v, which can't be dialled: %v", s, p, err)
		}
		if again, err := ParsePeer(at); err != nil || !again.Addrs[0].Equal(p.Addrs[0]) {
			t.Fatalf("ParsePeer(%q) = %v, and %q is %v, %v", s, p, at, again, err)
		}
	})
}

func TestIsTypedAlias(t *testing.T) {
	for text, want := range map[string]bool{
		"Ann’s laptop": true, "ann's LAPTOP": true, "Ann's laptop ": true, `"Ann's laptop"`: true, "‘Ann’s laptop’": true,
		"ann": false, "Anns laptop": false, "": false,
	} {
		if got := IsTypedAlias(text, "Ann’s laptop"); got != want {
			t.Errorf("IsTypedAlias(%q) = %t, want %t", text, got, want)
		}
	}
	if IsTypedAlias(" ", "") {
		t.Error("a space names a device without a name")
	}
}
