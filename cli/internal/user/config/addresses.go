package config

import (
	"errors"
	"fmt"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// parseListenOrPort is like parseListen. A port alone stands for all interfaces, with TCP and QUIC.
func parseListenOrPort(text string) (addrs []ma.Multiaddr, err error) {
	if strings.Trim(text, "0123456789") != "" {
		a, err := parseListen(text)
		return []ma.Multiaddr{a}, err
	}
	port, err := parsePort(text)
	if err != nil {
		return nil, err
	}
	for _, form := range []string{"/ip4/0.0.0.0/tcp/%d", "/ip6/::/tcp/%d", "/ip4/0.0.0.0/udp/%d/quic-v1", "/ip6/::/udp/%d/quic-v1"} {
		addrs = append(addrs, ma.StringCast(fmt.Sprintf(form, port)))
	}
	return addrs, nil
}

// parseListen parses an address to listen on. Its errors name neither the setting nor the value, because the caller adds
// both. The same holds for the other parsers in this package.
func parseListen(text string) (ma.Multiaddr, error) {
	a, err := parseOwnAddr(text)
	if err != nil {
		return nil, err
	}
	if last := a[len(a)-1]; last.Code() != ma.P_TCP && last.Code() != ma.P_QUIC_V1 {
		return nil, fault.Errorf(fault.Usage, "p2pshare has no transport %s, only tcp and quic-v1", last.Protocol().Name).
			WithHint("use an address like /ip4/0.0.0.0/tcp/4001 or /ip4/0.0.0.0/udp/4001/quic-v1")
	}
	return a, nil
}

// parseOwnAddr parses an address of this peer.
func parseOwnAddr(text string) (ma.Multiaddr, error) {
	a, err := ma.NewMultiaddr(text)
	if err != nil {
		return nil, errors.New("not a multiaddr like /ip4/0.0.0.0/tcp/4001 or /ip4/0.0.0.0/udp/4001/quic-v1")
	}
	if !HasProtocol(a, ma.P_TCP) && !HasProtocol(a, ma.P_QUIC_V1) {
		return nil, errors.New("neither a tcp nor a quic-v1 address")
	}
	if HasProtocol(a, ma.P_P2P) {
		return nil, errors.New("a listen address has no /p2p part")
	}
	return a, nil
}

// parseAnnounce parses a multiaddr without a peer ID, or HOST:PORT.
func parseAnnounce(text string) (ma.Multiaddr, error) {
	if p, err := share.ParsePeer(text); err == nil && p.ID == "" {
		text = p.Addrs[0].String()
	}
	a, err := parseOwnAddr(text)
	if err != nil {
		return nil, err
	}
	tcp, _ := a.ValueForProtocol(ma.P_TCP)
	udp, _ := a.ValueForProtocol(ma.P_UDP)
	if ip, ok := node.IPOf(a); tcp == "0" || udp == "0" || (ok && ip.IsUnspecified()) {
		return nil, errors.New("others can't connect to that: use the address and port that they see")
	}
	return a, nil
}

// parseBootstrap parses a multiaddr with a peer ID, a dnsaddr address, or HOST:PORT.
func parseBootstrap(text string) (ma.Multiaddr, error) {
	if !strings.HasPrefix(text, "/") {
		p, err := share.ParsePeer(text)
		if err != nil {
			return nil, err
		}
		if p.ID == "" {
			return p.Addrs[0], nil
		}
	}
	a, err := ma.NewMultiaddr(text)
	if err != nil {
		return nil, errors.New("neither HOST:PORT nor a multiaddr like /ip4/192.0.2.7/tcp/4001/p2p/12D3Koo…")
	}
	if HasProtocol(a, ma.P_P2P) || HasProtocol(a, ma.P_DNSADDR) {
		return a, nil
	}
	return nil, fault.Errorf(fault.Usage, "the /p2p/ID part is missing").
		WithHint("p2pshare id on that device prints its addresses in full; HOST:PORT also works")
}

func (s *Settings) parseIPFSPeers() (err error) {
	if s.IPFS && s.NoDHT && s.Values["ipfs"].IsFromFlag() && s.Values["no_dht"].IsFromFlag() {
		return console.GeneralUsageError("%s and --no-dht exclude each other", s.nameInternetFlag())
	}
	v := s.Values["ipfs_peer"]
	if len(v.Texts) == 0 && v.from != fromDefault {
		// An unset shell variable causes an empty value. Using the built-in peers instead would be wrong,
		// because the user wanted other ones.
		return s.invalidValueError("ipfs_peer", "", errors.New("it is empty"))
	}
	var addrs []ma.Multiaddr
	if err := parseList(s, "ipfs_peer", &addrs, parseIPFSPeer); err != nil {
		return err
	}
	s.IPFSPeers, err = peer.AddrInfosFromP2pAddrs(addrs...)
	return err
}

func parseIPFSPeer(text string) (ma.Multiaddr, error) {
	a, err := ma.NewMultiaddr(text)
	if err != nil {
		return nil, fault.Errorf(fault.Usage, "not a multiaddr like /ip4/192.0.2.7/tcp/4001/p2p/12D3Koo…").
			WithHint("ipfs id on that device prints its addresses in full")
	}
	if rest, id := ma.SplitLast(a); id == nil || id.Protocol().Code != ma.P_P2P || len(rest) == 0 {
		return nil, fault.Errorf(fault.Usage, "it must have an address, and end with /p2p/ID").
			WithHint("ipfs id on that device prints its addresses in full")
	}
	return a, nil
}

// HasProtocol reports whether an address has a part with this code, such as ma.P_TCP.
func HasProtocol(a ma.Multiaddr, code int) bool {
	_, err := a.ValueForProtocol(code)
	return err == nil
}
