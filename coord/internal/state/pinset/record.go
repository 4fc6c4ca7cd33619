package pinset

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
	"strings"
	"unique"

	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share/content"
)

// shared is a string that many records have, such as a peer ID. It is stored in memory only once.
type shared = unique.Handle[string]

// record is an element of a state, such as a pin or a member. Everything else is derived from the records. A
// record is not modified after it was added to a table.
type record interface {
	recordTag() tag
	readOrWriteFields(*codec) // writes or reads all fields
}

// tag is the first byte of an encoded record. Encoded records are sorted by tag.
type tag uint8

const (
	tagGroup tag = iota + 1
	tagMark
	tagMember
	tagGrant
	tagTombstone
	tagToken
	tagPin
	tagName
	tagPast
	tagChange
	tagSession
)

// pin is pinned content. Its size in memory matters, because there can be millions.
type pin struct {
	ref      *content.ID // the pin's names use the same pointer
	size     int64
	index    uint64
	origin   unique.Handle[origin]
	first    *name           // first of the names that are bound to the content; derived, not encoded
	extras   *pinExtras      // nil for nearly all pins
	inline   [inlineMax]slot // members with a replica, if there are at most inlineMax; see copies.go
	replicas uint8
	kind     Kind
	bare     bool // at least one command pinned it without a name
}

// origin contains the peer that pinned the content, and a peer from which it can be downloaded. Many pins
// have the same origin.
type origin struct {
	by, source shared // source is encoded by internSource
}

func newOrigin(by, source shared) unique.Handle[origin] {
	return unique.Make(origin{by, source})
}

// pinExtras has the rarely used fields of a pin.
type pinExtras struct {
	expires  int64
	names    []*name // all names except pin.first, sorted by lookup form
	holders  []slot  // members with a replica, if there are more than inlineMax
	unproven []slot
}

func (p *pin) id() content.ID { return *p.ref }

// placementKey returns the ID that chooses the members for the pin: see coord/report/placement.go.
func (p *pin) placementKey() *content.ID {
	if key, found := report.CutPlacementKey(p.origin.Value().source.Value()); found {
		return new(key)
	}
	return p.ref
}

func (p *pin) expiresAt() int64 {
	if p.extras == nil {
		return 0
	}
	return p.extras.expires
}

// editExtras changes the fields in p.extras. The pin must not be in a table yet.
func (p *pin) editExtras(change func(*pinExtras)) {
	m := new(pinExtras)
	if p.extras != nil {
		*m = *p.extras
	}
	change(m)
	p.extras = m
	if m.expires == 0 && len(m.names)+len(m.holders)+len(m.unproven) == 0 {
		p.extras = nil
	}
}

func (p *pin) setExpires(at int64) {
	if at != p.expiresAt() {
		p.editExtras(func(m *pinExtras) { m.expires = at })
	}
}

// boundNames returns a new slice with the names bound to p, sorted by lookup form.
func (p *pin) boundNames() []*name {
	if p.first == nil {
		return nil
	}
	names := []*name{p.first}
	if p.extras != nil {
		names = append(names, p.extras.names...)
	}
	return names
}

func (p *pin) nameCount() int {
	switch {
	case p.first == nil:
		return 0
	case p.extras == nil:
		return 1
	}
	return 1 + len(p.extras.names)
}

// setNames keeps the slice without copying it. p must not be in a table yet.
func (p *pin) setNames(names []*name) {
	p.first = nil
	if len(names) > 0 {
		p.first, names = names[0], names[1:]
	}
	if len(names) > 0 || p.extras != nil {
		p.editExtras(func(m *pinExtras) { m.names = names })
	}
}

// addName adds n to the names of p. It replaces a name with the same lookup form.
func (p *pin) addName(n *name) {
	if p.first == nil {
		p.first = n
		return
	}
	names := p.boundNames()
	i, found := slices.BinarySearchFunc(names, n, compareNames)
	if found {
		names[i] = n
	} else {
		names = slices.Insert(names, i, n)
	}
	p.setNames(names)
}

// idSortKey returns the first bytes of an ID, which are usually enough for a comparison.
func idSortKey(id content.ID) uint32 { return binary.BigEndian.Uint32(id[:]) }

// name is the binding of a name to content. The size and kind of the content are in its pin.
type name struct {
	text  string      // lookup form; if the display form differs, followed by NUL and the display form
	ref   *content.ID // the same pointer as in the pin
	at    int64
	index uint64
	by    shared
}

func newName(lookup, display string) *name {
	if display == lookup {
		return &name{text: lookup}
	}
	return &name{text: lookup + "\x00" + display}
}

func (n *name) id() content.ID { return *n.ref }

func (n *name) lookupForm() string {
	lookup, _, _ := strings.Cut(n.text, "\x00")
	return lookup
}

func (n *name) displayForm() string {
	lookup, display, differs := strings.Cut(n.text, "\x00")
	if differs {
		return display
	}
	return lookup
}

// version is an earlier binding of a name. A zero ID means that the name was removed.
type version struct {
	display string
	id      content.ID
	kind    Kind
	size    int64
	at      int64
	index   uint64
	by      shared
}

// nameHistory has the earlier bindings of a name, oldest first.
type nameHistory struct {
	lookup   string
	versions []version
	unbound  uint64 // log index at which the name was removed; 0 if it has a binding
}

// The field roles is never 0.
type grant struct {
	peer  Peer
	roles Roles
}

// mark has the log index of the last Mark command, and the Hash of the state before this command. The next
// Mark command compares this Hash with the leader's.
type mark struct {
	index uint64
	hash  Digest
}

// session is the stored result of one command.
type session struct {
	client     Client
	seq, index uint64
	outcome    *outcome // nil for a plain OK
}

func comparePins(a, b *pin) int   { return bytes.Compare(a.ref[:], b.ref[:]) }
func compareNames(a, b *name) int { return strings.Compare(a.lookupForm(), b.lookupForm()) }
func compareExpiries(a, b *pin) int {
	return cmp.Or(cmp.Compare(a.expiresAt(), b.expiresAt()), comparePins(a, b))
}
func compareHistories(a, b *nameHistory) int { return strings.Compare(a.lookup, b.lookup) }
func compareByUnbindIndex(a, b *nameHistory) int {
	return cmp.Or(cmp.Compare(a.unbound, b.unbound), compareHistories(a, b))
}
func compareMembers(a, b *Member) int { return cmp.Compare(a.Peer, b.Peer) }
func compareGrants(a, b *grant) int   { return cmp.Compare(a.peer, b.peer) }
func compareTombstones(a, b *Tombstone) int {
	return cmp.Compare(a.Peer, b.Peer)
}
func compareTokens(a, b *Token) int    { return bytes.Compare(a.Token[:], b.Token[:]) }
func compareChanges(a, b *Change) int  { return cmp.Compare(a.Index, b.Index) }
func compareByIndex(a, b *session) int { return cmp.Compare(a.index, b.index) }

// Sessions are first sorted by a short hash of client and sequence number, so that most searches compare only
// the hashes.
func compareSessions(a, b *session) int { return a.compareTo(&b.client, b.seq) }
func (s *session) sortKey() uint32      { return sessionSortKey(&s.client, s.seq) }
func (s *session) compareTo(c *Client, seq uint64) int {
	return cmp.Or(cmp.Compare(s.sortKey(), sessionSortKey(c, seq)), bytes.Compare(s.client[:], c[:]), cmp.Compare(s.seq, seq))
}
func sessionSortKey(c *Client, seq uint64) uint32 {
	return binary.BigEndian.Uint32(c[:]) ^ uint32(seq)*0x9e3779b9
}

// internSource and decodeSharedSource convert a source to a shared string and back. The string has the peer ID and
// each address on a line of its own, because they can't contain line breaks.
func internSource(s *Source) shared {
	if s == nil {
		return unique.Make("")
	}
	return unique.Make(strings.Join(append([]string{string(s.Peer)}, s.Addrs...), "\n"))
}

func decodeSharedSource(v shared) *Source {
	if v.Value() == "" {
		return nil
	}
	lines := strings.Split(v.Value(), "\n")
	return &Source{Peer: Peer(lines[0]), Addrs: lines[1:]}
}

func (*Group) recordTag() tag       { return tagGroup }
func (*mark) recordTag() tag        { return tagMark }
func (*Member) recordTag() tag      { return tagMember }
func (*grant) recordTag() tag       { return tagGrant }
func (*Tombstone) recordTag() tag   { return tagTombstone }
func (*Token) recordTag() tag       { return tagToken }
func (*pin) recordTag() tag         { return tagPin }
func (*name) recordTag() tag        { return tagName }
func (*nameHistory) recordTag() tag { return tagPast }
func (*Change) recordTag() tag      { return tagChange }
func (*session) recordTag() tag     { return tagSession }
