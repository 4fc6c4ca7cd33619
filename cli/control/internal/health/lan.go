package health

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"time"

	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/errno"
	"github.com/p2pshare/p2pshare/node/patience"
	"github.com/p2pshare/p2pshare/node/retry"
	"github.com/p2pshare/p2pshare/share"
)

// clockOff is the smallest clock difference that doctor reports.
const clockOff = 5 * time.Minute

// LANListen is how long neighbors may take to answer.
const LANListen = time.Second

// probeLAN sends a multicast, and checks what comes back.
func (p *Peer) probeLAN(ctx context.Context) []api.Finding {
	n, since := p.Node, time.Now()
	if n.LANStatus().Err == nil {
		n.Greet()
		p.awaitEchoAndNeighbor(ctx, since)
	}
	findings := examineLAN(n.LANStatus(), n.Neighbors(), since, p.listenPorts())
	if n.Role() != node.RoleHelper {
		return findings
	}
	isNormalForServer := func(f api.Finding) bool { return f.Key == "doctor.no_neighbors" || f.Key == "doctor.lan_off" }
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
		if f.State != api.OK && f.Subject != "neighbors" {
			return f, true
		}
	}
	return api.Finding{}, false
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

const portTaken = "stop the program that uses the port, or set another port on every device with --lan-port"

// examineLAN checks the local network. The parameter since is the time of this peer's last discovery message.
// If an interface works with either IPv4 or IPv6, a problem with the other one is only a warning.
func examineLAN(s node.LANStatus, neighbors []node.Neighbor, since time.Time, listenPorts string) []api.Finding {
	switch {
	case errors.Is(s.Err, node.ErrNoLAN):
		return []api.Finding{{Check: "lan", Subject: "multicast", State: api.Warn, Key: "doctor.lan_off", Message: "multicast is disabled, so devices on the local network are not found",
			Remedy: "run p2pshare without --no-lan (no_lan in config.toml, P2PSHARE_NO_LAN)"}}
	case s.Err != nil:
		return []api.Finding{{Check: "lan", Subject: "sockets", State: api.Fail, Key: "doctor.lan_port_taken", Message: "no local network: " + fault.OneLine(s.Err.Error()),
			Remedy: portTaken}}
	}
	links := multicastRequiredInterfaces(s)
	if len(links) == 0 {
		return []api.Finding{{Check: "lan", Subject: "interfaces", State: api.Fail, Key: "doctor.no_network", Message: "no active network interface has an address that this device listens on",
			Remedy: "connect a network, or listen on its address with --listen"}}
	}
	if links[0].NoCarrier {
		return []api.Finding{{Check: "lan", Subject: "interfaces", State: api.Fail, Key: "doctor.no_network", Message: links[0].Name + " has no connection",
			Remedy: "plug in the network cable, or connect to a Wi-Fi network"}}
	}
	if !slices.ContainsFunc(links, func(l node.LANLink) bool { return !l.LinkLocal() }) {
		return []api.Finding{{Check: "lan", Subject: "addresses", State: api.Fail, Key: "doctor.link_local",
			Message: links[0].Name + " has only an fe80:: address, which devices can't connect to",
			Remedy:  "connect a network with a router, or give both devices an IPv4 address, such as 169.254.1.1/16 and 169.254.1.2/16"}}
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
	family := "IPv4"
	if l.V6 {
		family = "IPv6"
	}
	f := api.Finding{Check: "lan", Subject: l.Name + " " + family, State: api.OK, Message: fmt.Sprintf("%s: multicast works", l.Addr),
		Key: "doctor.multicast", Values: share.Values{"interface": l.Name + " " + family, "ports": fmt.Sprintf("%d-%d", port, port+16)}}
	switch {
	case errors.Is(l.Joined, errno.AddrInUse):
		f.State, f.Message = api.Fail, "another program uses the port: "+fault.OneLine(l.Joined.Error())
		f.Key = "doctor.lan_port_taken"
		f.Remedy = portTaken
	case l.Joined != nil:
		f.State, f.Message = api.Fail, "joining the multicast group on "+l.Name+" failed: "+fault.OneLine(l.Joined.Error())
		f.Key = "doctor.no_multicast"
		f.Remedy = "enable multicast on the interface (ip link set " + l.Name + " multicast on), and check sysctl net.ipv4.igmp_max_memberships on Linux"
	case l.Sent != nil:
		f.State, f.Message = api.Fail, "sending multicast failed: "+fault.OneLine(l.Sent.Error())
		f.Key = "doctor.multicast_blocked"
		f.Remedy = fmt.Sprintf("a firewall on this device may block it: allow UDP to 239.192.42.42 and ff02::4242, port %d, and %s", port, firewallAdvice(l.Addr, port, listenPorts))
		if isLocalNetworkDenied(l.Sent, runtime.GOOS) {
			f.Remedy = "macOS must allow p2pshare in System Settings > Privacy & Security > Local Network; if it is not listed there, start the daemon as p2pshare help manual daemon describes for macOS"
			f.Key = "doctor.macos_network"
		}
	case l.Echo.Before(since):
		f.State, f.Message = api.Fail, "p2pshare does not receive its own multicast: a firewall on this device probably blocks it"
		f.Key = "doctor.multicast_blocked"
		f.Remedy = firewallAdvice(l.Addr, port, listenPorts)
	}
	return f
}

// isLocalNetworkDenied reports whether err is the one that macOS 15 and later return to a program that may not use the
// local network.
func isLocalNetworkDenied(err error, system string) bool {
	return system == "darwin" && errors.Is(err, errno.HostUnreach)
}

func firewallAdvice(addr netip.Prefix, port int, listenPorts string) string {
	text := fmt.Sprintf("allow UDP ports %d-%d from the local network, for example: ufw allow proto udp from %s to any port %d:%d",
		port, port+16, addr.Masked(), port, port+16)
	if listenPorts != "" {
		text += "; also allow TCP and UDP port " + listenPorts + ", where this device listens"
	}
	return text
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
		count := "1 neighbor"
		if len(neighbors) > 1 {
			count = fmt.Sprintf("%d neighbors", len(neighbors))
		}
		return api.Finding{Check: "lan", Subject: "neighbors", State: api.OK, Key: "doctor.neighbors", Values: share.Values{"n": len(neighbors)},
			Message: count + "; to list them: p2pshare lan"}
	}
	probe := ""
	for _, l := range links {
		if !l.V6 && !l.Loopback {
			probe = l.Addr.Masked().String()
			break
		}
	}
	f := api.Finding{Check: "lan", Subject: "neighbors", State: api.Warn, Key: "doctor.no_neighbors",
		Message: "no neighbors found: there is no other device, or the network blocks multicast (guest Wi-Fi, client isolation, some switches)",
		Remedy:  "run p2pshare daemon on another device; if it is running there, try p2pshare lan --probe " + probe + ", or connect to it with --peer IP:PORT"}
	if probe == "" {
		f.Message = "no neighbors found: this device has only a loopback interface, or p2pshare listens only there"
		f.Key = "doctor.only_loopback"
		f.Remedy = "connect a network, or run a second p2pshare on this device"
	}
	if port != node.LANPortDefault {
		f.Message += fmt.Sprintf("; only devices with --lan-port %d are found", port)
	}
	return f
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
	return []api.Finding{{Check: "lan", Subject: "clock", State: api.Warn, Key: "doctor.clocks_differ", Values: share.Values{"minutes": int(median.Abs().Minutes())},
		Message: fmt.Sprintf("this device's clock and its neighbors' differ by %s", median.Abs()),
		Remedy:  "set the clock: manifests that seem to be from the future or expired are rejected"}}
}
