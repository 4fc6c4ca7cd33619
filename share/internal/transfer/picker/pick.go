package picker

import (
	"cmp"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/bitfield"
)

const (
	// owedMax is how many chunk groups may be requested from one source at a time. These groups have 32 MiB,
	// which is enough for a path of 2 Gb/s with a round trip of 130 ms.
	owedMax = 128
	// firstPendingMax is how many chunk groups may be requested from a source before its first delivery.
	// Until then, the source is assumed to deliver guessedRate groups per second.
	firstPendingMax   = 8
	guessedPendingMax = 4 // replaces firstPendingMax for a source that will soon report which chunk groups it has
	guessedRate       = 4.0
	// The requests to a source are limited to the chunk groups that it delivers within pendingTime. This is
	// many round trips on any path. The groups are divided into at least spanParts requests.
	pendingTime = time.Second
	spanParts   = 4
	// GuidedParts is into how many requests the chunk groups for a guide are divided.
	GuidedParts = 16
	// A source with pending requests may be silent for silenceMin plus silenceGroups times its usual time
	// between two chunk groups, but at most for silenceMax. Before its first delivery the limit is
	// silenceMin, because the first answer should not take longer on any path.
	silenceMin    = 2 * time.Second
	silenceGroups = 4
	silenceMax    = 10 * time.Second
	// blocksMin is the minimum number of blocks into which the content is divided while there are partial sources.
	blocksMin = 64
	// lookMax is how many blocks are examined to find a rare chunk group.
	lookMax = 256
)

// estimatedSourceRate returns a source's measured or assumed rate in chunk groups per second.
func estimatedSourceRate(src *source) float64 { return cmp.Or(src.rate.perSecond(), guessedRate) }

// requestAllowance returns how many chunk groups may be requested from a source at a time.
func (d *Download) requestAllowance(src *source) int64 {
	if src.guided > 0 {
		return src.guided
	}
	if src.guessed {
		return guessedPendingMax
	}
	if src.rate.perSecond() == 0 {
		return firstPendingMax
	}
	n := src.rate.perSecond() * pendingTime.Seconds()
	return int64(min(max(1, n, float64(src.lanes)), owedMax))
}

// spanLength returns the number of chunk groups in the next request to a source. It is smaller for a slow
// source, and if few groups are missing, so that all sources get a part of them.
func (d *Download) spanLength(src *source) int64 {
	if src.guided > 0 {
		return max(d.config.SpanMax, src.guided/GuidedParts)
	}
	share := d.Missing() / int64(4*max(1, len(d.sources)))
	parts := max(spanParts, src.lanes)
	part := (d.requestAllowance(src) + parts - 1) / parts
	return max(1, min(d.config.SpanMax, share, part))
}

// stallTimeout returns how long a source with pending requests may be silent.
func stallTimeout(src *source) time.Duration {
	r := src.rate.perSecond()
	if r == 0 {
		return silenceMin
	}
	between := min(silenceMax.Seconds(), silenceGroups/r)
	return min(silenceMax, silenceMin+time.Duration(between*float64(time.Second)))
}

// markStalledSources finds sources that have stalled and makes their chunk groups available to other sources.
func (d *Download) markStalledSources(now time.Duration) {
	for _, s := range d.order {
		src := d.sources[s]
		if src.pending == 0 || src.stalled || now-src.since < stallTimeout(src) {
			continue
		}
		src.stalled = true
		for _, o := range d.pending {
			if o.source == s && !o.lapsed {
				o.lapsed = true
				d.markSpanUnrequested(o.span)
			}
		}
	}
}

// windowEnd returns the first chunk group beyond the window, that is, the end of the groups that may be requested
// now.
func (d *Download) windowEnd() int64 {
	d.firstMissing = d.have.NextClear(d.firstMissing)
	if d.config.Window == 0 {
		return d.have.Len()
	}
	return min(d.have.Len(), d.firstMissing+d.config.Window)
}

// pickSpan returns the next chunk groups to request from s, at most maxGroups of them. It leaves out groups
// that are already requested.
func (d *Download) pickSpan(s Source, src *source, maxGroups int64) (content.Span, bool) {
	if d.config.OnDemand {
		return d.pickWantedSpan(s, src, maxGroups)
	}
	end := d.windowEnd()
	if d.firstMissing == end {
		return content.Span{}, false
	}
	var first int64
	switch {
	case src.guided > 0:
		return d.pickFirstRun(s, src, d.firstMissing, end, maxGroups)
	case d.config.Window > 0:
		first = d.nextRequestable(src, d.firstMissing, end, s)
	case d.partial == 0:
		first = d.nextRequestable(src, d.cursor, end, s)
		if first == end {
			first = d.nextRequestable(src, d.firstMissing, end, s)
		}
	default:
		first = d.rarestGroup(s, src, end)
	}
	if first >= end {
		return content.Span{}, false
	}
	span := d.extendSpan(s, src, first, end, maxGroups)
	d.cursor = span.End()
	return span, true
}

// pickFirstRun returns the first consecutive groups in [from, end) that can be requested from s, at most maxGroups of them.
func (d *Download) pickFirstRun(s Source, src *source, from, end, maxGroups int64) (content.Span, bool) {
	span := content.Span{First: d.nextRequestable(src, from, end, s)}
	for span.Count < maxGroups && span.End() < end && d.nextRequestable(src, span.End(), end, s) == span.End() {
		span.Count++
	}
	return span, span.Count > 0
}

// nextRequestable returns the first group in [i, end) that can be requested from s, or end.
func (d *Download) nextRequestable(src *source, i, end int64, s Source) int64 {
	for {
		i = bitfield.Next(i, end, src.have, d.have, d.asked)
		if i >= end || !d.hasPending(s, i) {
			return i
		}
		i++
	}
}

// rarestGroup returns a chunk group that can be requested from s and that few other sources have. It first
// checks the group that follows the last request in the same block, and returns this group if none can be
// rarer. Otherwise it examines several blocks, starting at a random place, and returns the first of the
// rarest groups.
func (d *Download) rarestGroup(s Source, src *source, end int64) int64 {
	best := end
	least := 256
	perfect := 0
	if src.have != nil {
		perfect = 1 // partialCount includes src itself
	}
	consider := func(i int64) bool {
		copies := int(d.partialCount[i])
		if copies < least && !d.prefersPartialSource(src, i) {
			best = i
			least = copies
		}
		return least <= perfect
	}
	block := d.blockLength()
	if src.at >= 0 && src.at < end && src.at%block != 0 {
		if i := d.nextRequestable(src, src.at, min(end, src.at/block*block+block), s); i < min(end, src.at/block*block+block) && consider(i) {
			return best
		}
	}
	start := d.firstMissing + d.random.Int64N(end-d.firstMissing)
	looks := 0
	for _, part := range [][2]int64{{start, end}, {d.firstMissing, start}} {
		for i := part[0]; looks < lookMax || best == end; looks++ {
			i = d.nextRequestable(src, i, part[1], s)
			if i >= part[1] {
				break
			}
			if consider(i) {
				return best
			}
			i = (i/block + 1) * block
			if i >= part[1] {
				break
			}
		}
	}
	return best
}

// blockLength returns the length of the aligned blocks in which rare chunk groups are looked for. A block has
// the maximum length of a request, or less if the content is small.
func (d *Download) blockLength() int64 {
	if d.partial == 0 {
		return d.config.SpanMax
	}
	return max(1, min(d.config.SpanMax, d.have.Len()/blocksMin))
}

// prefersPartialSource reports whether to request chunk group i from another source than src. It returns true if
// src has all groups, and a source that has only some groups can accept the request now.
func (d *Download) prefersPartialSource(src *source, i int64) bool {
	if src.have != nil || d.partialCount[i] == 0 {
		return false
	}
	for _, s := range d.order {
		p := d.sources[s]
		if p.have != nil && p.have.Has(i) && !p.stalled && p.pending < d.requestAllowance(p) && !d.hasPending(s, i) {
			return true
		}
	}
	return false
}

// extendSpan returns a range of chunk groups in one block that are as rare as the given group. maxGroups is the
// maximum number of groups.
func (d *Download) extendSpan(s Source, src *source, first, end, maxGroups int64) content.Span {
	same := func(i int64) bool {
		return d.partialCount[i] == d.partialCount[first] && d.nextRequestable(src, i, i+1, s) == i
	}
	block := first / d.blockLength() * d.blockLength()
	limit := min(end, block+d.blockLength())
	from := first
	for from > max(block, d.firstMissing) && same(from-1) {
		from--
	}
	span := content.Span{First: from}
	for i := from; i < limit && span.Count < maxGroups && same(i); i++ {
		span.Count++
	}
	return span
}

// hasPending reports whether a chunk group is requested from a source, even if the source has stalled.
func (d *Download) hasPending(s Source, group int64) bool {
	for _, o := range d.pending {
		if o.source == s && o.span.First <= group && group < o.span.End() {
			return true
		}
	}
	return false
}

// gainMin is the minimum time that a duplicate request must save to be worth its cost.
const gainMin = 50 * time.Millisecond

// pickDuplicateRequest returns a range of chunk groups that was already requested from slower sources and that s can
// deliver much sooner. This prevents a slow source from delaying the end of the download.
func (d *Download) pickDuplicateRequest(s Source, src *source, maxGroups int64, now time.Duration) (content.Span, bool) {
	var best content.Span
	latest := 0.0
	end := d.windowEnd()
	for _, o := range d.pending {
		if o.source == s || (d.config.OnDemand && !d.overlapsWantedSpan(o.span)) {
			continue
		}
		due := d.secondsUntilDone(o, now)
		if due <= latest {
			continue
		}
		if span, ok := d.findTailToDuplicate(s, src, o.span, min(maxGroups, d.groupsWorthRequestingAgain(src, due)), end); ok {
			best = span
			latest = due
		}
	}
	return best, latest > 0
}

func (d *Download) secondsUntilDone(o *pendingRequest, now time.Duration) float64 {
	src := d.sources[o.source]
	if src == nil || src.stalled {
		return silenceMax.Seconds()
	}
	left := 0.0
	for _, p := range d.pending {
		if p.source == o.source {
			left += float64(p.span.Count - d.countReceivedIn(p.span))
		}
		if p == o {
			break
		}
	}
	r := estimatedSourceRate(src)
	if silent := (now - src.since).Seconds(); silent*r > 1 {
		r = 1 / silent // the source has slowed down, but the measured rate does not show this yet
	}
	return left / r
}

func (d *Download) countReceivedIn(span content.Span) (n int64) {
	for i := span.First; i < span.End(); i++ {
		if d.have.Has(i) {
			n++
		}
	}
	return n
}

// groupsWorthRequestingAgain returns how many chunk groups to request from src although they were already requested
// from a slower source. The slower source still needs secondsLeft. The result is what src can deliver in half
// of this time, after its pending requests. It is 0 if the second request would save less than gainMin.
func (d *Download) groupsWorthRequestingAgain(src *source, secondsLeft float64) int64 {
	if secondsLeft/2 < gainMin.Seconds() {
		return 0
	}
	return int64(secondsLeft/2*estimatedSourceRate(src)) - src.pending
}

// findTailToDuplicate finds missing chunk groups in span that may be requested from s, although another source was
// asked for them first. It returns the last run of such groups before the group with the index end, but at most n
// groups.
func (d *Download) findTailToDuplicate(s Source, src *source, span content.Span, n, end int64) (content.Span, bool) {
	var run content.Span
	for i := min(span.End(), end) - 1; i >= span.First && run.Count < n; i-- {
		ok := !d.have.Has(i) && (src.have == nil || src.have.Has(i)) && d.mayAddRequestForGroup(s, i)
		if !ok && run.Count > 0 {
			break
		}
		if ok {
			run = content.Span{First: i, Count: run.Count + 1}
		}
	}
	return run, run.Count > 0
}

// mayAddRequestForGroup reports whether a chunk group that is already requested from other sources may also be
// requested from s. It returns false if s is one of these sources, or if at least two of these sources have
// not stalled.
func (d *Download) mayAddRequestForGroup(s Source, group int64) bool {
	alive := 0
	for _, o := range d.pending {
		if o.span.First > group || group >= o.span.End() {
			continue
		}
		if o.source == s {
			return false
		}
		if !o.lapsed {
			alive++
		}
	}
	return alive < 2
}

// spansPerFocus is the minimum number of requests for one wanted range of chunk groups, so that several
// sources deliver it and the first groups arrive soon.
const spansPerFocus = 4

// Focus sets the wanted chunk groups of an OnDemand download, in order of priority. They replace the groups
// of the last call. Pending requests for groups that are no longer wanted are then returned by TakeObsolete().
// Focus keeps the slice. Spans may overlap and may extend beyond the content.
func (d *Download) Focus(spans []content.Span) { d.focus = spans }

// MarkLost records that this peer no longer has a chunk group.
func (d *Download) MarkLost(group int64) {
	d.have.Clear(group)
	d.firstMissing = min(d.firstMissing, group)
}

// pickWantedSpan returns the first range of wanted chunk groups that s has and that are not requested from any
// source. maxGroups is the maximum number of groups.
func (d *Download) pickWantedSpan(s Source, src *source, maxGroups int64) (content.Span, bool) {
	for _, f := range d.focus {
		end := min(f.End(), d.have.Len())
		groups := min(maxGroups, max(1, f.Count/spansPerFocus))
		if span, ok := d.pickFirstRun(s, src, max(0, f.First), end, groups); ok {
			return span, true
		}
	}
	return content.Span{}, false
}

func (d *Download) overlapsWantedSpan(span content.Span) bool {
	return slices.ContainsFunc(d.focus, func(f content.Span) bool {
		return f.First < span.End() && span.First < f.End()
	})
}

// isUsefulForFocus reports whether src has a wanted chunk group that this peer still lacks. It also returns true
// if no wanted chunk group is missing, so that no other sources are searched.
func (d *Download) isUsefulForFocus(src *source) bool {
	missing := false
	for _, f := range d.focus {
		from := max(0, f.First)
		end := min(f.End(), d.have.Len())
		if bitfield.Next(from, end, src.have, d.have) < end {
			return true
		}
		missing = missing || bitfield.Next(from, end, nil, d.have) < end
	}
	return !missing
}
