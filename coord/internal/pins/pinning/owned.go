package pinning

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

	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/node/kit/chans"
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
	group  report.GroupID
	lookup string
}

// ownedPin is not modified while it is in ownedPins.
type ownedPin struct {
	group    report.GroupID
	name     share.Name
	id       content.ID
	path     string // of the user's files; empty: they can't change, or are not here
	tookName bool   // it has replaced another device's version

	renewals Renewals
	leftOut  []share.Path // files that the version does not have as they are, because they kept changing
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

func newOwnedPin(group report.GroupID, name share.Name, id content.ID, path string) ownedPin {
	if IsSealed(string(name)) {
		path = ""
	}
	return ownedPin{group: group, name: name, id: id, path: path}
}

// ownPin hands a pin over to Run. If the request has seen its copies, little is left to do, so that is done at once.
func (pn *Pinner) ownPin(ctx context.Context, o ownedPin, hasCopies bool) {
	if hasCopies {
		o.path = ""
		o.leftOut = nil // the answer has named what is missing
	}

	pn.owned.put(o)
	if owned := pn.owned.get(o.key()); hasCopies && owned != nil {
		pn.tendPins(ctx, o.group, []*ownedPin{owned})
	}
	chans.TrySend(pn.wake, struct{}{})
}

// resumeOwnedPin owns the pins of a record from an earlier run. The first check drops those that do not exist.
func (pn *Pinner) resumeOwnedPin(sh share.Share) {
	restless, _ := pn.records.PatchOf(sh)
	for _, g := range pn.groups.Known() {
		o := newOwnedPin(g.ID, pn.origins.findNameOfRecord(g.ID, sh), sh.ID, sh.Path)
		o.renewals = ResumeRenewals(restless)
		o.leftOut = o.renewals.ListRestless()
		if mayBeFor(sh, g.ID) && pn.owned.get(o.key()) == nil {
			pn.owned.put(o)
		}
	}
}

func (pn *Pinner) tendOwnedPins(ctx context.Context) {
	byGroup := map[report.GroupID][]*ownedPin{}
	for _, o := range pn.owned.list() {
		if !pn.running.hasPath(o.path) {
			byGroup[o.group] = append(byGroup[o.group], o)
		}
	}

	for group, all := range byGroup {
		for batch := range slices.Chunk(all, idsPerRequest) {
			pn.tendPins(ctx, group, batch)
		}
	}
}

// tendPins does what is due for some pins of one group. If the group does not answer, the next call tries again.
func (pn *Pinner) tendPins(ctx context.Context, group report.GroupID, batch []*ownedPin) {
	cl := pn.groups.Client(group)
	var ids []content.ID
	for _, o := range batch {
		ids = append(ids, o.id)
	}

	fresh, cancel := context.WithTimeout(ctx, pinsWait)
	defer cancel()
	pins, err := cl.PinsOf(fresh, ids, wire.ReadFresh)
	if err != nil && !pn.hasLeftGroup(group, err) {
		return
	}

	uncopied := slices.DeleteFunc(slices.Clone(pins), func(p report.Pin) bool { return pn.judgeDuty(p, nil) == LetGo })
	holdings := cl.Holdings(ctx, uncopied)

	for _, o := range batch {
		i := slices.IndexFunc(pins, func(p report.Pin) bool { return p.ID == o.id && pn.findBoundName(p, o.name) != "" })
		if i < 0 {
			pn.owned.swap(o, pn.followRecord(*o))
			continue
		}
		pn.owned.swap(o, pn.tendPin(ctx, cl, *o, pins[i], holdings[o.id]))
	}
}

func (pn *Pinner) hasLeftGroup(group report.GroupID, err error) bool {
	isKnown := slices.ContainsFunc(pn.groups.Known(), func(g report.Known) bool { return g.ID == group })
	return !isKnown || errors.Is(err, record.ErrRemoved) || errors.Is(err, wire.ErrDenied)
}

// findBoundName returns name if p has it. If another device has taken it, the result is the second name under which p is kept
// for this device. Otherwise it is "".
func (pn *Pinner) findBoundName(p report.Pin, name share.Name) (bound share.Name) {
	for _, text := range p.Names {
		if share.Name(text).Lookup() == name.Lookup() {
			return name
		}
		if pn.isKeptForSelf(text, name) {
			bound = share.Name(text)
		}
	}
	return bound
}

// followRecord is called if the name no longer has the content of o. A pin with an unknown result may have given it the present
// content of the record, so that is checked next. Otherwise the result is nil.
func (pn *Pinner) followRecord(o ownedPin) *ownedPin {
	sh, ok := pn.findRecord(o)
	if !ok || sh.ID == o.id {
		return nil
	}
	o.id = sh.ID
	return &o
}

func (pn *Pinner) judgeDuty(p report.Pin, holdings map[report.Peer]report.Holding) Duty {
	return JudgeDuty(p, holdings, pn.self, pn.isAdopted(p.ID))
}

func (pn *Pinner) isAdopted(id content.ID) bool {
	replica, _, _ := pn.cfg.Library.Held(id) // zero after an error
	return replica.Adopted
}

// tendPin returns what to own afterwards, or nil. After an error, the findings of the group show a pin without copies, and
// the next check tries again.
func (pn *Pinner) tendPin(ctx context.Context, cl Client, o ownedPin, p report.Pin, holdings map[report.Peer]report.Holding) *ownedPin {
	switch duty := pn.judgeDuty(p, holdings); {
	case duty == CheckFiles:
		pn.renewIfChanged(ctx, &o, p)
	case duty == Watch:
	case len(o.leftOut) > 0:
		pn.retryLeftOut(ctx, &o, p)
	case !o.tookName && !pn.hasOwnKept(cl, o.name):
		return nil
	case !HasCopyElsewhere(p, pn.self):
		o.path = "" // only the second name is left to remove
	case !wire.Unavailable(pn.releaseOwnKept(ctx, cl, o.name, p)):
		return nil
	}
	return &o
}

// retryLeftOut pins the directory with the files that were left out, if they have come to rest.
func (pn *Pinner) retryLeftOut(ctx context.Context, o *ownedPin, p report.Pin) {
	isRestless := func(path share.Path) bool {
		info, err := os.Stat(filepath.Join(o.path, filepath.FromSlash(string(path))))
		return !errors.Is(err, fs.ErrNotExist) && (err != nil || time.Since(info.ModTime()).Abs() < restedAfter)
	}

	if _, ok := pn.findRecord(*o); ok && !slices.ContainsFunc(o.leftOut, isRestless) {
		o.renewals = o.renewals.Forgive()
		pn.renewPin(ctx, o, p)
	}
}

// ListLeftOut yields the local name of a group and an absolute path for the first files that were left out of each pin, because
// they kept changing.
func (pn *Pinner) ListLeftOut(yield func(group, path string) bool) {
	for _, o := range pn.owned.list() {
		g, err := pn.groups.FindKnown(o.group.String())
		if err != nil {
			continue
		}
		for _, path := range o.leftOut[:min(len(o.leftOut), share.ProblemsMax)] {
			if !yield(g.Name, filepath.Join(o.path, filepath.FromSlash(string(path)))) {
				return
			}
		}
	}
}
