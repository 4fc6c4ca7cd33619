package health

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// probeNetwork checks the ports, the DHTs, and whether other networks can reach this peer.
func (p *Peer) probeNetwork(ctx context.Context) []api.Finding {
	n := p.Node
	p.awaitDHTBriefly(ctx)
	return slices.Concat([]api.Finding{examineListenAddrs(n.Addrs(), n.Role())}, p.examineNetwork(ctx),
		examineIPFS(n.HasIPFS(), n.IPFSPeers()), p.examineMainline(ctx), []api.Finding{p.examineReachability()})
}

func (p *Peer) examineReachability() api.Finding {
	n := p.Node
	if n.Role() == node.RoleHelper {
		return p.examineBootstrapPort()
	}
	f := examineNAT(n.Reachability(), n.HasDHT(), n.Addrs(), p.IsDaemon)
	if n.Proxy() != nil && f.Key == "doctor.behind_nat" {
		f.Message = "this device is behind a proxy: other devices connect through a relay, which is slower"
		f.Remedy = "raise the rate of the bootstrap peer with --relay"
	}
	return f
}

// findRefusingBootstrap reports a wrong key or proxy, which waiting does not cure.
func (p *Peer) findRefusingBootstrap() []api.Finding {
	absent, _ := p.Node.Disconnected()
	if absent.Cause == nil || len(absent.Bootstrap) == 0 {
		return nil
	}
	return []api.Finding{describeAbsentBootstrap(absent, api.Fail)}
}

// FindFullRelays reports if this peer needs a relay, and gets no place at one.
func (p *Peer) FindFullRelays() []api.Finding {
	return examineRelays(p.Node.RelaysFull(), p.Node.Addrs())
}

const enterMax = 3 * time.Second

// awaitDHTBriefly waits a short time for this peer to join the DHT, because it may have just started.
func (p *Peer) awaitDHTBriefly(ctx context.Context) {
	if !p.Node.HasDHT() || p.Node.BootstrapPeers() == 0 && !p.Node.HasIPFS() {
		return
	}
	p.Node.EndDeadBootstrapConns(ctx)
	ctx, cancel := context.WithTimeout(ctx, enterMax)
	defer cancel()
	p.Node.WaitDHT(ctx)
}

func examineListenAddrs(addrs []ma.Multiaddr, role node.Role) api.Finding {
	f := api.Finding{Check: "ports", Subject: "listening", State: api.OK}
	var tcp, quic, beyond bool
	var texts []string
	addrs = WithoutRelayAddrs(addrs)
	for _, a := range addrs {
		_, err := a.ValueForProtocol(ma.P_TCP)
		tcp = tcp || err == nil
		_, err = a.ValueForProtocol(ma.P_QUIC_V1)
		quic = quic || err == nil
		beyond = beyond || !manet.IsIPLoopback(a)
		texts = append(texts, a.String())
	}
	switch {
	case len(addrs) == 0 && role == node.RoleVisitor:
		f.Untested, f.Message = true, "not tested: the temporary p2pshare of this command does not listen; the daemon does"
		f.Key = "doctor.not_listening_yet"
	case len(addrs) == 0:
		f.State, f.Message = api.Fail, "this device listens on no address, so other devices can't reach it"
		f.Key = "doctor.not_listening"
		f.Remedy = "set an address of this device and a free port with --listen"
	case !beyond:
		f.State, f.Message = api.Warn, "this device listens on loopback only, so other devices can't reach it"
		f.Key = "doctor.only_loopback"
		f.Remedy = "connect this device to a network, and run p2pshare without --listen (listen in config.toml) or with an address of that network"
	case !tcp || !quic:
		f.State, f.Message = api.Warn, "this device listens on "+map[bool]string{true: "TCP", false: "QUIC"}[tcp]+" only"
		f.Key = "doctor.one_protocol"
		f.Remedy = "listen on the same port of TCP and QUIC, because some routers and firewalls pass only one of them"
	default:
		f.Message = strings.Join(texts, ", ")
		f.Key = "doctor.listening"
	}
	return f
}

func WithoutRelayAddrs(addrs []ma.Multiaddr) []ma.Multiaddr {
	return slices.DeleteFunc(slices.Clone(addrs), IsRelayAddr)
}

// examineDHT checks whether this peer can find names and peers beyond the local network.
func examineDHT(hasDHT bool, bootstrapPeers, dhtPeers int) api.Finding {
	f := api.Finding{Check: "dht", Subject: "peers", State: api.OK, Message: fmt.Sprintf("%d connected devices are members of a DHT", dhtPeers),
		Key: "doctor.dht", Values: share.Values{"n": dhtPeers}}
	if dhtPeers == 1 {
		f.Message = "1 connected device is a member of a DHT"
	}
	switch {
	case !hasDHT:
		f.State, f.Message = api.Warn, "the DHT is disabled: shares are found only on the local network and through links"
		f.Key = "doctor.dht_off"
		f.Remedy = "run p2pshare without --no-dht (no_dht in config.toml)"
	case dhtPeers == 0 && bootstrapPeers == 0:
		f.State, f.Message = api.Warn, "no bootstrap peer is configured and no DHT peer is connected: names are found only on the local network"
		f.Key = "doctor.only_nearby"
		f.Remedy = "run p2pshare bootstrap on a device with a public address, and type the line that it prints here"
	case dhtPeers == 0:
		f.State, f.Message = api.Fail, fmt.Sprintf("none of %d bootstrap peers could be reached", bootstrapPeers)
		f.Key = "doctor.no_bootstrap"
		f.Remedy = fault.BootstrapRemedy
	}
	return f
}

func examineNAT(r network.Reachability, hasDHT bool, addrs []ma.Multiaddr, isDaemon bool) api.Finding {
	f := api.Finding{Check: "nat", Subject: "reachability", State: api.OK}
	own := WithoutRelayAddrs(addrs)
	public := PublicIP(own)
	switch {
	case r == network.ReachabilityPublic:
		f.Message = "other devices can connect to this device from the internet"
		f.Key = "doctor.reachable"
	case !hasDHT || !isDaemon:
		f.Untested, f.Message = true, "not tested: the test needs a daemon that has been connected to a DHT for some minutes"
		f.Key = "doctor.nat_untested"
	case public != "" && r == network.ReachabilityUnknown:
		f.Untested, f.Message = true, "this device has the public address "+public+", which has not been tested from outside yet"
		f.Key = "doctor.nat_untested"
	case public != "":
		f.State, f.Message = api.Warn, "this device has the public address "+public+", but other devices can't connect to it"
		f.Key = "doctor.firewall"
		f.Remedy = "allow TCP and UDP to this device's port in the firewall"
	case r == network.ReachabilityPrivate || len(own) < len(addrs):
		f.State, f.Message = api.Warn, "this device is behind a NAT or a firewall: other devices connect through relays and hole punching, which is slower and may fail"
		f.Key = "doctor.behind_nat"
		f.Remedy = "enable UPnP or NAT-PMP in the router, or forward p2pshare's port (TCP and UDP) to this device"
	default:
		f.Untested, f.Message = true, "not tested yet: whether other devices can connect to this device"
		f.Key = "doctor.nat_untested"
	}
	return f
}

func IsRelayAddr(a ma.Multiaddr) bool {
	_, err := a.ValueForProtocol(ma.P_CIRCUIT)
	return err == nil
}

func examineRelays(relaysFull bool, addrs []ma.Multiaddr) []api.Finding {
	if !relaysFull || slices.ContainsFunc(addrs, func(a ma.Multiaddr) bool { return IsRelayAddr(a) || manet.IsPublicAddr(a) }) {
		return nil
	}
	return []api.Finding{{Check: "nat", Subject: "relays", State: api.Fail, Key: "doctor.relays_full",
		Message: "only devices on the local network can connect to this device: it is behind a NAT, and its relays are full",
		Remedy:  "add another bootstrap peer with --bootstrap, or forward p2pshare's port (TCP and UDP) to this device"}}
}

// DescribeBootstrapChange returns a sentence about a bootstrap peer with an unexpected ID.
func DescribeBootstrapChange(c node.BootstrapChange) string {
	return fmt.Sprintf("the bootstrap peer %s has the ID %s instead of %s", share.BootstrapName(peer.AddrInfo{Addrs: []ma.Multiaddr{c.Addr}}), c.Now, c.Was)
}

// BootstrapChangeRemedy follows DescribeBootstrapChange.
const BootstrapChangeRemedy = "if it was set up again, type the line that it prints; otherwise another device has its address, and sees what you search for"

func (p *Peer) findBootstrapChanges() (findings []api.Finding) {
	for _, c := range p.Node.BootstrapChanges() {
		findings = append(findings, api.Finding{Check: "dht", Subject: "identity", State: api.Warn, Key: "doctor.bootstrap_changed",
			Message: DescribeBootstrapChange(c), Remedy: BootstrapChangeRemedy})
	}
	return findings
}

// examineNetwork checks the DHT, the bootstrap peers, the network key and the proxy.
func (p *Peer) examineNetwork(ctx context.Context) (findings []api.Finding) {
	n := p.Node
	if n.InClosedNetwork() {
		findings = append(findings, api.Finding{Check: "dht", Subject: "network key", State: api.OK, Key: api.KeyClosed,
			Message: "this device belongs to a closed network: it finds only devices with the same key, also on the local network"})
	}
	if proxy := n.Proxy(); proxy.String() != "" {
		findings = append(findings, api.Finding{Check: "ports", Subject: "proxy", State: api.OK, Key: "doctor.proxy", Values: share.Values{"proxy": proxy.String()},
			Message: "connections to the internet go through " + share.Escape(proxy.String())})
	}
	ctx, cancel := context.WithTimeout(ctx, enterMax)
	defer cancel()
	absent := n.CallBootstrapPeers(ctx)
	switch {
	case n.DHTPeers() == 0 && absent.Cause != nil:
		findings = append(findings, describeAbsentBootstrap(absent, api.Fail))
	case n.Role() == node.RoleHelper && n.HasDHT():
		findings = append(findings, p.describeBootstrapRole())
	case !n.HasIPFS() || n.BootstrapPeers() > 0 || n.DHTPeers() > 0: // otherwise it uses only the public IPFS network, which examineIPFS checks
		findings = append(findings, examineDHT(n.HasDHT(), n.BootstrapPeers(), n.DHTPeers()))
	}
	if n.DHTPeers() > 0 || n.Role() == node.RoleHelper && absent.Cause == nil { // otherwise the finding above says that none answers
		for ; len(absent.Bootstrap) > 0; absent = (node.Absent{Bootstrap: absent.Bootstrap[1:]}) {
			findings = append(findings, describeAbsentBootstrap(absent, api.Warn))
		}
	}
	return findings
}

// describeAbsentBootstrap returns the finding for the first bootstrap peer in a.
func describeAbsentBootstrap(a node.Absent, state api.FindingState) api.Finding {
	a.Bootstrap = a.Bootstrap[:1]
	key, remedy := fault.ExplainAbsentBootstrap(a, "doctor.bootstrap_silent")
	return api.Finding{Check: "dht", Subject: "bootstrap", State: state, Key: key, Message: share.DescribeAbsent(a)[0], Remedy: remedy}
}

func (p *Peer) describeBootstrapRole() api.Finding {
	users := map[peer.ID]bool{}
	for _, c := range p.Node.Conns() {
		if !p.Node.IsOutsider(c.Peer) {
			users[c.Peer] = true
		}
	}
	admits := "everybody who knows its address"
	if p.Node.InClosedNetwork() {
		admits = "devices with the network key"
	}
	return api.Finding{Check: "dht", Subject: "peers", State: api.OK, Key: "doctor.is_bootstrap",
		Message: fmt.Sprintf("this is a bootstrap peer for %s, with %d connected now; p2pshare bootstrap --line prints what to type on a device", admits, len(users))}
}

// examineBootstrapPort replaces examineNAT for a bootstrap peer, which assumes that it can be reached instead of testing that.
func (p *Peer) examineBootstrapPort() api.Finding {
	f := api.Finding{Check: "nat", Subject: "reachability", State: api.OK, Key: "doctor.reachable", Message: "other devices have connected to this device from the internet"}
	if !slices.ContainsFunc(p.Node.Conns(), func(c node.Conn) bool { return c.Inbound && c.Via == node.ViaDirect }) {
		f.Untested, f.Key, f.Message = true, "doctor.nat_untested", "not tested: no device on the internet is connected now"
		f.Remedy = "if devices can't connect, open port " + p.listenPorts() + " for TCP and UDP in the firewall, also in that of a cloud provider"
	}
	return f
}

// PublicIP returns an address in addrs that peers in other networks may be able to dial, or "".
func PublicIP(addrs []ma.Multiaddr) string {
	for _, a := range addrs {
		if ip, ok := node.IPOf(a); ok && node.IsPublic(ip) {
			return ip.String()
		}
	}
	return ""
}

func examineIPFS(usesIPFS bool, servers int) []api.Finding {
	if !usesIPFS {
		return nil
	}
	f := api.Finding{Check: "ipfs", Subject: "network", State: api.OK, Message: fmt.Sprintf("a client of the IPFS network, connected to %d of its servers", servers),
		Key: "doctor.ipfs", Values: share.Values{"n": servers}}
	if servers == 0 {
		f.State, f.Message = api.Fail, "no device answers through which the IPFS network is entered"
		f.Key = "doctor.ipfs_silent"
		f.Remedy = fault.IPFSRemedy
	}
	return []api.Finding{f}
}
