package pinset

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/p2pshare/p2pshare/share/content"
)

// Errors of [DecodeCommand] and [State.Apply]. After such an error, the member must stop. If it skipped the
// command, its state would differ from the states of the other members.
var (
	// ErrUnknownCommand means that the command is from a newer version of this program. The member can only
	// continue with that version.
	ErrUnknownCommand = errors.New("unknown command")
	// ErrBadCommand means that the log is damaged, because no version writes such bytes.
	ErrBadCommand = errors.New("bad command")
)

// ErrInvalidCommand means that a field is missing or exceeds its limit. Apply would return Invalid for this
// command in any state.
var ErrInvalidCommand = errors.New("invalid command")

const (
	frameHeaderBytes = 6
	commandBytes     = 512 // initial size of the buffer for a frame; EncodeCommand adds the length of a pin's names
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// EncodeCommand returns c as a frame. The error wraps [ErrInvalidCommand].
func EncodeCommand(c Command) ([]byte, error) {
	if reason := checkCommand(c); reason != "" {
		return nil, fmt.Errorf("%w: %s: %s", ErrInvalidCommand, c.Op(), reason)
	}
	size := commandBytes
	switch command := c.(type) {
	case *SetPin:
		size += len(command.Name) + len(command.Lookup)
	case *SetMember:
		if command.Addrs != nil && *command.Addrs == nil { // nil would be encoded as null, which members can't decode
			changed := *command
			changed.Addrs = &[]string{}
			c = &changed
		}
	}
	frame, err := appendPayload(make([]byte, frameHeaderBytes, size), c)
	if err == nil && !hasValuesInRange(frame[frameHeaderBytes:]) {
		err = errSpelling // refuse the command here, because each member would stop at a log entry that it can't decode
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %v", ErrInvalidCommand, c.Op(), err)
	}
	writeFrameHeader(frame, c.Op())
	if len(frame) > CommandBytesMax {
		return nil, fmt.Errorf("%w: %s: %d bytes, at most %d", ErrInvalidCommand, c.Op(), len(frame), CommandBytesMax)
	}
	return frame, nil
}

func writeFrameHeader(f []byte, op Op) {
	f[0], f[1] = commandVersion, byte(op)
	binary.BigEndian.PutUint32(f[2:], frameChecksum(f))
}

func frameChecksum(f []byte) uint32 {
	return crc32.Update(crc32.Checksum(f[:2], castagnoli), castagnoli, f[frameHeaderBytes:])
}

// DecodeCommand decodes a frame, and does not keep a reference to it. The error wraps [ErrUnknownCommand] or
// [ErrBadCommand]. DecodeCommand does not check the limits of the fields.
func DecodeCommand(f []byte) (Command, error) {
	if len(f) < frameHeaderBytes || len(f) > CommandBytesMax {
		return nil, fmt.Errorf("%w: %d bytes, want %d to %d", ErrBadCommand, len(f), frameHeaderBytes, CommandBytesMax)
	}
	if sum := frameChecksum(f); binary.BigEndian.Uint32(f[2:]) != sum {
		return nil, fmt.Errorf("%w: its checksum is %x, want %08x", ErrBadCommand, f[2:6], sum)
	}
	if f[0] != commandVersion {
		return nil, fmt.Errorf("%w: version %d, this build knows version %d", ErrUnknownCommand, f[0], commandVersion)
	}
	c := newCommand(Op(f[1]))
	if c == nil {
		return nil, fmt.Errorf("%w: number %d, this build knows 1 to %d", ErrUnknownCommand, f[1], opLast)
	}
	if err := decodePayload(f[frameHeaderBytes:], c); err != nil {
		return nil, fmt.Errorf("%w: %s: %v", ErrBadCommand, c.Op(), err)
	}
	return c, nil
}

// Statement returns the bytes that the recovery key signs to begin epoch e of a group. They are the signed
// part of a node.Envelope of kind "epoch", whose content is the canonical JSON
// {"v":1,"group","epoch","state","members","admin"?}.
func (e *Epoch) Statement(group Digest) []byte {
	b, err := appendPayload([]byte("p2pshare/envelope/1\x00epoch\x00"), struct {
		V       int           `json:"v"`
		Group   Digest        `json:"group"`
		Epoch   uint64        `json:"epoch"`
		State   Digest        `json:"state"`
		Members []EpochMember `json:"members"`
		Admin   Peer          `json:"admin,omitempty"`
	}{1, group, e.Epoch, e.State, e.Members, e.Admin})
	if err != nil {
		panic("pinset: epoch: " + err.Error()) // can't happen, because the fields were already checked
	}
	return b
}

// checkCommand returns the reason why c is invalid in every state, or "" if there is none.
func checkCommand(c Command) (problem string) {
	h := c.Head()
	return cmp.Or(
		reasonUnless(h.Client != Client{}, "client is zero"),
		checkRange("seq", h.Seq, 1, IntMax),
		checkPeer("by", h.By),
		checkRange("at", h.At, 1, IntMax),
		c.checkFields(),
	)
}

func (c *Found) checkFields() (problem string) {
	return cmp.Or(
		reasonUnless(c.Group != Digest{}, "group is zero"),
		reasonUnless(c.Recovery != Key{}, "recovery is zero"),
		checkText("name", c.Name, 1, NameBytesMax),
		checkMemberSettings(c.Capacity, c.Zone, c.Addrs),
		reasonUnless(c.Grace == 0, checkGrace(c.Grace)),
	)
}

func checkGrace(ms int64) (problem string) { return checkRange("grace", ms, GraceMsMin, GraceMsMax) }

func (c *SetPin) checkFields() (problem string) {
	return cmp.Or(
		checkName(c.Name, c.Lookup),
		reasonUnless(!c.ID.IsZero(), "id is zero"),
		reasonUnless(c.Kind.IsKnown(), "kind is not file or dir"),
		checkRange("size", c.Size, 0, IntMax),
		checkReplicas(c.Replicas),
		checkRange("expires", c.Expires, 0, IntMax),
		checkSource(c.Source),
		checkRange("expect", c.Expect, ExpectAny, IntMax),
	)
}

func (c *Unpin) checkFields() (problem string) {
	switch {
	case (c.Lookup == "") == (c.ID == nil):
		return "want either lookup or id"
	case c.Expect == ExpectNone:
		return "expects nothing to unpin"
	case c.ID != nil && c.ID.IsZero():
		return "id is zero"
	}
	return cmp.Or(
		checkText("lookup", c.Lookup, 0, LookupBytesMax),
		checkRange("expect", c.Expect, ExpectAny, IntMax),
	)
}

func (c *SetMember) checkFields() (problem string) {
	var capacity int64
	var zone string
	var addrs []string
	setIfGiven(&capacity, c.Capacity)
	setIfGiven(&zone, c.Zone)
	setIfGiven(&addrs, c.Addrs)
	return cmp.Or(
		checkPeer("peer", c.Peer),
		reasonUnless(c.Peer != Everyone, "everyone is no member"),
		reasonUnless(c.Vote == 0 || c.Vote.IsKnown(), "vote is not voter or learner"),
		reasonUnless(c.MayVote == nil || *c.MayVote || c.Vote != Voter, "is to vote, and may not"),
		reasonUnless(c.Roles == nil || c.Roles.IsKnown(), "roles are unknown"),
		checkMemberSettings(capacity, zone, addrs),
	)
}

func (c *Remove) checkFields() (problem string) { return checkPeer("peer", c.Peer) }
func (c *Grant) checkFields() (problem string) {
	return cmp.Or(checkPeer("peer", c.Peer), checkRole(c.Role),
		reasonUnless(c.Peer != Everyone || c.Role == RoleReader, "everyone may be a reader, and nothing else"))
}
func (c *Revoke) checkFields() (problem string) {
	return cmp.Or(checkPeer("peer", c.Peer), checkRole(c.Role))
}

func (c *Invite) checkFields() (problem string) {
	return cmp.Or(
		reasonUnless(c.Token != Key{}, "token is zero"),
		reasonUnless(c.Role.IsKnown(), "role is not voter, storage, writer, reader or voter_at_once"),
		checkRange("expires", c.Expires, 1, IntMax),
	)
}

func (c *Join) checkFields() (problem string) {
	return cmp.Or(reasonUnless(c.Token != Key{}, "token is zero"), checkMemberSettings(c.Capacity, c.Zone, c.Addrs))
}

func (c *Uninvite) checkFields() (problem string) {
	return reasonUnless(c.Token != Key{}, "token is zero")
}
func (c *Expire) checkFields() (problem string) { return "" }
func (c *Mark) checkFields() (problem string)   { return checkRange("index", c.Index, 0, IntMax) }

func (c *Epoch) checkFields() (problem string) {
	if reason := cmp.Or(
		checkRange("epoch", c.Epoch, 1, IntMax),
		checkRange("members", len(c.Members), 1, MembersMax),
	); reason != "" {
		return reason
	}
	voters := false
	admin := c.Admin == ""
	for i, m := range c.Members {
		if reason := cmp.Or(
			checkPeer("a member", m.Peer),
			reasonUnless(m.Vote.IsKnown(), "a vote is not voter or learner"),
			reasonUnless(i == 0 || c.Members[i-1].Peer < m.Peer, "members are not in order"),
		); reason != "" {
			return reason
		}
		voters = voters || m.Vote == Voter
		admin = admin || m.Peer == c.Admin
	}
	return cmp.Or(reasonUnless(voters, "no member is a voter"), reasonUnless(admin, "admin is not a member"))
}

func (c *Copies) checkFields() (problem string) {
	count := len(c.Gone) + len(c.Held) + len(c.Unproven)
	return cmp.Or(checkPeer("peer", c.Peer), checkRange("contents", count, 1, CopiesMax))
}

func (c *Away) checkFields() (problem string) {
	members := slices.Concat(c.Away, c.Back, c.Unproven, c.Proven)
	for _, p := range members {
		if reason := checkPeer("a member", p); reason != "" {
			return reason
		}
	}
	return checkRange("members", len(members), 1, MembersMax)
}

func (c *Settings) checkFields() (problem string) {
	if c.Grace == nil {
		return "changes nothing"
	}
	return checkGrace(*c.Grace)
}

func reasonUnless(ok bool, reason string) string {
	if ok {
		return ""
	}
	return reason
}

func checkRange[T ~int | ~int64 | ~uint64](field string, v, least, most T) (problem string) {
	if v < least || v > most {
		return fmt.Sprintf("%s is %d, want %d to %d", field, v, least, most)
	}
	return ""
}

func checkReplicas(n int64) (problem string) {
	if n == ReplicasAll {
		return ""
	}
	return checkRange("replicas", n, 1, ReplicasMax)
}

// checkText checks the length of s, and that it is UTF-8 without control characters. The creator of the
// command has to normalize s.
func checkText(field, s string, least, most int) (problem string) {
	if len(s) < least || len(s) > most {
		return fmt.Sprintf("%s has %d bytes, want %d to %d", field, len(s), least, most)
	}
	ascii := true
	for i := range len(s) {
		if s[i] < ' ' || s[i] == 0x7f {
			return field + " has a control character"
		}
		ascii = ascii && s[i] < utf8.RuneSelf
	}
	switch {
	case ascii:
		return ""
	case !utf8.ValidString(s):
		return field + " is not UTF-8"
	case strings.ContainsFunc(s, unicode.IsControl):
		return field + " has a control character"
	}
	return ""
}

func checkName(display, lookup string) (problem string) {
	if (display == "") != (lookup == "") {
		return "name or lookup is missing"
	}
	return cmp.Or(
		checkText("name", display, 0, NameBytesMax),
		checkText("lookup", lookup, 0, LookupBytesMax),
	)
}

func checkPeer(field string, p Peer) (problem string) {
	if len(p) < 1 || len(p) > PeerBytesMax {
		return fmt.Sprintf("%s has %d bytes, want 1 to %d", field, len(p), PeerBytesMax)
	}
	for i := range len(p) {
		if p[i] <= ' ' || p[i] > '~' {
			return field + " is not a peer ID"
		}
	}
	return ""
}

func checkAddrs(addrs []string) (problem string) {
	if len(addrs) > AddrsMax {
		return fmt.Sprintf("%d addresses, at most %d", len(addrs), AddrsMax)
	}
	for _, a := range addrs {
		if reason := checkText("an address", a, 1, AddrBytesMax); reason != "" {
			return reason
		}
	}
	return ""
}

func checkSource(s *Source) (problem string) {
	if s == nil {
		return ""
	}
	return cmp.Or(checkPeer("the source's peer", s.Peer), checkAddrs(s.Addrs))
}

// checkMemberSettings checks the fields that each member sets for itself.
func checkMemberSettings(capacity int64, zone string, addrs []string) (problem string) {
	return cmp.Or(
		checkRange("capacity", capacity, 0, IntMax),
		checkText("zone", zone, 0, ZoneBytesMax),
		checkAddrs(addrs),
	)
}

func checkRole(r Roles) (problem string) {
	return reasonUnless(r > 0 && r.IsKnown() && r&(r-1) == 0, "want one role of admin, writer, reader, storage")
}

// Fetch is a replica that a member has to download.
type Fetch struct {
	ID     content.ID
	Size   int64
	Wanted int // number of replicas that the group should have
	Sound  int // number of verified replicas on other members that are online and passed their proofs
}

// isReliable reports whether the group relies on the member's replicas. It does not rely on a member that has
// been offline for the grace time or failed most proofs. A member with NoStore counts, because it keeps its
// replicas until other members have them.
func (m *Member) isReliable() bool { return !m.Away && !m.Unproven }

// otherReliableHolders returns the members besides self that have a verified replica and are reliable (see isReliable).
func (s *State) otherReliableHolders(p *pin, self Peer) (others []Peer) {
	for _, x := range p.holderSlots() {
		peer := Peer(s.slots.peerInSlot(x).Value())
		if m, known := s.findMember(peer); known && m.isReliable() && peer != self {
			others = append(others, peer)
		}
	}
	return others
}

// Fetches returns the replicas that a member has to download: the content that the plan assigns to it and for
// which has(id) returns false. Content with the fewest replicas comes first, because it is most at risk.
// Content without any replica may be unavailable, so the caller must not let other downloads wait for it.
//
// s is the present state. It can be newer than the plan.
func (p *Plan) Fetches(s *State, self Peer, has func(content.ID) bool) []Fetch {
	var list []Fetch
	for id := range p.AssignedTo(self) {
		if has(id) {
			continue
		}
		x, pinned := s.findPin(id)
		if !pinned {
			continue
		}
		list = append(list, Fetch{ID: id, Size: x.size, Wanted: p.wantedReplicas(x), Sound: len(s.otherReliableHolders(x, self))})
	}
	slices.SortStableFunc(list, func(a, b Fetch) int {
		return cmp.Or(cmp.Compare(a.Sound, b.Sound), cmp.Compare(b.Wanted, a.Wanted), cmp.Compare(a.Size, b.Size))
	})
	return list
}

// MayDrop reports whether a member may delete its replica. If the content is pinned, this requires that the
// plan assigns it to other members, that all of them have verified replicas, and that there are enough
// replicas without this one. A member that the group considers offline must not delete pinned content,
// because the plan will assign the content to it again when the group notices that the member is online.
//
// s is the present state. It can be newer than the plan, and must be committed by a quorum.
func (p *Plan) MayDrop(s *State, self Peer, id content.ID) bool {
	x, pinned := s.findPin(id)
	if !pinned {
		return true
	}
	m, member := s.findMember(self)
	at, planned := p.findEntryIndex(x)
	if !planned || (member && m.Away) { // not planned: the content was pinned again, so the next plan decides
		return false
	}
	others := s.otherReliableHolders(x, self)
	for _, m := range p.plannedHolders(&p.entries[at]) {
		peer := p.planned[m].Peer
		if peer == self || !slices.Contains(others, peer) {
			return false
		}
	}
	return len(others) >= p.wantedReplicas(x)
}
