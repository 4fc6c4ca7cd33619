// Package groups implements the control API's operations on groups and on the files that they pin. It
// converts the results of package coord into JSON for programs and messages for users. Package coord checks
// the permissions of a request, and looks after pins. Package groupsafety decides which changes need --force.
//
// Begin reading at Server.Routes. ops.go changes groups, plan.go asks for the effects of a change,
// recover.go handles backups and lost majorities, and pins.go handles pin requests. pintarget.go finds
// what their text means.
package groups

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/aliases"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/repeating"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// GroupRequest is the body of POST /groups/OP. The comment of a field names the operations that use it.
type GroupRequest struct {
	// Local name or ID of the group; may be left out if there is only one. For create, join, follow and
	// restore: the local name that the group gets.
	Group string `json:"group,omitempty"`
	Token string `json:"token,omitempty"` // for join: the invitation
	// For invite: voter (default), storage, writer or reader. For grant and revoke: admin, voter, writer, reader or
	// storage.
	Role string  `json:"role,omitempty"`
	TTL  float64 `json:"ttl_s,omitempty"` // for invite: lifetime of the invitation in seconds; 0: one day
	Peer peer.ID `json:"peer,omitempty"`  // for remove, grant and revoke: the member
	// for create and join: bytes that this peer offers for replicas; 0: its configured capacity, or half of
	// the free disk space
	Capacity int64  `json:"capacity,omitempty"`
	Zone     string `json:"zone,omitempty"`     // for create and join: name of this peer's location; replicas are spread over different zones
	NoStore  bool   `json:"no_store,omitempty"` // for create and join: this peer stores no replicas
	Adopt    bool   `json:"adopt,omitempty"`    // for create and join: files that this peer shares count as its replicas, so that no second copy is stored
	// For create and set: seconds that a member may be offline before other members replace its replicas. 0:
	// 15 minutes for create, no change for set.
	Grace  float64        `json:"grace_s,omitempty"`
	Drain  bool           `json:"drain,omitempty"`  // for leave: first move this peer's replicas to other members
	Member *MemberRequest `json:"member,omitempty"` // for set: new settings of this peer in the group
	File   string         `json:"file,omitempty"`   // for backup and restore: absolute path of the backup
	Key    string         `json:"key,omitempty"`    // for recover and restore: the group's recovery key
	// For backup: replace an existing file. For recover: continue although another member has a longer log.
	// For invite: the new member can vote immediately. For leave, remove and revoke: continue although the
	// group becomes less safe or loses the last replica of a content. For restore: continue although the
	// group is still active, which ends the active group. For grant: let everyone read the group although a pin has
	// hidden files.
	Force    bool   `json:"force,omitempty"`
	Link     string `json:"link,omitempty"`     // for follow: link to the group
	Everyone bool   `json:"everyone,omitempty"` // for grant and revoke: grant the role reader to all peers, or revoke it from them, instead of one member

	// For recover: the entry of this peer from GET /groups/survey, as the user has confirmed it. The recovery
	// fails if the log has changed since then.
	Seen *coord.Standing `json:"seen,omitempty"`
}

// MemberRequest has new settings of this peer in a group. Fields that are left out stay the same.
type MemberRequest struct {
	Capacity *int64  `json:"capacity,omitempty"` // bytes that this peer offers for replicas
	Zone     *string `json:"zone,omitempty"`     // name of this peer's location; replicas are spread over different zones
	NoStore  *bool   `json:"no_store,omitempty"` // true: this peer stores no replicas
	Adopt    *bool   `json:"adopt,omitempty"`    // true: files that this peer shares count as its replicas, so that no second copy is stored
}

// GroupDone is the answer of POST /groups/OP, or the last event of its stream.
type GroupDone struct {
	// completed operation: created, joined, following, unfollowed, set, link, invited, left, removed,
	// granted, revoked, saved, recovered or restored
	Did      string    `json:"did"`
	Group    string    `json:"group"`              // local name of the group
	ID       string    `json:"id"`                 // ID of the group, 64 hex digits
	Peer     peer.ID   `json:"peer,omitempty"`     // member that was removed, or whose role was changed
	Role     string    `json:"role,omitempty"`     // role that was granted or revoked, or that the invitation gives
	Token    string    `json:"token,omitempty"`    // invitation; whoever has it can join the group, so keep it secret
	Expires  time.Time `json:"expires,omitzero"`   // time at which the invitation expires
	Everyone bool      `json:"everyone,omitempty"` // true: the role was granted to or revoked from all peers
	Link     string    `json:"link,omitempty"`     // link with which other peers can follow the group
	// Recovery key of a new group. Keep it secret and safe, because it is not shown again.
	RecoveryKey string `json:"recovery_key,omitempty"`
	Epoch       uint64 `json:"epoch,omitempty"` // number of the epoch that a recovery or restore has begun

	// Warning if this peer's disk is smaller than the capacity that it offers, or about votes.
	// Control characters are escaped.
	Warning string `json:"warning,omitempty"`

	Backup     *GroupBackup `json:"backup,omitempty"`            // description of the backup that was saved
	Left       *Drained     `json:"drained,omitempty"`           // after leaving a group with "drain": the replicas that could not be moved to other members
	Copies     int          `json:"copies_here,omitempty"`       // after leaving a group: number of the group's replicas that stay on this disk
	CopiesSize int64        `json:"copies_here_bytes,omitempty"` // after leaving a group: bytes of its replicas that stay on this disk
	HasEnded   bool         `json:"ended,omitempty"`             // after leaving a group: true if this peer was its last member, so the group has ended

	Repeats *EndedRepeats `json:"repeats,omitempty"` // after leaving or unfollowing a group: the pins that this peer no longer repeats
}

// Drained reports which replicas still have to be moved to other members before this peer can leave.
type Drained struct {
	Contents int   `json:"contents"` // number of replicas that still have to be moved
	Bytes    int64 `json:"bytes"`    // total size of the replicas that still have to be moved
	Short    int   `json:"short"`    // number of replicas that can't be moved, because no other member has space for them

	Versions int `json:"versions,omitempty"` // number of the replicas to be moved that are earlier versions of names
	// IDs of the members that still have to copy a pin, separated by spaces
	Awaited string `json:"awaited,omitempty"`
}

func (*GroupDone) Event() string { return "group" }
func (*Drained) Event() string   { return "draining" }

const (
	PathGroups = "/api/v1/groups"
	PathPins   = "/api/v1/pins"
)

type Config struct {
	Home    string // the data directory, where repeated pins are recorded; empty: none can be made
	Node    *node.Node
	Library *share.Library
	// Coord manages the groups of this peer. It is nil if the peer can't take part in groups.
	Coord *coord.Coord
	// Sealed finds and creates sealed pins. It is nil if Coord is nil.
	Sealed *sealed.Index
	// Serves is false for a peer that runs only until a short command has finished. Such a peer refuses all
	// operations.
	Serves bool
	// Peers are asked first for files that are to be pinned.
	Peers []peer.AddrInfo
	// Aliases has the names of the members. It may be nil.
	Aliases *aliases.Book
	// RestoreSealed restores sealed files with their recovery phrase. It is nil if this program can't start a second peer.
	RestoreSealed RestoreFunc
	// UserHome is the user's home directory. It may be empty.
	UserHome string
}

// Server answers the operations on groups and their pins.
type Server struct {
	cfg     Config
	pinner  *coord.Pinner // nil if Config.Coord is nil
	repeats *repeating.List
	weak    sync.Map // the last weakPins, by coord.GroupID

	restoring sync.Mutex // held during a restore with a recovery phrase, because two peers must not have one identity
}

func New(cfg Config) *Server {
	s := &Server{cfg: cfg, repeats: repeating.Open(cfg.Home)}
	if cfg.Coord == nil {
		return s
	}
	with := coord.PinnerConfig{Library: cfg.Library, Aliases: cfg.Aliases.All, Quote: fault.QuoteForShell, UserHome: cfg.UserHome}
	if cfg.Sealed != nil {
		with.Sealed = cfg.Sealed
	}
	s.pinner = cfg.Coord.ConfigurePinner(with)
	return s
}

// Run looks after the pins of this peer until ctx ends.
func (s *Server) Run(ctx context.Context) {
	if s.pinner == nil {
		return
	}

	var running sync.WaitGroup
	running.Go(func() { s.repeats.Run(ctx, repeater{s}) })
	s.pinner.Run(ctx)
	running.Wait()
}

func (s *Server) isSelf(p coord.Peer) bool { return string(p) == s.cfg.Node.ID().String() }

func (s *Server) requireCoord() (*coord.Coord, error) {
	if s.cfg.Coord == nil || !s.cfg.Serves {
		return nil, fault.Errorf(fault.Refused, "groups need a running daemon").WithHint("start it with p2pshare daemon")
	}
	return s.cfg.Coord, nil
}

func (s *Server) Routes() []api.Route {
	return []api.Route{
		api.On("GET", PathGroups, api.Lists(s.listGroups)).Listing("groups", ""),
		api.On("GET", PathGroups+"/survey", api.Lists(s.surveyGroup)),
		api.On("GET", PathGroups+"/members", api.Lists(s.listMembers)).Listing("members", ""),
		api.On("GET", PathGroups+"/log", api.Lists(s.listChanges)).Listing("changes", ""),
		api.On("POST", PathGroups+"/plan", api.Answers(s.planGroupChange)),
		api.On("POST", PathGroups+"/{op}", api.Runs(s.changeGroup)),
		api.On("POST", PathPins, api.Runs(s.addPin)),
		api.On("POST", PathPhrase, api.Answers(s.createRecoveryPhrase)),
		api.On("POST", PathPhraseRestore, api.Runs(s.restoreWithPhrase)).Listing("saved", "done"),
		api.On("DELETE", PathPins, api.Answers(s.removePin)),
		api.On("DELETE", PathRepeatedPins, api.Answers(s.endRepeat)),
		api.On("GET", PathPins, api.Streams(s.listPins)).Listing("pins", ""),
		api.On("GET", PathPinVersions, api.Objects(s.listPinVersions)),
	}
}

// pickJoinedGroup finds a group by its local name. An empty name means the only group.
func pickJoinedGroup(c *coord.Coord, name string) (*coord.Group, error) {
	return pickByName(name, c.Find, c.Groups(), "is in")
}

// pickKnownGroup is like pickJoinedGroup, but also finds groups that this peer only follows.
func pickKnownGroup(c *coord.Coord, name string) (coord.Known, error) {
	return pickByName(name, c.FindKnown, c.Known(), "is in or follows")
}

func pickByName[G any](name string, find func(string) (G, error), all []G, relation string) (g G, err error) {
	switch {
	case name != "":
		g, err = find(name)
		if err != nil {
			err = fault.Errorf(fault.NotFound, "this device %s no group named %q", relation, share.Escape(name)).WithHint("to list the groups: p2pshare group status")
		}
		return g, err
	case len(all) == 0:
		return g, fault.Errorf(fault.NotFound, "this device is in no group").WithHint("create one with p2pshare group create NAME, or join one with p2pshare group join TOKEN")
	case len(all) > 1:
		return g, fault.Errorf(fault.Usage, "this device %s %d groups", relation, len(all)).WithHint("choose one with --group NAME")
	}
	return all[0], nil
}

func (s *Server) findKnownGroup(name string) (c *coord.Coord, g coord.Known, err error) {
	c, err = s.requireCoord()
	if err == nil {
		g, err = pickKnownGroup(c, name)
	}
	return c, g, err
}

// changeGroup answers POST /groups/OP.
func (s *Server) changeGroup(r *http.Request, req GroupRequest, out *api.Stream) (api.Event, error) {
	c, err := s.requireCoord()
	if err != nil {
		return nil, err
	}
	op := r.PathValue("op")
	if op == "leave" && req.Drain {
		return s.drainAndLeave(r.Context(), c, req, out)
	}
	return s.runGroupOp(r.Context(), c, op, req, out)
}

// groupsAgain is the interval between checks of groups that have a leader. Each check sends requests to all
// members.
const groupsAgain = 5 * time.Second

// GroupsNow is the event "groups". It has all groups that this peer is a member of or follows.
type GroupsNow struct {
	Groups []*GroupStatus `json:"groups"`
}

// Followers returns functions that send the events "groups" and "pins". Each must be called about once a
// second, and sends an event only if something has changed.
func (s *Server) Followers(ctx context.Context, out *api.EventStream) []func() error {
	if s.cfg.Coord == nil {
		return nil
	}
	pins := &pinsFollowed{server: s, out: out, told: map[coord.GroupID]*pinsTold{}}
	return []func() error{s.newGroupEventSender(ctx, out), func() error { return pins.sendAllChangedPins(ctx) }}
}

// newGroupEventSender returns a function that sends the event "groups" if a group has changed. The function checks
// the groups at the interval groupsAgain. While one of them has no leader, for example after it was created
// or joined, it checks them at every call.
func (s *Server) newGroupEventSender(ctx context.Context, out *api.EventStream) func() error {
	var looked time.Time
	unsettled := false
	tell := api.Changed(out, "groups", func() any {
		now := &GroupsNow{Groups: append([]*GroupStatus{}, s.All(ctx)...)}
		unsettled = false
		for _, g := range now.Groups {
			unsettled = unsettled || g.Leader == ""
			g.Age = 0 // otherwise, every event would differ from the last one
		}
		return now
	})
	known := 0
	return func() error {
		before := known
		known = len(s.cfg.Coord.Known())
		if known == before && !unsettled && time.Since(looked) < groupsAgain {
			return nil
		}
		looked = time.Now()
		return tell()
	}
}

// Bit maps false and true to the values 0 and 1 of a metric.
var Bit = map[bool]float64{true: 1}

// Measure reports the state of each group as metrics.
func (s *Server) Measure(gauge func(string, string, float64, ...string)) {
	c := s.cfg.Coord
	if c == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), groupWait)
	defer cancel()
	for _, g := range c.Known() {
		st, freshness, err := c.Client(g.ID).Status(ctx)
		gauge("group_up", "Whether a member of the group answers.", Bit[err == nil], "group", g.Name)
		if err != nil {
			continue
		}
		leads := st.Leader == coord.Peer(s.cfg.Node.ID().String())
		stale := lacksLeader(st, freshness)
		gauge("group_leader", "Whether this device leads the group.", Bit[leads], "group", g.Name)
		gauge("group_stale", "Whether the group is without a leader, as far as is known here.", Bit[stale], "group", g.Name)
		gauge("group_epoch", "The group's epoch.", float64(st.Epoch), "group", g.Name)
		gauge("group_term", "Raft's term.", float64(st.Term), "group", g.Name)
		gauge("group_commit_index", "Raft's commit index.", float64(st.Commit), "group", g.Name)
		gauge("group_applied_index", "Raft's applied index.", float64(st.Applied), "group", g.Name)
		gauge("group_voters", "Voters of the group.", float64(len(st.Voters)), "group", g.Name)
		gauge("group_members", "Members of the group.", float64(st.Members), "group", g.Name)
		gauge("group_pins", "Contents that are pinned.", float64(st.Pins), "group", g.Name)
		gauge("group_names", "Names in the group's index.", float64(st.Names), "group", g.Name)
	}
}
