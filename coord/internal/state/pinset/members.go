package pinset

import (
	"bytes"
	"cmp"
	"crypto/ed25519"
	"slices"
	"strconv"
)

func (s *State) findMember(p Peer) (*Member, bool) {
	return s.members.get(0, func(m *Member) int { return cmp.Compare(m.Peer, p) })
}

func (s *State) findToken(k Key) (*Token, bool) {
	return s.tokens.get(0, func(t *Token) int { return bytes.Compare(t.Token[:], k[:]) })
}

func (s *State) isVoter(p Peer) bool {
	m, member := s.findMember(p)
	return member && m.Vote == Voter
}

func (s *State) isAdmin(p Peer) bool { return s.grantedRoles(p).Has(RoleAdmin) }

// grantedRoles returns the roles that were granted to p. Roles that p has as a voter are not included.
func (s *State) grantedRoles(p Peer) Roles {
	g, _ := copyIfFound(s.grants.get(0, func(g *grant) int { return cmp.Compare(g.peer, p) }))
	return g.roles
}

func (s *State) setGrantedRoles(p Peer, roles Roles) {
	before := s.grantedRoles(p)
	s.admins += int(boolToByte(roles.Has(RoleAdmin))) - int(boolToByte(before.Has(RoleAdmin)))
	switch {
	case roles > 0:
		putRecord(s, &s.grants, &grant{peer: p, roles: roles})
	case before > 0:
		dropRecord(s, &s.grants, &grant{peer: p})
	}
}

// leavesNoAdmin reports whether no admin would remain if p had only these roles.
func (s *State) leavesNoAdmin(p Peer, roles Roles) bool {
	return s.admins == 1 && s.isAdmin(p) && !roles.Has(RoleAdmin)
}

func (s *State) isGrantTableFullFor(p Peer) bool {
	return s.grants.length >= PeersMax && s.grantedRoles(p) == 0
}

func (c *Found) applyTo(s *State) (_ outcome, subject string) {
	if s.group != nil {
		return refusedOutcome(Exists, isFounded), ""
	}
	replaceRecord(s, &s.group, &Group{ID: c.Group, Name: c.Name, Founder: c.By, Recovery: c.Recovery, At: c.At, Index: s.applied,
		Epoch: 1, EpochBy: c.By, EpochAt: c.At, EpochIndex: s.applied, Grace: c.Grace})
	s.putMember(&Member{Peer: c.By, Vote: Voter, MayVote: true, NoStore: c.NoStore,
		Capacity: c.Capacity, Zone: c.Zone, Addrs: c.Addrs, By: c.By, At: c.At, Index: s.applied})
	s.setGrantedRoles(c.By, RoleAdmin|RoleWriter)
	return done, c.Name
}

func (c *SetMember) applyTo(s *State) (_ outcome, subject string) {
	old, known := s.findMember(c.Peer)
	admin := s.isAdmin(c.By)
	switch {
	case !known && !admin:
		return refusedOutcome(Denied, needsAdmin), ""
	case !known && s.members.length >= MembersMax:
		return refusedOutcome(Invalid, tooManyMembers), ""
	case known && !admin && !s.isAllowedWithoutAdmin(c, old):
		return refusedOutcome(Denied, needsAdmin), ""
	case c.Roles != nil && s.leavesNoAdmin(c.Peer, *c.Roles):
		return refusedOutcome(Denied, lastAdmin), ""
	case c.Roles != nil && *c.Roles > 0 && s.isGrantTableFullFor(c.Peer):
		return refusedOutcome(Invalid, tooManyPeers), ""
	}
	m := Member{Peer: c.Peer, Vote: Learner, By: c.By, At: c.At, Index: s.applied}
	if known {
		m = *old
	}
	m.applyChange(c)
	m.MayVote = m.MayVote || m.Vote == Voter
	s.putMember(&m)
	if c.Roles != nil {
		s.setGrantedRoles(c.Peer, *c.Roles)
	}
	return done, string(c.Peer)
}

// isAllowedWithoutAdmin reports whether c is allowed if c.By is not an admin. old is the member before the change.
func (s *State) isAllowedWithoutAdmin(c *SetMember, old *Member) bool {
	if c.MayVote != nil || c.Roles != nil {
		return false
	}
	own := c.Capacity != nil || c.Zone != nil || c.Addrs != nil || c.NoStore != nil
	if own && c.By != c.Peer {
		return false
	}
	if c.Vote != 0 {
		return old.MayVote && s.isVoter(c.By)
	}
	return own
}

func (m *Member) applyChange(c *SetMember) {
	m.Vote = cmp.Or(c.Vote, m.Vote)
	setIfGiven(&m.MayVote, c.MayVote)
	setIfGiven(&m.Capacity, c.Capacity)
	setIfGiven(&m.Zone, c.Zone)
	setIfGiven(&m.Addrs, c.Addrs)
	setIfGiven(&m.NoStore, c.NoStore)
}

func setIfGiven[T any](field *T, v *T) {
	if v != nil {
		*field = *v
	}
}

func (s *State) putMember(m *Member) {
	putRecord(s, &s.members, m)
	s.slots = s.slots.withMember(m.Peer)
	if _, removed := s.Tombstone(m.Peer); removed {
		dropRecord(s, &s.tombstones, &Tombstone{Peer: m.Peer})
	}
}

func (c *Remove) applyTo(s *State) (_ outcome, subject string) {
	_, known := s.findMember(c.Peer)
	switch {
	case c.By != c.Peer && !s.isAdmin(c.By):
		return refusedOutcome(Denied, needsAdmin), ""
	case !known:
		return refusedOutcome(NotFound, notMember), ""
	case s.leavesNoAdmin(c.Peer, 0):
		return refusedOutcome(Denied, lastAdmin), ""
	}
	s.removeMember(c.Peer, &c.Header)
	return done, string(c.Peer)
}

func (s *State) removeMember(p Peer, h *Header) {
	s.dropMemberReplicas(p)
	dropRecord(s, &s.members, &Member{Peer: p})
	s.setGrantedRoles(p, 0)
	putRecord(s, &s.tombstones, &Tombstone{Peer: p, By: h.By, At: h.At, Index: s.applied})
	if s.tombstones.length > TombstonesMax {
		oldest := slices.MinFunc(slices.Collect(s.tombstones.all()), func(a, b *Tombstone) int { return cmp.Compare(a.Index, b.Index) })
		dropRecord(s, &s.tombstones, oldest)
	}
}

func (c *Grant) applyTo(s *State) (_ outcome, subject string) {
	before := s.grantedRoles(c.Peer)
	switch {
	case !s.isAdmin(c.By):
		return refusedOutcome(Denied, needsAdmin), ""
	case before.Has(c.Role):
		return refusedOutcome(Exists, roleGranted), ""
	case s.isGrantTableFullFor(c.Peer):
		return refusedOutcome(Invalid, tooManyPeers), ""
	}
	s.setGrantedRoles(c.Peer, before|c.Role)
	return done, c.Role.String() + " " + string(c.Peer)
}

func (c *Revoke) applyTo(s *State) (_ outcome, subject string) {
	before := s.grantedRoles(c.Peer)
	after := before &^ c.Role
	switch {
	case !s.isAdmin(c.By):
		return refusedOutcome(Denied, needsAdmin), ""
	case before == after:
		return refusedOutcome(NotFound, roleNotGranted), ""
	case s.leavesNoAdmin(c.Peer, after):
		return refusedOutcome(Denied, lastAdmin), ""
	}
	s.setGrantedRoles(c.Peer, after)
	return done, c.Role.String() + " " + string(c.Peer)
}

func (c *Invite) applyTo(s *State) (_ outcome, subject string) {
	_, known := s.findToken(c.Token)
	switch {
	case !s.isAdmin(c.By):
		return refusedOutcome(Denied, needsAdmin), ""
	case known:
		return refusedOutcome(Exists, tokenExists), ""
	case c.Expires <= c.At:
		return refusedOutcome(TokenExpired, tokenExpired), ""
	case s.tokens.length >= TokensMax:
		return refusedOutcome(Invalid, tooManyTokens), ""
	}
	putRecord(s, &s.tokens, &Token{Token: c.Token, Role: c.Role, Expires: c.Expires,
		Issuer: c.By, At: c.At, Index: s.applied})
	return done, c.Token.String()
}

// admissionRoles are the roles that are granted to a new member. A voter can write and store without them,
// but future voters start as learners, and need them until they get their vote.
var admissionRoles = map[Admission]Roles{
	AsVoter:   RoleWriter | RoleReader | RoleStorage,
	AsStorage: RoleReader | RoleStorage,
	AsWriter:  RoleReader | RoleWriter,
	AsReader:  RoleReader,

	AsVoterAtOnce: RoleWriter | RoleReader | RoleStorage,
}

// checkJoin returns the token if the join is allowed, otherwise nil and the reason.
func (s *State) checkJoin(c *Join) (*Token, outcome) {
	t, known := s.findToken(c.Token)
	_, member := s.findMember(c.By)
	switch {
	case !known:
		return nil, refusedOutcome(TokenUnknown, tokenUnknown)
	case t.UsedBy != "":
		return nil, refusedOutcome(TokenUsed, tokenUsed)
	case t.Expires <= c.At:
		return nil, refusedOutcome(TokenExpired, tokenExpired)
	case !s.isAdmin(t.Issuer):
		return nil, refusedOutcome(Denied, issuerGone)
	case member:
		return nil, refusedOutcome(Exists, isMember)
	case s.members.length >= MembersMax:
		return nil, refusedOutcome(Invalid, tooManyMembers)
	case s.isGrantTableFullFor(c.By):
		return nil, refusedOutcome(Invalid, tooManyPeers)
	}
	return t, done
}

func (c *Join) applyTo(s *State) (_ outcome, subject string) {
	t, o := s.checkJoin(c)
	if t == nil {
		return o, ""
	}
	used := *t
	used.UsedBy = c.By
	used.UsedIndex = s.applied
	putRecord(s, &s.tokens, &used)
	s.putMember(&Member{Peer: c.By, Vote: Learner, MayVote: t.Role == AsVoter || t.Role == AsVoterAtOnce, NoStore: c.NoStore,
		Capacity: c.Capacity, Zone: c.Zone, Addrs: c.Addrs, By: t.Issuer, At: c.At, Index: s.applied})
	s.setGrantedRoles(c.By, s.grantedRoles(c.By)|admissionRoles[t.Role])
	return done, string(c.By)
}

func (c *Uninvite) applyTo(s *State) (_ outcome, subject string) {
	t, known := s.findToken(c.Token)
	switch {
	case !s.isAdmin(c.By):
		return refusedOutcome(Denied, needsAdmin), ""
	case !known:
		return refusedOutcome(TokenUnknown, tokenUnknown), ""
	}
	dropRecord(s, &s.tokens, t)
	return done, c.Token.String()
}

// expireTokens removes tokens that expired at least TokenRetainedMs ago. Until then, a peer that uses the
// token gets the result TokenExpired.
func (s *State) expireTokens(at int64) (removed int64) {
	var due []*Token
	for t := range s.tokens.all() {
		if t.Expires <= at-TokenRetainedMs && len(due) < DropsMax {
			due = append(due, t)
		}
	}
	for _, t := range due {
		dropRecord(s, &s.tokens, t)
	}
	return int64(len(due))
}

func (c *Epoch) applyTo(s *State) (_ outcome, subject string) {
	switch {
	case !s.isAdmin(c.By) && !s.isSignedByRecoveryKey(c):
		return refusedOutcome(Denied, needsAdmin), ""
	case c.Epoch != s.group.Epoch+1:
		return outcome{code: Conflict, reason: otherEpoch, current: s.group.Epoch}, ""
	case c.Admin == "" && !s.keepsAdmin(c):
		return refusedOutcome(Denied, lastAdmin), ""
	case c.Admin != "" && s.isGrantTableFullFor(c.Admin):
		return refusedOutcome(Invalid, tooManyPeers), ""
	}
	g := *s.group
	g.Epoch = c.Epoch
	g.EpochBy = c.By
	g.EpochAt = c.At
	g.EpochIndex = s.applied
	g.EpochState = c.State
	replaceRecord(s, &s.group, &g)
	if c.Admin != "" {
		s.setGrantedRoles(c.Admin, s.grantedRoles(c.Admin)|RoleAdmin)
	}
	for _, m := range s.Members() {
		if !c.hasMember(m.Peer) {
			s.removeMember(m.Peer, &c.Header)
		}
	}
	for _, t := range s.Tokens() {
		if t.UsedBy == "" {
			dropRecord(s, &s.tokens, &t)
		}
	}
	for _, e := range c.Members {
		m := Member{Peer: e.Peer, By: c.By, At: c.At, Index: s.applied}
		if old, known := s.findMember(e.Peer); known {
			m = *old
		}
		m.Vote = e.Vote
		m.MayVote = m.MayVote || m.Vote == Voter
		s.putMember(&m)
	}
	return done, strconv.FormatUint(c.Epoch, 10)
}

func (s *State) isSignedByRecoveryKey(c *Epoch) bool {
	return c.Signature != nil && ed25519.Verify(s.group.Recovery[:], c.Statement(s.group.ID), c.Signature[:])
}

// keepsAdmin reports whether the group still has an admin after the command c. An admin does not count if it
// is a member that c.Members leaves out.
func (s *State) keepsAdmin(c *Epoch) bool {
	return slices.ContainsFunc(s.Admins(), func(p Peer) bool {
		_, member := s.findMember(p)
		return !member || c.hasMember(p)
	})
}

func (c *Epoch) hasMember(p Peer) bool {
	_, found := slices.BinarySearchFunc(c.Members, p, func(m EpochMember, p Peer) int { return cmp.Compare(m.Peer, p) })
	return found
}
