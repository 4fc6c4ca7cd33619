package pinset

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"iter"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
)

// ErrBadState is returned for data that is not an encoded state, or is damaged or cut off.
var ErrBadState = errors.New("bad pinset")

const (
	stateMagic     = "p2pshare/pinset/"
	recordBytesMax = 256 << 10 // the largest record is the history of a name, which needs at most half of this
	bufferBytes    = 64 << 10
)

// Encode writes s to w, in blocks of 64 KiB. Equal states at the same log index have the same encoding. All
// errors are from w.
func (s *State) Encode(w io.Writer) error {
	b := &blockWriter{w: w, sum: sha256.New()}
	b.b = append(append(make([]byte, 0, bufferBytes+4096), stateMagic...), stateVersion)
	b.b = binary.AppendUvarint(b.b, s.applied)
	e := &codec{numbers: map[shared]uint64{}, slots: s.slots}
	for r := range s.allRecords() {
		e.b = e.b[:0]
		e.writeRecord(r)
		if err := b.writeRecord(e.b); err != nil {
			return err
		}
	}
	h := s.Hash()
	b.b = append(append(b.b, 0), h[:]...)
	if err := b.flush(); err != nil {
		return err
	}
	_, err := w.Write(b.sum.Sum(nil))
	return err
}

type blockWriter struct {
	w   io.Writer
	b   []byte
	sum hash.Hash
}

func (b *blockWriter) writeRecord(r []byte) error {
	b.b = append(binary.AppendUvarint(b.b, uint64(len(r))), r...)
	if len(b.b) < bufferBytes {
		return nil
	}
	return b.flush()
}

func (b *blockWriter) flush() error {
	b.sum.Write(b.b)
	_, err := b.w.Write(b.b)
	b.b = b.b[:0]
	return err
}

// allRecords yields all records in the order of an encoded state.
func (s *State) allRecords() iter.Seq[record] {
	return func(yield func(record) bool) {
		_ = (s.group == nil || yield(s.group)) &&
			(s.mark == nil || yield(s.mark)) &&
			yieldAll(&s.members, yield) &&
			yieldAll(&s.grants, yield) &&
			yieldAll(&s.tombstones, yield) &&
			yieldAll(&s.tokens, yield) &&
			yieldAll(&s.pins, yield) &&
			yieldAll(&s.names, yield) &&
			yieldAll(&s.pasts, yield) &&
			yieldAll(&s.changes, yield) &&
			yieldAll(&s.sessions, yield)
	}
}

func yieldAll[T record](t *table[T], yield func(record) bool) bool {
	for r := range t.all() {
		if !yield(r) {
			return false
		}
	}
	return true
}

// Decode reads a state that Encode wrote. r must end after the state. Invalid data can't make it allocate
// much memory.
//
// The error wraps [ErrBadState] if the data is invalid. Other errors are from r.
func Decode(r io.Reader) (*State, error) {
	in := &blockReader{r: r, sum: sha256.New(), b: make([]byte, 0, bufferBytes)}
	s, err := decodeState(in)
	if in.err != nil && in.err != io.EOF && in.err != io.ErrUnexpectedEOF {
		return nil, fmt.Errorf("read pinset: %w", in.err)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBadState, err)
	}
	return s, nil
}

func decodeState(in *blockReader) (*State, error) {
	head := in.readBytes(len(stateMagic) + 1)
	if len(head) <= len(stateMagic) || string(head[:len(stateMagic)]) != stateMagic {
		return nil, errors.New("it does not begin as one")
	}
	version := head[len(stateMagic)]
	if version < stateVersionLeast || version > stateVersion {
		return nil, fmt.Errorf("version %d, this build knows versions %d to %d", version, stateVersionLeast, stateVersion)
	}
	s := New()
	applied, err := in.readUvarint(IntMax)
	if err != nil {
		return nil, err
	}
	s.applied = applied
	if err := s.loadAllRecords(in, version); err != nil {
		return nil, err
	}
	h := s.Hash()
	if !bytes.Equal(in.readBytes(len(h)), h[:]) {
		return nil, errors.New("its records do not have its hash")
	}
	in.hashConsumed()
	sum := in.sum.Sum(nil)
	if !bytes.Equal(in.readBytes(len(sum)), sum) {
		return nil, errors.New("its checksum differs")
	}
	if len(in.readBytes(1)) > 0 {
		return nil, errors.New("something follows it")
	}
	return s, s.deriveAndCheckIndexes()
}

func (s *State) loadAllRecords(in *blockReader, version byte) error {
	d := &codec{reading: true, numbers: map[shared]uint64{}, slots: s.slots, version: version}
	var before tag
	for {
		n, err := in.readUvarint(recordBytesMax)
		if n == 0 || err != nil {
			return err
		}
		d.b = in.readBytes(int(n))
		if len(d.b) < int(n) {
			return io.ErrUnexpectedEOF
		}
		t := tag(d.readBytes(1)[0])
		ordered := t >= before && s.loadRecord(t, d)
		if d.err != nil {
			return d.err
		}
		if !ordered || len(d.b) > 0 {
			return errCanonical
		}
		before = t
	}
}

// loadRecord decodes one record of a snapshot and adds it to its table. It returns false if the record is
// invalid or not allowed at this position.
func (s *State) loadRecord(t tag, d *codec) (valid bool) {
	switch t {
	case tagGroup:
		g := new(Group)
		g.readOrWriteFields(d)
		return replaceRecord(s, &s.group, g)
	case tagMark:
		m := new(mark)
		m.readOrWriteFields(d)
		return replaceRecord(s, &s.mark, m)
	case tagMember:
		m := new(Member)
		added := decodeAndAppendRecord(s, d, &s.members, m, MembersMax)
		s.slots = s.slots.withMember(m.Peer)
		d.slots = s.slots
		return added
	case tagGrant:
		return decodeAndAppendRecord(s, d, &s.grants, new(grant), PeersMax)
	case tagTombstone:
		return decodeAndAppendRecord(s, d, &s.tombstones, new(Tombstone), TombstonesMax)
	case tagToken:
		return decodeAndAppendRecord(s, d, &s.tokens, new(Token), TokensMax)
	case tagPin:
		return decodeAndAppendRecord(s, d, &s.pins, &pin{ref: new(content.ID)}, PinsMax)
	case tagName:
		return decodeAndAppendRecord(s, d, &s.names, new(name), NamesMax)
	case tagPast:
		return decodeAndAppendRecord(s, d, &s.pasts, new(nameHistory), NamesMax+UnboundMax)
	case tagChange:
		return decodeAndAppendRecord(s, d, &s.changes, new(Change), ChangesMax)
	case tagSession:
		return decodeAndAppendRecord(s, d, &s.sessions, new(session), SessionsMax)
	}
	return false
}

// decodeAndAppendRecord reads the next record into r, which is empty, and adds r to t. It returns false if r is not in
// order, or if the table has too many records.
func decodeAndAppendRecord[T record](s *State, d *codec, t *table[T], r T, most int) (valid bool) {
	r.readOrWriteFields(d)
	if d.err != nil {
		return false
	}
	if end, found := t.lastRecord(); found && t.compare(end, r) >= 0 {
		return false
	}
	putRecord(s, t, r)
	return t.length <= most
}

var errInconsistent = errors.New("its records contradict one another")

func (s *State) deriveAndCheckIndexes() error {
	if s.group == nil && s.members.length+s.grants.length+s.tokens.length+s.pins.length+s.changes.length > 0 {
		return errInconsistent
	}
	s.admins = len(s.Admins())
	newest, _ := s.sessions.lastRecord()
	change, _ := s.changes.lastRecord()
	if (s.group != nil && s.admins == 0) ||
		(newest != nil && newest.index > s.applied) || (change != nil && change.Index > s.applied) {
		return errInconsistent
	}
	for x := range s.sessions.all() {
		if _, repeated := s.byClient.set(x); repeated {
			return errInconsistent
		}
	}
	if !s.attachNamesToPins() || !s.rebuildUnboundIndex() {
		return errInconsistent
	}
	return nil
}

// attachNamesToPins adds the names to their pins, and fills s.expiries. It sorts the names by content ID, like the
// pins. Then a single pass over both lists is enough, which is faster than millions of lookups.
func (s *State) attachNamesToPins() (consistent bool) {
	type keyed struct {
		key  uint64 // first bytes of the content ID; usually enough for a comparison
		at   int    // index in the table of names, so that names of the same content stay sorted
		name *name
	}
	names := make([]keyed, 0, s.names.length)
	for n := range s.names.all() {
		names = append(names, keyed{binary.BigEndian.Uint64(n.ref[:]), len(names), n})
	}
	slices.SortFunc(names, func(a, b keyed) int {
		if c := cmp.Compare(a.key, b.key); c != 0 {
			return c
		}
		return cmp.Or(bytes.Compare(a.name.ref[:], b.name.ref[:]), cmp.Compare(a.at, b.at))
	})
	for p := range s.pins.all() {
		for len(names) > 0 && names[0].name.id() == p.id() {
			names[0].name.ref = p.ref // the names can be modified, because no other state uses them yet
			p.addName(names[0].name)
			names = names[1:]
		}
		if n := p.nameCount(); n > NamesPerPinMax || (n == 0 && !p.bare) {
			return false
		}
		if p.expiresAt() > 0 {
			s.expiries.set(p)
		}
	}
	return len(names) == 0 // if names are left, they have no pin
}

// rebuildUnboundIndex rebuilds s.unbound from the histories of names. It returns false if they contradict the
// bindings, for example if a name has a binding although its history ends with a removal.
func (s *State) rebuildUnboundIndex() (consistent bool) {
	for p := range s.pasts.all() {
		_, bound := s.findName(p.lookup)
		if bound != (p.unbound == 0) || p.unbound > s.applied || (bound && len(p.versions) >= HistoryMax) {
			return false
		}
		if !bound {
			s.unbound.set(p)
		}
	}
	return s.unbound.length <= UnboundMax
}

// blockReader reads large blocks, and computes the checksum of the bytes that it has returned.
type blockReader struct {
	r       io.Reader
	b       []byte
	taken   int // number of bytes at the beginning of b that were already returned
	counted int // number of bytes at the beginning of b that are included in sum
	sum     hash.Hash
	err     error // first error of r
}

// readBytes returns the next n bytes, or fewer at the end of r. They are valid until the next call.
func (in *blockReader) readBytes(n int) []byte {
	if len(in.b)-in.taken < n {
		in.fillBuffer(n)
	}
	from := in.taken
	in.taken = min(len(in.b), from+n)
	return in.b[from:in.taken]
}

func (in *blockReader) fillBuffer(n int) {
	in.hashConsumed()
	in.b = in.b[:copy(in.b, in.b[in.taken:])]
	in.taken = 0
	in.counted = 0
	if in.err != nil {
		return
	}
	in.b = slices.Grow(in.b, n)
	var got int
	got, in.err = io.ReadAtLeast(in.r, in.b[len(in.b):cap(in.b)], n-len(in.b))
	in.b = in.b[:len(in.b)+got]
}

func (in *blockReader) hashConsumed() {
	in.sum.Write(in.b[in.counted:in.taken])
	in.counted = in.taken
}

// readUvarint reads a number. It must be in its shortest form, and not greater than the parameter most.
func (in *blockReader) readUvarint(most uint64) (v uint64, err error) {
	for shift := 0; shift < 63; shift += 7 {
		b := in.readBytes(1)
		if len(b) == 0 {
			return 0, io.ErrUnexpectedEOF
		}
		v |= uint64(b[0]&0x7f) << shift
		if b[0] < 0x80 {
			if v > most || (b[0] == 0 && shift > 0) {
				break
			}
			return v, nil
		}
	}
	return 0, fmt.Errorf("a number is out of range, or not in its shortest form: want at most %d", most)
}
