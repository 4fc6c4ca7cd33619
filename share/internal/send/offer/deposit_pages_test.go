package offer

import (
	"slices"
	"strings"
	"testing"
)

func TestAddressesForPagesAreChecked(t *testing.T) {
	const (
		hash   = "/webrtc-direct/certhash/uEiC7E9ZvXXSYrGnaYmTXxhGVBVGZ3WLUX6VhVZB7uFNqLg"
		direct = "/ip4/192.0.2.7/udp/4001" + hash
		relay  = "/ip4/192.0.2.8/udp/4001" + hash + "/p2p/12D3KooWQYhTNQdmr3ArTeUHRYzFg94BKyTkoWBDWez9kSCVe2Xo/p2p-circuit"
	)
	long := "/dns4/" + strings.Repeat("a.", 150) + "example/udp/4001" + hash
	for _, c := range []struct {
		told, want []string
	}{
		{nil, nil},
		{[]string{direct, relay}, []string{direct, relay}},
		{[]string{"", "home", "/ip4/192.0.2.7/tcp/4001", "/ip4/192.0.2.7/udp/4001/quic-v1"}, nil},
		{[]string{long, direct}, []string{direct}},
		{[]string{direct, direct, direct, direct, direct}, []string{direct, direct, direct, direct}},
	} {
		if got := filterBrowserAddrs(c.told); !slices.Equal(got, c.want) {
			t.Errorf("filterBrowserAddrs(%q) = %q, want %q", c.told, got, c.want)
		}
	}
}
