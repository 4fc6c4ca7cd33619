package control

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/cli/internal/control/health"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

// This file gives the line "reach" and the error "not found" the findings of doctor.

// reachChecker tests who can reach this peer, and names the obstacles. It also chooses the flags that others need to find this
// peer. It owns the results of the last network tests.
type reachChecker struct {
	home         string
	node         *node.Node
	library      *share.Library
	health       *health.Peer
	isConnecting func() bool // reports whether it is too early to judge the reach beyond the local network

	bootstrap, ipfsPeers, mainlineNodes []string // see Config

	echoTest echoTest
}

func newReachChecker(cfg Config, checks *health.Peer, isConnecting func() bool) *reachChecker {
	return &reachChecker{
		home:          cfg.Home,
		node:          cfg.Node,
		library:       cfg.Library,
		health:        checks,
		isConnecting:  isConnecting,
		bootstrap:     cfg.Bootstrap,
		ipfsPeers:     cfg.IPFSPeers,
		mainlineNodes: cfg.MainlineNodes,
		echoTest:      echoTest{running: make(chan struct{}, 1)},
	}
}

func (c *reachChecker) routes() []api.Route {
	return []api.Route{
		api.On("GET", pathAnswers, api.Objects(c.getAnswers)),
	}
}

// echoTestAge is how long the result of a test of multicast is used.
const echoTestAge = 2 * time.Second

// echoTest is the last test whether this peer receives its own multicasts.
type echoTest struct {
	running chan struct{}             // has an element during a test; no mutex, because the test waits
	ended   time.Time                 // guarded by running
	began   atomic.Pointer[time.Time] // of the last test that has ended; nil: none

	bootstrapEnded atomic.Pointer[time.Time] // of the last call of testBootstrapPeers; nil: none
}

// bootstrapTestMax limits the test of a connection that is busy with a transfer. Other tests end sooner.
const bootstrapTestMax = 5 * time.Second

// testNetwork finds out what the line "reach" needs to know.
func (c *reachChecker) testNetwork(ctx context.Context) {
	c.testBootstrapPeers(ctx)
	c.node.TestMainline(ctx)
	c.testLAN(ctx)
}

// testBootstrapPeers closes the connections to bootstrap peers that have lost their power or their network. If all of them
// work, that takes one round trip.
func (c *reachChecker) testBootstrapPeers(ctx context.Context) {
	if ended := c.echoTest.bootstrapEnded.Load(); ended != nil && time.Since(*ended) < echoTestAge {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, bootstrapTestMax)
	defer cancel()
	c.node.EndDeadBootstrapConns(ctx)
	c.echoTest.bootstrapEnded.Store(new(time.Now()))
}

// testLAN sends a multicast, and waits for its echo. On a healthy network that takes about a millisecond. It returns
// the time since which an echo must have arrived.
func (c *reachChecker) testLAN(ctx context.Context) (began time.Time) {
	t := &c.echoTest
	n := c.node
	t.running <- struct{}{}
	defer func() { <-t.running }()
	if time.Since(t.ended) < echoTestAge {
		return *t.began.Load()
	}
	began = time.Now().Add(-echoTestAge) // a peer that has just started has an echo already
	if n.HasLAN() && n.LANBlocked(began) {
		n.Greet()
		health.AwaitLANCondition(ctx, func() bool { return !n.LANBlocked(began) })
	}
	if ctx.Err() == nil {
		t.began.Store(&began)
		t.ended = time.Now()
	}
	return began
}

// examineWay returns what is known to be in the way of a code or a link that has the given reach. It does not wait.
func (c *reachChecker) examineWay(reach share.LinkReach) (local, far []Finding) {
	if began := c.echoTest.began.Load(); began != nil {
		if f, blocked := c.health.ExamineBlockedLAN(*began); blocked {
			local = append(local, f)
		}
	}
	if len(local) == 0 && c.listensOnlyOnLoopback() {
		local = append(local, finding.ReachOnlyLoopback.Report(nil))
	}
	if absent, dialling := c.node.Disconnected(); reach == share.LinkNetwork && !dialling {
		far = health.DescribeDisconnected(absent)
	}
	if reach == share.LinkNetwork && c.node.HasDHT() && c.node.HasNearBootstrapPeer() {
		far = append(far, finding.ReachViaBootstrap.Report(nil))
	}
	return local, far
}

func (c *reachChecker) listensOnlyOnLoopback() bool {
	addrs := c.node.Addrs()
	return len(addrs) > 0 && !health.HasNetworkAddr(addrs)
}

// listCodeObstacles returns what is in the way of a code, which is also found through Mainline. It does not wait.
func (c *reachChecker) listCodeObstacles(reach share.LinkReach) []api.Obstacle {
	n := c.node
	local, far := c.examineWay(reach)
	if n.InClosedNetwork() {
		values := share.Values{}
		if addr := c.addrForNeighbors(); len(addr) > 0 {
			values["peer"] = fault.QuoteForShell(addr[0])
		}
		far = append(far, finding.ReachOnlyWithKey.Report(values))
	}
	if reach == share.LinkAnywhere {
		return finding.AsObstacles(local, far, c.examinePunching())
	}
	way := n.FarReach().Way
	status := n.Mainline()
	if way == node.FarMainline {
		return finding.AsObstacles(local, []Finding{finding.ReachUnposted.Report(nil)})
	}
	if way == node.FarNoRoute && n.IPFSPeers() > 0 {
		far = append(far, finding.ReachNoWayIn.Report(nil))
	}
	switch {
	case !n.HasMainline():
		return finding.AsObstacles(local, far)
	case !status.Tried: // it may still be the way out
		return finding.AsObstacles(local)
	}
	return finding.AsObstacles(local, append(far, health.JudgeMainline(status)))
}

// examinePunching returns what limits a code that works beyond this network.
func (c *reachChecker) examinePunching() []Finding {
	if !c.node.FarReach().NeedsPunching {
		return nil
	}
	limits := []Finding{finding.ReachMostHomes.Report(nil)}
	if c.node.Mainline().IsStrict {
		limits = append(limits, finding.MainlineStrict.Report(nil))
	}
	return limits
}

// findShareObstacles tests the local network, and returns what is in the way of a share. It also reports a first dial that is
// still running, because the answer to add is not corrected later.
func (c *reachChecker) findShareObstacles(ctx context.Context, sh share.Share, reach share.LinkReach) []api.Obstacle {
	if reach == "" {
		return nil
	}
	c.testLAN(ctx)
	local, far := c.examineWay(reach)
	var closed, connecting []Finding
	if c.node.InClosedNetwork() && sh.Scope.To == "" { // named receivers need no key
		closed = append(closed, finding.ReachOnlyWithKey.Report(nil))
	}
	if sh.Scope.LANOnly || !sh.Area.IsZero() {
		return finding.AsObstacles(local, c.examineNeighborAddrs(sh), closed)
	}
	if absent, dialling := c.node.Disconnected(); reach == share.LinkNetwork && dialling {
		for _, f := range health.DescribeDisconnected(absent) {
			connecting = append(connecting, finding.ReachConnecting.Because(finding.Cause{Text: f.Message}).Report(nil))
		}
	}
	return finding.AsObstacles(local, far, closed, connecting)
}

// examineNeighborAddrs reports the neighbors that a share for the local network refuses.
func (c *reachChecker) examineNeighborAddrs(sh share.Share) []Finding {
	refused, isAll := c.library.RefusedSubnets(sh)
	subnets := c.formatSubnets(refused)
	if len(subnets) == 0 {
		return nil
	}

	kind := finding.ReachSomeNeighbors
	if isAll {
		kind = finding.ReachNoNeighbors
	}
	return []Finding{kind.Report(share.Values{"subnets": strings.Join(subnets, ", ")})}
}

// formatSubnets returns subnets for Added. It returns none if no other machine can call this peer.
func (c *reachChecker) formatSubnets(subnets []netip.Prefix) (all []string) {
	for _, subnet := range subnets {
		all = append(all, subnet.String())
	}
	if all != nil && c.listensOnlyOnLoopback() {
		return nil
	}
	return all
}

const isolationHint = "no other device was seen on this network. If one runs there, its firewall may be in the way (run p2pshare doctor on it), " +
	"or the network keeps devices apart (client isolation, guest Wi-Fi)"

const briefIsolationHint = "no other device was seen; if one is on, p2pshare doctor looks for a cause"

const otherKeyHint = "no other device with the same network key was seen on this network; p2pshare config network_key shows the fingerprint of a key"

// addLANHint adds to e what doctor knows about the local network, if err says that a search has found nothing.
func (c *reachChecker) addLANHint(err error, e *fault.Error) *fault.Error {
	n := c.node
	if u, ok := errors.AsType[*share.UnaskedError](err); ok && u.Absent.LAN {
		if f, blocked := c.health.ExamineBlockedLAN(time.Now().Add(-echoTestAge)); blocked {
			return e.WithLANRemedy(u, f.Message+"\n"+f.Remedy)
		}
		return e
	}
	isAlone := len(n.Neighbors())+n.DHTPeers()+n.IPFSPeers() == 0
	if e.Kind != fault.KindNotFound || !isAlone || len(n.LANStatus().MainLinks()) == 0 {
		return e
	}
	isOnlyLocal := errors.Is(err, report.ErrOnlyLocal) // then a terminal gets only the most likely cause
	switch {
	case n.InClosedNetwork() && isOnlyLocal:
		return e.AddHint(otherKeyHint).WithBriefHint(otherKeyHint)
	case n.InClosedNetwork():
		return e.AddHint(otherKeyHint)
	case isOnlyLocal:
		return e.AddHint(isolationHint).WithBriefHint(briefIsolationHint + "; " + fault.OtherNetworksRemedy)
	}
	return e.AddHintForms(isolationHint, briefIsolationHint)
}

// hasNoWayOut reports whether nothing is configured that leads beyond the local network.
func (c *reachChecker) hasNoWayOut() bool {
	n := c.node
	return !n.HasIPFS() && n.BootstrapPeers() == 0 && n.Role() != node.RoleHelper
}

// ipfsTold is an empty file in the data directory. It exists once the user has been told about other
// networks.
const ipfsTold = "ipfs-told"

// claimOneTimeLANAdvice returns the given advice if this peer has no connection beyond the local network, and otherwise
// "". Advice is given only once for each data directory, which the file ipfsTold records. A user who has
// disabled the DHT gets none.
func (c *reachChecker) claimOneTimeLANAdvice(advice string) string {
	n := c.node
	if !c.hasNoWayOut() || !n.HasDHT() || n.InClosedNetwork() || health.PublicIP(n.Addrs()) != "" ||
		!slices.ContainsFunc(n.Addrs(), func(a ma.Multiaddr) bool { return !manet.IsIPLoopback(a) }) {
		return ""
	}
	f, err := osfile.OpenFile(filepath.Join(c.home, ipfsTold), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil { // the user was told before, or the file can't be created and the advice would be repeated forever
		return ""
	}
	f.Close()
	return advice
}
