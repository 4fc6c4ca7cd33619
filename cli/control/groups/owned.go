package groups

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/control/internal/pinning"
	"github.com/p2pshare/p2pshare/cli/internal/finding"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/node/chans"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// This device owns its pins until they have copies. A request that waits looks after its own pin, and Run after all others.
// Nothing is stored for that: after a restart, the records of pins show which ones are left.

const (
	idsPerRequest = 500 // the most that members accept
	// restedAfter is how long the files that were left out of a pin must be unchanged before they are tried again.
	restedAfter = time.Minute
)

type ownedKey struct {
	group  coord.GroupID
	lookup string
}

// ownedPin is not modified while it is in ownedPins.
type ownedPin struct {
	group    coord.GroupID
	name     share.Name
	id       content.ID
	path     string // of the user's files; empty: they can't change, or are not here
	tookName bool   // it has replaced another device's version

	renewals pinning.Renewals
	leftOut  []share.Path // files that the version lacks because they kept changing
}

func (o ownedPin) key() ownedKey { return ownedKey{o.group, o.name.Lookup()} }

type ownedPins struct {
	mu     sync.Mutex
	byName map[ownedKey]*ownedPin // guarded by mu
}

func (ps *ownedPins) get(key ownedKey) *ownedPin {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return ps.byName[key]
}

func (ps *ownedPins) put(o ownedPin) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.byName[o.key()] = &o
}

// swap does nothing if a request has pinned the name since the caller got old. A nil next removes old.
func (ps *ownedPins) swap(old, next *ownedPin) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	switch {
	case ps.byName[old.key()] != old:
	case next == nil:
		delete(ps.byName, old.key())
	default:
		ps.byName[old.key()] = next
	}
}

func (ps *ownedPins) list() []*ownedPin {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return slices.Collect(maps.Values(ps.byName))
}

// listPaths returns the paths whose records must stay.
func (ps *ownedPins) listPaths() map[string]bool {
	paths := map[string]bool{}
	for _, o := range ps.list() {
		paths[o.path] = true
	}
	return paths
}

func newOwnedPin(group coord.GroupID, name share.Name, id content.ID, path string) ownedPin {
	if sealed.IsSealed(string(name)) {
		path = ""
	}
	return ownedPin{group: group, name: name, id: id, path: path}
}

// ownPin hands a pin over to Run. If the request has seen its copies, little is left to do, so that is done at once.
func (s *Server) ownPin(ctx context.Context, o ownedPin, hasCopies bool) {
	if hasCopies {
		o.path, o.leftOut = "", nil // the answer has named what is missing
	}
	s.owned.put(o)
	if owned := s.owned.get(o.key()); hasCopies && owned != nil {
		s.tendPins(ctx, o.group, []*ownedPin{owned})
	}
	chans.TrySend(s.wake, struct{}{})
}

// resumeOwnedPin owns the pins of a record from an earlier run. The first check drops those that do not exist.
func (s *Server) resumeOwnedPin(sh share.Share) {
	how := s.records.OptionsOf(sh)
	for _, g := range s.cfg.Coord.Known() {
		o := newOwnedPin(g.ID, sh.Name, sh.ID, sh.Path)
		o.renewals = pinning.ResumeRenewals(how.Exclude)
		o.leftOut = o.renewals.ListRestless()
		if mayBeFor(sh, g.ID) && s.owned.get(o.key()) == nil {
			s.owned.put(o)
		}
	}
}

func (s *Server) tendOwnedPins(ctx context.Context) {
	byGroup := map[coord.GroupID][]*ownedPin{}
	for _, o := range s.owned.list() {
		if !s.running.hasPath(o.path) {
			byGroup[o.group] = append(byGroup[o.group], o)
		}
	}
	for group, all := range byGroup {
		for batch := range slices.Chunk(all, idsPerRequest) {
			s.tendPins(ctx, group, batch)
		}
	}
}

// tendPins does what is due for some pins of one group. If the group does not answer, the next call tries again.
func (s *Server) tendPins(ctx context.Context, group coord.GroupID, batch []*ownedPin) {
	cl := s.cfg.Coord.Client(group)
	var ids []content.ID
	for _, o := range batch {
		ids = append(ids, o.id)
	}
	fresh, cancel := context.WithTimeout(ctx, pinsWait)
	defer cancel()
	pins, _, err := cl.PinsOf(fresh, ids, coord.ReadOptions{}, false)
	if err != nil && !s.hasLeftGroup(group, err) {
		return
	}
	uncopied := slices.DeleteFunc(slices.Clone(pins), func(p coord.Pin) bool { return s.judgeDuty(p, nil) == pinning.LetGo })
	holdings := cl.Holdings(ctx, uncopied)
	for _, o := range batch {
		i := slices.IndexFunc(pins, func(p coord.Pin) bool { return p.ID == o.id && s.findBoundName(p, o.name) != "" })
		if i < 0 {
			s.owned.swap(o, s.followRecord(*o))
			continue
		}
		s.owned.swap(o, s.tendPin(ctx, cl, *o, pins[i], holdings[o.id]))
	}
}

func (s *Server) hasLeftGroup(group coord.GroupID, err error) bool {
	isKnown := slices.ContainsFunc(s.cfg.Coord.Known(), func(g coord.Known) bool { return g.ID == group })
	return !isKnown || errors.Is(err, coord.ErrRemoved) || errors.Is(err, coord.ErrDenied)
}

// findBoundName returns name if p has it. If another device has taken it, the result is the second name under which p is kept
// for this device. Otherwise it is "".
func (s *Server) findBoundName(p coord.Pin, name share.Name) (bound share.Name) {
	for _, text := range p.Names {
		if share.Name(text).Lookup() == name.Lookup() {
			return name
		}
		if s.isKeptForSelf(text, name) {
			bound = share.Name(text)
		}
	}
	return bound
}

// followRecord is called if the name no longer has the content of o. A pin with an unknown result may have given it the present
// content of the record, so that is checked next. Otherwise the result is nil.
func (s *Server) followRecord(o ownedPin) *ownedPin {
	sh, ok := s.findRecord(o)
	if !ok || sh.ID == o.id {
		return nil
	}
	o.id = sh.ID
	return &o
}

func (s *Server) judgeDuty(p coord.Pin, holdings map[coord.Peer]coord.Holding) pinning.Duty {
	return pinning.JudgeDuty(p, holdings, s.self(), s.isAdopted(p.ID))
}

func (s *Server) isAdopted(id content.ID) bool {
	replica, _, _ := s.cfg.Library.Held(id) // zero after an error
	return replica.Adopted
}

// tendPin returns what to own afterwards, or nil. After an error, the findings of the group show a pin without copies, and
// the next check tries again.
func (s *Server) tendPin(ctx context.Context, cl *coord.Client, o ownedPin, p coord.Pin, holdings map[coord.Peer]coord.Holding) *ownedPin {
	switch duty := s.judgeDuty(p, holdings); {
	case duty == pinning.CheckFiles:
		s.renewIfChanged(ctx, &o, p)
	case duty == pinning.Watch:
	case len(o.leftOut) > 0:
		s.retryLeftOut(ctx, &o, p)
	case !o.tookName && !s.hasHadOtherPinner(cl, o.name):
		return nil
	case !pinning.HasCopyElsewhere(p, s.self()):
		o.path = "" // only the second name is left to remove
	case !coord.Unavailable(s.releaseOwnKept(ctx, cl, o.name, p)):
		return nil
	}
	return &o
}

// retryLeftOut pins the directory with the files that were left out, if they have come to rest.
func (s *Server) retryLeftOut(ctx context.Context, o *ownedPin, p coord.Pin) {
	isRestless := func(path share.Path) bool {
		info, err := os.Stat(filepath.Join(o.path, filepath.FromSlash(string(path))))
		return !errors.Is(err, fs.ErrNotExist) && (err != nil || time.Since(info.ModTime()).Abs() < restedAfter)
	}
	if _, ok := s.findRecord(*o); ok && !slices.ContainsFunc(o.leftOut, isRestless) {
		o.renewals = o.renewals.Forgive()
		s.renewPin(ctx, o, p)
	}
}

// reportLeftOut reports the files that were left out of pins, because a pin without --wait has already returned.
func (s *Server) reportLeftOut() (findings []api.Finding) {
	for _, o := range s.owned.list() {
		g, err := s.cfg.Coord.FindKnown(o.group.String())
		if err != nil {
			continue
		}
		for _, path := range o.leftOut[:min(len(o.leftOut), share.ProblemsMax)] {
			values := share.Values{"path": filepath.Join(o.path, filepath.FromSlash(string(path)))}
			findings = append(findings, finding.PinLacksFile.About(share.Escape(g.Name)).Report(values))
		}
	}
	return findings
}
