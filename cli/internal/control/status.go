package control

import (
	"net/http"
	"os"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/cli/internal/control/health"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// Ready reports that the peer has started and answers the API.
type Ready struct {
	PeerID peer.ID  `json:"peer_id"`
	Addrs  []string `json:"addrs"`         // complete addresses for other peers: multiaddrs that end in /p2p/PEERID
	API    string   `json:"api,omitempty"` // URL of the API without a token, such as http://127.0.0.1:4711

	Metrics string `json:"metrics,omitempty"` // URL of the metrics, which needs no token; left out: the peer was started without --metrics
	// for a bootstrap peer: the command to type on each device; left out: it has a network key, which is kept out of logs
	Join string `json:"join,omitempty"`
}

func (*Ready) Event() string { return "ready" }

// Status is the answer of GET /status.
type Status struct {
	Running bool `json:"running"` // always true in the API; the command "p2pshare status" prints false if no peer was running
	// home: offline; network: can download, and stops when the command that started it ends; serving: also
	// shares files
	Service       api.Service `json:"service"`
	PID           int         `json:"pid"` // process ID
	PeerID        peer.ID     `json:"peer_id"`
	Alias         string      `json:"alias,omitempty"`          // name that this peer gives itself on the local network
	Addrs         []string    `json:"addrs"`                    // complete addresses for other peers: multiaddrs that end in /p2p/PEERID
	Peers         int         `json:"peers"`                    // number of connected peers
	DHTPeers      int         `json:"dht_peers"`                // number of connected peers that belong to a DHT, which finds shares beyond the local network
	IPFS          bool        `json:"ipfs"`                     // true: this peer uses the public IPFS network
	IPFSPeers     int         `json:"ipfs_peers"`               // number of connected servers of the public IPFS network
	Mainline      bool        `json:"mainline,omitempty"`       // true: this peer uses BitTorrent's Mainline DHT
	MainlineNodes int         `json:"mainline_nodes,omitempty"` // number of its nodes that have answered the last lookup
	// where receivers find this peer by the code of an offer: network (on the networks of this machine) or anywhere
	Reach     share.LinkReach `json:"reach,omitempty"`
	Neighbors int             `json:"neighbors"` // number of peers on the local network
	Shares    int64           `json:"shares"`    // number of shares
	Bytes     int64           `json:"bytes"`     // total size of the shares
	Followed  int             `json:"followed"`  // number of followed directories
	Synced    int             `json:"synced"`    // number of synced folders
	// number of synced folders that wait for something, or for the user's answer
	SyncedWaiting int   `json:"synced_waiting"`
	Private       int64 `json:"private,omitempty"`       // number of the shares that nobody else may download, such as received files
	PrivateBytes  int64 `json:"private_bytes,omitempty"` // their total size
	// number of the shares that are downloads, apart from the private ones
	Downloads      int64 `json:"downloads,omitempty"`
	DownloadsBytes int64 `json:"downloads_bytes,omitempty"` // their total size
	Stopped        int64 `json:"stopped,omitempty"`         // number of the user's own shares whose commands have ended
	Expired        int64 `json:"expired,omitempty"`         // number of the user's own shares whose time is over
	HeldBack       int64 `json:"held_back,omitempty"`       // number of the user's own shares that belong to another closed network
	Suspended      int64 `json:"suspended,omitempty"`       // number of the user's own shares that are restricted under another path
	// number of conflict copies in synced folders
	SyncedConflicts int64 `json:"synced_conflicts,omitempty"`
	// number of files in shared directories that can't be shared, plus shares that are missing or not up to
	// date; the findings name them. Downloads do not count, nor do shares that are stopped, expired or held back.
	ProblemCount int64     `json:"problem_count"`
	Trusted      int       `json:"trusted"`          // number of publishers that have a petname
	Choices      int       `json:"choices"`          // number of names for which a publisher was chosen
	Blocked      int       `json:"blocked"`          // number of blocked peers and contents
	Home         string    `json:"home"`             // absolute path of the data directory
	Folder       string    `json:"folder,omitempty"` // absolute path of the directory where the web interface saves downloads and uploaded files
	Version      string    `json:"version"`
	Since        time.Time `json:"since"`          // time at which the peer started
	API          string    `json:"api,omitempty"`  // URL of the API without a token
	Twin         string    `json:"twin,omitempty"` // warning if another machine runs with the identity of this peer; left out: none was found
	// damaged files in the data directory, as GET /doctor reports them; left out: none was found
	Damaged []Finding `json:"damaged,omitempty"`
	// followed directories that are not updated, as GET /doctor reports them; left out: none, or this peer is no daemon
	FollowedWaiting []Finding `json:"followed_waiting,omitempty"`
	// why synced folders wait or ask, with the remedies, as GET /doctor reports it; left out: none does
	SyncedProblems []Finding `json:"synced_problems,omitempty"`
	Kept

	ClosedNetwork bool `json:"closed_network,omitempty"` // true: this peer has a network key
	// bootstrap peers that have another ID than at the first contact, as GET /doctor reports them; left out: none
	BootstrapChanges []Finding `json:"bootstrap_changes,omitempty"`

	Places *node.Places `json:"places,omitempty"` // left out: this peer is no bootstrap peer

	Obstacles []api.Obstacle `json:"obstacles,omitempty"` // why fewer people can reach this peer than its settings allow

	// All problems that GET /doctor reports, except those for which it tests the networks. Members of groups are asked only with
	// groups=true. Left out: there is none.
	Findings []Finding `json:"findings,omitempty"`
}

// FullAddrs returns the addresses of a peer with /p2p/ID, as other peers need them. The result is never nil.
func FullAddrs(p peer.AddrInfo) []string {
	texts := []string{}
	for _, a := range p.Addrs {
		texts = append(texts, a.String()+"/p2p/"+p.ID.String())
	}
	return texts
}

func (s *Server) helloEvent() *api.Hello {
	hello := &api.Hello{PeerID: s.cfg.Node.ID(), Addrs: FullAddrs(s.cfg.Node.AddrInfo()), PID: os.Getpid(),
		Service: s.cfg.Service, Version: s.cfg.Version, Temporary: s.cfg.Temporary, SharesPaused: s.cfg.Service >= api.ServiceServing && !s.Stays.servesShares(),
		PassesOn: s.Stays.countOpen(isPassingOn) > 0, Bootstrap: s.cfg.Node.Role() == node.RoleHelper, Started: s.started.UTC()}
	if s.cfg.Temporary {
		hello.Activity = s.Tasks.describeOldest()
	}
	return hello
}

func (s *Server) getStatus(r *http.Request) (*Status, error) {
	followed := s.cfg.Library.Following()
	st := &Status{Running: true, Service: s.cfg.Service, PID: os.Getpid(), PeerID: s.cfg.Node.ID(), Alias: s.Settings.readAlias(),
		Addrs: FullAddrs(s.cfg.Node.AddrInfo()), DHTPeers: s.cfg.Node.DHTPeers(), IPFS: s.cfg.Node.HasIPFS(), IPFSPeers: s.cfg.Node.IPFSPeers(),
		Mainline: s.cfg.Node.HasMainline(), MainlineNodes: s.cfg.Node.Mainline().Nodes, Reach: s.cfg.Library.ReachOfCode(""),
		Neighbors: len(s.cfg.Node.Neighbors()), Followed: len(followed), Home: s.cfg.Home, Folder: s.folder.Path(),
		Version: s.cfg.Version, Since: s.started.UTC().Truncate(time.Second), API: s.Listeners.URL()}
	st.Obstacles = s.reach.listCodeObstacles(st.Reach)
	st.ClosedNetwork = s.cfg.Node.InClosedNetwork()
	st.Places = s.cfg.Node.Places()
	effort := health.Local
	if api.QueryFlag(r, "groups") && s.cfg.Service >= api.ServiceServing {
		effort = health.Asking
	}
	for _, f := range s.doctor.listFindings(r.Context(), effort, func(sh share.Share) { st.countShare(s.cfg.Library, sh, followed) }) {
		st.addFinding(f)
	}
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	for _, f := range s.cfg.Library.Syncing() {
		st.Synced++
		st.SyncedConflicts += f.Copies
	}
	connected := map[peer.ID]bool{}
	for _, c := range s.cfg.Node.Conns() {
		connected[c.Peer] = true
	}
	st.Peers = len(connected)
	trust, err := s.cfg.Library.Trust()
	if err != nil {
		return nil, err
	}
	st.Trusted = len(trust.Friends)
	st.Choices = len(trust.Choices)
	st.Blocked = len(trust.Blocks)
	st.Kept, err = measureStorage(s.cfg.Library, s.cfg.Coord)
	return st, err
}

// addFinding adds a problem to the list, and to the fields for its kind.
func (st *Status) addFinding(f Finding) {
	if f.State == OK {
		return
	}
	st.Findings = append(st.Findings, f)
	st.ProblemCount += finding.CountShareProblems(f)
	switch {
	case finding.Twin.Is(f):
		st.Twin = f.Message
	case finding.BootstrapChanged.Is(f):
		st.BootstrapChanges = append(st.BootstrapChanges, f)
	case finding.IsAboutDamage(f):
		st.Damaged = append(st.Damaged, f)
	case finding.SyncBlocked.Is(f):
		st.SyncedWaiting++
		st.SyncedProblems = append(st.SyncedProblems, f)
	case finding.FollowFails.Is(f) && st.Service >= api.ServiceServing: // also the other kinds that take their key from a cause
		st.FollowedWaiting = append(st.FollowedWaiting, f)
	}
}

func (st *Status) countShare(library *share.Library, sh share.Share, followed []share.Followed) {
	sh.Size, _ = measureHere(sh, followed)
	st.Shares++
	st.Bytes += sh.Size
	switch standing := library.StandingOf(sh); {
	case library.Kept(sh.Scope):
		st.Private++
		st.PrivateBytes += sh.Size
	case sh.Download:
		st.Downloads++
		st.DownloadsBytes += sh.Size
	case standing == share.StandingStopped:
		st.Stopped++
	case standing == share.StandingExpired:
		st.Expired++
	case standing == share.StandingHeldBack:
		st.HeldBack++
	case standing == share.StandingSuspended:
		st.Suspended++
	}
}
