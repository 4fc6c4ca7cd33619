// Package picker decides which source is asked for which chunk groups. It has no goroutines, clock or I/O: it
// receives events and returns decisions. It is not safe for concurrent use. Each event comes with its time,
// measured from any fixed moment. The time never decreases.
//
// Each chunk group of a Download goes through these states:
//
//	missing → requested from one source → requested from several → received
//	   ↑________ not delivered, or stalled ____|
//
// The decisions follow these rules (pick.go). A partial source is a peer that is still downloading the
// content; a complete source has all of it.
//
//   - A complete source is asked for groups that no partial source can deliver soon, the
//     rarest first. So it sends most groups only once. A partial source is asked for the
//     rarest groups it has.
//   - A guide is asked for many groups, in order, so that all peers of its swarm want the same
//     ones. The guide then decides who sends each group; see package swarm.
//   - Among equally rare groups the choice is random, so that peers that start at the same
//     time request different ones. Without partial sources the groups are requested in
//     order from a random start. With a Window they are requested in order from the first
//     missing one.
//   - A source is asked for no more than it delivers in about a second at its measured rate.
//     One request is for about a quarter of this amount.
//   - If a source is silent for much longer than expected from its rate, its groups are
//     requested from other sources as if they had never been requested.
//   - If nothing else is left, groups that are pending at slower sources are requested again
//     from faster ones (pickDuplicateRequest).
//
// Invariants: A received group is never requested again. A group is requested from a second source only if
// all sources that were asked for it have stalled, or if every missing group is already requested. A group is
// never pending at more than two sources that have not stalled. A source is never asked for a group that is
// still pending there. An expelled source is never asked again.
package picker

import (
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/bitfield"
)

// Source identifies a source. The caller assigns a different number to each.
type Source int

// Config has the limits for a Download's requests. The zero value uses the defaults.
type Config struct {
	// SpanMax is the maximum number of chunk groups in one request. 0: 16, which is 4 MiB. This is long
	// enough to make the cost of requests negligible, and short enough that a slow source does not block
	// much.
	SpanMax int64

	// Window, if not 0, limits requests to this many chunk groups after the first missing one and makes them
	// sequential. Use it for output that must be written in order.
	Window int64

	// OnDemand limits requests to the chunk groups that were passed to Focus, in the order in which they were
	// passed.
	OnDemand bool

	// Seed initializes random decisions. Peers that download the same content should use different seeds.
	Seed uint64
}

// Download decides on the requests for one file or listing.
type Download struct {
	config       Config
	have         *bitfield.Bitfield
	asked        *bitfield.Bitfield // chunk groups requested from a source that has not stalled
	partialCount []uint8            // for each chunk group: number of partial sources that have it; 255 means 255 or more
	partial      int                // number of partial sources
	pending      []*pendingRequest  // pending requests, oldest first
	sources      map[Source]*source
	order        []Source // keys of sources in ascending order, for deterministic decisions
	expelled     map[Source]bool
	cursor       int64 // chunk group at which sequential requests continue
	firstMissing int64 // all chunk groups before this one are received
	focus        []content.Span
	random       *rand.Rand
}

type source struct {
	guided  int64              // see SetGuided
	guessed bool               // the source is assumed to have all chunk groups until it reports which it has
	have    *bitfield.Bitfield // chunk groups that this source has; nil: all
	pending int64              // number of chunk groups in pending requests, including groups that have already arrived
	lanes   int64              // number of requests that this source answers in parallel; 0: one
	rate    rate               // measured rate
	since   time.Duration      // time of its last delivery, or of its first pending request
	stalled bool               // the source has pending requests and was silent for too long
	at      int64              // chunk group after the last requested range, where the next request may continue
}

type pendingRequest struct {
	source   Source
	span     content.Span
	lapsed   bool // the source of this request has stalled, so other sources may be asked
	returned bool // TakeObsolete() has already returned this request
}

// New starts a download. The parameter have is the set of chunk groups that are already available. New
// retains it.
func New(have *bitfield.Bitfield, config Config) *Download {
	if config.SpanMax == 0 {
		config.SpanMax = 16
	}
	d := &Download{
		config: config, have: have,
		asked:        bitfield.New(have.Len()),
		partialCount: make([]uint8, have.Len()),
		sources:      map[Source]*source{},
		expelled:     map[Source]bool{},
		random:       rand.New(rand.NewPCG(config.Seed, 0)),
	}
	if config.Window == 0 {
		blocks := (have.Len() + config.SpanMax - 1) / config.SpanMax
		d.cursor = d.random.Int64N(blocks) * config.SpanMax
	}
	return d
}

func (d *Download) Done() bool { return d.have.Count() == d.have.Len() }

func (d *Download) Missing() int64 { return d.have.Len() - d.have.Count() }

// Join adds a source that has all chunk groups. It has no effect if the source was already added or was
// expelled.
func (d *Download) Join(s Source) { d.addSource(s, nil) }

// JoinPartial adds a source whose chunk groups are not known yet; see Join.
func (d *Download) JoinPartial(s Source) { d.addSource(s, bitfield.New(d.have.Len())) }

func (d *Download) addSource(s Source, holds *bitfield.Bitfield) {
	if d.sources[s] != nil || d.expelled[s] {
		return
	}
	d.sources[s] = &source{have: holds, at: -1}
	i, _ := slices.BinarySearch(d.order, s)
	d.order = slices.Insert(d.order, i, s)
	if holds != nil {
		d.partial++
	}
}

// JoinGuessed adds a source that probably has all chunk groups and will soon report its chunk groups through
// RecordHave, RecordHaveAll or RecordLack. Until then, it is asked for few groups.
func (d *Download) JoinGuessed(s Source) {
	d.addSource(s, nil)
	if src := d.sources[s]; src != nil {
		src.guessed = true
	}
}

// Leave removes a source. It may join again. The caller must still call Settled for its pending requests.
func (d *Download) Leave(s Source) {
	src := d.sources[s]
	if src == nil {
		return
	}
	d.RecordHaveAll(s) // if s is a partial source, this removes it from d.partial and d.partialCount
	delete(d.sources, s)
	d.order = slices.DeleteFunc(d.order, func(o Source) bool { return o == s })
}

// Expel permanently removes a source that has sent wrong data.
func (d *Download) Expel(s Source) {
	d.Leave(s)
	d.expelled[s] = true
}

// RecordHave records that a partial source has these chunk groups.
func (d *Download) RecordHave(s Source, span content.Span) {
	src := d.sources[s]
	if src == nil || src.have == nil {
		return
	}
	for i := max(0, span.First); i < min(span.End(), d.have.Len()); i++ {
		if src.have.Set(i) {
			d.partialCount[i] = min(d.partialCount[i], 254) + 1
		}
	}
}

func (d *Download) RecordHaveAll(s Source) {
	src := d.sources[s]
	if src == nil {
		return
	}
	src.guessed = false
	if src.have == nil {
		return
	}
	for i := src.have.NextSet(0); i < src.have.Len(); i = src.have.NextSet(i + 1) {
		d.partialCount[i]--
	}
	src.have = nil
	d.partial--
}

// RecordLack records that a source does not have these chunk groups.
func (d *Download) RecordLack(s Source, span content.Span) {
	src := d.sources[s]
	if src == nil {
		return
	}
	src.guessed = false
	if src.have == nil {
		src.have = bitfield.New(d.have.Len())
		d.partial++
		d.RecordHave(s, content.Span{Count: d.have.Len()})
	}
	for i := max(0, span.First); i < min(span.End(), d.have.Len()); i++ {
		if src.have.Clear(i) {
			d.partialCount[i]--
		}
	}
}

// SetParallel sets how many requests a source answers in parallel. At least this number of chunk groups may be
// requested from it at a time, even if it is slow.
func (d *Download) SetParallel(s Source, requests int64) {
	if src := d.sources[s]; src != nil {
		src.lanes = requests
	}
}

// SetGuided sets how many chunk groups are requested at a time from a source that guides a swarm; 0: it is no guide.
func (d *Download) SetGuided(s Source, groups int64) {
	if src := d.sources[s]; src != nil {
		src.guided = groups
	}
}

// CountGroupsOf returns how many chunk groups s is known to have.
func (d *Download) CountGroupsOf(s Source) int64 {
	src := d.sources[s]
	switch {
	case src == nil:
		return 0
	case src.have == nil:
		return d.have.Len()
	}
	return src.have.Count()
}

// IsUseful reports whether s has any chunk group that is missing and wanted.
func (d *Download) IsUseful(s Source) bool {
	src := d.sources[s]
	if src != nil && d.config.OnDemand {
		return d.isUsefulForFocus(src)
	}
	return src != nil && bitfield.Next(0, d.have.Len(), src.have, d.have) < d.have.Len()
}

// Next returns the next range of chunk groups to request from s. It returns false if s has enough pending
// requests, or if there is nothing useful to request from it now. Call it again after each event and from
// time to time. Call Settled for each range when its request has ended.
func (d *Download) Next(s Source, now time.Duration) (content.Span, bool) {
	d.markStalledSources(now)
	src := d.sources[s]
	if src == nil || src.stalled {
		return content.Span{}, false
	}
	room := min(d.spanLength(src), d.requestAllowance(src)-src.pending)
	if room < 1 {
		return content.Span{}, false
	}
	span, ok := d.pickSpan(s, src, room)
	if !ok {
		span, ok = d.pickDuplicateRequest(s, src, room, now)
	}
	if !ok {
		return span, false
	}
	if src.pending == 0 {
		src.since = now
	}
	src.pending += span.Count
	src.at = span.End()
	for i := span.First; i < span.End(); i++ {
		d.asked.Set(i)
	}
	d.pending = append(d.pending, &pendingRequest{source: s, span: span})
	return span, true
}

// MarkArrived marks a chunk group as received from s and verified. It reports whether the group is new.
func (d *Download) MarkArrived(s Source, group int64, now time.Duration) (fresh bool) {
	if src := d.sources[s]; src != nil {
		src.rate.addSample(1, now-src.since)
		src.since = now
		src.stalled = false
	}
	return d.have.Set(group)
}

// Settled ends a request to s, whether it was successful or not. The argument span is the range that Next()
// has returned for this request. Groups that have not arrived can then be requested again.
func (d *Download) Settled(s Source, span content.Span) {
	i := slices.IndexFunc(d.pending, func(o *pendingRequest) bool { return o.source == s && o.span == span })
	if i < 0 {
		return
	}
	o := d.pending[i]
	d.pending = slices.Delete(d.pending, i, i+1)
	if src := d.sources[s]; src != nil {
		src.pending -= span.Count
		if src.pending <= 0 {
			src.pending = 0
			src.stalled = false
		}
	}
	if !o.lapsed {
		d.markSpanUnrequested(span)
	}
}

// markSpanUnrequested marks the chunk groups of a range as not requested, except those that are also requested from
// another source.
func (d *Download) markSpanUnrequested(span content.Span) {
	for i := span.First; i < span.End(); i++ {
		d.asked.Clear(i)
	}
	for _, o := range d.pending {
		for i := max(o.span.First, span.First); !o.lapsed && i < min(o.span.End(), span.End()); i++ {
			d.asked.Set(i)
		}
	}
}

type Request struct {
	Source Source
	Span   content.Span
}

// TakeObsolete returns the requests that are no longer needed, each one once. The caller must cancel them and
// call Settled. These are requests
//   - for groups that have all arrived from other sources,
//   - for groups that are no longer wanted, if OnDemand is set.
func (d *Download) TakeObsolete() (requests []Request) {
	for _, o := range d.pending {
		isMissing := bitfield.Next(o.span.First, o.span.End(), nil, d.have) < o.span.End()
		isWanted := !d.config.OnDemand || d.overlapsWantedSpan(o.span)
		if o.returned || (isMissing && isWanted) {
			continue
		}
		o.returned = true
		requests = append(requests, Request{o.source, o.span})
	}
	return requests
}

// rateMemory is the time over which a rate is averaged. It is short enough to follow changes of the network
// path, and much longer than the gaps between reads.
const rateMemory = 2 * time.Second

// rate measures how fast a source delivers while it has pending requests. The numbers of chunk groups and
// seconds decay exponentially with rateMemory, so that recent deliveries count most.
type rate struct {
	groups, seconds float64
}

func (r *rate) addSample(groups float64, took time.Duration) {
	fade := math.Exp(-took.Seconds() / rateMemory.Seconds())
	r.groups = r.groups*fade + groups
	r.seconds = r.seconds*fade + took.Seconds()
}

func (r *rate) perSecond() float64 {
	if r.groups == 0 {
		return 0
	}
	return r.groups / max(r.seconds, 1e-6)
}
