package ipfs

import (
	"slices"
	"testing"

	ma "github.com/multiformats/go-multiaddr"
	mh "github.com/multiformats/go-multihash"
)

func TestNewAddressesAreAnnouncedWithTheNewestKeys(t *testing.T) {
	keys := []mh.Multihash{Key(mh.Multihash("a")), Key(mh.Multihash("b"))}
	p := &announcer{bell: make(chan struct{}, 1)}
	p.queueKeys(keys)
	for _, addr := range []string{"/ip4/192.0.2.1/tcp/1", "/ip4/192.0.2.2/tcp/1"} {
		p.queue = nil
		p.reannounceIfNewAddr([]ma.Multiaddr{ma.StringCast(addr)})
		if !slices.EqualFunc(p.queue, keys, func(a, b mh.Multihash) bool { return string(a) == string(b) }) {
			t.Errorf("at %s, %q is announced, want %q", addr, p.queue, keys)
		}
	}
}
