package groups

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/groupsafety"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
)

// PlanRequest is the body of POST /groups/plan. It asks for the effects of a change, without making the
// change.
type PlanRequest struct {
	Group string  `json:"group,omitempty"` // local name or ID of the group; may be left out if there is only one
	Op    string  `json:"op"`              // kind of change: remove, leave, invite or revoke
	Peer  peer.ID `json:"peer,omitempty"`  // for remove and revoke: the member
	Role  string  `json:"role,omitempty"`  // for invite: voter, storage, writer or reader; for revoke: admin, voter, writer, reader or storage
	Force bool    `json:"force,omitempty"` // for invite: the new member can vote immediately
}

// PlanDone is the answer of POST /groups/plan.
type PlanDone struct {
	Group     string     `json:"group"`                 // local name of the group
	Op        string     `json:"op"`                    // kind of change, as in the request
	Before    PlanQuorum `json:"before"`                // state of the voters before the change
	After     PlanQuorum `json:"after"`                 // state of the voters after the change
	NewLeader bool       `json:"new_leader"`            // true: the present leader would leave, and the group would elect another one
	Pins      int        `json:"pins"`                  // number of pins that were checked
	Moves     int        `json:"moves"`                 // number of pins with replicas that would move to other members
	Last      int        `json:"last_copies,omitempty"` // number of pins and earlier versions that would have no proven replica any more
	Versions  int        `json:"versions,omitempty"`    // number of earlier versions on the member that leaves or is removed, if it is online
	Counted   bool       `json:"counted"`               // false: not all pins could be checked, so Pins and Moves are too low
	Warnings  []string   `json:"warnings,omitempty"`    // warnings for the user; control characters are escaped
	Unsafe    string     `json:"unsafe,omitempty"`      // reason why the change is refused unless the request has force; left out: the change is safe

	LeavesNoAdmin bool `json:"leaves_no_admin,omitempty"` // true: the change is refused even with force, because no admin would be left
	EndsGroup     bool `json:"ends_group,omitempty"`      // true: the last member would leave, so the group would end

	Sentences report.Sentences `json:"sentences,omitempty"` // the values of Warnings, for a terminal; left out: no member is mentioned
}

func (*PlanDone) Event() string { return "plan" }

// PlanQuorum is the number of a group's voters before or after a change.
type PlanQuorum struct {
	Voters   int `json:"voters"`    // number of members with a vote
	VotersUp int `json:"voters_up"` // number of members with a vote that are online
	CanLose  int `json:"can_lose"`  // number of voters that can fail before the group can't make changes any more
}

func convertQuorumForAPI(q coord.Quorum) PlanQuorum { return PlanQuorum{q.Voters, q.Up, q.CanLose()} }

// movesWait is the time limit for checking all pins.
const movesWait = 10 * time.Second

// planGroupChange answers POST /groups/plan.
func (s *Server) planGroupChange(r *http.Request, req PlanRequest) (api.Event, error) {
	ctx := r.Context()
	c, g, err := s.findKnownGroup(req.Group)
	if err != nil {
		return nil, err
	}
	proposal, err := s.parseProposal(req)
	if err != nil {
		return nil, err
	}
	cl := c.Client(g.ID)
	plan, before, after, err := cl.Plan(ctx, proposal)
	if err != nil {
		return nil, err
	}
	done := &PlanDone{Group: g.Name, Op: req.Op, Before: convertQuorumForAPI(plan.Before), After: convertQuorumForAPI(plan.After), NewLeader: plan.NewLeader,
		Unsafe: fault.OneLine(plan.Unsafe), LeavesNoAdmin: plan.LeavesNoAdmin, EndsGroup: plan.EndsGroup, Sentences: plan.Sentences}
	for _, w := range plan.Warnings {
		done.Warnings = append(done.Warnings, fault.OneLine(w))
	}
	bounded, cancel := context.WithTimeout(ctx, movesWait)
	defer cancel()
	done.Pins, done.Moves, err = cl.Moves(bounded, before, after)
	done.Counted = err == nil
	if id, bad := peer.Decode(string(proposal.Peer)); bad == nil && (req.Op == "leave" || req.Op == "remove") {
		last, err := cl.LastCopies(bounded, id)
		done.Versions = last.StoredVersions
		done.Counted = done.Counted && !errors.Is(err, context.DeadlineExceeded)
		if last.Contents > 0 {
			done.Last = last.Contents
			done.Unsafe = cmp.Or(done.Unsafe, groupsafety.DescribeLastCopies(last))
		}
	}
	return done, ctx.Err()
}

func (s *Server) parseProposal(req PlanRequest) (p coord.Proposal, err error) {
	switch req.Op {
	case "leave":
		p.Peer = coord.Peer(s.cfg.Node.ID().String())
	case "remove":
		p.Peer = coord.Peer(req.Peer.String())
	case "revoke":
		p.Peer = coord.Peer(req.Peer.String())
		p.Vote = req.Role == roleVoter
		if !p.Vote {
			p.Role, err = parseRoleName(req.Role)
		}
	case "invite":
		p.Admit, err = parseAdmission(req.Role, req.Force)
	default:
		err = fault.Errorf(fault.Usage, "unknown change %q", share.Escape(req.Op)).WithHint("use remove DEVICE, leave, invite ROLE or revoke DEVICE ROLE")
	}
	return p, err
}

// roleVoter stands for a vote where a role is expected.
const roleVoter = "voter"

func parseRoleName(text string) (role coord.Roles, err error) {
	if role.UnmarshalText([]byte(text)) != nil || role&(role-1) != 0 {
		return 0, fault.Errorf(fault.Usage, "unknown role %q", share.Escape(text)).WithHint("use admin, voter, writer, reader or storage")
	}
	return role, nil
}

// parseAdmission returns the kind of membership that an invitation for the given role gives. An empty role means voter.
// voteAtOnce is allowed only for a voter.
func parseAdmission(role string, voteAtOnce bool) (as coord.Admission, err error) {
	role = cmp.Or(role, coord.AsVoter.String())
	switch {
	case as.UnmarshalText([]byte(role)) != nil || as == coord.AsVoterAtOnce:
		return 0, fault.Errorf(fault.Usage, "unknown role %q", share.Escape(role)).WithHint("use voter, storage, writer or reader")
	case voteAtOnce && as != coord.AsVoter:
		return 0, fault.Errorf(fault.Usage, "--force gives a vote immediately, but a %s has no vote", as)
	case voteAtOnce:
		return coord.AsVoterAtOnce, nil
	}
	return as, nil
}

// refuseUnsafeChange returns an error for a change that makes the group unsafe. If checkLastReplica is true, it also returns an
// error if the removed member has the last replica of pinned content. It returns nil if this peer lacks permission for the
// change, because the group then refuses the change. It also makes cl refuse the change if a voter goes offline in between.
func (s *Server) refuseUnsafeChange(ctx context.Context, cl *coord.Client, req PlanRequest, checkLastReplica bool) error {
	proposal, err := s.parseProposal(req)
	if err != nil {
		return err
	}
	cl.KeepMajority()
	plan, members, _, err := cl.Plan(ctx, proposal)
	if errors.Is(err, coord.ErrRemoved) || errors.Is(err, coord.ErrSplit) {
		return nil // this peer is out of the group already, so the change is harmless
	}
	if err != nil {
		return err
	}
	change := groupsafety.Change{Op: req.Op, Peer: proposal.Peer, Role: req.Role, By: coord.Peer(s.cfg.Node.ID().String()), Members: members, Plan: plan}
	if change.LacksPermission() {
		return nil
	}
	if err := change.CheckPlan(); err != nil || !checkLastReplica {
		return err
	}
	return s.refuseIfLastReplica(ctx, cl, proposal.Peer)
}

func (s *Server) refuseIfLastReplica(ctx context.Context, cl *coord.Client, who coord.Peer) error {
	id, err := peer.Decode(string(who))
	if err != nil {
		return err
	}
	last, err := cl.LastCopies(ctx, id)
	switch {
	case errors.Is(err, coord.ErrDenied):
		return nil // the group will refuse the change anyway
	case err != nil:
		return err
	}
	return groupsafety.CheckLastCopies(last, s.isSelf(who))
}
