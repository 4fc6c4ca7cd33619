package punch

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/util"
	"github.com/libp2p/go-libp2p/p2p/protocol/holepunch/pb"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/internal/streams/webrtc"
)

// The messages of a hole punch: one side sends CONNECT with its addresses, and the other side answers with
// CONNECT. Then the first side sends SYNC, which tells both sides when to dial.

// exchangeAddrs exchanges addresses with p, and returns half the round-trip time. The SYNC message takes this long
// to reach p, so this peer waits for the same time before it dials.
func (x *Puncher) exchangeAddrs(ctx context.Context, p peer.ID) (to target, halfRTT time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, punchWait)
	defer cancel()
	own := x.observed.findPublicAddrs(ctx, p)
	if len(own) == 0 {
		return to, 0, errNoAddress
	}
	s, err := x.host.NewStream(network.WithNoDial(network.WithAllowLimitedConn(ctx, "hole punch"), "hole punch"), p, punchProtocol)
	if err != nil {
		return to, 0, fmt.Errorf("%w: %w", errPunchRefused, err)
	}
	defer s.Reset()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	in := util.NewDelimitedReader(s, punchMessageMax)
	defer in.Close()
	out := util.NewDelimitedWriter(s)
	sent := time.Now()
	if err := out.WriteMsg(x.newConnectMessage(own)); err != nil {
		return to, 0, fmt.Errorf("%w: %w", errPunchRefused, err)
	}
	to, err = readConnectMessage(in)
	if err != nil {
		return to, 0, fmt.Errorf("%w: %w", errPunchRefused, err)
	}
	halfRTT = time.Since(sent) / 2
	if err := out.WriteMsg(&pb.HolePunch{Type: pb.HolePunch_SYNC.Enum()}); err != nil {
		return to, 0, err
	}
	return to, halfRTT, s.Close()
}

// answerPunch takes part in a hole punch that the peer at the other end of s has started.
func (x *Puncher) answerPunch(ctx context.Context, s network.Stream) error {
	p := s.Conn().RemotePeer()
	if !netaddr.Relayed(s.Conn().RemoteMultiaddr()) {
		return errors.New("a hole punch is arranged through a relay")
	}
	s.SetDeadline(time.Now().Add(punchWait))
	in := util.NewDelimitedReader(s, punchMessageMax)
	defer in.Close()
	to, err := readConnectMessage(in)
	if err != nil {
		return err
	}
	own := x.observed.findPublicAddrs(ctx, p)
	if len(own) == 0 {
		return errNoAddress
	}
	ctx, done, err := x.claimPunch(ctx, p, false)
	if err != nil {
		return err
	}
	defer done()
	if err := util.NewDelimitedWriter(s).WriteMsg(x.newConnectMessage(own)); err != nil {
		return err
	}
	var m pb.HolePunch
	if err := in.ReadMsg(&m); err != nil {
		return err
	}
	if m.GetType() != pb.HolePunch_SYNC {
		return fmt.Errorf("a hole punch goes on with %s", m.GetType())
	}
	s.Close()
	return x.dialAndAwaitConn(ctx, p, to, true)
}

// newConnectMessage returns the message with this peer's addresses. The message also has the addresses for web
// pages, because the other side may be a web page.
func (x *Puncher) newConnectMessage(own []ma.Multiaddr) *pb.HolePunch {
	if x.pages != nil {
		own = slices.Concat(own, webrtc.AddrsFor(own, x.pages.Certhash()))
	}
	m := &pb.HolePunch{Type: pb.HolePunch_CONNECT.Enum()}
	for _, a := range own {
		m.ObsAddrs = append(m.ObsAddrs, a.Bytes())
	}
	return m
}

// target has the addresses of the other side.
type target struct {
	addrs []ma.Multiaddr
	page  []netip.AddrPort // addresses of a web page, which dials itself
}

// readConnectMessage reads the addresses of the other side. It accepts only a few, and only public ones, because the
// other side could name any machine.
func readConnectMessage(in *util.DelimitedReader) (to target, err error) {
	var m pb.HolePunch
	if err := in.ReadMsg(&m); err != nil {
		return to, err
	}
	if m.GetType() != pb.HolePunch_CONNECT {
		return to, fmt.Errorf("a hole punch begins with %s", m.GetType())
	}
	for _, b := range m.GetObsAddrs() {
		a, err := ma.NewMultiaddrBytes(b)
		if err != nil {
			continue
		}
		if netaddr.Punchable(a) && len(to.addrs) < punchAddrsMax {
			to.addrs = append(to.addrs, a)
		}
		if at, ok := parsePublicPageAddr(a); ok && len(to.page) < punchAddrsMax {
			to.page = append(to.page, at)
		}
	}
	if len(to.addrs)+len(to.page) == 0 {
		return to, errors.New("the other side names no public address")
	}
	return to, nil
}

// parsePublicPageAddr returns the public address in a multiaddr of the form /ip4/IP/udp/PORT/webrtc-direct.
// Only web pages have addresses of this form. The WebRTC addresses of other peers end with the hash of a certificate.
func parsePublicPageAddr(a ma.Multiaddr) (at netip.AddrPort, ok bool) {
	scope, ip, direct := netaddr.ScopeOf(a)
	if !direct || scope != netaddr.ScopePublic || len(a) != 3 || a[2].Protocol().Code != ma.P_WEBRTC_DIRECT {
		return at, false
	}
	_, text := netaddr.PortOf(a)
	port, err := strconv.ParseUint(text, 10, 16)
	return netip.AddrPortFrom(ip, uint16(port)), err == nil && port > 0
}
