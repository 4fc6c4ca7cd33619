package control

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// This file is about a network of one's own: joining it, and what doctor says about it.

// JoinRequest is the body of POST /network.
type JoinRequest struct {
	Line    string `json:"line"`               // the line that a bootstrap peer has printed, or its HOST:PORT; empty: use no bootstrap peer
	TryOnly bool   `json:"try_only,omitempty"` // true: do not save it
}

// NetworkSaved is the answer of POST /network. The peer uses the saved settings after POST /restart.
type NetworkSaved struct {
	Settings
	Problem  *api.Obstacle `json:"problem,omitempty"`  // why a bootstrap peer has not answered; left out: all have answered
	Answered []string      `json:"answered,omitempty"` // the bootstrap peers that have answered: multiaddrs that end in /p2p/PEERID
}

func (*NetworkSaved) Event() string { return "network" }

// JoinAttempt is the result of Config.TryNetwork.
type JoinAttempt struct {
	Answered []peer.AddrInfo
	Silent   *fault.Error // why a bootstrap peer has not answered, or nil
	Save     func() error // saves the line
}

// joinNetwork answers POST /network.
func (s *Server) joinNetwork(r *http.Request, req JoinRequest) (api.Event, error) {
	if s.cfg.TryNetwork == nil {
		return nil, errNoSettings
	}
	attempt, err := s.cfg.TryNetwork(r.Context(), req.Line)
	if err != nil {
		return nil, err
	}
	s.limiting.Lock()
	defer s.limiting.Unlock()
	if !req.TryOnly {
		if err := attempt.Save(); err != nil {
			return nil, err
		}
	}
	now, err := s.describeSettings(r)
	if err != nil {
		return nil, err
	}
	saved := &NetworkSaved{Settings: *now}
	for _, p := range attempt.Answered {
		saved.Answered = append(saved.Answered, FullAddrs(p)...)
	}
	if e := attempt.Silent; e != nil {
		saved.Problem = &api.Obstacle{Message: e.Message, Remedy: e.Hint, Key: e.Key}
	}
	return saved, nil
}

// JoinNetwork makes the peer try the line of a bootstrap peer.
func (c *Client) JoinNetwork(ctx context.Context, req JoinRequest) (*NetworkSaved, error) {
	return api.Call[*NetworkSaved](ctx, c.Client, http.MethodPost, pathNetwork, req)
}

// DescribeBootstrapChange returns a sentence about a bootstrap peer with an unexpected ID.
func DescribeBootstrapChange(c node.BootstrapChange) string {
	return fmt.Sprintf("the bootstrap peer %s has the ID %s instead of %s", share.BootstrapName(peer.AddrInfo{Addrs: []ma.Multiaddr{c.Addr}}), c.Now, c.Was)
}

// BootstrapChangeRemedy follows DescribeBootstrapChange.
const BootstrapChangeRemedy = "if it was set up again, type the line that it prints; otherwise another machine has its address, and sees what you search for"

func (s *Server) findBootstrapChanges() (findings []Finding) {
	for _, c := range s.cfg.Node.BootstrapChanges() {
		findings = append(findings, Finding{Check: "dht", Subject: "identity", State: Warn, Key: "doctor.bootstrap_changed",
			Message: DescribeBootstrapChange(c), Remedy: BootstrapChangeRemedy})
	}
	return findings
}

// examineNetwork checks the DHT, the bootstrap peers, the network key and the proxy.
func (s *Server) examineNetwork(ctx context.Context) (findings []Finding) {
	n := s.cfg.Node
	if n.InClosedNetwork() {
		findings = append(findings, Finding{Check: "dht", Subject: "network key", State: OK, Key: api.KeyClosed,
			Message: "this peer belongs to a closed network: it finds only devices with the same key, also on the local network"})
	}
	if proxy := n.Proxy(); proxy.String() != "" {
		findings = append(findings, Finding{Check: "ports", Subject: "proxy", State: OK, Key: "doctor.proxy", Values: share.Values{"proxy": proxy.String()},
			Message: "connections to the internet go through " + share.Escape(proxy.String())})
	}
	ctx, cancel := context.WithTimeout(ctx, enterMax)
	defer cancel()
	absent := n.CallBootstrapPeers(ctx)
	switch {
	case n.DHTPeers() == 0 && absent.Cause != nil:
		findings = append(findings, describeAbsentBootstrap(absent, Fail))
	case n.Role() == node.RoleHelper && n.HasDHT():
		findings = append(findings, s.describeBootstrapRole())
	case !n.HasIPFS() || n.BootstrapPeers() > 0 || n.DHTPeers() > 0: // otherwise it uses only the public IPFS network, which examineIPFS checks
		findings = append(findings, examineDHT(n.HasDHT(), n.BootstrapPeers(), n.DHTPeers()))
	}
	if n.DHTPeers() > 0 || n.Role() == node.RoleHelper && absent.Cause == nil { // otherwise the finding above says that none answers
		for ; len(absent.Bootstrap) > 0; absent = (node.Absent{Bootstrap: absent.Bootstrap[1:]}) {
			findings = append(findings, describeAbsentBootstrap(absent, Warn))
		}
	}
	return append(findings, s.findBootstrapChanges()...)
}

// describeAbsentBootstrap returns the finding for the first bootstrap peer in a.
func describeAbsentBootstrap(a node.Absent, state FindingState) Finding {
	a.Bootstrap = a.Bootstrap[:1]
	key, remedy := fault.ExplainAbsentBootstrap(a, "doctor.bootstrap_silent")
	return Finding{Check: "dht", Subject: "bootstrap", State: state, Key: key, Message: share.DescribeAbsent(a)[0], Remedy: remedy}
}

func (s *Server) describeBootstrapRole() Finding {
	users := map[peer.ID]bool{}
	for _, c := range s.cfg.Node.Conns() {
		if !s.cfg.Node.IsOutsider(c.Peer) {
			users[c.Peer] = true
		}
	}
	admits := "everybody who knows its address"
	if s.cfg.Node.InClosedNetwork() {
		admits = "devices with the network key"
	}
	return Finding{Check: "dht", Subject: "peers", State: OK, Key: "doctor.is_bootstrap",
		Message: fmt.Sprintf("this is a bootstrap peer for %s, with %d connected now; p2pshare bootstrap --line prints what to type on a device", admits, len(users))}
}

// examineBootstrapPort replaces examineNAT for a bootstrap peer, which assumes that it can be reached instead of testing that.
func (s *Server) examineBootstrapPort() Finding {
	f := Finding{Check: "nat", Subject: "reachability", State: OK, Key: "doctor.reachable", Message: "other peers have connected to this peer from the internet"}
	if !slices.ContainsFunc(s.cfg.Node.Conns(), func(c node.Conn) bool { return c.Inbound && c.Via == node.ViaDirect }) {
		f.Untested, f.Key, f.Message = true, "doctor.nat_untested", "not tested: no device on the internet is connected now"
		f.Remedy = "if devices can't connect, open port " + s.listenPorts() + " for TCP and UDP in the firewall, also in that of a cloud provider"
	}
	return f
}
