package pinset

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
)

type Group struct {
	ID       Digest
	Name     string
	Founder  Peer
	Recovery Key
	At       int64 // Unix milliseconds, like every At in this package
	Index    uint64

	Epoch      uint64 // starts with 1
	EpochBy    Peer   // the peer that began the epoch
	EpochAt    int64
	EpochIndex uint64
	EpochState Digest // Hash of the state that the epoch continues; zero in the first epoch

	Grace int64 // milliseconds; 0: GraceMsDefault; see State.Grace
}

type Pin struct {
	ID       content.ID
	Kind     Kind
	Size     int64
	Replicas int     // ReplicasAll: one on each member that stores replicas
	Expires  int64   // Unix milliseconds; 0: never
	Names    int     // number of names
	Bare     bool    // at least one command pinned the content without a name
	By       Peer    // the peer that pinned the content last
	Index    uint64  // log index of the last command that pinned it
	Source   *Source // a peer that had the content when it was pinned; nil: unknown
	Copies   []Peer  // members with a verified replica, including offline ones, sorted
	Unproven []Peer  // members that failed to prove their replica, sorted
}

type Member struct {
	Peer     Peer
	Vote     Vote
	MayVote  bool // a learner with MayVote becomes a voter when it is up to date
	NoStore  bool
	Capacity int64 // bytes
	Zone     string
	Addrs    []string // do not modify
	By       Peer     // the peer that admitted the member
	At       int64
	Index    uint64
	Away     bool // offline for the grace time, so the plan does not use it
	Unproven bool // failed most proofs, so its replicas do not count
}

// Tombstone records the removal of a member.
type Tombstone struct {
	Peer  Peer
	By    Peer
	At    int64
	Index uint64
}

// Token is the public half of an invitation.
type Token struct {
	Token     Key
	Role      Admission
	Expires   int64
	Issuer    Peer
	At        int64
	Index     uint64
	UsedBy    Peer
	UsedIndex uint64
}

// Change has the same fields as coord.Change, which documents them.
type Change struct {
	Index   uint64 `json:"index"`
	At      int64  `json:"at"`
	By      Peer   `json:"by"`
	Op      Op     `json:"op"`
	Subject string `json:"subject,omitempty"`
}

// MadeBy reports whether an encoded command is the one that made the change c.
func (c Change) MadeBy(frame []byte) bool {
	command, err := DecodeCommand(frame)
	if err != nil {
		return false
	}
	h := command.Head()
	return command.Op() == c.Op && h.At == c.At && h.By == c.By
}

type Counts struct {
	Pins, Names, Members, Tokens int
	Admins                       int // peers with RoleAdmin
}

// Index returns the log index of the last command, 0 before the first.
func (s *State) Index() uint64 { return s.applied }

func (s *State) Counts() Counts {
	return Counts{Pins: s.pins.length, Names: s.names.length, Members: s.members.length, Tokens: s.tokens.length, Admins: s.admins}
}

// Group returns the group's settings, or false before it was founded.
func (s *State) Group() (Group, bool) { return copyIfFound(s.group, s.group != nil) }

// Grace returns how long a member may be offline before the plan assigns its replicas to other members.
func (s *State) Grace() time.Duration {
	ms := int64(GraceMsDefault)
	if s.group != nil && s.group.Grace != 0 {
		ms = s.group.Grace
	}
	return time.Duration(ms) * time.Millisecond
}

// Mark returns the log index of the last Mark command, and the Hash of the state before that command. The
// next Mark command contains both. They are zero if there was no Mark command.
func (s *State) Mark() (index uint64, hash Digest) {
	if s.mark == nil {
		return 0, Digest{}
	}
	return s.mark.index, s.mark.hash
}

// Resolve returns the binding of a name, given its lookup form (see names.LookupForm).
func (s *State) Resolve(lookup string) (Binding, bool) {
	n, bound := s.findName(lookup)
	if !bound {
		return Binding{}, false
	}
	return s.makeBinding(n), true
}

func (s *State) Pin(id content.ID) (Pin, bool) {
	p, pinned := s.findPin(id)
	if !pinned {
		return Pin{}, false
	}
	return s.exportPin(p), true
}

func (s *State) exportPin(p *pin) Pin {
	o := p.origin.Value()
	return Pin{ID: p.id(), Kind: p.kind, Size: p.size, Replicas: int(p.replicas), Expires: p.expiresAt(),
		Names: p.nameCount(), Bare: p.bare, By: Peer(o.by.Value()), Index: p.index, Source: decodeSharedSource(o.source),
		Copies: s.slots.sortedPeers(p.holderSlots()), Unproven: s.slots.sortedPeers(p.unprovenSlots())}
}

// Pins yields the pins that follow a given ID, sorted by ID. Start with the zero ID. Do not change s during
// the loop. Changing a clone is allowed.
func (s *State) Pins(after content.ID) iter.Seq[Pin] {
	return mapSeq(s.pins.allFrom(func(p *pin) int { return treatEqualAsLess(bytes.Compare(p.ref[:], after[:])) }), s.exportPin)
}

// PinAt is what the state says about one member's replica of a pin.
type PinAt struct {
	ID         content.ID
	Index      uint64 // as in Pin
	HasCopy    bool   // the member is in Pin.Copies
	IsUnproven bool   // the member is in Pin.Unproven
}

// PinsAt yields all pins, sorted by ID. It allocates nothing for them, so it can be called often. Do not change s during the loop.
func (s *State) PinsAt(member Peer) iter.Seq[PinAt] {
	x := s.slots.findMemberSlot(member) // 0, which no pin lists, if it has none
	return mapSeq(s.pins.all(), func(p *pin) PinAt {
		return PinAt{p.id(), p.index, slices.Contains(p.holderSlots(), x), slices.Contains(p.unprovenSlots(), x)}
	})
}

// NamesOf yields the lookup forms of a content's names, in order, with their bindings. There are at most
// NamesPerPinMax.
func (s *State) NamesOf(id content.ID) iter.Seq2[string, Binding] {
	return func(yield func(string, Binding) bool) {
		p, pinned := s.findPin(id)
		if !pinned {
			return
		}
		for _, n := range p.boundNames() {
			if !yield(n.lookupForm(), s.makeBinding(n)) {
				return
			}
		}
	}
}

// Names yields the lookup form and the binding of each name after the given lookup form, in order. With "" it
// yields all names. Do not change s during the loop.
func (s *State) Names(after string) iter.Seq2[string, Binding] {
	return func(yield func(string, Binding) bool) {
		for n := range s.names.allFrom(func(n *name) int { return treatEqualAsLess(strings.Compare(n.lookupForm(), after)) }) {
			if !yield(n.lookupForm(), s.makeBinding(n)) {
				return
			}
		}
	}
}

// treatEqualAsLess turns the comparison result 0 into -1, so that table.allFrom skips the equal record.
func treatEqualAsLess(compared int) int { return cmp.Or(compared, -1) }

// Members returns the members, sorted by peer ID.
func (s *State) Members() []Member { return copyRecords(&s.members) }

func (s *State) Member(p Peer) (Member, bool) { return copyIfFound(s.findMember(p)) }

// Holders returns the members with the role storage, sorted by peer ID.
func (s *State) Holders() []Member {
	return slices.DeleteFunc(s.Members(), func(m Member) bool { return !s.Roles(m.Peer).Has(RoleStorage) })
}

// Tombstone returns the record of a peer's removal, or false if it is a member or never was one.
func (s *State) Tombstone(p Peer) (Tombstone, bool) {
	return copyIfFound(s.tombstones.get(0, func(t *Tombstone) int { return cmp.Compare(t.Peer, p) }))
}

// Tombstones returns the removals of members, sorted by peer ID.
func (s *State) Tombstones() []Tombstone { return copyRecords(&s.tombstones) }

// LastRemoval returns the log index of the latest tombstone, or 0.
func (s *State) LastRemoval() (index uint64) {
	for t := range s.tombstones.all() {
		index = max(index, t.Index)
	}
	return index
}

// Token returns a token, which may have been used already.
func (s *State) Token(k Key) (Token, bool) { return copyIfFound(s.findToken(k)) }

// Tokens returns all tokens, including used ones, sorted by key.
func (s *State) Tokens() []Token { return copyRecords(&s.tokens) }

// Roles returns all roles of a peer: the granted roles, and the roles that follow from them or from its vote.
// A member with NoStore never has RoleStorage.
func (s *State) Roles(p Peer) Roles {
	r := s.grantedRoles(p)
	m, member := s.findMember(p)
	if member && m.Vote == Voter {
		r |= RoleWriter | RoleStorage
	}
	if !member || m.NoStore {
		r &^= RoleStorage
	}
	if r > 0 || member {
		r |= RoleReader
	}
	return r
}

// MayStore reports whether a member has the role storage, or would have it without NoStore.
func (s *State) MayStore(p Peer) bool { return s.isVoter(p) || s.grantedRoles(p).Has(RoleStorage) }

// MayRead reports whether a peer may read the group: it has a role, or all peers may read. Removed members
// are refused even if all peers may read, because this tells them that they were removed.
func (s *State) MayRead(p Peer) bool {
	if s.Roles(p) > 0 {
		return true
	}
	_, removed := s.Tombstone(p)
	return s.ReadingOpen() && !removed
}

// ReadingOpen reports whether peers without a role may read.
func (s *State) ReadingOpen() bool { return s.grantedRoles(Everyone).Has(RoleReader) }

// VotesAtOnce reports whether a member that may vote was recently invited with AsVoterAtOnce, and no member was removed since
// it joined. Other members have to wait if their vote would make the number of voters even.
func (s *State) VotesAtOnce(m Member) bool {
	if !m.MayVote {
		return false
	}
	for t := range s.tokens.all() {
		if t.Role == AsVoterAtOnce && t.UsedBy == m.Peer && t.UsedIndex == m.Index {
			return s.LastRemoval() < m.Index
		}
	}
	return false
}

// OpenTokens returns the keys of the invitations that work at a time, in Unix milliseconds. The newest is first.
func (s *State) OpenTokens(at int64) (keys []Key) {
	for _, t := range slices.SortedFunc(s.tokens.all(), func(a, b *Token) int { return cmp.Compare(b.Index, a.Index) }) {
		if t.UsedBy == "" && t.Expires > at {
			keys = append(keys, t.Token)
		}
	}
	return keys
}

// Admins returns the peers with the role admin, sorted by peer ID.
func (s *State) Admins() (list []Peer) {
	for g := range s.grants.all() {
		if g.roles.Has(RoleAdmin) {
			list = append(list, g.peer)
		}
	}
	return list
}

// Log yields the changes after a log index, oldest first. At most ChangesMax are stored.
func (s *State) Log(after uint64) iter.Seq[Change] {
	later := s.changes.allFrom(func(c *Change) int { return treatEqualAsLess(cmp.Compare(c.Index, after)) })
	return mapSeq(later, func(c *Change) Change { return *c })
}

// History returns the latest bindings of a name, including the present one, newest first. There are at most
// HistoryMax. For names that are unknown or were removed long ago, there are none.
func (s *State) History(lookup string) []Binding {
	var history []Binding
	if b, bound := s.Resolve(lookup); bound {
		history = append(history, b)
	}
	if p := s.findNameHistory(lookup); p != nil {
		for _, v := range slices.Backward(p.versions) {
			history = append(history, v.toBinding())
		}
	}
	return history
}

// UnpinnedSince returns the last bindings of the names that were unpinned since a time, in Unix milliseconds, and are still unbound.
func (s *State) UnpinnedSince(at int64) (list []Binding) {
	for p := range s.unbound.all() {
		if n := len(p.versions); n > 1 && p.versions[n-1].at >= at {
			list = append(list, p.versions[n-2].toBinding())
		}
	}
	return list
}

// ReplacedNames yields the lookup form and the binding of each pinned name that has had another binding.
func (s *State) ReplacedNames() iter.Seq2[string, Binding] {
	return func(yield func(string, Binding) bool) {
		for p := range s.pasts.all() {
			b, bound := s.Resolve(p.lookup)
			if bound && !yield(p.lookup, b) {
				return
			}
		}
	}
}

func (v *version) toBinding() Binding {
	return Binding{Name: v.display, ID: v.id, Kind: v.kind, Size: v.size,
		By: Peer(v.by.Value()), At: v.at, Index: v.index}
}

// Removed returns the last binding that a removed content had, or false if it is not known any more.
func (s *State) Removed(id content.ID) (last Binding, found bool) {
	for p := range s.pasts.all() {
		for _, v := range p.versions {
			if v.id == id && v.index > last.Index {
				last = v.toBinding()
				found = true
			}
		}
	}
	return last, found
}

// LastChange returns the latest change up to a log index, or false if there is none.
func (s *State) LastChange(upTo uint64) (last Change, found bool) {
	for c := range s.Log(0) {
		if c.Index > upTo {
			break
		}
		last, found = c, true
	}
	return last, found
}

func copyIfFound[T any](r *T, found bool) (v T, _ bool) {
	if found {
		v = *r
	}
	return v, found
}

func copyRecords[T any](t *table[*T]) []T {
	return slices.Collect(mapSeq(t.all(), func(r *T) T { return *r }))
}

func mapSeq[T, U any](in iter.Seq[T], to func(T) U) iter.Seq[U] {
	return func(yield func(U) bool) {
		in(func(x T) bool { return yield(to(x)) })
	}
}

// FindExpired finds pins and tokens that have expired. The leader that created a pin or token has set its expiry time
// by its own clock, which may differ from this member's clock. wall is the time on this member's clock, in
// Unix milliseconds. now(index) estimates the time on the clock of the leader that wrote the log entry with
// this index.
//
// The first result, at, is the time for an Expire command, which removes everything that expires until then.
// It is 0 if there is nothing to remove. The second result, alone, lists the expired pins that must be
// unpinned one by one instead, because an Expire command for them would also remove a pin or token that has
// not expired yet. If very many pins have expired, the results are incomplete.
func (s *State) FindExpired(wall int64, now func(index uint64) int64) (at int64, alone []Pin) {
	before := int64(IntMax) // earliest expiry time that has passed on this member's clock, but not on the clock of the leader that set it
	for t := range s.tokens.all() {
		gone := t.Expires + TokenRetainedMs
		switch {
		case gone > wall:
		case gone <= now(t.Index):
			at = max(at, gone)
		default:
			before = min(before, gone)
		}
	}
	tokens := at
	looked := 0
	at = 0
	for p, earlier := range s.pinsExpiringBy(wall) {
		looked++
		if looked > dueSearchMax {
			before = min(before, p.expiresAt())
			break
		}
		switch due := p.expiresAt() <= now(p.index); {
		case !due:
			before = min(before, p.expiresAt())
			at = min(at, earlier)
		case p.expiresAt() < before:
			at = p.expiresAt()
		case len(alone) < DropsMax:
			alone = append(alone, s.exportPin(p))
		}
	}
	if tokens < before {
		at = max(at, tokens)
	}
	return at, alone
}

// pinsExpiringBy yields the pins that expire at the given time or earlier, the earliest first. The second value
// is the latest expiry time that is before the pin's own, or 0 if there is none.
func (s *State) pinsExpiringBy(wall int64) iter.Seq2[*pin, int64] {
	return func(yield func(*pin, int64) bool) {
		var earlier, last int64
		for p := range s.expiries.all() {
			if p.expiresAt() > last {
				earlier, last = last, p.expiresAt()
			}
			if last > wall || !yield(p, earlier) {
				return
			}
		}
	}
}

const dueSearchMax = 4 * DropsMax

// Result returns the result of an earlier command, if it is still stored.
func (s *State) Result(client Client, seq uint64) (Result, bool) {
	x, known := s.findStoredResult(client, seq)
	if !known {
		return Result{}, false
	}
	return x.toResult(), true
}

// MayJoin returns the result that the command c would have now. Check the result before proposing the
// command, so that refused peers can't fill the list of stored results.
func (s *State) MayJoin(c *Join) Result {
	_, o := s.checkJoin(c)
	return (&session{index: s.applied, outcome: &o}).toResult()
}
