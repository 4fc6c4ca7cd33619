package fetch

import "slices"

// role is how a download that seeds uses one of its sources. The package comment has a table of the roles.
type role int

const (
	rolePlain role = iota
	roleSilentGuide
	roleGuide
	rolePartialGuide
	roleHolder
)

// isAskedForData is false if only a guide may send the download to this source.
func (r role) isAskedForData() bool { return r != roleHolder }

// isPolled reports whether the source is asked which chunk groups it has.
func (r role) isPolled() bool { return r != roleGuide && r != roleHolder }

// introducesPeers reports whether the swarm stream is enough to find the other downloads. Otherwise the addresses that the source
// reports are dialled.
func (r role) introducesPeers() bool { return r == roleSilentGuide || r == roleGuide }

func (r role) leads() bool { return r == roleGuide || r == rolePartialGuide }

// contact says which of a guide's holders are connected, or are being dialled for the first time.
type contact int32

const (
	noHolderNamed contact = iota
	allHoldersReached
	someHoldersReached
	noHolderReached
)

func judgeContact(holders, failed int) contact {
	switch {
	case holders == 0:
		return noHolderNamed
	case failed == 0:
		return allHoldersReached
	case failed < holders:
		return someHoldersReached
	}
	return noHolderReached
}

// role returns the role that the guide's source has by itself, whatever other guides say about it.
func (g *guide) role() role {
	reached := contact(g.contact.Load())
	isComplete := !g.source.isIncomplete.Load()
	switch {
	case reached == noHolderNamed && isComplete:
		return roleSilentGuide
	case reached == allHoldersReached && isComplete:
		return roleGuide
	case reached == allHoldersReached, reached == someHoldersReached:
		return rolePartialGuide
	}
	return rolePlain
}

// guideOf returns the guide through which data should be requested from s, or nil.
func guideOf(s Source) *guide {
	r, ok := s.(*Remote)
	if !ok {
		return nil
	}
	if g := r.guide.Load(); g != nil && g.role().leads() {
		return g
	}
	return nil
}

func (ss *SourceSet) roleOf(s Source) role {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	return ss.roleOfLocked(s)
}

func (ss *SourceSet) roleOfLocked(s Source) role {
	r, ok := s.(*Remote)
	if !ok {
		return rolePlain
	}

	// Only a complete source makes a holder of an incomplete one, so no guide can hide a complete source.
	isItsGuide := func(other Source) bool {
		g := guideOf(other)
		return g != nil && !g.source.isIncomplete.Load() && g.hasHolder(r.id)
	}
	if r.isIncomplete.Load() && slices.ContainsFunc(ss.live, isItsGuide) {
		return roleHolder
	}

	if g := r.guide.Load(); g != nil {
		return g.role()
	}
	return rolePlain
}

// roleOf is SourceSet.roleOf for one file. A file that is not seeded asks a guide like any other source.
func (f *Fetch) roleOf(s Source) role {
	r := f.Sources.roleOf(s)
	if r != roleHolder && !f.seeds() {
		return rolePlain
	}
	return r
}
