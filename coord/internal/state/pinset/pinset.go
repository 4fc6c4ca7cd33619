// Package pinset is the state of a group: the names, pins, members and roles that Raft replicates. State
// applies the commands in the Raft log. Plan computes from a State which member stores which replicas, what a
// member has to download, and what it may delete.
//
// The package is pure: it has no network, disk, clock or randomness. It does not propose commands, check the
// signatures of joining peers, write snapshots to disk or store replicas. Its callers do.
//
//	s := pinset.New()
//	frame, err := pinset.EncodeCommand(&pinset.SetPin{…}) // on the leader, for the log
//	result, err := s.Apply(index, frame)                  // on each member, from the log
//	go s.Clone().Encode(snapshot)                         // while s continues to change
//
// Start reading with State.Apply in this file, which executes the commands of wire.go. Then read NewPlan in
// plan.go.
//
// A State has no lock, and may be used by one goroutine at a time. Clone takes constant time. The clone can
// be read, encoded and changed in another goroutine.
//
// Everything is deterministic: the same commands at the same log indices give equal states on all members,
// with the same Hash and the same encoding. The texts of results are not part of a state, so a new version
// may change them.
//
// # Commands
//
// A command is a frame of at most 256 KiB:
//
//	version, 1 byte | op, 1 byte | CRC-32C, 4 bytes, big endian | payload
//
// The checksum (Castagnoli) covers everything except itself. The payload is a JSON object with the fields of
// Header, followed by the fields of the operation's struct in wire.go. It has no spaces, and no empty fields
// that are tagged omitempty. Strings are UTF-8 and escaped as in encoding/json, except that <, > and & are
// not escaped. Clients, keys, hashes and signatures are lower-case hex. IDs are "b3:" and hex. Enumerations
// are written as words (words.go), and roles as a list of words with commas. Integers are at most 2^53-1.
// JSON in any other form is refused.
//
// If the version or operation is unknown, the checksum is wrong, or the payload can't be decoded, Apply
// returns an error, and the member must stop. If it skipped a command, its state would differ from the other
// members' states. A command that can be decoded always has a Result.
//
// # Permissions
//
// A command is denied unless the peer has the required role:
//
//	found                     any peer, but only as the first command
//	pin, unpin                writer
//	member, remove, grant,
//	revoke, invite, uninvite  admin; members for themselves: see SetMember and Remove
//	join                      any peer with a token
//	expire, mark, away        voter; the leader sends them
//	copies                    members for their own replicas, voters for all
//	settings                  admin
//	epoch                     admin, or signed with the recovery key
//
// In addition to its granted roles, a voter has the roles writer and reader, and also storage unless its
// NoStore is set. Each role includes reader. An admin may not write unless it is also a writer. There is
// always an admin: a command that removes the last one is denied. If the role reader is granted to Everyone,
// every peer may read.
//
// A refused command only changes the list of stored results. It is not added to the log of changes. Otherwise
// peers without permission could fill this log, which is limited.
//
// # Repeated commands
//
// The results of the last 65,536 commands are stored by client and sequence number. If a command is repeated
// while its result is stored, it returns this result and is not executed again. Later, a repeated pin or
// unpin is refused if the name has got another binding, and a repeated join because the token was used.
// Results of commands that are Invalid in any state are not stored, because they are always the same.
//
// # Encoded states
//
// A state is a stream:
//
//	"p2pshare/pinset/" | version, 1 byte, 2 | applied index, varint
//	{ length of a record, varint | record }…
//	0 | Hash, 32 bytes | SHA-256 of all previous bytes, 32 bytes
//
// A record is its tag, one byte, followed by its fields. Integers are varints in the shortest form, as in
// Protocol Buffers. Strings follow their length. Records are sorted by tag (record.go), then by key, without
// duplicates. Strings that many records share, such as peer IDs, are numbered from 1 in the order of their
// first use. The first time, a 0 and the string are written, later only the number.
//
// Version 2 added the grace time of the group, the fields away and unproven of members, and the members that
// have a replica of a pin. These fields are only written if they are not empty. So a state of version 1 can
// be read, and has the same Hash.
//
// The Hash is the sum modulo 2^256 of the SHA-256 hashes of all records, as little endian numbers. In the
// hashed records, shared strings are written in full. The Hash is a multiset hash: a change only subtracts
// the hash of the old record and adds the hash of the new one. It detects states that differ by accident. It
// does not detect states that an attacker has constructed (Wagner 2002), but this is not necessary here.
//
// Sources: Bellare and Micciancio, "A New Paradigm for Collision-Free Hashing" (1997), AdHash; Ongaro,
// "Consensus: Bridging Theory and Practice" (2014), §6.3 for the stored results.
package pinset

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"unique"
)

// ErrIndex is returned by Apply if the caller passes a log index that is not greater than the last one.
var ErrIndex = errors.New("log index goes back")

// State is the replicated state of a group. Create one with [New] or [Decode]. The zero value does not work.
// It is not safe for concurrent use: see [State.Clone].
type State struct {
	applied uint64 // log index of the last command

	// Records. Change them only with functions that also update the field sum, such as putRecord and dropRecord.
	group      *Group // nil before the command Found
	mark       *mark  // nil before the first command Mark
	members    table[*Member]
	grants     table[*grant]
	tombstones table[*Tombstone]
	tokens     table[*Token]
	pins       table[*pin]
	names      table[*name]
	pasts      table[*nameHistory]
	changes    table[*Change]
	sessions   table[*session] // stored results of commands, sorted by log index
	sum        hashSum

	// Derived from the records.
	expiries table[*pin]         // pins that expire, the earliest first
	unbound  table[*nameHistory] // histories of names without a binding, the oldest removal first
	byClient table[*session]     // the same as sessions, but sorted by client and sequence number
	admins   int
	slots    *slots // the short number (slot) of each member

	scratch *codec                           // buffer that hashRecord and internPinOrigin reuse
	origins map[string]unique.Handle[origin] // cache of internPinOrigin
}

// New returns the state before the first command.
func New() *State {
	s := &State{
		members:    newTable(compareMembers),
		grants:     newTable(compareGrants),
		tombstones: newTable(compareTombstones),
		tokens:     newTable(compareTokens),
		pins:       newTable(comparePins),
		names:      newTable(compareNames),
		pasts:      newTable(compareHistories),
		changes:    newTable(compareChanges),
		sessions:   newTable(compareByIndex),
		expiries:   newTable(compareExpiries),
		unbound:    newTable(compareByUnbindIndex),
		byClient:   newTable(compareSessions),
		slots:      new(slots),
		scratch:    new(codec),
	}
	s.byClient.key = (*session).sortKey
	s.pins.key = func(p *pin) uint32 { return idSortKey(*p.ref) }
	return s
}

// Clone returns an equal state in constant time. Afterwards s and the clone can be used and changed by
// different goroutines. Clone itself changes s, so no other goroutine may use s during the call.
func (s *State) Clone() *State {
	c := *s
	c.members = s.members.clone()
	c.grants = s.grants.clone()
	c.tombstones = s.tombstones.clone()
	c.tokens = s.tokens.clone()
	c.pins = s.pins.clone()
	c.names = s.names.clone()
	c.pasts = s.pasts.clone()
	c.changes = s.changes.clone()
	c.sessions = s.sessions.clone()
	c.expiries = s.expiries.clone()
	c.unbound = s.unbound.clone()
	c.byClient = s.byClient.clone()

	c.scratch = new(codec)
	c.origins = nil
	return &c
}

// Apply executes a command from the log. index is its log index, which must be greater than that of the last
// command. Apply keeps no reference to cmd. Before proposing a command, check that the peer has a role,
// because even a refusal takes a place in the limited list of stored results.
//
// The error wraps [ErrUnknownCommand], [ErrBadCommand] or [ErrIndex]. After an error, s is unchanged, but
// must no longer be used as the group's state.
func (s *State) Apply(index uint64, cmd []byte) (Result, error) {
	if index <= s.applied || index > IntMax {
		return Result{}, fmt.Errorf("%w: %d after %d", ErrIndex, index, s.applied)
	}

	c, err := DecodeCommand(cmd)
	if err != nil {
		return Result{}, fmt.Errorf("log index %d: %w", index, err)
	}
	s.applied = index

	if text := checkCommand(c); text != "" {
		return Result{Code: Invalid, Index: index, Text: text}, nil
	}
	h := c.Head()
	if before, repeated := s.findStoredResult(h.Client, h.Seq); repeated {
		return before.toResult(), nil
	}

	m, isMark := c.(*Mark)
	differs := isMark && s.divergedAtLastComparison(m)
	outcome, subject := s.executeCommand(c)
	if outcome.code == OK && subject != "" {
		s.logChange(h, c.Op(), subject)
	}

	result := s.saveResult(h, outcome)
	result.Differs = differs && outcome.code == OK
	return result, nil
}

// executeCommand executes a command for Apply. subject is the text for the log of changes, "" if the command is not
// logged.
func (s *State) executeCommand(c Command) (o outcome, subject string) {
	if _, first := c.(*Found); s.group == nil && !first {
		return refusedOutcome(Invalid, notFounded), ""
	}
	return c.applyTo(s)
}

func (s *State) findStoredResult(c Client, seq uint64) (*session, bool) {
	return s.byClient.get(sessionSortKey(&c, seq), func(x *session) int { return x.compareTo(&c, seq) })
}

// saveResult stores a result in case the command is repeated.
func (s *State) saveResult(h *Header, o outcome) Result {
	x := &session{client: h.Client, seq: h.Seq, index: s.applied}
	if o != done {
		x.outcome = &o
	}

	putRecord(s, &s.sessions, x)
	s.byClient.set(x)

	if s.sessions.length > SessionsMax {
		old, _ := s.sessions.firstRecord()
		dropRecord(s, &s.sessions, old)
		s.byClient.remove(old.sortKey(), func(x *session) int { return compareSessions(x, old) })
	}
	return x.toResult()
}

func (s *State) logChange(h *Header, op Op, subject string) {
	putRecord(s, &s.changes, &Change{Index: s.applied, At: h.At, By: h.By, Op: op, Subject: subject})
	if s.changes.length > ChangesMax {
		old, _ := s.changes.firstRecord()
		dropRecord(s, &s.changes, old)
	}
}

func putRecord[T record](s *State, t *table[T], r T) {
	if old, replaced := t.set(r); replaced {
		s.sum.subtract(s.hashRecord(old))
	}
	s.sum.add(s.hashRecord(r))
}

func dropRecord[T record](s *State, t *table[T], r T) {
	old, found := t.remove(t.recordSortKey(r), func(x T) int { return t.compare(x, r) })
	if !found {
		panic("pinset: a record that is not there is dropped")
	}
	s.sum.subtract(s.hashRecord(old))
}

// replaceRecord stores a record that can exist only once in a state, such as the Group. It returns false if it
// replaced an earlier record.
func replaceRecord[T any, R interface {
	*T
	record
}](s *State, to *R, r R) (first bool) {
	first = *to == nil
	if !first {
		s.sum.subtract(s.hashRecord(*to))
	}
	*to = r
	s.sum.add(s.hashRecord(r))
	return first
}

// Hash returns the same value for equal states. The last log index is not part of it.
func (s *State) Hash() Digest {
	var d Digest
	for i, v := range s.sum {
		binary.LittleEndian.PutUint64(d[8*i:], v)
	}
	return d
}

func (s *State) hashRecord(r record) [sha256.Size]byte {
	s.scratch.b = s.scratch.b[:0]
	s.scratch.slots = s.slots
	s.scratch.writeRecord(r)
	return sha256.Sum256(s.scratch.b)
}

// hashSum is a number of 256 bits, least significant word first.
type hashSum [4]uint64

func (s *hashSum) add(d [sha256.Size]byte) {
	var carry uint64
	for i := range s {
		s[i], carry = bits.Add64(s[i], binary.LittleEndian.Uint64(d[8*i:]), carry)
	}
}

func (s *hashSum) subtract(d [sha256.Size]byte) {
	var borrow uint64
	for i := range s {
		s[i], borrow = bits.Sub64(s[i], binary.LittleEndian.Uint64(d[8*i:]), borrow)
	}
}

// divergedAtLastComparison reports whether this state was different from the leader's at the previous Mark command.
func (s *State) divergedAtLastComparison(c *Mark) bool {
	return s.mark != nil && s.mark.index == c.Index && s.mark.hash != c.Hash
}

func (c *Mark) applyTo(s *State) (_ outcome, subject string) {
	if !s.isVoter(c.By) {
		return refusedOutcome(Denied, needsVoter), ""
	}
	replaceRecord(s, &s.mark, &mark{index: s.applied, hash: s.Hash()})
	return done, ""
}

func internPeer(p Peer) shared { return unique.Make(string(p)) }
