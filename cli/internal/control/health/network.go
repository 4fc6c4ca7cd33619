package health

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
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
	if n.Proxy() != nil && finding.BehindNAT.Is(f) {
		return finding.BehindProxy.Report(nil)
	}
	return f
}

// findRefusingBootstrap reports a wrong key or proxy, which waiting does not cure.
func (p *Peer) findRefusingBootstrap() []api.Finding {
	absent, _ := p.Node.Disconnected()
	if absent.Cause == nil || len(absent.Bootstrap) == 0 {
		return nil
	}
	return []api.Finding{describeAbsentBootstrap(absent, finding.BootstrapRefuses)}
}

// FindFullRelays reports if this peer needs a relay, and gets no place at one.
func (p *Peer) FindFullRelays() []api.Finding {
	return examineRelays(p.Node.RelaysFull(), p.Node.Addrs())
}

// A refusal is a problem for refusalNews, and for refusalNewsWhileFull if a tenth of the places has not become free since. A refused
// device asks again within that time.
const (
	refusalNews          = time.Minute
	refusalNewsWhileFull = time.Hour
)

// examinePlaces reports how full a bootstrap peer is. places is nil for other peers.
func examinePlaces(places *node.Places, now time.Time) []api.Finding {
	if places == nil {
		return nil
	}

	values := share.Values{"taken": places.Taken, "total": places.Total}
	news := refusalNews
	if places.Taken >= places.Total*9/10 {
		news = refusalNewsWhileFull
	}
	if now.Sub(places.LastRefusal) > news {
		return []api.Finding{finding.PlacesTaken.Report(values)}
	}
	values["n"] = places.Refusals
	return []api.Finding{finding.PlacesRefused.Report(values)}
}

const enterMax = 3 * time.Second

// awaitDHTBriefly waits a short time for this peer to join the DHT, because it may have just started.
func (p *Peer) awaitDHTBriefly(ctx context.Context) {
	if !p.Node.HasDHT() || (p.Node.BootstrapPeers() == 0 && !p.Node.HasIPFS()) {
		return
	}
	p.Node.EndDeadBootstrapConns(ctx)
	ctx, cancel := context.WithTimeout(ctx, enterMax)
	defer cancel()
	p.Node.WaitDHT(ctx)
}

func examineListenAddrs(addrs []ma.Multiaddr, role node.Role) api.Finding {
	addrs = WithoutRelayAddrs(addrs)
	switch {
	case len(addrs) == 0 && role == node.RoleVisitor:
		return finding.NotListeningYet.Report(nil)
	case len(addrs) == 0:
		return finding.NotListening.Report(nil)
	case !HasNetworkAddr(addrs):
		return finding.ListeningOnLoopback.Report(nil)
	case !hasProtocol(addrs, ma.P_TCP):
		return finding.OneProtocol.Report(share.Values{"protocol": "QUIC"})
	case !hasProtocol(addrs, ma.P_QUIC_V1):
		return finding.OneProtocol.Report(share.Values{"protocol": "TCP"})
	}
	var texts []string
	for _, a := range addrs {
		texts = append(texts, a.String())
	}
	return finding.Listening.Report(share.Values{"addrs": strings.Join(texts, ", ")})
}

func hasProtocol(addrs []ma.Multiaddr, protocol int) bool {
	return slices.ContainsFunc(addrs, func(a ma.Multiaddr) bool {
		_, err := a.ValueForProtocol(protocol)
		return err == nil
	})
}

// HasNetworkAddr reports whether one of addrs is not a loopback address.
func HasNetworkAddr(addrs []ma.Multiaddr) bool {
	return slices.ContainsFunc(addrs, func(a ma.Multiaddr) bool { return !manet.IsIPLoopback(a) })
}

func WithoutRelayAddrs(addrs []ma.Multiaddr) []ma.Multiaddr {
	return slices.DeleteFunc(slices.Clone(addrs), IsRelayAddr)
}

// examineDHT checks whether this peer can find names and peers beyond the local network.
func examineDHT(hasDHT bool, bootstrapPeers, dhtPeers int) api.Finding {
	switch {
	case !hasDHT:
		return finding.DHTOff.Report(nil)
	case dhtPeers == 0 && bootstrapPeers == 0:
		return finding.OnlyNearby.Report(nil)
	case dhtPeers == 0:
		return finding.NoBootstrap.Report(share.Values{"n": bootstrapPeers})
	}
	return finding.DHTPeers.Report(share.Values{"n": dhtPeers})
}

func examineNAT(r network.Reachability, hasDHT bool, addrs []ma.Multiaddr, isDaemon bool) api.Finding {
	own := WithoutRelayAddrs(addrs)
	public := PublicIP(own)
	switch {
	case r == network.ReachabilityPublic:
		return finding.Reachable.Report(nil)
	case !hasDHT || !isDaemon:
		return finding.NATTestNeedsDaemon.Report(nil)
	case public != "" && r == network.ReachabilityUnknown:
		return finding.PublicAddrUntested.Report(share.Values{"addr": public})
	case public != "":
		return finding.BehindFirewall.Report(share.Values{"addr": public})
	case r == network.ReachabilityPrivate || len(own) < len(addrs):
		return finding.BehindNAT.Report(nil)
	}
	return finding.NATUntested.Report(nil)
}

func IsRelayAddr(a ma.Multiaddr) bool {
	_, err := a.ValueForProtocol(ma.P_CIRCUIT)
	return err == nil
}

func examineRelays(relaysFull bool, addrs []ma.Multiaddr) []api.Finding {
	if !relaysFull || slices.ContainsFunc(addrs, func(a ma.Multiaddr) bool { return IsRelayAddr(a) || manet.IsPublicAddr(a) }) {
		return nil
	}
	return []api.Finding{finding.RelaysFull.Report(nil)}
}

// DescribeBootstrapChange returns the finding for a bootstrap peer with an unexpected ID.
func DescribeBootstrapChange(c node.BootstrapChange) api.Finding {
	name := share.BootstrapName(peer.AddrInfo{Addrs: []ma.Multiaddr{c.Addr}})
	return finding.BootstrapChanged.Report(share.Values{"name": name, "now": c.Now, "was": c.Was})
}

func (p *Peer) findBootstrapChanges() (findings []api.Finding) {
	for _, c := range p.Node.BootstrapChanges() {
		findings = append(findings, DescribeBootstrapChange(c))
	}
	return findings
}

// examineNetwork checks the DHT, the bootstrap peers, the network key and the proxy.
func (p *Peer) examineNetwork(ctx context.Context) (findings []api.Finding) {
	n := p.Node
	if n.InClosedNetwork() {
		findings = append(findings, finding.ClosedNetwork.Report(nil))
	}
	if proxy := n.Proxy(); proxy.String() != "" {
		findings = append(findings, finding.Proxy.Report(share.Values{"proxy": share.Escape(proxy.String())}))
	}
	ctx, cancel := context.WithTimeout(ctx, enterMax)
	defer cancel()
	absent := n.CallBootstrapPeers(ctx)
	switch {
	case n.DHTPeers() == 0 && absent.Cause != nil:
		findings = append(findings, describeAbsentBootstrap(absent, finding.BootstrapRefuses))
	case n.Role() == node.RoleHelper && n.HasDHT():
		findings = append(findings, p.describeBootstrapRole())
	case n.HasDHT() && n.DHTPeers() == 0 && n.BootstrapPeers() > len(absent.Bootstrap):
		findings = append(findings, finding.BootstrapWithoutDHT.Report(nil))
	case !n.HasIPFS() || n.BootstrapPeers() > 0 || n.DHTPeers() > 0: // otherwise it uses only the public IPFS network, which examineIPFS checks
		findings = append(findings, examineDHT(n.HasDHT(), n.BootstrapPeers(), n.DHTPeers()))
	}
	if n.DHTPeers() > 0 || (n.Role() == node.RoleHelper && absent.Cause == nil) { // otherwise the finding above says that none answers
		for ; len(absent.Bootstrap) > 0; absent = (node.Absent{Bootstrap: absent.Bootstrap[1:]}) {
			findings = append(findings, describeAbsentBootstrap(absent, finding.BootstrapAbsent))
		}
	}
	return findings
}

// describeAbsentBootstrap returns the finding for the first bootstrap peer in a.
func describeAbsentBootstrap(a node.Absent, kind finding.Kind) api.Finding {
	a.Bootstrap = a.Bootstrap[:1]
	return kind.Because(explainAbsentBootstrap(a, "doctor.bootstrap_silent")).Report(nil)
}

func explainAbsentBootstrap(a node.Absent, silentKey string) finding.Cause {
	key, remedy := fault.ExplainAbsentBootstrap(a, silentKey)
	return finding.Cause{Key: key, Text: share.DescribeAbsent(a)[0], Remedy: remedy}
}

// DescribeDisconnected returns a finding for each way to other networks that a peer lacks, in the short form for the line "reach".
func DescribeDisconnected(a node.Absent) (findings []api.Finding) {
	describe := func(part node.Absent) finding.Cause { return finding.Cause{Text: share.DescribeAbsent(part)[0]} }
	if len(a.Bootstrap) > 0 {
		findings = append(findings, finding.BootstrapAbsent.Because(explainAbsentBootstrap(a, "doctor.no_bootstrap")).Report(nil))
	}
	if a.NoDHT {
		findings = append(findings, finding.ReachWithoutDHT.Because(describe(node.Absent{NoDHT: true})).Report(nil))
	} else if a.IPFS {
		findings = append(findings, finding.ReachWithoutIPFS.Because(describe(node.Absent{IPFS: true})).Report(nil))
	}
	return findings
}

func (p *Peer) describeBootstrapRole() api.Finding {
	users := map[peer.ID]bool{}
	for _, c := range p.Node.Conns() {
		if !p.Node.IsOutsider(c.Peer) {
			users[c.Peer] = true
		}
	}
	return finding.IsBootstrap.Report(share.Values{"closed": p.Node.InClosedNetwork(), "n": len(users)})
}

// examineBootstrapPort replaces examineNAT for a bootstrap peer, which assumes that it can be reached instead of testing that.
func (p *Peer) examineBootstrapPort() api.Finding {
	isFromInternet := func(c node.Conn) bool {
		ip, _ := node.IPOf(c.Addr)
		return c.Inbound && c.Via == node.ViaDirect && node.IsPublic(ip)
	}
	if slices.ContainsFunc(p.Node.Conns(), isFromInternet) {
		return finding.BootstrapReached.Report(nil)
	}
	return finding.BootstrapNotReached.Report(share.Values{"listen_ports": p.listenPorts()})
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
	switch {
	case !usesIPFS:
		return nil
	case servers == 0:
		return []api.Finding{finding.IPFSSilent.Report(nil)}
	}
	return []api.Finding{finding.IPFSServers.Report(share.Values{"n": servers})}
}
