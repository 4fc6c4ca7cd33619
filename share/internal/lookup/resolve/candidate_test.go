package resolve

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
)

func TestPublishersOfOneNetworkCountOnce(t *testing.T) {
	var k Candidate
	for i := range 1000 {
		p := peer.ID(fmt.Sprint(i))
		c := claim{holders: []peer.AddrInfo{{ID: p}}, networks: []netip.Prefix{node.NetworkOf(ma.StringCast(fmt.Sprintf("/ip4/192.0.2.%d/tcp/1", i%256)))}}
		k.addClaim(p, c)
		k.addHolders(c)
	}
	k.Networks = len(k.networks)
	if k.Networks != 1 || len(k.Publishers) != 1000 || describePublishers(k) != "1000 publishers in 1 network" {
		t.Errorf("a thousand publishers of one network count as %d (%s)", k.Networks, describePublishers(k))
	}
}
