package control

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/control/internal/health"
	"github.com/p2pshare/p2pshare/cli/control/localfiles"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// Answers is the answer of GET /answers: who can reach this peer now, and whether files fit on its disk.
// GET /doctor has the details.
type Answers struct {
	Nearby    ReachAnswer `json:"nearby"`    // whether people on the local network can reach this peer
	Elsewhere ReachAnswer `json:"elsewhere"` // whether people on other networks can reach this peer
	Disk      DiskAnswer  `json:"disk"`
}

// ReachAnswer says whether some people can reach this peer.
type ReachAnswer struct {
	State     ReachState  `json:"state"`
	Why       ReachReason `json:"why"`                 // key of the reason, for programs that show their own texts
	Neighbors int         `json:"neighbors,omitempty"` // for the local network: number of peers on it
}

type ReachState string

const (
	ReachYes     ReachState = "yes"
	ReachNo      ReachState = "no"
	ReachUnknown ReachState = "unknown"
)

type ReachReason string

const (
	ReachSeen        ReachReason = "seen"         // there are neighbors
	ReachListening   ReachReason = "listening"    // multicast works, but there is no neighbor
	ReachNoNetwork   ReachReason = "no_network"   // this peer has only loopback addresses
	ReachSwitchedOff ReachReason = "switched_off" // no_lan is set; or neither ipfs nor bootstrap is
	ReachBlocked     ReachReason = "blocked"      // multicast does not work
	ReachDirect      ReachReason = "direct"       // this peer has a public address
	ReachRelay       ReachReason = "relay"        // this peer has a place at a relay
	ReachByCode      ReachReason = "by_code"      // only with a code, or as a known device
	ReachNoDHT       ReachReason = "no_dht"       // no_dht is set
	ReachNoAnswer    ReachReason = "no_answer"    // no server of a DHT answers
	ReachNoRoute     ReachReason = "no_route"     // others can find this peer, but it has no address that they can dial
	ReachConnecting  ReachReason = "connecting"   // it is too early to say
)

// DiskAnswer describes the disk on which downloads are saved.
type DiskAnswer struct {
	State DiskState `json:"state"`
	Free  int64     `json:"free"` // free bytes; -1: unknown
	Path  string    `json:"path"` // absolute path of the directory for downloads, or of the data directory if there is none
}

type DiskState string

const (
	DiskOK      DiskState = "ok"
	DiskLow     DiskState = "low"
	DiskFull    DiskState = "full"
	DiskUnknown DiskState = "unknown" // the disk is not mounted, or does not report its space
)

// connectTime is how long a peer may need to find the servers of a DHT, and a relay.
const connectTime = time.Minute

// checkReachabilityAndDisk answers GET /answers.
func (s *Server) checkReachabilityAndDisk(r *http.Request) (*Answers, error) {
	n := s.cfg.Node
	blocked := slices.ContainsFunc(s.findObstacles(r.Context(), ""), func(o api.Obstacle) bool { return o.Local })
	far := farState{hasDHT: n.HasDHT(), wanted: n.HasIPFS() || n.HasMainline() || n.BootstrapPeers() > 0,
		connected: n.IPFSPeers() > 0 || n.BootstrapPeers() > 0 && n.DHTPeers() > 0,
		early:     time.Since(*s.joined.Load()) < connectTime, tested: n.Reachability(), addrs: n.Addrs(), meets: canMeetInMainline(n)}
	dir, free := cmp.Or(s.folder.Path(), s.cfg.Home), int64(-1)
	if existing, err := localfiles.NearestExistingPath(dir); err == nil && s.cfg.Library.CheckMounted(dir) == nil {
		free = share.FreeSpace(existing)
	}
	return &Answers{judgeLANReachability(n.LANStatus(), n.Addrs(), len(n.Neighbors()), blocked), judgeInternetReachability(far), judgeFreeSpace(dir, free)}, nil
}

func judgeLANReachability(lan node.LANStatus, addrs []ma.Multiaddr, neighbors int, blocked bool) ReachAnswer {
	switch {
	case errors.Is(lan.Err, node.ErrNoLAN):
		return ReachAnswer{ReachNo, ReachSwitchedOff, 0}
	case !slices.ContainsFunc(health.WithoutRelayAddrs(addrs), func(a ma.Multiaddr) bool { return !manet.IsIPLoopback(a) }):
		return ReachAnswer{ReachNo, ReachNoNetwork, neighbors}
	case neighbors > 0:
		return ReachAnswer{ReachYes, ReachSeen, neighbors}
	case !blocked:
		return ReachAnswer{ReachYes, ReachListening, 0}
	}
	return ReachAnswer{ReachNo, ReachBlocked, 0}
}

// farState is what a peer knows about its connection to other networks.
type farState struct {
	hasDHT    bool
	wanted    bool // the peer uses the public IPFS network or bootstrap peers
	connected bool // one of their servers answers
	meets     bool // codes and known devices work through Mainline
	early     bool // the peer has joined them less than connectTime ago
	tested    network.Reachability
	addrs     []ma.Multiaddr
}

func judgeInternetReachability(f farState) ReachAnswer {
	relayed := slices.DeleteFunc(slices.Clone(f.addrs), func(a ma.Multiaddr) bool { return !health.IsRelayAddr(a) })
	switch {
	case !f.hasDHT:
		return ReachAnswer{State: ReachNo, Why: ReachNoDHT}
	case !f.wanted:
		return ReachAnswer{State: ReachNo, Why: ReachSwitchedOff}
	case f.connected && f.tested != network.ReachabilityPrivate && node.Anywhere(health.WithoutRelayAddrs(f.addrs)):
		return ReachAnswer{State: ReachYes, Why: ReachDirect}
	case f.connected && node.Anywhere(relayed):
		return ReachAnswer{State: ReachYes, Why: ReachRelay}
	case f.meets:
		return ReachAnswer{State: ReachYes, Why: ReachByCode}
	case f.early:
		return ReachAnswer{State: ReachUnknown, Why: ReachConnecting}
	case f.connected:
		return ReachAnswer{State: ReachNo, Why: ReachNoRoute}
	}
	return ReachAnswer{State: ReachNo, Why: ReachNoAnswer}
}

func judgeFreeSpace(dir string, free int64) DiskAnswer {
	state := DiskOK
	switch {
	case free < 0:
		state = DiskUnknown
	case free < health.DiskOut:
		state = DiskFull
	case free < health.DiskLow:
		state = DiskLow
	}
	return DiskAnswer{state, free, dir}
}
