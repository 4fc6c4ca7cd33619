package control

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/control/internal/health"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// This file gives the line "reach" and the error "not found" the findings of doctor.

// echoTestAge is how long the result of a test of multicast is used.
const echoTestAge = 2 * time.Second

// echoTest is the last test whether this peer receives its own multicasts.
type echoTest struct {
	running sync.Mutex
	ended   time.Time                 // guarded by running
	began   atomic.Pointer[time.Time] // of the last test that has ended; nil: none

	bootstrapEnded atomic.Pointer[time.Time] // of the last call of testBootstrapPeers; nil: none
}

// bootstrapTestMax limits the test of a connection that is busy with a transfer. Other tests end sooner.
const bootstrapTestMax = 5 * time.Second

// testNetwork finds out what the line "reach" needs to know.
func (s *Server) testNetwork(ctx context.Context) {
	s.testBootstrapPeers(ctx)
	s.cfg.Node.TestMainline(ctx)
	s.testLAN(ctx)
}

// testBootstrapPeers closes the connections to bootstrap peers that have lost their power or their network. If all of them
// work, that takes one round trip.
func (s *Server) testBootstrapPeers(ctx context.Context) {
	if ended := s.echoTest.bootstrapEnded.Load(); ended != nil && time.Since(*ended) < echoTestAge {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, bootstrapTestMax)
	defer cancel()
	s.cfg.Node.EndDeadBootstrapConns(ctx)
	s.echoTest.bootstrapEnded.Store(new(time.Now()))
}

// hasLostRelays reports whether this peer needs a relay, and has lost all bootstrap peers. Its addresses then still name
// them as relays for a moment.
func (s *Server) hasLostRelays() bool {
	n := s.cfg.Node
	absent, _ := n.Disconnected()
	return len(absent.Bootstrap) > 0 && n.DHTPeers()+n.IPFSPeers() == 0 && !node.Anywhere(health.WithoutRelayAddrs(n.LinkAddrs()))
}

// testLAN sends a multicast, and waits for its echo. On a healthy network that takes about a millisecond.
func (s *Server) testLAN(ctx context.Context) {
	t, n := &s.echoTest, s.cfg.Node
	t.running.Lock()
	defer t.running.Unlock()
	if time.Since(t.ended) < echoTestAge {
		return
	}
	began := time.Now().Add(-echoTestAge) // a peer that has just started has an echo already
	if n.HasLAN() && n.LANBlocked(began) {
		n.Greet()
		health.AwaitLANCondition(ctx, func() bool { return !n.LANBlocked(began) })
	}
	if ctx.Err() == nil {
		t.began.Store(&began)
		t.ended = time.Now()
	}
}

// findObstacles is like listObstacles, but tests the local network first.
func (s *Server) findObstacles(ctx context.Context, reach share.LinkReach) []api.Obstacle {
	s.testLAN(ctx)
	return s.listObstacles(reach)
}

// listObstacles returns what is known to be in the way of a code or a link that has the given reach. It does not wait.
func (s *Server) listObstacles(reach share.LinkReach) (all []api.Obstacle) {
	if began := s.echoTest.began.Load(); began != nil {
		if f, blocked := s.health.ExamineBlockedLAN(*began); blocked {
			all = append(all, api.Obstacle{Local: true, Message: f.Message, Remedy: f.Remedy, Key: f.Key, Values: f.Values})
		}
	}
	if len(all) == 0 && s.listensOnlyOnLoopback() {
		all = append(all, api.Obstacle{Local: true, Message: "this device listens only on loopback", Key: api.KeyOnlyLoopback})
	}
	if absent, dialling := s.cfg.Node.Disconnected(); reach == share.LinkNetwork && !dialling {
		all = append(all, describeDisconnected(absent)...)
	}
	if s.cfg.Node.InClosedNetwork() {
		closed := api.Obstacle{Message: "for devices with the network key", Key: api.KeyClosed}
		if addr := s.addrForNeighbors(); len(addr) > 0 {
			closed.Remedy = "a device without the network key can use a code if it can dial this one: add --peer " + fault.QuoteForShell(addr[0]) + " there"
		}
		all = append(all, closed)
	}
	return all
}

func (s *Server) listensOnlyOnLoopback() bool {
	addrs := s.cfg.Node.Addrs()
	return len(addrs) > 0 && !slices.ContainsFunc(addrs, func(a ma.Multiaddr) bool { return !manet.IsIPLoopback(a) })
}

// listCodeObstacles is listObstacles for a code, which is also found through Mainline.
func (s *Server) listCodeObstacles(reach share.LinkReach) []api.Obstacle {
	n, all := s.cfg.Node, s.listObstacles(reach)
	if reach != share.LinkNetwork || !n.HasMainline() {
		return all
	}
	status := n.Mainline()
	f := health.JudgeMainline(status)
	if !status.Tried || f.State == api.OK { // it may still be the way out
		return slices.DeleteFunc(all, func(o api.Obstacle) bool { return !o.Local })
	}
	return append(all, api.Obstacle{Message: f.Message, Remedy: f.Remedy, Key: f.Key})
}

// findShareObstacles is findObstacles for a share. It also reports a first dial that is still running, because the answer
// to add is not corrected later.
func (s *Server) findShareObstacles(ctx context.Context, sh share.Share, reach share.LinkReach) []api.Obstacle {
	if reach == "" {
		return nil
	}
	all := s.findObstacles(ctx, reach)
	if i := slices.IndexFunc(all, func(o api.Obstacle) bool { return o.Key == api.KeyClosed }); i >= 0 && sh.Scope.To != "" {
		all = slices.Delete(all, i, i+1) // its receivers need no key
	} else if i >= 0 {
		all[i].Remedy = "" // that is for codes
	}
	if sh.Scope.LANOnly || !sh.Area.IsZero() {
		return slices.DeleteFunc(all, func(o api.Obstacle) bool { return !o.Local && o.Key != api.KeyClosed })
	}
	if absent, dialling := s.cfg.Node.Disconnected(); reach == share.LinkNetwork && dialling {
		for _, o := range describeDisconnected(absent) {
			all = append(all, api.Obstacle{Message: o.Message + " so far", Key: "reach.connecting"})
		}
	}
	return all
}

func describeDisconnected(a node.Absent) (all []api.Obstacle) {
	if len(a.Bootstrap) > 0 {
		key, remedy := fault.ExplainAbsentBootstrap(a, "doctor.no_bootstrap")
		all = append(all, api.Obstacle{Message: share.DescribeAbsent(a)[0], Remedy: remedy, Key: key})
	}
	if a.NoDHT {
		all = append(all, api.Obstacle{Message: share.DescribeAbsent(node.Absent{NoDHT: true})[0], Remedy: fault.NoDHTRemedy, Key: "doctor.dht_off"})
	} else if a.IPFS {
		all = append(all, api.Obstacle{Message: share.DescribeAbsent(node.Absent{IPFS: true})[0], Remedy: fault.IPFSRemedy, Key: "doctor.ipfs_silent"})
	}
	return all
}

const isolationHint = "no other device was seen on this network. If one runs there, its firewall may be in the way (run p2pshare doctor on it), " +
	"or the network keeps devices apart (client isolation, guest Wi-Fi)"

// addLANHint adds to e what doctor knows about the local network, if err says that a search has found nothing.
func (s *Server) addLANHint(err error, e *fault.Error) *fault.Error {
	n := s.cfg.Node
	if u, ok := errors.AsType[*share.UnaskedError](err); ok && u.Absent.LAN {
		if f, blocked := s.health.ExamineBlockedLAN(time.Now().Add(-echoTestAge)); blocked {
			return e.WithHint("%s", strings.Replace(e.Hint, fault.LANRemedy, f.Message+"\n"+f.Remedy, 1))
		}
		return e
	}
	if e.Kind == "not_found" && len(n.LANStatus().MainLinks()) > 0 && len(n.Neighbors()) == 0 && n.DHTPeers()+n.IPFSPeers() == 0 {
		if n.InClosedNetwork() {
			return e.AddHint("no other device with the same network key was seen on this network; p2pshare config network_key shows the fingerprint of a key")
		}
		return e.AddHint(isolationHint)
	}
	return e
}
