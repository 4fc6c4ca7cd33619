package lead

import (
	"fmt"
	"slices"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/report"
	sharereport "github.com/p2pshare/p2pshare/share/report"
)

// Proposal has the same fields as coord.Proposal, which documents them.
type Proposal struct {
	Peer  pinset.Peer
	Role  pinset.Roles
	Admit pinset.Admission
	Vote  bool
}

type View struct {
	Members []report.Member
	Up      map[pinset.Peer]bool
	Ready   map[pinset.Peer]bool // learners with an up-to-date log
	Behind  map[pinset.Peer]bool // online members for which IsBehind is true
	Leader  pinset.Peer
	Admins  int
	Pins    int

	KeepsOneVoter bool // see pinset.State.KeepsOneVoter

	Outdated map[pinset.Peer]bool // online members for which report.Status.IsOutdated is true
}

// draftPlan is a plan that PlanFor is still filling in.
type draftPlan report.Plan

func PlanFor(v View, p Proposal) report.Plan {
	plan := draftPlan{Before: countVotersAndOnline(v.Members, v.Up)}
	plan.After = plan.Before
	admins := v.Admins
	i := slices.IndexFunc(v.Members, func(m report.Member) bool { return m.Peer == p.Peer })
	switch {
	case p.Admit != 0:
		plan.planAdmission(v, p.Admit)
	case i < 0 && p.Role == 0:
		plan.addWarning("%s is not a member", sharereport.MentionMember(string(p.Peer)))
		return report.Plan(plan)
	case p.Role == 0 && !p.Vote && len(v.Members) == 1:
		plan.planEnd(v)
		return report.Plan(plan)
	case p.Vote:
		plan.planLossOfVote(v, v.Members[i])
	case p.Role != 0:
		if p.Role.Has(pinset.RoleAdmin) && i >= 0 && v.Members[i].Roles.Has(pinset.RoleAdmin) {
			admins--
		}
	default:
		plan.planRemoval(v, v.Members[i])
		if v.Members[i].Roles.Has(pinset.RoleAdmin) {
			admins--
		}
	}

	safe := plan.Unsafe == ""
	removesVoter := p.Role == 0 && i >= 0 && v.Members[i].Vote == pinset.Voter
	switch {
	case admins == v.Admins:
	case admins == 0:
		plan.Unsafe = "the group would be left without an admin, which it does not allow"
		plan.LeavesNoAdmin = true
	case p.Role == 0 && len(v.Members) == 2: // one member remains, so do not ask for a second admin
	case v.countAdminsUp(p.Peer) == 0:
		plan.markUnsafe("no admin would be left that answers")
	case admins == 1 && v.Up[p.Peer] && !removesVoter:
		plan.markUnsafe("one admin would be left, one disk away from needing the recovery key")
	case admins == 1:
		plan.addWarning("there is one admin then, one disk away from needing the recovery key")
	}
	plan.MoreAdmins = plan.Unsafe != "" && safe && admins < 2
	plan.addVoterWarnings(v)
	return report.Plan(plan)
}

// countAdminsUp returns how many admins other than the given one may be online. Admins that are not members count
// as online.
func (v View) countAdminsUp(except pinset.Peer) int {
	up := v.Admins
	for _, m := range v.Members {
		if m.Roles.Has(pinset.RoleAdmin) && (m.Peer == except || !v.Up[m.Peer]) {
			up--
		}
	}
	return up
}

func countVotersAndOnline(members []report.Member, up map[pinset.Peer]bool) (q report.Quorum) {
	for _, m := range members {
		if m.Vote == pinset.Voter {
			q.Voters++
			if up[m.Peer] {
				q.Up++
			}
		}
	}
	return q
}

// planEnd is for the last member, which ends the group when it leaves.
func (plan *draftPlan) planEnd(v View) {
	plan.EndsGroup = true
	plan.After = report.Quorum{}
	if v.Pins > 0 {
		plan.markUnsafe("this is the last member, so the group would end with its %s", sharereport.Count(v.Pins, "pin"))
	}
}

// planRemoval computes the voters after the removal of m, and whether they could decide.
func (plan *draftPlan) planRemoval(v View, m report.Member) {
	v = v.without(m.Peer)
	for i := range v.Members {
		v.Members[i].AtOnce = false // see pinset.State.VotesAtOnce
	}
	plan.planVoters(v, m, false)
}

// planLossOfVote computes the voters if m may not vote any more, and whether they could decide.
func (plan *draftPlan) planLossOfVote(v View, m report.Member) {
	if m.Vote == pinset.Voter {
		plan.planVoters(v.without(m.Peer), m, true)
	}
}

func (v View) without(p pinset.Peer) View {
	v.Members = slices.DeleteFunc(slices.Clone(v.Members), func(m report.Member) bool { return m.Peer == p })
	return v
}

// planVoters computes the voters among the members of rest, which lacks the member lost.
func (plan *draftPlan) planVoters(rest View, lost report.Member, isRevoked bool) {
	plan.After = countVotersAndOnline(rest.Members, rest.Up)
	if lost.Vote == pinset.Voter {
		plan.planSuccessors(rest)
		plan.NewLeader = lost.Peer == rest.Leader && plan.After.Voters > 0
		if rest.mayGetOutdatedLeader() {
			plan.markUnsafe("a voter needs an update of p2pshare first, because it may not pass the votes on as planned")
		}
	}

	spare, found := rest.findSpareVoter()
	if !found {
		return
	}

	plan.After = countVotersAndOnline(rest.without(spare.Peer).Members, rest.Up)
	plan.NewLeader = plan.NewLeader || spare.Peer == rest.Leader
	until := " until one more voter is invited"
	if isRevoked && plan.After.Voters == 1 {
		until = ""
	}
	plan.addWarning("%s gives up its vote%s, so that the number of voters is odd", sharereport.MentionMember(string(spare.Peer)), until)
}

func (plan *draftPlan) planSuccessors(rest View) {
	successors := rest.chooseSuccessors()
	plan.After = rest.countWith(successors)

	switch {
	case plan.After.Up < plan.After.Majority():
		plan.markUnsafe("%s", describeLostMajority(plan.After))
	case rest.KeepsOneVoter && len(successors) > 0:
		plan.addWarning("%s gets the only vote", sharereport.MentionMember(string(successors[0])))
	}
}

func describeLostMajority(q report.Quorum) string {
	if q.Voters == 0 {
		return "no voter would be left"
	}
	return fmt.Sprintf("%d of %d voters would be up, and it takes %d to decide", q.Up, q.Voters, q.Majority())
}

// mayGetOutdatedLeader reports whether the present leader or a remaining voter needs an update.
func (v View) mayGetOutdatedLeader() bool {
	isOutdatedVoter := func(m report.Member) bool { return m.Vote == pinset.Voter && v.Outdated[m.Peer] }
	return v.Outdated[v.Leader] || slices.ContainsFunc(v.Members, isOutdatedVoter)
}

// SuccessorText describes a member that is invited to a group that keeps one voter.
const SuccessorText = "the new member pins and keeps copies, but votes only if the only voter leaves or loses its vote; with --force it votes at once"

func (plan *draftPlan) planAdmission(v View, as pinset.Admission) {
	if as != pinset.AsVoter && as != pinset.AsVoterAtOnce {
		return
	}
	if as == pinset.AsVoter && v.KeepsOneVoter {
		plan.addWarning("%s", SuccessorText)
		return
	}

	coming := 1
	for _, m := range v.Members {
		if m.Vote == pinset.Learner && m.MayVote {
			coming++ // this learner is waiting to become a voter
		}
	}
	n := countLearnersToPromote(plan.Before.Voters, 0, coming)
	if as == pinset.AsVoterAtOnce {
		n = countLearnersToPromote(plan.Before.Voters, coming, 0)
	}
	if n == 0 && plan.Before.Voters >= votersMax {
		plan.addWarning("the group has %d voters, and takes no more: it waits as learner", plan.Before.Voters)
	} else if n == 0 {
		plan.addWarning("it gets its vote when one more voter is invited, because %d voters survive no more failures than %d; with --force it does not wait",
			plan.Before.Voters+1, plan.Before.Voters)
	}
	plan.After.Voters += n
	plan.After.Up += n
}

func (plan *draftPlan) addVoterWarnings(v View) {
	q := plan.After
	if q.Voters%2 == 0 && q.Voters > 0 {
		plan.addWarning("%d voters survive no more failures than %d, because more than half must be online", q.Voters, q.Voters-1)
	}
	if q.Voters < 3 {
		plan.addWarning("with fewer than 3 voters none may fail")
	}
	for _, m := range v.Members {
		if m.Vote == pinset.Voter && !v.Up[m.Peer] {
			plan.addWarning("voter %s is down now", sharereport.MentionMember(string(m.Peer)))
		}
	}
}

func (plan *draftPlan) addWarning(format string, args ...any) {
	plan.Warnings = append(plan.Warnings, plan.Sentences.Add(sharereport.Sentencef(format, args...)))
}

func (plan *draftPlan) markUnsafe(format string, args ...any) {
	if plan.Unsafe == "" {
		plan.Unsafe = fmt.Sprintf(format, args...)
	}
}

// CatchingUp reports whether an online learner that will become a voter is not up to date.
func (v View) CatchingUp() bool {
	return slices.ContainsFunc(v.Members, func(m report.Member) bool {
		return m.Vote != pinset.Voter && m.MayVote && v.Up[m.Peer] && !v.Ready[m.Peer]
	})
}
