package fetch

import (
	"bytes"
	"container/list"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/bitfield"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// Transfers has the Transfers that other downloads and other peers can find. Its methods are safe for concurrent use.
type Transfers struct {
	forgotten atomic.Int64

	mu          sync.Mutex               // guards all below
	byID        map[content.ID]*Transfer // the one from which other downloads copy
	seedings    []*Seeding
	byAge       list.List // each *seededFile of the seedings, the oldest first
	seededBytes int64     // the memory that they take
}

// Transfer is content that is partly on this machine, in the file of a running download or, if OnDemand is
// set, in the cache for readers. Other peers can download these parts, and other downloads of this peer copy
// them (copy.go). It can be read after Begin. Its methods are safe for concurrent use.
type Transfer struct {
	ID content.ID
	// OnDemand means that more data is only downloaded when a reader needs it.
	OnDemand bool
	// MayServe, if set, reports whether the user allows other peers to download from the transfer now.
	MayServe func() bool
	Seeding  *Seeding // of its download; may be nil
	Entry    string   // see SavedFile.Entry

	saved   *seededFile     // nil unless the Transfer stands for a SavedFile
	sources *SourceSet      // sources of the download; nil if OnDemand is set
	get     context.Context // context of the download, for dialling peers that OfferAsker adds

	mu       sync.Mutex // guards all below
	size     int64      // size, outboard, segments and file do not change after Begin
	outboard *content.Outboard
	segments func() []content.CV // returns the chaining value of each 1 GiB segment
	file     GroupFile           // nil before Begin
	have     *bitfield.Bitfield  // groups available in file
	ended    bool                // no more chunk groups will be added
	scope    *report.Scope       // which other peers may download the content; nil: none
	users    int                 // number of callers that have not released the Transfer yet; the last one closes the file of an ended Transfer
	changed  chans.Bell          // wakes goroutines that wait for a change of these fields
}

// GroupFile has the chunk groups of some content at their offsets.
type GroupFile interface {
	io.ReaderAt
	io.Closer
}

// ReadableSink is a Sink whose verified chunk groups can be read back.
type ReadableSink interface {
	// Reopen opens the file with the chunk groups for reading.
	Reopen() (GroupFile, error)
}

// Offer adds t, unless there is already a Transfer of the same content.
func (ts *Transfers) Offer(t *Transfer) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if ts.byID[t.ID] == nil {
		ts.byID[t.ID] = t
	}
}

// Find returns a Transfer of id that has begun, or nil. The caller must release it.
func (ts *Transfers) Find(id content.ID) *Transfer {
	return ts.FindAccepted(id, func(*Transfer) bool { return true })
}

// FindAccepted is like Find, for the Transfers that accept returns true for. It prefers a complete one.
func (ts *Transfers) FindAccepted(id content.ID, accept func(*Transfer) bool) (found *Transfer) {
	for _, t := range ts.acquireAll(id) {
		if found == nil && accept(t) {
			found = t
		} else {
			t.Release()
		}
	}
	return found
}

// acquireAll returns the Transfers of id that have begun, the saved files first. The caller must release them.
func (ts *Transfers) acquireAll(id content.ID) []*Transfer {
	ts.mu.Lock()
	defer ts.mu.Unlock()

	all := ts.listSaved(id)
	first := ts.byID[id]
	for _, s := range ts.seedings {
		if t := s.running[id]; t != nil && t != first {
			all = append(all, t)
		}
	}
	if first != nil {
		all = append(all, first)
	}

	return slices.DeleteFunc(all, func(t *Transfer) bool { return !t.acquireIfBegun() })
}

// The caller holds ts.mu.
func (ts *Transfers) listSaved(id content.ID) (all []*Transfer) {
	for _, s := range ts.seedings {
		if f := s.findSaved(id); f != nil {
			all = append(all, f.newTransfer())
		}
	}
	return all
}

func (t *Transfer) acquireIfBegun() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.file != nil {
		t.users++
	}
	return t.file != nil
}

// ListByPrefix returns the Transfers whose IDs begin with prefix. The caller must not read or release them.
func (ts *Transfers) ListByPrefix(prefix []byte) []*Transfer {
	ts.mu.Lock()
	defer ts.mu.Unlock()

	var key idPrefix
	copy(key[:], prefix)

	all := slices.Collect(maps.Values(ts.byID))
	for _, s := range ts.seedings {
		if f := s.saved[key]; f != nil {
			all = append(all, f.newTransfer())
		}
	}

	return slices.DeleteFunc(all, func(t *Transfer) bool { return !bytes.HasPrefix(t.ID[:], prefix) })
}

// CountForgotten returns how many saved files were forgotten so far. Each of them may be in the catalog now.
func (ts *Transfers) CountForgotten() int64 { return ts.forgotten.Load() }

// End removes t, which may be nil. Downloads that copy from t then use other sources. The creator of t calls
// End once.
func (ts *Transfers) End(t *Transfer) {
	if t == nil {
		return
	}
	ts.forgetTransfer(t)

	t.mu.Lock()
	defer t.mu.Unlock()
	t.ended = true
	t.changed.Ring()
	t.closeFileIfUnused()
}

func (ts *Transfers) forgetTransfer(t *Transfer) {
	ts.mu.Lock()
	defer ts.mu.Unlock()

	if ts.byID[t.ID] == t { // otherwise another Transfer has replaced t
		delete(ts.byID, t.ID)
	}
	if t.Seeding != nil && t.Seeding.running[t.ID] == t {
		delete(t.Seeding.running, t.ID)
	}
	if t.saved != nil {
		t.saved.forget()
	}
}

// Release ends the use of a Transfer returned by Find.
func (t *Transfer) Release() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.users--
	t.closeFileIfUnused()
}

// The caller holds t.mu.
func (t *Transfer) closeFileIfUnused() {
	if t.ended && t.users == 0 && t.file != nil {
		t.file.Close()
	}
}

// Begin sets the verified size and outboard, and the chunk groups available in file. o is nil for content of
// one group. The Transfer keeps the bitfield, and closes the file at the end.
func (t *Transfer) Begin(size int64, o *content.Outboard, file GroupFile, have *bitfield.Bitfield) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.size = size
	t.outboard = o
	t.file = file
	t.have = have
	if o != nil {
		t.segments = sync.OnceValue(o.Segments)
	}

	t.changed.Ring()
}

// ServeTo sets which other peers may download from t; nil: none.
func (t *Transfer) ServeTo(scope *report.Scope) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.scope = scope
}

// Scope returns which other peers may download from t; nil: none.
func (t *Transfer) Scope() *report.Scope {
	if s := t.Seeding; s != nil && s.IsRevoked != nil && s.IsRevoked() {
		return nil
	}
	if t.MayServe != nil && !t.MayServe() {
		return nil
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	return t.scope
}

// Size returns the content's size. Call it only after Begin.
func (t *Transfer) Size() int64 { return t.size }

// Outboard returns the content's outboard; nil for one chunk group. Call it only after Begin.
func (t *Transfer) Outboard() *content.Outboard { return t.outboard }

// Values is like Source.Values. The content must have several chunk groups.
func (t *Transfer) Values(level byte, first, count int64) []byte {
	if level == 1 {
		return content.EncodeCVs(t.segments()[first : first+count])
	}
	return t.outboard.Bytes()[32*first:][:32*count]
}

// MarkWritten records that a chunk group was written to the file. t may be nil.
func (t *Transfer) MarkWritten(index int64) {
	if t == nil {
		return
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	t.have.Set(index)
	t.changed.Ring()
}

// MarkLost records that a chunk group is no longer in the file.
func (t *Transfer) MarkLost(index int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if index < t.have.Len() {
		t.have.Clear(index)
	}
}

func (t *Transfer) HasGroup(index int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return index < t.have.Len() && t.have.Has(index)
}

func (t *Transfer) Have() *bitfield.Bitfield {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.have.Clone()
}

func (t *Transfer) IsComplete() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.have.Count() == t.have.Len()
}

// Ranges returns at most n runs of chunk groups, beginning at the group with the number first. The result
// more is the start of the next run, or 0 if there is none.
func (t *Transfer) Ranges(first int64, n int) (runs [][2]int64, more int64) {
	t.mu.Lock()
	defer t.mu.Unlock()

	for i := t.have.NextSet(first); i < t.have.Len(); {
		if len(runs) == n {
			return runs, i
		}
		end := t.have.NextClear(i)
		runs = append(runs, [2]int64{i, end - i})
		i = t.have.NextSet(end)
	}
	return runs, 0
}

// nextGroupNotIn returns the first chunk group from i on that is in the file, but not in the given bitfield. If there
// is none, it returns the bitfield's length.
func (t *Transfer) nextGroupNotIn(i int64, have *bitfield.Bitfield) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return bitfield.Next(i, have.Len(), t.have, have)
}

// Ended reports whether no more chunk groups will be added. The complete content may then be in the catalog.
func (t *Transfer) Ended() bool {
	if t.saved != nil {
		return t.saved.isForgotten()
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	return t.ended
}

// Read reads a chunk group from the file into buf. It verifies the group again, because the user can access
// the file and may have changed it. If the group was changed, Read returns ErrModified. A saved file that
// can't be read is forgotten, so that it hides no other copy.
func (t *Transfer) Read(index int64, buf *[content.GroupSize]byte) ([]byte, error) {
	data, err := t.readAndVerify(index, buf)
	isLost := err != nil && !errors.Is(err, disk.ErrSilent)
	if isLost && t.saved != nil {
		t.Seeding.all.forgetTransfer(t)
	}
	return data, err
}

func (t *Transfer) readAndVerify(index int64, buf *[content.GroupSize]byte) ([]byte, error) {
	if err := disk.ReadGroup(t.file, t.size, index, buf); err != nil {
		return nil, err
	}

	data := buf[:content.GroupLen(t.size, index)]
	if disk.VerifyGroup(t.ID, t.outboard, index, data) != nil {
		return nil, fmt.Errorf("chunk group %d of a partial file: %w", index, report.ErrModified)
	}
	return data, nil
}

// OfferAsker adds p to the sources of the download. p has asked for the same content, so it will soon have
// parts to send.
func (t *Transfer) OfferAsker(p peer.ID) {
	if t.sources != nil {
		t.sources.offerPeer(t.get, peer.AddrInfo{ID: p}, fromAsker)
	}
}

// OrderedWindow is how many chunk groups are downloaded ahead of the output. These 32 MiB are also the
// maximum memory that OrderedSink uses.
const OrderedWindow = 128

// OrderedSink is a Sink that writes content to Out in order. It keeps chunk groups that arrive early in memory.
// If Out is slow, the download slows down.
type OrderedSink struct {
	Out io.Writer

	mu      sync.Mutex // guards all below and keeps the writes to Out in order
	next    int64
	waiting map[int64]earlyGroup
}

// earlyGroup is a chunk group that arrived before its predecessors.
type earlyGroup struct {
	buf *[content.GroupSize]byte // from disk.GroupBuffers
	len int
}

func (o *OrderedSink) Admit(int64) error { return nil }

func (o *OrderedSink) Prepare(int64, *content.Outboard) (*bitfield.Bitfield, error) {
	o.waiting = map[int64]earlyGroup{}
	return nil, nil
}

func (o *OrderedSink) Write(index int64, data []byte) error {
	o.mu.Lock()
	defer o.mu.Unlock()

	if index != o.next {
		buf := disk.GroupBuffers.Get().(*[content.GroupSize]byte)
		n := copy(buf[:], data)
		o.waiting[index] = earlyGroup{buf: buf, len: n}
		return nil
	}

	if _, err := o.Out.Write(data); err != nil {
		return err
	}
	o.next++

	return o.writeWaitingGroups()
}

// writeWaitingGroups writes the early groups whose turn has come. The caller holds o.mu.
func (o *OrderedSink) writeWaitingGroups() error {
	for {
		e, ok := o.waiting[o.next]
		if !ok {
			return nil
		}

		if _, err := o.Out.Write(e.buf[:e.len]); err != nil {
			return err
		}
		delete(o.waiting, o.next)
		disk.GroupBuffers.Put(e.buf)
		o.next++
	}
}

// Discard is a Sink that discards all data.
type Discard struct{}

func (Discard) Admit(int64) error                                            { return nil }
func (Discard) Prepare(int64, *content.Outboard) (*bitfield.Bitfield, error) { return nil, nil }
func (Discard) Write(int64, []byte) error                                    { return nil }

// IsNullWriter reports whether out is the null device or io.Discard.
func IsNullWriter(out io.Writer) bool {
	if out == io.Discard {
		return true
	}

	f, ok := out.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	if err != nil {
		return false
	}

	null, err := os.Stat(os.DevNull)
	return err == nil && os.SameFile(info, null)
}
