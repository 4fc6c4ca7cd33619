package control

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/cli/control/groups"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

const enterMax = 3 * time.Second

// awaitDHTBriefly waits a short time for this peer to join the DHT, because it may have just started.
func (s *Server) awaitDHTBriefly(ctx context.Context) {
	if !s.cfg.Node.HasDHT() || s.cfg.Node.BootstrapPeers() == 0 && !s.cfg.Node.HasIPFS() {
		return
	}
	s.cfg.Node.EndDeadBootstrapConns(ctx)
	ctx, cancel := context.WithTimeout(ctx, enterMax)
	defer cancel()
	s.cfg.Node.WaitDHT(ctx)
}

func examineListenAddrs(addrs []ma.Multiaddr, role node.Role) Finding {
	f := Finding{Check: "ports", Subject: "listening", State: OK}
	var tcp, quic, beyond bool
	var texts []string
	addrs = withoutRelayAddrs(addrs)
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
		f.Untested, f.Message = true, "not tested: the temporary peer of this command does not listen; the daemon does"
		f.Key = "doctor.not_listening_yet"
	case len(addrs) == 0:
		f.State, f.Message = Fail, "this peer listens on no address, so other peers can't reach it"
		f.Key = "doctor.not_listening"
		f.Remedy = "set an address of this machine and a free port with --listen"
	case !beyond:
		f.State, f.Message = Warn, "this peer listens on loopback only, so other machines can't reach it"
		f.Key = "doctor.only_loopback"
		f.Remedy = "connect this machine to a network, and run the peer without --listen (listen in config.toml) or with an address of that network"
	case !tcp || !quic:
		f.State, f.Message = Warn, "this peer listens on "+map[bool]string{true: "TCP", false: "QUIC"}[tcp]+" only"
		f.Key = "doctor.one_protocol"
		f.Remedy = "listen on the same port of TCP and QUIC, because some routers and firewalls pass only one of them"
	default:
		f.Message = strings.Join(texts, ", ")
		f.Key = "doctor.listening"
	}
	return f
}

func withoutRelayAddrs(addrs []ma.Multiaddr) []ma.Multiaddr {
	return slices.DeleteFunc(slices.Clone(addrs), isRelayAddr)
}

// examineDHT checks whether this peer can find names and peers beyond the local network.
func examineDHT(hasDHT bool, bootstrapPeers, dhtPeers int) Finding {
	f := Finding{Check: "dht", Subject: "peers", State: OK, Message: fmt.Sprintf("%d connected peers are members of a DHT", dhtPeers),
		Key: "doctor.dht", Values: share.Values{"n": dhtPeers}}
	if dhtPeers == 1 {
		f.Message = "1 connected peer is a member of a DHT"
	}
	switch {
	case !hasDHT:
		f.State, f.Message = Warn, "the DHT is disabled: shares are found only on the local network and through links"
		f.Key = "doctor.dht_off"
		f.Remedy = "run the peer without --no-dht (no_dht in config.toml)"
	case dhtPeers == 0 && bootstrapPeers == 0:
		f.State, f.Message = Warn, "no bootstrap peer is configured and no DHT peer is connected: names are found only on the local network"
		f.Key = "doctor.only_nearby"
		f.Remedy = "run p2pshare bootstrap on a machine with a public address, and type the line that it prints here"
	case dhtPeers == 0:
		f.State, f.Message = Fail, fmt.Sprintf("none of %d bootstrap peers could be reached", bootstrapPeers)
		f.Key = "doctor.no_bootstrap"
		f.Remedy = fault.BootstrapRemedy
	}
	return f
}

func examineNAT(r network.Reachability, hasDHT bool, addrs []ma.Multiaddr, isDaemon bool) Finding {
	f := Finding{Check: "nat", Subject: "reachability", State: OK}
	own := withoutRelayAddrs(addrs)
	public := publicIP(own)
	switch {
	case r == network.ReachabilityPublic:
		f.Message = "other peers can connect to this peer from the internet"
		f.Key = "doctor.reachable"
	case !hasDHT || !isDaemon:
		f.Untested, f.Message = true, "not tested: the test needs a daemon that has been connected to a DHT for some minutes"
		f.Key = "doctor.nat_untested"
	case public != "" && r == network.ReachabilityUnknown:
		f.Untested, f.Message = true, "this peer has the public address "+public+", which has not been tested from outside yet"
		f.Key = "doctor.nat_untested"
	case public != "":
		f.State, f.Message = Warn, "this peer has the public address "+public+", but other peers can't connect to it"
		f.Key = "doctor.firewall"
		f.Remedy = "allow TCP and UDP to this peer's port in the firewall"
	case r == network.ReachabilityPrivate || len(own) < len(addrs):
		f.State, f.Message = Warn, "this peer is behind a NAT or a firewall: other peers connect through relays and hole punching, which is slower and may fail"
		f.Key = "doctor.behind_nat"
		f.Remedy = "enable UPnP or NAT-PMP in the router, or forward this peer's port (TCP and UDP) to this machine"
	default:
		f.Untested, f.Message = true, "not tested yet: whether other peers can connect to this peer"
		f.Key = "doctor.nat_untested"
	}
	return f
}

func isRelayAddr(a ma.Multiaddr) bool {
	_, err := a.ValueForProtocol(ma.P_CIRCUIT)
	return err == nil
}

func examineRelays(relaysFull bool, addrs []ma.Multiaddr) []Finding {
	if !relaysFull || slices.ContainsFunc(addrs, func(a ma.Multiaddr) bool { return isRelayAddr(a) || manet.IsPublicAddr(a) }) {
		return nil
	}
	return []Finding{{Check: "nat", Subject: "relays", State: Fail, Key: "doctor.relays_full",
		Message: "only peers on the local network can connect to this peer: it is behind a NAT, and its relays are full",
		Remedy:  "add another bootstrap peer with --bootstrap, or forward this peer's port (TCP and UDP) to this machine"}}
}

// If the disk of the data directory has fewer than diskLow free bytes, doctor prints a warning. The catalog
// and the logs of the groups need diskOut bytes; less is an error.
const (
	diskLow = 1 << 30
	diskOut = 64 << 20
)

func examineDisk(u share.Usage, home string) Finding {
	f := Finding{Check: "disk", Subject: "home", State: OK, Message: SizeText(u.Free) + " free",
		Key: "doctor.disk", Values: share.Values{"free_bytes": u.Free}}
	switch {
	case u.Free < 0:
		f.Untested, f.Message = true, "the system does not report the free space"
		f.Key = "doctor.disk_unknown"
	case u.Free < diskOut:
		f.State = Fail
	case u.Free < diskLow:
		f.State = Warn
	}
	if f.State != OK {
		f.Key = "doctor.disk_low"
		f.Remedy = "free space on the disk of " + share.Escape(home) + ", run p2pshare gc, or move the data directory and set it with --home"
	}
	if u.Quota > 0 && f.State == OK && u.Used+u.Reserved > u.Quota {
		f.State, f.Message = Warn, fmt.Sprintf("the replica store uses %s, more than its quota of %s", SizeText(u.Used), SizeText(u.Quota))
		f.Key, f.Values = "doctor.over_quota", share.Values{"used_bytes": u.Used, "quota_bytes": u.Quota}
		f.Remedy = "raise the capacity of this member: p2pshare group set --capacity SIZE"
	}
	return f
}

func duplicateIdentityText(t node.Twin) string {
	name := t.From.String()
	if t.Alias != "" {
		name = share.Escape(t.Alias) + " at " + name
	}
	return "another machine runs with the same identity: " + name + ". Other peers find only one of the two"
}

func examineStoreMount(u share.Usage) []Finding {
	if u.NotMounted == nil {
		return nil
	}
	told := fault.Of(u.NotMounted)
	return []Finding{{Check: "disk", Subject: "store", State: Fail, Key: "doctor.store_away", Message: "this peer's replicas do not count: " + told.Message, Remedy: told.Hint}}
}

// examineWatches reports watched shares for which this peer can't follow all changes.
func (s *Server) examineWatches(ctx context.Context) (findings []Finding) {
	for sh, err := range s.cfg.Library.List(ctx) {
		if err != nil {
			return append(findings, Finding{Check: "catalog", Subject: "shares", State: Fail, Key: "doctor.catalog", Message: fault.OneLine(err.Error()),
				Remedy: "stop this peer, and back up " + share.Escape(s.cfg.Home) + " before any other step, because catalog.db lists the shares and the replicas"})
		}
		findings = append(findings, findDamagedListing(sh)...)
		if w := s.describeWatchState(sh); w != nil && w.Running && w.Problem != "" {
			findings = append(findings, Finding{Check: "watch", Subject: share.Escape(string(sh.Name)), State: Warn, Message: w.Problem, Key: w.ProblemKey,
				Remedy: "check that " + share.Escape(sh.Path) + " exists and is readable; if it has very many directories, watch only parts of it" + fault.PrivacyHint(runtime.GOOS)})
		}
	}
	return findings
}

func examineGroup(g *groups.GroupStatus) Finding {
	f := Finding{Check: "group", Subject: share.Escape(g.Group), State: OK,
		Message: fmt.Sprintf("%d of %d voters are up, and %d more may fail", g.VotersUp, g.Voters, g.CanLose),
		Key:     "doctor.group", Values: share.Values{"up": g.VotersUp, "voters": g.Voters}}
	var disk, diskRemedy, diskKey string // of the first member with a disk problem
	for _, m := range g.Members {
		if disk == "" {
			disk, diskRemedy, diskKey = m.DiskProblem()
		}
	}
	switch {
	case g.Problem != "":
		f.State, f.Message, f.Key = Fail, g.Problem, g.ProblemKey
		f.Remedy = cmp.Or(g.Hint, "check that the members are running and reachable: p2pshare group status")
	case g.Unreachable:
		f.State, f.Message = Fail, "no member responds"
		f.Key = "doctor.group_unreachable"
		f.Remedy = "check that the members are running and reachable: p2pshare group status"
	case g.LedElsewhere:
		f.State, f.Message = Fail, groups.LedElsewhereText
		f.Key = "group.led_elsewhere"
		f.Remedy = "run this command again in a moment; if the problem lasts, " + groups.TwinRemedy
	case g.Leader == "" && g.VotersUp > g.Voters/2:
		f.State, f.Message = Fail, fmt.Sprintf("the group has no leader, although %d of %d voters are up: it may be electing one", g.VotersUp, g.Voters)
		f.Key = "doctor.group_electing"
		f.Remedy = "run this command again in a moment; if the problem lasts, p2pshare group status shows the state of each member"
	case g.Leader == "":
		f.State, f.Message = Fail, fmt.Sprintf("the group has no leader: %d of %d voters are up", g.VotersUp, g.Voters)
		f.Key = "group.no_leader"
		f.Remedy = "start the offline members; " + groups.NewAddresses + "; only if a majority of the voters is permanently lost: p2pshare group recover, which removes all unreachable members from the group"
	case g.NoAdmin:
		f.State, f.Message = Warn, "no admin is online, so members can't be invited or removed"
		f.Key = "group.no_admin"
		f.Remedy = groups.NoAdminRemedy
	case disk != "":
		f.State, f.Message, f.Remedy, f.Key = Warn, share.Escape(disk), diskRemedy, diskKey
	case g.Voters > 1 && g.CanLose == 0:
		f.State, f.Message = Warn, fmt.Sprintf("%d of %d voters are up: if one more fails, the group can't make changes", g.VotersUp, g.Voters)
		f.Key = "doctor.group_at_risk"
		f.Remedy = "start the offline members, or invite new ones and then remove those that are permanently lost"
	}
	return f
}
