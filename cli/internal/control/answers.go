package control

import (
	"net/http"

	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/node"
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
	ReachBootstrap   ReachReason = "bootstrap"    // only for devices that have joined its bootstrap peer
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

// getAnswers answers GET /answers. It only puts findings, and the reach that the node has judged, into other words.
func (c *reachChecker) getAnswers(r *http.Request) (*Answers, error) {
	since := c.testLAN(r.Context())
	isConnecting := c.isConnecting()
	disk := c.health.ExamineDownloadsDisk()
	return &Answers{
		Nearby:    newNearbyAnswer(c.health.ExamineNearby(since), len(c.node.Neighbors())),
		Elsewhere: newElsewhereAnswer(c.node.FarReach().Way, isConnecting),
		Disk:      DiskAnswer{newDiskState(disk.Finding), disk.Free, disk.Path},
	}, nil
}

func newNearbyAnswer(f Finding, neighbors int) ReachAnswer {
	switch {
	case finding.LANOff.Is(f):
		return ReachAnswer{ReachNo, ReachSwitchedOff, 0}
	case finding.ListeningOnLoopback.Is(f):
		return ReachAnswer{ReachNo, ReachNoNetwork, neighbors}
	case f.State != OK:
		return ReachAnswer{ReachNo, ReachBlocked, 0}
	case neighbors == 0:
		return ReachAnswer{ReachYes, ReachListening, 0}
	}
	return ReachAnswer{ReachYes, ReachSeen, neighbors}
}

var elsewhereAnswers = map[node.FarWay]ReachAnswer{
	node.FarNoDHT:         {State: ReachNo, Why: ReachNoDHT},
	node.FarUnwanted:      {State: ReachNo, Why: ReachSwitchedOff},
	node.FarNoAnswer:      {State: ReachNo, Why: ReachNoAnswer},
	node.FarNoRoute:       {State: ReachNo, Why: ReachNoRoute},
	node.FarMainline:      {State: ReachYes, Why: ReachByCode},
	node.FarRelay:         {State: ReachYes, Why: ReachRelay},
	node.FarNearBootstrap: {State: ReachYes, Why: ReachBootstrap},
	node.FarDirect:        {State: ReachYes, Why: ReachDirect},
}

func newElsewhereAnswer(way node.FarWay, isConnecting bool) ReachAnswer {
	if isConnecting && (way == node.FarNoAnswer || way == node.FarNoRoute) {
		return ReachAnswer{State: ReachUnknown, Why: ReachConnecting}
	}
	return elsewhereAnswers[way]
}

func newDiskState(f Finding) DiskState {
	if f.Untested {
		return DiskUnknown
	}
	return map[FindingState]DiskState{OK: DiskOK, Warn: DiskLow, Fail: DiskFull}[f.State]
}
