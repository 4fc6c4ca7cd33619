package pinset

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"unique"

	"github.com/p2pshare/p2pshare/share/content"
)

func (s *State) findPin(id content.ID) (*pin, bool) {
	return s.pins.get(idSortKey(id), func(p *pin) int { return bytes.Compare(p.ref[:], id[:]) })
}

func (s *State) findName(lookup string) (*name, bool) {
	return s.names.get(0, func(n *name) int { return strings.Compare(n.lookupForm(), lookup) })
}

func (s *State) findNameHistory(lookup string) *nameHistory {
	p, _ := s.pasts.get(0, func(p *nameHistory) int { return strings.Compare(p.lookup, lookup) })
	return p
}

// matchesIndex reports whether a binding or pin is the expected one. current is the log index of the binding or
// pin, or 0 if there is none.
func matchesIndex(e Expect, current uint64) bool {
	return e == ExpectAny || (e >= 0 && uint64(e) == current)
}

func (c *SetPin) applyTo(s *State) (_ outcome, subject string) {
	if !s.Roles(c.By).Has(RoleWriter) {
		return refusedOutcome(Denied, needsWriter), ""
	}

	old, pinned := s.findPin(c.ID)
	var bound *name
	if c.Name != "" {
		bound, _ = s.findName(c.Lookup)
	}
	if o := s.predictPinOutcome(c, old, bound); o.code != OK {
		return o, ""
	}

	p := &pin{
		kind:     c.Kind,
		size:     c.Size,
		replicas: uint8(c.Replicas),
		index:    s.applied,
		origin:   s.internPinOrigin(c),
		bare:     c.Name == "",
	}
	p.setExpires(c.Expires)
	if pinned {
		nameWasBound := bound != nil && bound.id() == c.ID
		p.inheritFrom(old, nameWasBound, c.Source != nil)
	} else {
		p.ref = new(c.ID) // a copy, so that c is not kept in memory
	}

	if c.Name == "" {
		s.putPin(p, old)
		return done, c.ID.String()
	}

	if bound != nil {
		s.addToHistory(bound, nil)
	} else if past := s.findNameHistory(c.Lookup); past != nil {
		s.putHistory(past, past.versions, 0)
	}

	n := newName(c.Lookup, c.Name)
	n.ref = p.ref
	n.at = c.At
	n.index = s.applied
	n.by = p.origin.Value().by
	putRecord(s, &s.names, n)
	p.addName(n)
	s.putPin(p, old)

	if bound != nil && bound.id() != c.ID {
		s.removeNameOrDropPin(bound)
	}
	return done, c.Name
}

const originsMax = 256

// internPinOrigin returns the origin of the pin that c makes. It caches origins, because many pins have the same
// one. Line breaks separate the strings in a key of the cache, because the strings can't contain any.
func (s *State) internPinOrigin(c *SetPin) unique.Handle[origin] {
	key := append(s.scratch.b[:0], c.By...)
	if c.Source != nil {
		key = append(append(key, '\n'), c.Source.Peer...)
		for _, a := range c.Source.Addrs {
			key = append(append(key, '\n'), a...)
		}
	}
	s.scratch.b = key

	o, known := s.origins[string(key)]
	if !known {
		if s.origins == nil || len(s.origins) == originsMax {
			s.origins = map[string]unique.Handle[origin]{}
		}
		o = newOrigin(internPeer(c.By), internSource(c.Source))
		s.origins[string(key)] = o
	}
	return o
}

// predictPinOutcome returns the result that c would have now, without checking roles. The other arguments are the
// existing pin of the content and the existing binding of the name; nil: there is none.
func (s *State) predictPinOutcome(c *SetPin, old *pin, bound *name) outcome {
	switch {
	case c.Name != "" && bound == nil && !matchesIndex(c.Expect, 0):
		return refusedOutcome(Conflict, boundOtherwise)
	case bound != nil && !matchesIndex(c.Expect, bound.index):
		return s.nameConflictOutcome(bound)
	case c.Name == "" && old == nil && !matchesIndex(c.Expect, 0):
		return refusedOutcome(Conflict, pinnedOtherwise)
	case c.Name == "" && old != nil && !matchesIndex(c.Expect, old.index):
		return outcome{code: Conflict, reason: pinnedOtherwise, current: old.index}
	case old != nil && (old.kind != c.Kind || old.size != c.Size):
		return refusedOutcome(Invalid, contentDiffers)
	case old == nil && s.pins.length >= PinsMax:
		return refusedOutcome(Invalid, tooManyPins)
	case c.Name != "" && bound == nil && s.names.length >= NamesMax:
		return refusedOutcome(Invalid, tooManyNames)
	case c.Name != "" && old != nil && old.nameCount() >= NamesPerPinMax && (bound == nil || bound.id() != c.ID):
		return refusedOutcome(Invalid, tooManyNamesOfPin)
	}
	return done
}

func (s *State) nameConflictOutcome(n *name) outcome {
	b := s.makeBinding(n)
	return outcome{code: Conflict, reason: boundOtherwise, current: b.Index, binding: &b}
}

// inheritFrom completes the new pin p, which replaces the earlier pin old of the same content. It copies the
// properties that the command does not change. nameWasBound means that the name in the command is already bound
// to the content. hasSource means that the command has a source.
func (p *pin) inheritFrom(old *pin, nameWasBound, hasSource bool) {
	others := old.nameCount() + int(boolToByte(old.bare && !p.bare))
	if nameWasBound {
		others--
	}

	expires := p.expiresAt()
	if others > 0 {
		p.replicas = max(p.replicas, old.replicas)
		if old.expiresAt() == 0 || (expires != 0 && old.expiresAt() > expires) {
			expires = old.expiresAt()
		}
	}

	if !hasSource {
		p.origin = newOrigin(p.origin.Value().by, old.origin.Value().source)
	}

	p.ref = old.ref
	p.first = old.first
	p.inline = old.inline
	p.extras = old.extras
	p.setExpires(expires)
	p.bare = p.bare || old.bare
}

// putPin stores p. The argument old is the previous pin of the same content, or nil if there is none.
func (s *State) putPin(p, old *pin) {
	if old != nil {
		s.forgetExpiry(old)
	}
	putRecord(s, &s.pins, p)
	if p.expiresAt() > 0 {
		s.expiries.set(p)
	}
}

func (s *State) dropPin(p *pin) {
	s.forgetExpiry(p)
	dropRecord(s, &s.pins, p)
}

func (s *State) forgetExpiry(p *pin) {
	if p.expiresAt() > 0 {
		s.expiries.remove(0, func(x *pin) int { return compareExpiries(x, p) })
	}
}

// removeNameOrDropPin removes a name from its pin. It also removes the pin, unless the content has another name or
// was also pinned without a name.
func (s *State) removeNameOrDropPin(n *name) {
	old, _ := s.findPin(n.id())
	if old.nameCount() == 1 && !old.bare {
		s.dropPin(old)
		return
	}

	p := *old
	p.setNames(slices.DeleteFunc(old.boundNames(), func(x *name) bool { return compareNames(x, n) == 0 }))
	s.putPin(&p, old)
}

// unbindName removes the binding of the name n. The caller must then update or remove the pin that had this name.
func (s *State) unbindName(n *name, h *Header) {
	s.addToHistory(n, &version{display: n.displayForm(), at: h.At, index: s.applied, by: internPeer(h.By)})
	dropRecord(s, &s.names, n)

	if s.unbound.length > UnboundMax {
		oldest, _ := s.unbound.firstRecord()
		dropRecord(s, &s.pasts, oldest)
		s.unbound.remove(0, func(x *nameHistory) int { return compareByUnbindIndex(x, oldest) })
	}
}

// addToHistory adds a binding to the history of its name. The argument end is the history entry for the
// removal of the name, or nil if the name gets another binding.
func (s *State) addToHistory(n *name, end *version) {
	p := s.findNameHistory(n.lookupForm())
	if p == nil {
		p = &nameHistory{lookup: n.lookupForm()}
	}

	b := s.makeBinding(n)
	versions := append(slices.Clone(p.versions), version{
		display: n.displayForm(),
		id:      n.id(),
		kind:    b.Kind,
		size:    b.Size,
		at:      n.at,
		index:   n.index,
		by:      n.by,
	})

	if end == nil {
		s.putHistory(p, versions, 0)
		return
	}
	s.putHistory(p, append(versions, *end), s.applied)
}

// putHistory replaces a name's history (the parameter old) with the newest entries in the slice versions. The
// parameter unbound is the log index at which the name was removed, or 0 if the name has a binding. This
// binding counts towards HistoryMax too.
func (s *State) putHistory(old *nameHistory, versions []version, unbound uint64) {
	if old.unbound > 0 {
		s.unbound.remove(0, func(x *nameHistory) int { return compareByUnbindIndex(x, old) })
	}

	most := HistoryMax
	if unbound == 0 {
		most--
	}
	p := &nameHistory{lookup: old.lookup, versions: versions[max(0, len(versions)-most):], unbound: unbound}
	putRecord(s, &s.pasts, p)
	if unbound > 0 {
		s.unbound.set(p)
	}
}

func (c *Unpin) applyTo(s *State) (_ outcome, subject string) {
	if !s.Roles(c.By).Has(RoleWriter) {
		return refusedOutcome(Denied, needsWriter), ""
	}
	if c.ID != nil {
		return s.unpinID(c)
	}

	n, bound := s.findName(c.Lookup)
	if !bound {
		return refusedOutcome(NotFound, nameUnbound), ""
	}
	if !matchesIndex(c.Expect, n.index) {
		return s.nameConflictOutcome(n), ""
	}

	s.unbindName(n, &c.Header)
	s.removeNameOrDropPin(n)
	return done, n.displayForm()
}

func (s *State) unpinID(c *Unpin) (_ outcome, subject string) {
	p, pinned := s.findPin(*c.ID)
	if !pinned {
		return refusedOutcome(NotFound, notPinned), ""
	}
	if !matchesIndex(c.Expect, p.index) {
		return outcome{code: Conflict, reason: pinnedOtherwise, current: p.index}, ""
	}

	s.dropPinAndNames(p, &c.Header)
	return done, p.id().String()
}

func (s *State) dropPinAndNames(p *pin, h *Header) {
	for _, n := range p.boundNames() {
		s.unbindName(n, h)
	}
	s.dropPin(p)
}

func (c *Expire) applyTo(s *State) (_ outcome, subject string) {
	if !s.isVoter(c.By) {
		return refusedOutcome(Denied, needsVoter), ""
	}

	o := done
	for work := 0; ; {
		p, found := s.expiries.firstRecord()
		if !found || p.expiresAt() > c.At {
			break
		}
		if work >= DropsMax {
			o.more = true
			break
		}

		work += 1 + p.nameCount()
		s.dropPinAndNames(p, &c.Header)
		o.dropped++
	}

	o.dropped += s.expireTokens(c.At)
	if o.dropped == 0 {
		return o, ""
	}
	return o, strconv.FormatInt(o.dropped, 10)
}

// n always has a pin, because only pinned content has names.
func (s *State) makeBinding(n *name) Binding {
	p, _ := s.findPin(n.id())
	return Binding{Name: n.displayForm(), ID: n.id(), Kind: p.kind, Size: p.size,
		By: Peer(n.by.Value()), At: n.at, Index: n.index}
}
