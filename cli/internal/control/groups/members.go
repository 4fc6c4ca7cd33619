package groups

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/groupsafety"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	sharereport "github.com/p2pshare/p2pshare/share/report"
)

// MemberLine is one line of GET /groups/members.
type MemberLine struct {
	Peer     coord.Peer  `json:"peer"`
	Vote     coord.Vote  `json:"vote"`
	MayVote  bool        `json:"may_vote"`          // true: the member will get a vote if it has none yet
	Waiting  string      `json:"waiting,omitempty"` // reason why the member has not got its vote yet
	Roles    coord.Roles `json:"roles"`
	Zone     string      `json:"zone"`                // name of the member's location, such as a building; replicas are spread over different zones
	Capacity int64       `json:"capacity"`            // bytes that the member offers for replicas
	NoStore  bool        `json:"no_store,omitempty"`  // true: the member stores no replicas
	Planned  int64       `json:"planned"`             // bytes of all replicas that the member is planned to store
	Away     bool        `json:"away,omitempty"`      // true: offline for longer than the group's grace time, so other members replace its replicas
	Suspect  bool        `json:"suspect,omitempty"`   // true: the leader has not heard from the member for a while
	DiskFull bool        `json:"disk_full,omitempty"` // true: the member's disk is full, so new replicas wait for free space
	DiskAway bool        `json:"disk_away,omitempty"` // true: the disk with the member's replicas is not mounted, so none of them counts
	Unproven bool        `json:"unproven,omitempty"`  // true: the member could not prove that it has its replicas, so none of them counts
	Addrs    []string    `json:"addrs"`               // addresses at which other peers reach the member
	By       coord.Peer  `json:"by"`                  // peer that admitted the member
	Index    uint64      `json:"index"`               // log index at which the member was admitted
	Stale    bool        `json:"stale,omitempty"`     // true: the group has not confirmed this line, so it may be outdated
	Age      float64     `json:"age_s,omitempty"`     // if Stale is true: seconds since the answering member heard from the group's leader; negative: never

	DiskBroken bool `json:"disk_broken,omitempty"` // true: the disk with the member's replicas fails or is read-only, so some replicas are missing
}

// ChangeLine is one line of GET /groups/log.
type ChangeLine struct {
	Index   uint64     `json:"index"`             // log index of the change
	Time    time.Time  `json:"time"`              // time of the change by the leader's clock
	By      coord.Peer `json:"by"`                // peer that made the change
	What    string     `json:"what"`              // kind of change
	Subject string     `json:"subject"`           // what was changed, for example a name, an ID or a peer; untrusted text: escape it before showing
	Stale   bool       `json:"stale,omitempty"`   // true: the group has not confirmed this line, so it may be outdated
	Earlier bool       `json:"earlier,omitempty"` // only in the first line: true if there are earlier changes that are not listed
}

// freshness is how up to date an answer must be. If neither field is set, the client gets the best answer
// available.
type freshness struct {
	stale bool // answer from this peer's own state, without asking other members
	fresh bool // return an error if the group can't confirm the answer
}

func parseFreshness(r *http.Request) freshness {
	return freshness{stale: api.QueryFlag(r, "stale"), fresh: api.QueryFlag(r, "fresh")}
}

// mayFallBackToStale reports whether the last known state may be returned after this error.
func (f freshness) mayFallBackToStale(err error) bool {
	return !f.stale && !f.fresh && coord.Unavailable(err)
}

func (f freshness) convertReadError(err error) *fault.Error {
	if f.fresh && errors.Is(err, context.DeadlineExceeded) {
		err = coord.ErrNoQuorum
	}
	return fault.Of(err)
}

// readWait is the time limit for an answer that the group confirms. It is enough for an election, which takes
// about a second.
const readWait = 4 * time.Second

// readFreshOrStale asks for an answer that the group confirms. If the group is unavailable and f allows it,
// readFreshOrStale returns what this peer knows.
func readFreshOrStale[T any](ctx context.Context, f freshness, ask func(context.Context, coord.ReadOptions) (T, error)) (v T, stale bool, err error) {
	if !f.stale {
		bounded, cancel := context.WithTimeout(ctx, readWait)
		defer cancel()
		v, err = ask(bounded, coord.ReadOptions{})
		if !f.mayFallBackToStale(err) || ctx.Err() != nil {
			return v, false, err
		}
	}
	v, err = ask(ctx, coord.ReadOptions{Stale: true})
	return v, true, err
}

// ownWait is how long the members may take to report their own state.
const ownWait = time.Second

// listMembers answers GET /groups/members.
func (s *Server) listMembers(r *http.Request) (lines []MemberLine, err error) {
	c, g, err := s.findKnownGroup(r.URL.Query().Get("group"))
	if err != nil {
		return nil, err
	}
	how := parseFreshness(r)
	cl := c.Client(g.ID)
	var age time.Duration
	members, stale, err := readFreshOrStale(r.Context(), how, func(ctx context.Context, o coord.ReadOptions) ([]coord.Member, error) {
		list, f, err := cl.Members(ctx, o)
		age = f.Age
		return list, err
	})
	if err != nil {
		return nil, how.convertReadError(err)
	}
	var own map[coord.Peer]coord.Status // the state that each member reports about itself
	if !stale {
		asked, cancel := context.WithTimeout(r.Context(), ownWait)
		own = cl.Poll(asked, members)
		cancel()
	}
	for _, m := range members {
		line := MemberLine{Peer: m.Peer, Vote: m.Vote, MayVote: m.MayVote, Waiting: coord.Waiting(members, m), Roles: m.Roles,
			Zone: m.Zone, Capacity: m.Capacity, NoStore: m.NoStore, Planned: m.Planned,
			Away: m.Away, Suspect: m.Suspect, Unproven: m.Unproven, Addrs: append([]string{}, m.Addrs...), By: m.By, Index: m.Index, Stale: stale,
			DiskFull: own[m.Peer].DiskFull, DiskAway: own[m.Peer].DiskAway, DiskBroken: own[m.Peer].DiskBroken}
		if stale {
			line.Age = age.Seconds()
		}
		lines = append(lines, line)
	}
	return lines, nil
}

// listChanges answers GET /groups/log.
func (s *Server) listChanges(r *http.Request) (lines []ChangeLine, err error) {
	c, g, err := s.findKnownGroup(r.URL.Query().Get("group"))
	if err != nil {
		return nil, err
	}
	query := r.URL.Query()
	since, err := strconv.ParseUint(cmp.Or(query.Get("since"), "0"), 10, 64)
	limit, err2 := strconv.Atoi(cmp.Or(query.Get("limit"), "0"))
	if err != nil || err2 != nil || limit < 0 {
		return nil, fault.Errorf(fault.Usage, "since and limit must be numbers, 0 or more")
	}
	how := parseFreshness(r)
	cl := c.Client(g.ID)
	changes, stale, err := readFreshOrStale(r.Context(), how, func(ctx context.Context, o coord.ReadOptions) ([]coord.Change, error) {
		return fetchNewestChanges(ctx, cl, since, limit, o)
	})
	if err != nil {
		return nil, how.convertReadError(err)
	}
	earlier := limit > 0 && len(changes) > limit
	if earlier {
		changes = changes[len(changes)-limit:]
	}
	for i, c := range changes {
		lines = append(lines, ChangeLine{Index: c.Index, Time: time.UnixMilli(c.At).UTC(), By: c.By, What: c.Op.String(),
			Subject: c.Subject, Stale: stale, Earlier: earlier && i == 0})
	}
	return lines, nil
}

// changesMax is the maximum number of changes that are accepted from a member. A group keeps 10,000.
const changesMax = 20_000

// fetchNewestChanges returns the newest changes after a log index. If there are too many, it returns at least
// limit+1 changes, so that the caller can report that there are earlier ones. A limit of 0 means no limit.
func fetchNewestChanges(ctx context.Context, cl *coord.Client, since uint64, limit int, o coord.ReadOptions) (list []coord.Change, err error) {
	count := 0
	for c, err := range cl.Log(ctx, since, o) {
		if err != nil {
			return nil, err
		}
		count++
		if count > changesMax {
			return nil, errors.New("the member's response is incomplete")
		}
		if coord.IsBookkeeping(c) {
			continue
		}
		list = append(list, c)
		if limit > 0 && len(list) > 2*limit {
			list = slices.Delete(list, 0, len(list)-limit-1)
		}
	}
	return list, nil
}

// drainAndLeave moves this peer's replicas to other members, and then leaves the group.
func (s *Server) drainAndLeave(ctx context.Context, c *coord.Coord, req GroupRequest, out *api.Stream) (api.Event, error) {
	g, err := pickJoinedGroup(c, req.Group)
	if err != nil {
		return nil, err
	}
	cl := c.Client(g.ID())
	if !req.Force {
		if err := s.refuseUnsafeChange(ctx, cl, PlanRequest{Op: "leave"}, false); err != nil {
			return nil, err
		}
	}
	if err := refuseDrainToOutdated(ctx, cl); err != nil {
		return nil, err
	}
	out.Begin(api.ContentTypeLines)
	left, err := cl.Drain(ctx, func(d coord.Draining) { out.Send((*Drained)(&d)) })
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return nil, nil // the client has disconnected; the replicas continue to move
	}
	if err != nil {
		return nil, err
	}
	if !req.Force {
		if err := groupsafety.CheckDrained(g.Name(), left); err != nil {
			return nil, err
		}
		// The other members report that they have all replicas. Now they must prove it.
		if err := s.refuseIfLastReplica(ctx, cl, coord.Peer(s.cfg.Node.ID().String())); err != nil {
			return nil, err
		}
	}
	if err := cl.Leave(ctx); err != nil {
		return nil, groupsafety.ExplainLostMajority(err)
	}
	done := &GroupDone{Did: "left", Group: g.Name(), ID: g.ID().String(), Left: (*Drained)(&left)}
	done.Copies, done.CopiesSize = c.HeldFor(g.ID())
	return done, s.forgetLeftGroup(ctx, c, g.ID(), done)
}

// OtherMembers returns the other members of the groups that this peer is a member of, as far as it knows. c is
// nil if this peer can't take part in groups.
func OtherMembers(ctx context.Context, _ peer.ID, c *coord.Coord) []peer.ID {
	if c == nil {
		return nil
	}
	return c.OtherMembers(ctx)
}

// refuseDrainToOutdated ends a drain before it begins, because this peer would keep each replica that it hands to such a member.
func refuseDrainToOutdated(ctx context.Context, cl *coord.Client) error {
	members, _, err := cl.Members(ctx, coord.ReadOptions{Stale: true})
	if err != nil {
		return err
	}

	storing := slices.DeleteFunc(members, func(m coord.Member) bool { return m.NoStore || m.Capacity == 0 })
	for member, own := range cl.Poll(ctx, storing) {
		if own.IsOutdated() {
			return fault.Errorf(fault.Refused, "this device has not left the group: %s needs an update of p2pshare before it can take over copies", sharereport.MentionMember(string(member))).
				WithHint("update it there, restart its daemon, and run this command again")
		}
	}
	return nil
}
