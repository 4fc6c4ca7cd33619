package groups

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
)

// Examine returns the findings of all groups.
func (s *Server) Examine(ctx context.Context) (findings []api.Finding) {
	for _, g := range s.All(ctx) {
		findings = append(findings, g.Findings...)
	}
	return findings
}

// judgeGroup returns the problems of a group, or else one finding that all is well.
func judgeGroup(g *GroupStatus, pins weakPins) []api.Finding {
	findings := []api.Finding{judgeQuorum(g)}
	add := func(state api.FindingState, key, message, remedy string) {
		findings = append(findings, api.Finding{Check: "group", Subject: share.Escape(g.Group), State: state, Key: key, Message: message, Remedy: remedy})
	}
	if len(pins.lost) > 0 {
		add(api.Fail, "group.pins_lost", "lost, with no copy on a member that is online: "+namePins(pins.lost), pins.lost[0].remedy)
	}
	if len(pins.short) > 0 {
		add(api.Warn, "group.pins_short", "too few copies of "+namePins(pins.short), cmp.Or(pins.short[0].remedy, "start the members that are offline"))
	}
	if pins.isUnknown {
		add(api.Warn, "group.pins_unknown", "the leader does not answer, so the state of the pins is unknown", "run this command again in a moment")
	}
	if g.NoAdmin {
		add(api.Warn, "group.no_admin", "no admin is online, so members can't be invited or removed", NoAdminRemedy)
	}
	for _, m := range g.Members {
		if problem, remedy, key := m.DiskProblem(); problem != "" {
			add(api.Warn, key, share.Escape(problem), remedy)
		}
	}
	if len(findings) > 1 && findings[0].State == api.OK {
		return findings[1:]
	}
	return findings
}

// judgeQuorum says whether a group can make changes.
func judgeQuorum(g *GroupStatus) api.Finding {
	f := api.Finding{Check: "group", Subject: share.Escape(g.Group), State: api.OK,
		Message: fmt.Sprintf("%d of %d voters are up, and %d more may fail", g.VotersUp, g.Voters, g.CanLose),
		Key:     "doctor.group", Values: share.Values{"up": g.VotersUp, "voters": g.Voters}}
	switch {
	case g.Problem != "":
		f.State, f.Message, f.Key = api.Fail, g.Problem, g.ProblemKey
		f.Remedy = cmp.Or(g.Hint, "check that the members are running and reachable: p2pshare group status")
	case g.Unreachable:
		f.State, f.Message = api.Fail, "no member responds"
		f.Key = "doctor.group_unreachable"
		f.Remedy = "check that the members are running and reachable: p2pshare group status"
	case g.LedElsewhere:
		f.State, f.Message = api.Fail, LedElsewhereText
		f.Key = "group.led_elsewhere"
		f.Remedy = "run this command again in a moment; if the problem lasts, check the connection to the leader, and run p2pshare doctor there"
	case g.Leader == "" && g.VotersUp > g.Voters/2:
		f.State, f.Message = api.Fail, fmt.Sprintf("the group has no leader, although %d of %d voters are up: it may be electing one", g.VotersUp, g.Voters)
		f.Key = "doctor.group_electing"
		f.Remedy = "run this command again in a moment; if the problem lasts, p2pshare group status shows the state of each member"
	case g.Leader == "":
		f.State, f.Message = api.Fail, fmt.Sprintf("the group has no leader: %d of %d voters are up", g.VotersUp, g.Voters)
		f.Key = "group.no_leader"
		f.Remedy = "start the offline members; " + NewAddresses + "; only if a majority of the voters is permanently lost: p2pshare group recover, which removes all unreachable members from the group"
	case g.Voters > 1 && g.CanLose == 0:
		f.State, f.Message = api.Warn, fmt.Sprintf("%d of %d voters are up: if one more fails, the group can't make changes", g.VotersUp, g.Voters)
		f.Key = "doctor.group_at_risk"
		f.Remedy = "start the offline members, or invite new ones and then remove those that are permanently lost"
	}
	return f
}

// weakPins are some of the pins that lack replicas, and are not getting them.
type weakPins struct {
	lost, short []weakPin
	isUnknown   bool // the leader has not answered
	found       time.Time
}

type weakPin struct{ name, remedy string }

func namePins(pins []weakPin) string {
	if len(pins) == 1 {
		return pins[0].name
	}
	return pins[0].name + " and other pins"
}

// The leader looks at each pin to find the weak ones. So in a group with more than weakPinsCheap pins, the result is used for
// weakPinsAge.
const (
	weakPinsCheap = 10_000
	weakPinsAge   = 5 * time.Minute
)

// findWeakPins finds none in a group without a leader, because only a leader knows which replicas count.
func (s *Server) findWeakPins(ctx context.Context, g coord.Known, state *GroupStatus) (weak weakPins) {
	if state.Pins == 0 || state.Leader == "" {
		return weak
	}
	if old, ok := s.weak.Load(g.ID); ok && state.Pins > weakPinsCheap && time.Since(old.(weakPins).found) < weakPinsAge {
		return old.(weakPins)
	}
	cl := s.cfg.Coord.Client(g.ID)
	asking, cancel := context.WithTimeout(ctx, pinsWait)
	defer cancel()
	pins, err := cl.WeakestPins(asking)
	if err != nil {
		return weakPins{isUnknown: true}
	}
	holdings, idle := cl.Holdings(ctx, withoutOfflineHolders(pins, state)), anyMemberStoresNothing(ctx, cl)
	for _, p := range pins {
		h := coord.HealthOf(p, holdings[p.ID])
		one := weakPin{name: p.ID.Short()}
		if len(p.Names) > 0 {
			one.name = share.Escape(p.Names[0])
		}
		one.remedy, _ = suggestRemedy(p, h, idle)
		switch h.Health {
		case coord.HealthLost:
			weak.lost = append(weak.lost, one)
		case coord.HealthDegraded, coord.HealthNoRoom:
			weak.short = append(weak.short, one)
		}
	}
	weak.found = time.Now()
	s.weak.Store(g.ID, weak)
	return weak
}

// withoutOfflineHolders saves a second wait for the members that have just not answered.
func withoutOfflineHolders(pins []coord.Pin, state *GroupStatus) (asked []coord.Pin) {
	isOffline := func(p coord.Peer) bool {
		return !slices.ContainsFunc(state.Members, func(m GroupMember) bool { return m.Peer == p && m.Up })
	}
	for _, p := range pins {
		asked = append(asked, coord.Pin{ID: p.ID, Index: p.Index, Holders: slices.DeleteFunc(slices.Clone(p.Holders), isOffline)})
	}
	return asked
}
