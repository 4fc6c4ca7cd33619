package groups

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// GroupStatus is one line of GET /groups.
type GroupStatus struct {
	Group       string        `json:"group"` // local name of the group
	ID          string        `json:"id"`
	Follows     bool          `json:"follows,omitempty"` // true: this peer follows the group, and is not a member
	Epoch       uint64        `json:"epoch"`             // number of the group's epoch; each recovery begins a new one
	Term        uint64        `json:"term"`              // Raft term; each election begins a new one
	Leader      coord.Peer    `json:"leader"`            // present leader; empty: none
	Voters      int           `json:"voters"`            // number of members with a vote
	VotersUp    int           `json:"voters_up"`         // number of members with a vote that are online
	CanLose     int           `json:"can_lose"`          // number of voters that can fail before the group can't make changes any more
	Index       uint64        `json:"index"`             // log index of the last committed change
	Names       int           `json:"names"`             // number of names in the group
	Pins        int           `json:"pins"`              // number of pinned files and directories
	Stale       bool          `json:"stale"`             // true: the answering member has no contact with a leader, so this state may be outdated
	Age         float64       `json:"age_s"`             // seconds since the answering member heard from the leader; negative: never
	Members     []GroupMember `json:"members"`
	Open        bool          `json:"open,omitempty"`        // true: every peer may read the group's names and pins
	Warnings    []string      `json:"warnings,omitempty"`    // problems of the group, and what to do about them
	Problem     string        `json:"problem,omitempty"`     // reason why this peer can't take part in the group or read its state
	Hint        string        `json:"hint,omitempty"`        // what the user can do about the problem
	Unreachable bool          `json:"unreachable,omitempty"` // true: no member answers, so the other fields have the last known state
	NoAdmin     bool          `json:"no_admin,omitempty"`    // true: the group has a leader, but no admin is online, so members can't be invited or removed
	CanInvite   bool          `json:"can_invite"`            // true: this peer is a member with the role admin
	CanPin      bool          `json:"can_pin"`               // true: this peer is a member with the role writer

	CanLeave  bool    `json:"can_leave,omitempty"`  // true: this peer is a member; POST /groups/plan has the effects of leaving
	CanForget bool    `json:"can_forget,omitempty"` // true: this peer is no member any more, so leaving only takes the group off its list
	Rescue    *Rescue `json:"rescue,omitempty"`     // what to do about a lost majority or lost admins; left out: the group has both

	WarningsKeys []string `json:"warnings_keys,omitempty"` // key of each warning, for programs that show their own messages
	ProblemKey   string   `json:"problem_key,omitempty"`   // key of Problem, for programs that show their own messages

	Findings []api.Finding `json:"findings,omitempty"` // what GET /doctor reports about the group

	Sentences report.Sentences `json:"sentences,omitempty"` // the values of Warnings, for a terminal; left out: no member is mentioned

	LedElsewhere bool `json:"-"` // true: other members have a leader, but this peer has none

	isBehind  bool     // see measureOwnLag
	isPair    bool     // see the function isPair
	displaced []string // see coord.Status.Displaced
	damaged   []string // see coord.Status.Damaged
}

// GroupMember is one member of a group, as in GroupStatus.
type GroupMember struct {
	Peer    coord.Peer  `json:"peer"`
	Vote    coord.Vote  `json:"vote"`
	Waiting string      `json:"waiting,omitempty"` // reason why the member has not got its vote yet
	Roles   coord.Roles `json:"roles"`
	Up      bool        `json:"up"`             // true: the member is online
	Lag     uint64      `json:"lag"`            // number of committed log entries that the member has not applied yet
	Self    bool        `json:"self,omitempty"` // true: this member is the peer that answers the request
	// true: the member is running, but takes no part in the group. The group's field "problem" has the
	// reason.
	Stopped  bool `json:"stopped,omitempty"`
	DiskFull bool `json:"disk_full,omitempty"` // true: the member's disk is full, so new replicas wait for free space
	DiskAway bool `json:"disk_away,omitempty"` // true: the disk with the member's replicas is not mounted, so none of them counts

	DiskBroken bool `json:"disk_broken,omitempty"` // true: the disk with the member's replicas fails or is read-only, so some replicas are missing
	DiskHangs  bool `json:"disk_hangs,omitempty"`  // true: a change of the group has been waiting for the member's disk for seconds

	Alias string `json:"alias,omitempty"` // last known name that the member gave itself; untrusted text: escape it before showing

	WaitingKey string `json:"waiting_key,omitempty"` // key of Waiting, for programs that show their own messages

	isOutdated bool // see coord.Status.IsOutdated
}

// groupWait is how long the members of a group may take to report their state.
const groupWait = 2 * time.Second

// listGroups answers GET /groups.
func (s *Server) listGroups(r *http.Request) ([]*GroupStatus, error) {
	c, err := s.requireCoord()
	if err != nil {
		return nil, err
	}
	name := r.URL.Query().Get("group")
	if name == "" {
		return s.All(r.Context()), nil
	}
	g, err := pickKnownGroup(c, name)
	if err != nil {
		return nil, err
	}
	return []*GroupStatus{s.pollGroupStatus(r.Context(), g)}, nil
}

// All returns the state of each group that this peer is in or follows.
func (s *Server) All(ctx context.Context) (list []*GroupStatus) {
	if s.cfg.Coord == nil {
		return nil
	}
	for _, g := range s.cfg.Coord.Known() {
		list = append(list, s.pollGroupStatus(ctx, g))
	}
	return list
}

// setProblem records why the group can't be asked. It adds the remedy if waiting does not help, as for a removed member.
func (g *GroupStatus) setProblem(err error) {
	e := fault.Of(err)
	g.Problem = e.Message
	g.ProblemKey = e.PlainKey()
	if e.Code != fault.NoQuorum && !e.IsDeadline() {
		g.Hint = e.Hint
	}
}

func (s *Server) pollGroupStatus(ctx context.Context, g coord.Known) *GroupStatus {
	line := s.pollMembers(ctx, g)
	line.Findings = judgeGroup(line, s.findWeakPins(ctx, g, line))
	line.Rescue = planRescue(line)
	line.CanForget = line.ProblemKey == "group_removed"
	return line
}

// pollMembers returns the state of a group without its findings.
func (s *Server) pollMembers(ctx context.Context, g coord.Known) *GroupStatus {
	line := &GroupStatus{Group: g.Name, ID: g.ID.String(), Follows: g.Follows, Members: []GroupMember{}}
	stopped := false
	if member, err := s.cfg.Coord.Find(line.ID); err == nil && !g.Follows && member.Err() != nil {
		e := fault.Of(member.Err())
		line.Problem = e.Message
		line.ProblemKey = e.PlainKey()
		line.Hint = e.Hint
		stopped = errors.Is(member.Err(), coord.ErrDiverged)
		if !stopped {
			return line
		}
	}
	cl := s.cfg.Coord.Client(g.ID)
	bounded, cancel := context.WithTimeout(ctx, 2*groupWait)
	defer cancel()
	st, f, err := cl.Status(bounded)
	if err != nil {
		if !stopped {
			line.setProblem(err)
		}
		return line
	}
	line.Epoch = st.Epoch
	line.Term = st.Term
	line.Leader = st.Leader
	line.Index = st.Commit
	line.Names = st.Names
	line.Pins = st.Pins
	line.Stale = lacksLeader(st, f)
	line.Age = f.Age.Seconds()
	line.Open = st.Open
	members, _, err := cl.Members(bounded, coord.ReadOptions{Stale: true})
	if err != nil {
		line.setProblem(err)
		return line
	}
	polled, cancel := context.WithTimeout(ctx, groupWait)
	defer cancel()
	answered := cl.Poll(polled, members)
	line.addMembers(members, answered, coord.Peer(s.cfg.Node.ID().String()), stopped)
	for _, own := range answered {
		line.displaced = append(line.displaced, own.Displaced...)
		line.damaged = append(line.damaged, own.Damaged...)
	}
	line.measureOwnLag(ctx, cl, st, answered)
	line.addAliases(s.cfg.Aliases.All())
	shouldKnowLeader := !stopped && !line.isBehind && !g.Follows
	line.LedElsewhere = shouldKnowLeader && line.Leader == "" && anyVoterHasLeader(members, answered)
	if g.Follows && !slices.ContainsFunc(line.Members, func(m GroupMember) bool { return m.Up }) {
		line.Leader = ""
		line.Unreachable = true
		line.Stale = true
	}
	noAdmin := line.areAllAdminsOffline(st.Admins)
	line.NoAdmin = noAdmin && line.Leader != "" && !line.isBehind
	if st.Admins == 1 && len(members) > 1 && !noAdmin {
		line.addWarning("group.one_admin", "the group has only one admin: if that disk fails, changes to members need the recovery key; to add a second admin: p2pshare group grant DEVICE admin")
	}
	return line
}

const (
	// behindAfter is how long a member may lack a committed change. In a healthy group it needs a tenth of a second.
	behindAfter   = 2 * time.Second
	lagCheckEvery = 20 * time.Millisecond
)

// measureOwnLag records whether this peer is behind. The parameter own is its status before the poll.
func (line *GroupStatus) measureOwnLag(ctx context.Context, cl *coord.Client, own coord.Status, answered map[coord.Peer]coord.Status) {
	self := slices.IndexFunc(line.Members, func(m GroupMember) bool { return m.Self && m.Up && !m.Stopped })
	if self < 0 || (own.Leader == "" && !own.CatchingUp) {
		return
	}

	// The member's own commit index can't tell, because the leader reports only those entries as committed that it has sent.
	leader, hasAnswered := answered[own.Leader]
	if !hasAnswered {
		line.isBehind = own.CatchingUp
		return
	}

	lag := awaitApplied(ctx, cl, leader.Commit)
	line.isBehind = lag > 0
	line.Members[self].Lag = lag
}

// awaitApplied waits for this peer to apply the log up to index, and returns how many entries it lacks after behindAfter.
func awaitApplied(ctx context.Context, cl *coord.Client, index uint64) (lag uint64) {
	began := time.Now()
	tick := time.Tick(lagCheckEvery)
	for {
		own, _, err := cl.Status(ctx)
		if err != nil || own.Applied >= index {
			return 0
		}
		if own.CatchingUp || time.Since(began) >= behindAfter {
			return index - own.Applied
		}
		if chans.Await(ctx, tick) != nil {
			return 0
		}
	}
}

// leaderSilenceMax is how long a member may not have heard from its leader before its state counts as outdated.
const leaderSilenceMax = 10 * time.Second

// lacksLeader reports whether the member that has answered is out of contact with a leader. Freshness.Stale can't tell,
// because it is true for every member but the leader.
func lacksLeader(st coord.Status, f coord.Freshness) bool {
	return st.Leader == "" || f.Age < 0 || f.Age > leaderSilenceMax
}

func (line *GroupStatus) addAliases(known map[peer.ID]string) {
	for i, m := range line.Members {
		if p, err := peer.Decode(string(m.Peer)); err == nil {
			line.Members[i].Alias = known[p]
		}
	}
}

func (line *GroupStatus) addWarning(key, text string) {
	line.Warnings = append(line.Warnings, text)
	line.WarningsKeys = append(line.WarningsKeys, key)
}

// anyVoterHasLeader reports whether a voter has answered that it has a leader. The caller knows that this peer has no leader. A
// leader with this peer's ID counts, too, because another machine may run with the same identity.
func anyVoterHasLeader(members []coord.Member, answered map[coord.Peer]coord.Status) bool {
	return slices.ContainsFunc(members, func(m coord.Member) bool { return m.Vote == coord.Voter && answered[m.Peer].Leader != "" })
}

// addMembers adds the members, and the state of those that answered. The parameter stopped is true if this peer is
// running but takes no part in the group.
func (line *GroupStatus) addMembers(members []coord.Member, answered map[coord.Peer]coord.Status, self coord.Peer, stopped bool) {
	deciding := 0 // voters that are online and take part in the group
	for _, m := range members {
		own, up := answered[m.Peer]
		stopped := stopped && m.Peer == self
		if stopped {
			own.Applied = line.Index
			up = true
		}
		x := GroupMember{Peer: m.Peer, Vote: m.Vote, Waiting: coord.Waiting(members, m), Roles: m.Roles, Up: up, Self: m.Peer == self, Stopped: stopped, DiskFull: own.DiskFull, DiskAway: own.DiskAway, DiskBroken: own.DiskBroken, DiskHangs: own.DiskHangs}
		x.isOutdated = up && !x.Self && own.IsOutdated()
		if x.Self {
			line.CanLeave = true
			line.CanInvite = m.Roles.Has(coord.RoleAdmin)
			line.CanPin = m.Roles.Has(coord.RoleWriter) || m.Vote == coord.Voter
		}
		if x.Waiting != "" {
			x.WaitingKey = "group.no_vote"
		}
		if up && own.Applied < line.Index {
			x.Lag = line.Index - own.Applied
		}
		line.Members = append(line.Members, x)
		if m.Vote == coord.Voter {
			line.Voters++
			if up {
				line.VotersUp++
			}
			if up && !stopped && !own.DiskHangs {
				deciding++
			}
		}
	}
	line.isPair = isPair(members)
	line.CanLose = coord.Quorum{Voters: line.Voters, Up: deciding}.CanLose()
}

// NoAdminRemedy tells the user what to do if no admin is online.
const NoAdminRemedy = finding.NoAdminRemedy

// areAllAdminsOffline reports whether all admins are offline. The parameter admins is the number of admins in the
// group. If some of them are not members, areAllAdminsOffline returns false, because only members were asked.
func (line *GroupStatus) areAllAdminsOffline(admins int) bool {
	for _, m := range line.Members {
		if !m.Roles.Has(coord.RoleAdmin) {
			continue
		}
		admins--
		if m.Up {
			return false
		}
	}
	return admins == 0
}
