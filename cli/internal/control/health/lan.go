package health

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/errno"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	"github.com/p2pshare/p2pshare/share"
)

// clockOff is the smallest clock difference that doctor reports.
const clockOff = 5 * time.Minute

// LANListen is how long neighbors may take to answer.
const LANListen = time.Second

// probeLAN sends a multicast, and checks what comes back.
func (p *Peer) probeLAN(ctx context.Context) []api.Finding {
	n := p.Node
	since := time.Now()
	if n.LANStatus().Err == nil {
		n.Greet()
		p.awaitEchoAndNeighbor(ctx, since)
	}
	findings := examineLAN(n.LANStatus(), n.Neighbors(), since, p.listenPorts())
	if n.Role() != node.RoleHelper {
		return findings
	}
	isNormalForServer := func(f api.Finding) bool { return finding.NoNeighbors.Is(f) || finding.LANOff.Is(f) }
	return slices.DeleteFunc(findings, isNormalForServer)
}

// ExamineBlockedLAN returns the finding of doctor that explains why this peer is cut off from the local network, if it is.
func (p *Peer) ExamineBlockedLAN(since time.Time) (_ api.Finding, blocked bool) {
	if !p.Node.LANBlocked(since) {
		return api.Finding{}, false
	}
	status := p.Node.LANStatus()
	status.Links = status.MainLinks()
	for _, f := range examineLAN(status, nil, since, p.listenPorts()) {
		if f.State != api.OK && !finding.IsAboutBeingAlone(f) {
			return f, true
		}
	}
	return api.Finding{}, false
}

// ExamineNearby returns the one finding that says whether people on the local network can reach this peer. since is the time of
// its last discovery message.
func (p *Peer) ExamineNearby(since time.Time) api.Finding {
	var blocked []api.Finding
	if f, isBlocked := p.ExamineBlockedLAN(since); isBlocked {
		blocked = append(blocked, f)
	}
	return examineNearby(p.Node.LANStatus(), p.Node.Addrs(), len(p.Node.Neighbors()), blocked)
}

func examineNearby(lan node.LANStatus, addrs []ma.Multiaddr, neighbors int, blocked []api.Finding) api.Finding {
	switch {
	case errors.Is(lan.Err, node.ErrNoLAN):
		return finding.LANOff.Report(nil)
	case !HasNetworkAddr(WithoutRelayAddrs(addrs)):
		return finding.ListeningOnLoopback.Report(nil)
	case neighbors == 0 && len(blocked) > 0:
		return blocked[0]
	}
	return finding.Neighbors.Report(share.Values{"n": neighbors})
}

// AwaitLANCondition waits until the function done returns true, but at most for LANListen.
func AwaitLANCondition(ctx context.Context, done func() bool) {
	ctx, cancel := patience.WithTimeout(ctx, LANListen)
	defer cancel()
	for range retry.Attempts(ctx, retry.Plan{Min: time.Millisecond, Max: LANListen / 20}) {
		if done() {
			return
		}
	}
}

// awaitEchoAndNeighbor waits until this peer has received its own discovery message on every network interface, and
// another peer has answered. It returns after LANListen at the latest.
func (p *Peer) awaitEchoAndNeighbor(ctx context.Context, since time.Time) {
	AwaitLANCondition(ctx, func() bool {
		deaf := slices.ContainsFunc(multicastRequiredInterfaces(p.Node.LANStatus()), func(l node.LANLink) bool { return l.Echo.Before(since) })
		return !deaf && len(p.Node.Neighbors()) > 0
	})
}

// multicastRequiredInterfaces returns the network interfaces on which multicast must work. Loopback counts only if
// there is no other interface, and then only with IPv4, because IPv6 multicast has no route on loopback. An interface
// without a connection counts only if no other has one.
func multicastRequiredInterfaces(s node.LANStatus) []node.LANLink {
	links := slices.DeleteFunc(slices.Clone(s.Links), func(l node.LANLink) bool { return l.Loopback })
	if connected := slices.DeleteFunc(slices.Clone(links), func(l node.LANLink) bool { return l.NoCarrier }); len(connected) > 0 {
		return connected
	}
	if len(links) > 0 {
		return links
	}
	return slices.DeleteFunc(slices.Clone(s.Links), func(l node.LANLink) bool { return l.V6 })
}

// examineLAN checks the local network. The parameter since is the time of this peer's last discovery message.
// If an interface works with either IPv4 or IPv6, a problem with the other one is only a warning.
func examineLAN(s node.LANStatus, neighbors []node.Neighbor, since time.Time, listenPorts string) []api.Finding {
	switch {
	case errors.Is(s.Err, node.ErrNoLAN):
		return []api.Finding{finding.LANOff.Report(nil)}
	case s.Err != nil:
		return []api.Finding{finding.NoLANSocket.Because(quoteError(s.Err)).Report(nil)}
	}
	links := multicastRequiredInterfaces(s)
	switch {
	case len(links) == 0:
		return []api.Finding{finding.NoInterface.Report(nil)}
	case links[0].NoCarrier:
		return []api.Finding{finding.NoCarrier.Report(share.Values{"device": links[0].Name})}
	case !slices.ContainsFunc(links, func(l node.LANLink) bool { return !l.LinkLocal() }):
		return []api.Finding{finding.OnlyLinkLocal.Report(share.Values{"device": links[0].Name})}
	}
	var findings []api.Finding
	works := map[string]bool{}
	for _, l := range links {
		f := examineInterfaceMulticast(l, s.Port, since, listenPorts)
		works[l.Name] = works[l.Name] || f.State == api.OK
		findings = append(findings, f)
	}
	for i, l := range links {
		if findings[i].State == api.Fail && works[l.Name] {
			findings[i].State = api.Warn
		}
	}
	findings = append(findings, examineNeighbors(links, neighbors, s.Port))
	return append(findings, examineNeighborClocks(neighbors)...)
}

// examineInterfaceMulticast checks multicast on one interface, with either IPv4 or IPv6.
func examineInterfaceMulticast(l node.LANLink, port int, since time.Time, listenPorts string) api.Finding {
	name := l.Name + " IPv4"
	if l.V6 {
		name = l.Name + " IPv6"
	}
	kind := finding.MulticastWorks
	switch {
	case errors.Is(l.Joined, errno.AddrInUse):
		kind = finding.MulticastPortTaken.Because(quoteError(l.Joined))
	case l.Joined != nil:
		kind = finding.MulticastNotJoined.Because(quoteError(l.Joined))
	case isLocalNetworkDenied(l.Sent, runtime.GOOS):
		kind = finding.MulticastDeniedByMacOS.Because(quoteError(l.Sent))
	case l.Sent != nil:
		kind = finding.MulticastNotSent.Because(quoteError(l.Sent))
	case l.Echo.Before(since):
		kind = finding.MulticastNotReceived
	}
	lastPort := port + 16
	return kind.About(name).Report(share.Values{
		"interface": name, "device": l.Name, "addr": l.Addr.String(), "subnet": l.Addr.Masked().String(),
		"ports": fmt.Sprintf("%d-%d", port, lastPort), "port": port, "last_port": lastPort, "listen_ports": listenPorts,
	})
}

// isLocalNetworkDenied reports whether err is the one that macOS 15 and later return to a program that may not use the
// local network.
func isLocalNetworkDenied(err error, system string) bool {
	return system == "darwin" && errors.Is(err, errno.HostUnreach)
}

// listenPorts returns the ports on which this peer listens, separated by commas.
func (p *Peer) listenPorts() string {
	var ports []string
	for _, a := range WithoutRelayAddrs(p.Node.Addrs()) {
		for _, proto := range []int{ma.P_TCP, ma.P_UDP} {
			if port, err := a.ValueForProtocol(proto); err == nil && !slices.Contains(ports, port) {
				ports = append(ports, port)
			}
		}
	}
	return strings.Join(ports, ", ")
}

func examineNeighbors(links []node.LANLink, neighbors []node.Neighbor, port int) api.Finding {
	if len(neighbors) > 0 {
		return finding.Neighbors.Report(share.Values{"n": len(neighbors)})
	}
	values := share.Values{}
	if port != node.LANPortDefault {
		values["other_port"] = port
	}
	i := slices.IndexFunc(links, func(l node.LANLink) bool { return !l.V6 && !l.Loopback })
	if i < 0 {
		return finding.NoNeighborsOnLoopback.Report(values)
	}
	values["subnet"] = links[i].Addr.Masked().String()
	return finding.NoNeighbors.Report(values)
}

func examineNeighborClocks(neighbors []node.Neighbor) []api.Finding {
	if len(neighbors) == 0 {
		return nil
	}
	var ahead []time.Duration
	for _, n := range neighbors {
		ahead = append(ahead, n.Clock)
	}
	slices.Sort(ahead)
	median := ahead[len(ahead)/2]
	if median.Abs() < clockOff {
		return nil
	}
	return []api.Finding{finding.ClocksDiffer.Report(share.Values{"minutes": int(median.Abs().Minutes()), "span": median.Abs().String()})}
}
