package lead

import (
	"fmt"
	"slices"

	"github.com/p2pshare/p2pshare/coord/internal/pinset"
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
	Leader  pinset.Peer
	Admins  int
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
	switch {
	case admins == v.Admins:
	case admins == 0:
		plan.markUnsafe("the group would be left without an admin, which it does not allow")
		plan.LeavesNoAdmin = len(v.Members) > 1
	case p.Role == 0 && len(v.Members) == 2: // one member remains, so do not ask for a second admin
	case v.countAdminsUp(p.Peer) == 0:
		plan.markUnsafe("no admin would be left that answers")
	case admins == 1 && v.Up[p.Peer] && !plan.removesSpareVoter(v, p):
		plan.markUnsafe("one admin would be left, one disk away from needing the recovery key")
	case admins == 1:
		plan.addWarning("there is one admin then, one disk away from needing the recovery key")
	}
	plan.MoreAdmins = plan.Unsafe != "" && safe && admins < 2
	plan.addVoterWarnings(v)
	return report.Plan(plan)
}

// removesSpareVoter reports whether the proposal removes a voter that the group does not need: without this voter, at
// least as many other voters may fail as now. If this removal leaves a single admin, PlanFor only warns, and
// does not call the change unsafe.
func (plan *draftPlan) removesSpareVoter(v View, p Proposal) bool {
	i := slices.IndexFunc(v.Members, func(m report.Member) bool { return m.Peer == p.Peer })
	return p.Role == 0 && i >= 0 && v.Members[i].Vote == pinset.Voter && plan.After.CanLose() > 0 && plan.After.CanLose() >= plan.Before.CanLose()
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

// planRemoval computes the voters after the removal of m, and whether the removal is unsafe.
func (plan *draftPlan) planRemoval(v View, m report.Member) {
	plan.planLossOfVote(v, m)
	if plan.Before.CanLose() > 0 && plan.After.CanLose() == 0 {
		plan.markUnsafe("the group would stop if one of the %d remaining voters failed", plan.After.Voters)
	}
}

// planLossOfVote computes the voters without m, and whether they could decide.
func (plan *draftPlan) planLossOfVote(v View, m report.Member) {
	if m.Vote != pinset.Voter {
		return
	}
	plan.NewLeader = m.Peer == v.Leader
	plan.After.Voters--
	if v.Up[m.Peer] {
		plan.After.Up--
	}
	given := v.countNewVotes(plan.After.Voters)
	plan.After.Voters += given
	plan.After.Up += given
	after := plan.After
	switch {
	case after.Voters == 0:
		plan.markUnsafe("no voter would be left")
	case after.Up < after.Majority():
		plan.markUnsafe("%d of %d voters would be up, and it takes %d to decide", after.Up, after.Voters, after.Majority())
	}
}

// countNewVotes returns how many of the learners that wait for a vote get one, given the number of voters.
func (v View) countNewVotes(voters int) int {
	atOnce := 0
	ready := 0
	for _, m := range v.Members {
		switch {
		case m.Vote == pinset.Voter || !m.MayVote || !v.Ready[m.Peer]:
		case m.AtOnce:
			atOnce++
		default:
			ready++
		}
	}
	return countLearnersToPromote(voters, atOnce, ready)
}

func (plan *draftPlan) planAdmission(v View, as pinset.Admission) {
	if as != pinset.AsVoter && as != pinset.AsVoterAtOnce {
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
