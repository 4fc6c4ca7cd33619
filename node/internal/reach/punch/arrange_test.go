package punch

import (
	"bytes"
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/util"
	"github.com/libp2p/go-libp2p/p2p/protocol/holepunch/pb"
	ma "github.com/multiformats/go-multiaddr"
)

// TestAPageIsOnlyMetAtPublicAddresses has an other side that names all kinds of addresses, because this peer
// sends datagrams to them.
func TestAPageIsOnlyMetAtPublicAddresses(t *testing.T) {
	const certhash = "/certhash/uEiCmVZvDefIlrg9qClMG7SRurxUoLTcRgRNLtiSVPO1Bhw"
	m := &pb.HolePunch{Type: pb.HolePunch_CONNECT.Enum()}
	for _, a := range []string{
		"/ip4/8.8.4.4/udp/5000/webrtc-direct",
		"/ip6/2a00:1450::1/udp/5001/webrtc-direct",
		"/ip4/192.168.1.1/udp/5000/webrtc-direct",
		"/ip4/127.0.0.1/udp/5000/webrtc-direct",
		"/ip4/8.8.4.4/udp/0/webrtc-direct",
		"/ip4/8.8.4.4/udp/5000/webrtc-direct" + certhash,
		"/ip4/8.8.4.4/udp/5000/quic-v1",
	} {
		m.ObsAddrs = append(m.ObsAddrs, ma.StringCast(a).Bytes())
	}
	var sent bytes.Buffer
	if err := util.NewDelimitedWriter(&sent).WriteMsg(m); err != nil {
		t.Fatal(err)
	}
	to, err := readConnectMessage(util.NewDelimitedReader(&sent, punchMessageMax))
	if err != nil {
		t.Fatal(err)
	}
	want := []netip.AddrPort{netip.MustParseAddrPort("8.8.4.4:5000"), netip.MustParseAddrPort("[2a00:1450::1]:5001")}
	if diff := cmp.Diff(want, to.page, cmp.Comparer(func(a, b netip.AddrPort) bool { return a == b })); diff != "" {
		t.Errorf("datagrams go to (-want +got):\n%s", diff)
	}
	if len(to.addrs) != 1 || to.addrs[0].String() != "/ip4/8.8.4.4/udp/5000/quic-v1" {
		t.Errorf("it dials %s, want only the QUIC address", to.addrs)
	}
}
