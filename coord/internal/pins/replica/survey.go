package replica

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"golang.org/x/sync/errgroup"
)

// A survey has the answers of the members about the versions of one pinned name.
type survey struct {
	state   *pinset.State
	lookup  string
	history []pinset.Binding            // begins with the current version
	place   pinset.Placement            // of the current version
	answers map[pinset.Peer]wire.Answer // lacks the members that are offline
}

// A surveyor asks about several names. It waits only once for a member that is offline.
type surveyor struct {
	member Member
	plan   *pinset.Plan
	online []pinset.Peer // members that may have replicas, and have answered so far

	hasMissedMember bool
}

func (r *Reviewer) newSurveyor(plan *pinset.Plan) *surveyor {
	s := &surveyor{member: r.member, plan: plan}
	for _, m := range plan.State().Members() {
		if m.Peer == r.self || (m.Capacity > 0 && !m.Away) {
			s.online = append(s.online, m.Peer)
		}
	}
	return s
}

// surveyName needs a name that is pinned.
func (o *surveyor) surveyName(ctx context.Context, lookup string) *survey {
	state := o.plan.State()
	s := &survey{state: state, lookup: lookup, history: state.History(lookup)}
	s.place, _ = o.plan.Place(s.history[0].ID)
	s.answers = askMembers(ctx, o.member, o.online, wire.Request{Op: wire.OpHolding, Lookup: lookup})
	o.hasMissedMember = o.hasMissedMember || len(s.answers) < len(o.online)
	o.online = slices.Collect(maps.Keys(s.answers))
	return s
}

func askMembers(ctx context.Context, self Member, members []pinset.Peer, request wire.Request) map[pinset.Peer]wire.Answer {
	ctx, cancel := context.WithTimeout(ctx, wire.PollWait)
	defer cancel()
	answers := map[pinset.Peer]wire.Answer{}
	var mu sync.Mutex
	var tasks errgroup.Group
	tasks.SetLimit(wire.PollsMax)
	for _, member := range members {
		tasks.Go(func() error {
			a, err := self.Ask(ctx, member, request)
			if err != nil || a.Err() != nil {
				return nil
			}
			a.Versions = a.Versions[:min(len(a.Versions), versionsListedMax)]
			mu.Lock()
			defer mu.Unlock()
			answers[member] = a
			return nil
		})
	}
	tasks.Wait()
	return answers
}

// listEarlierAt returns the earlier versions that a member has, each content once.
func (s *survey) listEarlierAt(member pinset.Peer) (list []report.Version) {
	seen := map[content.ID]bool{}
	for _, v := range s.answers[member].Versions {
		if !s.isCurrent(v) && !seen[v.ID] && s.isEarlier(v) {
			list = append(list, v)
			seen[v.ID] = true
		}
	}
	return list
}

func (s *survey) isCurrent(v report.Version) bool { return v.ID == s.history[0].ID }

func (s *survey) isPinned(v report.Version) bool {
	_, pinned := s.state.Pin(v.ID)
	return pinned
}

// isEarlier is false for a version whose name was unpinned afterwards.
func (s *survey) isEarlier(v report.Version) bool {
	name, err := share.ParseName(v.Name)
	isOfName := err == nil && name.Lookup() == s.lookup
	return isOfName && !v.IsRemoved && v.Index < s.history[0].Index
}

// isLogged reports whether the group's state confirms a version. It has only the latest ones.
func (s *survey) isLogged(v report.Version) bool { return slices.Contains(s.history, v.Binding) }

// originalMax limits the bytes of the modes and times in a label that comes from another member.
const originalMax = 256

// isCredible reports whether others copy a version that a member lists. So a reader can't fill their disks.
func (s *survey) isCredible(v report.Version, member pinset.Peer) bool {
	isWellFormed := v.Size >= 0 && len(v.Original)+len(v.By) <= originalMax
	return isWellFormed && (s.isLogged(v) || s.state.MayStore(member))
}

func (s *survey) hasCopy(member pinset.Peer, id content.ID) bool {
	return slices.ContainsFunc(s.answers[member].Versions, func(v report.Version) bool { return v.ID == id })
}

func (s *survey) listCopies(id content.ID) []pinset.Peer {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.answers)), func(member pinset.Peer) bool { return !s.hasCopy(member, id) })
}

// hasLastingCopy is false for a member that needs an update, because its copy justifies no deletion.
func (s *survey) hasLastingCopy(member pinset.Peer, v report.Version) bool {
	return s.hasCopy(member, v.ID) && !s.answers[member].IsOutdated()
}

func (s *survey) listLastingCopies(v report.Version) []pinset.Peer {
	return slices.DeleteFunc(s.listCopies(v.ID), func(member pinset.Peer) bool { return !s.hasLastingCopy(member, v) })
}

// needsHolders reports whether the holders of the name should copy a version. One with enough lasting copies stays where it is,
// because each new version may get other holders, and the whole history would follow it every night.
func (s *survey) needsHolders(v report.Version) bool {
	for _, a := range s.answers {
		if slices.Contains(a.Deleted, v.ID) {
			return false // only members that have missed the deletion still have it
		}
	}
	if s.isPinned(v) || slices.ContainsFunc(s.listCopies(v.ID), s.isLeaving) {
		return true
	}
	lasting := slices.DeleteFunc(s.listLastingCopies(v), func(member pinset.Peer) bool {
		return !slices.Contains(s.place.Holders, member) && !slices.Contains(s.place.Reserve, member)
	})
	return len(lasting) < s.place.Wanted
}

// listTakers returns the holders of the name that should copy a version from a member, and are able to.
func (s *survey) listTakers(v report.Version, from pinset.Peer) (takers []pinset.Peer) {
	if !s.needsHolders(v) {
		return nil
	}
	for _, holder := range s.place.Holders {
		a := s.answers[holder]
		isAble := a.CopiesVersions && !slices.Contains(a.Declined, v.ID)
		if isAble && !s.hasCopy(holder, v.ID) && s.isCredible(v, from) {
			takers = append(takers, holder)
		}
	}
	return takers
}

func (s *survey) isAnyHolderOffline() bool {
	return slices.ContainsFunc(s.place.Holders, func(holder pinset.Peer) bool {
		_, answered := s.answers[holder]
		return !answered
	})
}

func (s *survey) isLeaving(member pinset.Peer) bool {
	m, _ := s.state.Member(member)
	return m.NoStore
}

// listWanted returns the earlier versions that each holder of the name should have: the first one, and then the newest
// first. These are the ones that a member with all versions would keep, and all of a member that is leaving.
func (s *survey) listWanted(isFirstDeleted bool, regret time.Duration, now time.Time) (wanted []report.Version) {
	versions := map[pinset.Binding]report.Version{}
	for member, a := range s.answers {
		for _, v := range a.Versions {
			if s.isEarlier(v) && s.isCredible(v, member) && versions[v.Binding].Original == "" {
				versions[v.Binding] = v
			}
		}
	}
	var all []storedVersion
	for b := range versions {
		_, pinned := s.state.Pin(b.ID)
		all = append(all, storedVersion{Binding: b, isSolid: !pinned})
	}
	sortVersions(all)
	if len(all) > 0 && !isFirstDeleted {
		all[len(all)-1].isFirst = true
	}

	next := s.history[0]
	name := nameStatus{current: next, isSafe: len(s.listCopies(next.ID)) > 0}
	stays := map[content.ID]bool{next.ID: true}
	fatesIfPinned := thinWithPinned(name, all)
	for i, f := range judgeVersions(name, all) {
		v := all[i]
		if !v.isSolid {
			f = fatesIfPinned[i]
		}
		isRecent := now.Sub(time.UnixMilli(next.At)) < regret
		if f != ended || isRecent || slices.ContainsFunc(s.listCopies(v.ID), s.isLeaving) {
			stays[v.ID] = true
		}
		next = v.Binding
	}
	for _, v := range all {
		version := versions[v.Binding]
		version.IsFirst = v.isFirst
		switch {
		case v.isFirst: // it must not be the one that has no room
			wanted = slices.Insert(wanted, 0, version)
		case stays[v.ID]:
			wanted = append(wanted, version)
		}
	}
	return wanted
}
