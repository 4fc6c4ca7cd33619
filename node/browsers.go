package node

import (
	"log/slog"
	"strings"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/transport/quicreuse"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/internal/streams/webrtc"
)

// # Web pages
//
// A web page can be a peer, too. It connects over WebRTC (package webrtc), to the UDP port on which this peer
// listens for QUIC. Only links for browsers contain the addresses for it (BrowserAddrs). They are not
// announced like other addresses, because they are long, and no other peer can dial them.
//
// If this peer can only be reached through a relay, the page must connect to the relay first. This peer knows the
// relay's address, but not the hash of the relay's certificate. So each relay supports a protocol whose name
// contains the hash (certhashPrefix). libp2p sends protocol names to all connected peers, and other versions
// ignore unknown ones. No other text has both properties.

const certhashPrefix = "/p2pshare/webrtc"

// acceptsBrowsers reports whether web pages can connect to this peer.
func (c *Config) acceptsBrowsers() bool {
	return !c.NoBrowsers && !c.Offline && c.hasRealSockets() && c.Role != RoleVisitor
}

// webRTCConstructor returns the argument of libp2p.Transport that creates the transport for web pages. It is not a
// method, for the reason given at transports.Set.
func webRTCConstructor(l *listeners, own crypto.PrivKey, role Role) any {
	return func(key crypto.PrivKey, rm network.ResourceManager, sockets *quicreuse.ConnManager) (*webrtc.Transport, error) {
		t, err := webrtc.New(key, rm, sockets)
		if err == nil && key.Equals(own) { // otherwise this is AutoNAT's second host, which does not listen
			t.AnswersSTUN = role == RoleHelper
			l.webrtc = t
		}
		return t, err
	}
}

// listenForBrowsers accepts web pages on the UDP ports of the QUIC listeners. A failure is not reported to
// the caller, because this peer also works without web pages.
func (l *listeners) listenForBrowsers(h host.Host, role Role, log *slog.Logger) {
	if l.webrtc == nil {
		return
	}

	for _, a := range h.Network().ListenAddresses() {
		if !webrtc.IsQUIC(a) {
			continue
		}
		if err := h.Network().Listen(webrtc.ListenAddr(a)); err != nil {
			log.Warn("web pages can't connect", "addr", a, "err", err)
		}
	}

	if role == RoleHelper {
		h.SetStreamHandler(protocol.ID(certhashPrefix+l.webrtc.Certhash().String()), func(s network.Stream) { s.Reset() })
	}
}

// findRelayCerthash returns the certhash of a relay, or nil if the relay does not accept web pages.
func findRelayCerthash(h host.Host, relay peer.ID) ma.Multiaddr {
	known, _ := h.Peerstore().GetProtocols(relay) // fails only if the peerstore is closed
	for _, p := range known {
		hash, err := ma.NewMultiaddr(strings.TrimPrefix(string(p), certhashPrefix))
		if err == nil && len(hash) == 1 && netaddr.Has(hash, ma.P_CERTHASH) {
			return hash
		}
	}
	return nil
}

// BrowserAddrs returns where web pages can reach this peer: at most four addresses, the most widely reachable
// first, for a link that opens in a browser. The result has one element, or none if web pages can't reach this
// peer. Shortly after the start, the best addresses may still be missing; see AwaitReach.
func (n *Node) BrowserAddrs() []peer.AddrInfo {
	if n.listeners.webrtc == nil {
		return nil
	}
	known := n.addrs.listReachable()
	addrs := webrtc.AddrsFor(known, n.listeners.webrtc.Certhash())
	for relay := range groupByRelay(known) {
		hash := findRelayCerthash(n.host, relay)
		if hash != nil && !n.InClosedNetwork() { // a page is an outsider, which the relay refuses
			for _, a := range webrtc.AddrsFor(n.host.Peerstore().Addrs(relay), hash) {
				addrs = append(addrs, ma.Join(a, netaddr.CircuitVia(relay)))
			}
		}
	}
	if len(addrs) == 0 {
		return nil
	}
	return []peer.AddrInfo{{ID: n.ID(), Addrs: n.addrs.chooser.Choose(ma.Unique(addrs))}}
}
