package groups

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/share"
	sharereport "github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
)

// Examine returns the findings of all groups.
func (s *Server) Examine(ctx context.Context) (findings []api.Finding) {
	for _, g := range s.All(ctx) {
		findings = append(findings, g.Findings...)
	}
	return append(findings, s.reportLeftOut()...)
}

// judgeGroup returns the problems of a group, or else one finding that all is well. It also adds the problems to the
// warnings of g.
func judgeGroup(g *GroupStatus, pins weakPins) (findings []api.Finding) {
	add := func(kind finding.Kind, values share.Values) {
		f := kind.About(share.Escape(g.Group)).Report(values)
		findings = append(findings, f)
		if f.State != api.OK && f.Message != g.Problem {
			g.addWarning(f.Key, g.Sentences.Add(kind.WordWarning(values)))
		}
	}
	add(judgeQuorum(g), share.Values{"up": g.VotersUp, "voters": g.Voters, "spare": g.CanLose})
	if len(pins.lost) > 0 {
		add(finding.PinsLost.Because(namePins(pins.lost)), nil)
	}
	if len(pins.short) > 0 {
		add(finding.PinsShort.Because(namePins(pins.short)), nil)
	}
	if len(pins.displaced) > 0 {
		add(finding.VersionsDisplaced.Because(namePins(pins.displaced)), nil)
	}
	if len(pins.damaged) > 0 {
		add(finding.VersionsDamaged.Because(namePins(pins.damaged)), nil)
	}
	if pins.isUnknown {
		add(finding.PinsUnknown, nil)
	}
	if g.NoAdmin {
		add(finding.GroupWithoutAdmin, nil)
	}
	for _, m := range g.Members {
		if kind, hasProblem := m.judgeDisk(); hasProblem {
			add(kind, m.diskValues())
		}
		if m.isOutdated {
			add(finding.MemberOutdated, m.diskValues())
		}
	}
	if len(findings) > 1 && findings[0].State == api.OK {
		return findings[1:]
	}
	return findings
}

// judgeQuorum says whether a group can make changes.
func judgeQuorum(g *GroupStatus) finding.Kind {
	switch {
	case g.Problem != "":
		return finding.GroupFails.Because(finding.Cause{Key: g.ProblemKey, Text: g.Problem, Remedy: g.Hint})
	case g.Unreachable:
		return finding.GroupUnreachable
	case g.isBehind: // on its busy connection, members that are online may not have answered in time
		return finding.DeviceBehind
	case g.LedElsewhere:
		return finding.GroupLedElsewhere
	case g.Leader == "" && g.VotersUp > g.Voters/2:
		return finding.GroupElecting
	case g.Leader == "":
		return finding.GroupWithoutLeader
	case g.isPair && g.VotersUp == g.Voters:
		return finding.GroupAtRisk.Because(finding.Cause{Remedy: "add a third member with a vote: p2pshare group invite"})
	case g.Voters > 1 && g.CanLose == 0:
		return finding.GroupAtRisk
	}
	return finding.GroupWorks
}

// isPair reports whether a group has two voters, or will have them as soon as a new member has caught up, and expects no third.
func isPair(members []coord.Member) bool {
	certain := 0
	possible := 0
	for _, m := range members {
		switch {
		case m.Vote == coord.Voter, m.MayVote && m.AtOnce:
			certain++
		case m.MayVote:
			possible++
		}
	}
	return certain == 2 && possible == 0
}

func (m GroupMember) judgeDisk() (_ finding.Kind, hasProblem bool) {
	switch {
	case m.DiskHangs:
		return finding.MemberDiskHangs, true
	case m.DiskFull:
		return finding.MemberDiskFull, true
	case m.DiskAway:
		return finding.MemberDiskAway, true
	}
	return finding.MemberDiskBroken, m.DiskBroken
}

func (m GroupMember) diskValues() share.Values {
	return share.Values{"member": share.Escape(string(m.Peer))}
}

// weakPins are some of the pins that lack replicas, and are not getting them.
type weakPins struct {
	lost, short []weakPin
	displaced   []weakPin // these have lately lost an earlier version to a newer one
	damaged     []weakPin // these have an earlier version with only damaged replicas
	isUnknown   bool      // the leader has not answered
	found       time.Time
}

type weakPin struct {
	name   string
	remedy sharereport.Sentence
}

// namePins returns the name and the remedy of the first pin.
func namePins(pins []weakPin) finding.Cause {
	cause := finding.Cause{Text: pins[0].name}.WithRemedy(pins[0].remedy)
	if len(pins) > 1 {
		cause.Text += " and other pins"
	}
	return cause
}

// The leader looks at each pin to find the weak ones. So in a group with more than weakPinsCheap pins, the result is used for
// weakPinsAge.
const (
	weakPinsCheap = 10_000
	weakPinsAge   = 5 * time.Minute
)

// findWeakPins finds none in a group without a leader, because only a leader knows which replicas count. A member
// that is behind does not ask, because the long answer would hold up the changes that it lacks.
func (s *Server) findWeakPins(ctx context.Context, g coord.Known, state *GroupStatus) (weak weakPins) {
	if state.Pins == 0 || state.Leader == "" || state.isBehind {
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
	holdings := cl.Holdings(ctx, withoutOfflineHolders(pins, state))
	idle := cl.AnyMemberStoresNothing(ctx)
	for _, p := range pins {
		h := coord.HealthOf(p, holdings[p.ID])
		one := weakPin{name: p.ID.Short()}
		if len(p.Names) > 0 {
			one.name = share.Escape(p.Names[0])
		}
		one.remedy, _ = coord.SuggestRemedy(p, h, idle)
		switch h.Health {
		case coord.HealthLost:
			weak.lost = append(weak.lost, one)
		case coord.HealthDegraded, coord.HealthNoRoom:
			weak.short = append(weak.short, one)
		}
	}
	weak.damaged = s.confirmReported(ctx, g, state.damaged, hasDamagedVersion)
	for _, name := range slices.Compact(slices.Sorted(slices.Values(state.displaced))) {
		weak.displaced = append(weak.displaced, weakPin{name: share.Escape(name)})
	}
	s.revealSealedNames(ctx, g, weak.lost, weak.short, weak.displaced, weak.damaged)
	weak.found = time.Now()
	s.weak.Store(g.ID, weak)
	return weak
}

// revealSealedNames gives the sealed pins that this device can open the names that p2pshare pins shows.
func (s *Server) revealSealedNames(ctx context.Context, g coord.Known, lists ...[]weakPin) {
	isSealed := func(p weakPin) bool { return sealed.IsSealed(p.name) }
	if s.cfg.Sealed == nil || !slices.ContainsFunc(slices.Concat(lists...), isSealed) {
		return
	}
	plain := map[string]string{}
	for _, p := range s.cfg.Sealed.Listed(ctx, g.Name) {
		plain[string(p.Sealed.Pin)] = share.Escape(string(p.Name))
	}
	for _, pins := range lists {
		for i, p := range pins {
			pins[i].name = cmp.Or(plain[p.name], p.name)
		}
	}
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

// confirmReported returns those of the names that members have reported whose problem no other member makes up for.
func (s *Server) confirmReported(ctx context.Context, g coord.Known, lookups []string, hasProblem func(coord.Versions) bool) (pins []weakPin) {
	slices.Sort(lookups)
	lookups = slices.Compact(lookups)

	ctx, cancel := context.WithTimeout(ctx, pinsWait)
	defer cancel()
	pins = make([]weakPin, len(lookups))
	var asking errgroup.Group
	asking.SetLimit(namesAskedAtOnce)
	for i, lookup := range lookups {
		asking.Go(func() error {
			versions, err := s.cfg.Coord.Client(g.ID).GlanceAtVersions(ctx, share.Name(lookup))
			if err == nil && hasProblem(versions) {
				pins[i].name = share.Escape(versions.List[0].Name)
			}
			return nil
		})
	}
	asking.Wait()
	return slices.DeleteFunc(pins, func(p weakPin) bool { return p.name == "" })
}

func hasDamagedVersion(all coord.Versions) bool {
	return slices.ContainsFunc(all.List, func(v coord.Version) bool { return v.IsDamaged() && !v.IsRemoved })
}
