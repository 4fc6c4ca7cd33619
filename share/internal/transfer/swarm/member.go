package swarm

import (
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

// allWantsMax is how many wants a source remembers, which is enough for 200 downloads of small files. It sends the groups
// of further ones itself.
const allWantsMax = 220_000

// Member is one download in a swarm.
type Member struct {
	dispatcher *Dispatcher
	swarm      *swarm
	device     *device

	source  *link
	holders []*link
	changes int // swarm.changes when the holders were chosen

	wants  map[wire.GroupKey]*want
	byAge  []*want // the oldest first; may include ended ones
	advice []wire.SwarmMessage

	unconfirmed int64 // bytes that the source has sent, and for which no report has counted yet
}

type want struct {
	group    *group   // nil: the want has ended
	request  *request // nil: it waits for a link
	bytes    int32
	failures uint8 // of holders

	heldBackUntil time.Duration // see holdBackMax; 0: it was not held back yet
}

type request struct {
	link            *link
	askedAt         time.Duration
	deliveredBefore int64 // link.delivered at that time
}

// IsWaiting reports whether the download wants any chunk group.
func (m *Member) IsWaiting() bool { return len(m.wants) > 0 }

// Record notes a message of the download. Call Advise after each batch of messages.
func (m *Member) Record(msg wire.SwarmMessage, now time.Duration) {
	switch msg.Kind {
	case wire.SwarmFar, wire.SwarmNear:
		m.recordReach(msg)
	case wire.SwarmWant:
		m.addWant(msg.Key, int32(msg.Count))
	case wire.SwarmHave:
		m.recordHeld(msg.Key)
	case wire.SwarmGot, wire.SwarmFailed, wire.SwarmUnwant:
		if w := m.wants[msg.Key]; w != nil {
			m.recordOutcome(w, msg, now)
		}
	}
}

// RecordSent notes further bytes that the source has sent to the download's peer. Only those count for the source's rate, so that a
// false report can't pause the holders.
func (m *Member) RecordSent(bytes int64) { m.unconfirmed += bytes }

func (m *Member) recordDelivery(w *want, now time.Duration) {
	d := delivery{bytes: int64(w.bytes), askedAt: w.request.askedAt, isFromHolder: m.isAskedOfHolder(w)}
	w.request.link.recordDelivery(w.request, d.bytes, now)

	if !d.isFromHolder {
		d.bytes = min(d.bytes, m.unconfirmed)
		m.unconfirmed -= d.bytes
	}
	m.swarm.help.recordDelivery(d, len(m.swarm.members), now)
}

func (m *Member) findLink(h wire.Holder) *link {
	if h == wire.TheSource {
		return m.source
	}
	for _, l := range m.holders {
		if l.holder() == h {
			return l
		}
	}
	return nil
}

func (m *Member) recordReach(msg wire.SwarmMessage) {
	if l := m.findLink(msg.Holder); l != nil {
		l.requestsMax = int(msg.Count)
		l.isUnreachable = msg.Count == 0
		l.isNear = msg.Kind == wire.SwarmNear
	}
}

func (m *Member) addWant(key wire.GroupKey, bytes int32) {
	if m.wants[key] != nil {
		return
	}
	d := m.dispatcher
	g := d.ledger.findOrAdd(groupID{m.swarm, key})
	if g == nil || len(m.wants) == wire.WantsMax || d.wants == allWantsMax {
		m.tell(wire.SwarmMessage{Kind: wire.SwarmAsk, Holder: wire.TheSource, Key: key})
		return
	}
	g.held.remove(m.device.number)
	g.wants++
	d.wants++
	w := &want{group: g, bytes: max(bytes, 1)}
	m.wants[key] = w
	m.byAge = append(m.byAge, w)
}

func (m *Member) recordHeld(key wire.GroupKey) {
	if w := m.wants[key]; w != nil { // another source has sent it
		m.endRequest(w)
		m.removeWant(w)
		m.tell(wire.SwarmMessage{Kind: wire.SwarmSkip, Key: key})
	}
	if g := m.dispatcher.ledger.findOrAdd(groupID{m.swarm, key}); g != nil {
		g.held.add(m.device.number)
		g.arriving.remove(m.device.number)
	}
}

func (m *Member) recordOutcome(w *want, msg wire.SwarmMessage, now time.Duration) {
	isCurrent := w.request != nil && w.request.link.holder() == msg.Holder // and not about a request that was replaced
	switch msg.Kind {
	case wire.SwarmFailed:
		if isCurrent {
			m.failRequest(w, now)
		}
	case wire.SwarmUnwant:
		m.endRequest(w)
		m.removeWant(w)
	case wire.SwarmGot:
		if isCurrent {
			m.recordDelivery(w, now)
		}
		m.endRequest(w)
		w.group.arriving.add(m.device.number) // until it is on the disk
		m.removeWant(w)
	}
}

func (m *Member) tell(msg wire.SwarmMessage) { m.advice = append(m.advice, msg) }

func (m *Member) beginRequest(w *want, l *link, now time.Duration) {
	w.request = &request{link: l, askedAt: now, deliveredBefore: l.delivered}
	l.requests++
	l.load += int64(w.bytes)
	w.group.arriving.add(m.device.number)
	w.group.askedAt = now
	m.swarm.help.recordRequest(now)
	m.tell(wire.SwarmMessage{Kind: wire.SwarmAsk, Holder: l.holder(), Key: w.group.key})
}

func (m *Member) endRequest(w *want) {
	if w.request == nil {
		return
	}
	w.request.link.requests--
	w.request.link.load -= int64(w.bytes)
	w.request = nil
	w.group.arriving.remove(m.device.number)
}

func (m *Member) failRequest(w *want, now time.Duration) {
	w.request.link.recordFailure(w.request, now)
	w.failures++
	m.endRequest(w)
}

func (m *Member) removeWant(w *want) {
	delete(m.wants, w.group.key)
	m.dispatcher.wants--
	w.group.wants--
	w.group = nil
}

// renewHolders introduces the devices that have come, and parts from those that they replace.
func (m *Member) renewHolders(now time.Duration) {
	if m.changes == m.swarm.changes {
		return
	}
	m.changes = m.swarm.changes
	chosen := m.chooseHolders(now)
	var kept []*link
	for _, l := range m.holders {
		if slices.Contains(chosen, l.device) {
			kept = append(kept, l)
			continue
		}
		l.isUnreachable = true
		m.tell(wire.SwarmMessage{Kind: wire.SwarmPart, Holder: l.holder()})
	}
	m.holders = kept
	for _, dev := range chosen {
		if m.findLink(dev.number) == nil {
			m.holders = append(m.holders, newLink(dev))
			m.tell(wire.SwarmMessage{Kind: wire.SwarmMeet, Holder: dev.number, Peer: dev.id})
		}
	}
}
