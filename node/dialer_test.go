package node

import (
	"context"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
)

func TestDialerAsksTheDHTsOnlyIfAllowedAndAfterAFailure(t *testing.T) {
	found := peer.AddrInfo{ID: "bob", Addrs: loopback(1)}
	lookups := 0
	d := &dialer{host: mockHosts(t, "/ip4/10.0.0.1/tcp/4001")[0]}
	d.findPeer = func(context.Context, peer.ID) peer.AddrInfo {
		lookups++
		return found
	}
	dial := func(_ context.Context, p peer.AddrInfo) error {
		if len(p.Addrs) == 0 {
			return swarm.ErrNoAddresses
		}
		return nil
	}

	for _, row := range []struct {
		to          peer.AddrInfo
		askDHT      bool
		want        error
		wantLookups int
	}{
		{found, true, nil, 0},
		{peer.AddrInfo{ID: "bob"}, false, swarm.ErrNoAddresses, 0},
		{peer.AddrInfo{ID: "bob"}, true, nil, 1},
	} {
		lookups = 0
		err := d.dialWithDHTFallback(t.Context(), row.to, row.askDHT, dial)
		if err != row.want || lookups != row.wantLookups {
			t.Errorf("%+v: dial = %v after %d lookups", row, err, lookups)
		}
	}
}
