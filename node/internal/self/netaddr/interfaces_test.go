package netaddr

import (
	"net"
	"net/netip"
	"slices"
	"testing"

	ma "github.com/multiformats/go-multiaddr"
)

// Go's standard library must see the same interfaces, where the system permits it.
func TestInterfacesAreThoseOfTheSystem(t *testing.T) {
	got, err := Interfaces()
	if err != nil {
		t.Fatal(err)
	}
	want, err := net.Interfaces()
	if err != nil {
		t.Skip("this system refuses the list to the standard library: ", err)
	}
	for _, w := range want {
		addrs, err := w.Addrs()
		if err != nil || len(addrs) == 0 {
			continue
		}
		at := slices.IndexFunc(got, func(i Interface) bool { return i.Index == w.Index })
		if at < 0 {
			t.Errorf("%s is missing", w.Name)
			continue
		}
		var texts []string
		for _, a := range addrs {
			texts = append(texts, netip.MustParsePrefix(a.String()).String())
		}
		var prefixes []string
		for _, p := range got[at].Prefixes {
			prefixes = append(prefixes, p.String())
		}
		slices.Sort(texts)
		slices.Sort(prefixes)
		flags := w.Flags & (net.FlagUp | net.FlagRunning | net.FlagLoopback | net.FlagPointToPoint | net.FlagMulticast)
		if g := got[at]; g.Name != w.Name || g.Flags != flags || !slices.Equal(prefixes, texts) {
			t.Errorf("got %+v, want %s, %s, %s", g, w.Name, flags, texts)
		}
	}
}

func TestListenAddressOfAllInterfacesIsResolved(t *testing.T) {
	fixed := ma.StringCast("/ip4/192.0.2.1/tcp/4001")
	all := ma.StringCast("/ip4/0.0.0.0/tcp/4002")
	loopback := ma.StringCast("/ip4/127.0.0.1/tcp/4002")
	got, err := ResolveListen([]ma.Multiaddr{fixed, all})
	if err != nil || !slices.ContainsFunc(got, fixed.Equal) || !slices.ContainsFunc(got, loopback.Equal) || slices.ContainsFunc(got, all.Equal) {
		t.Errorf("ResolveListen = %s, %v", got, err)
	}
}
