package swarm

import (
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

const (
	// ReviewEvery is how often Advise must be called while a download is waiting.
	ReviewEvery = 80 * time.Millisecond

	// A download waits for another device patienceFactor times as long as the source would need for the group. Before the
	// source's first answer it waits for patienceFirst.
	patienceFactor = 3
	patienceFirst  = 2 * time.Second
	// holdBackMax is how long an idle source can hold a group back because it is on its way to another device.
	holdBackMax = 5 * time.Second
	// A request has failed after twice that patience, and at the earliest after overdueMin.
	overdueMin = 2 * time.Second

	// failuresMax is after how many failed holders a group is left to the source.
	failuresMax = 2
	// ranks is the number of degrees of rarity. Groups with more copies count as equally common.
	ranks = 9
)

// Advise fills the links of the download, and returns the messages for it. Call it also after another download has joined.
func (m *Member) Advise(now time.Duration) (advice []wire.SwarmMessage) {
	m.byAge = slices.DeleteFunc(m.byAge, func(w *want) bool { return w.group == nil })
	m.renewHolders(now)
	m.failOverdueRequests(now)

	r := m.beginRound(now)
	waiting := r.listRarestFirst()
	r.askHolders(waiting)
	r.askSource(waiting)
	r.takeOverSlowRequests()

	advice, m.advice = m.advice, nil
	return advice
}

// patience returns how long w may wait for another device while the source has nothing else to send.
func (m *Member) patience(w *want) time.Duration {
	if m.source.rate == 0 {
		return patienceFirst
	}
	seconds := patienceFactor * float64(w.bytes) / m.source.rate
	return m.source.queueTime() + time.Duration(seconds*float64(time.Second))
}

func (m *Member) isOverdue(w *want, waited time.Duration) bool {
	return waited > overdueMin && waited > 2*m.patience(w)
}

func (m *Member) isAskedOfHolder(w *want) bool { return w.request != nil && w.request.link != m.source }

// failOverdueRequests blames no holder while the source is as late, because the download's own line may be slow.
func (m *Member) failOverdueRequests(now time.Duration) {
	var sourceWait time.Duration
	for _, w := range m.byAge {
		if w.request != nil && w.request.link == m.source {
			sourceWait = max(sourceWait, now-w.request.askedAt)
		}
	}
	for _, w := range m.byAge {
		if !m.isAskedOfHolder(w) {
			continue
		}
		waited := now - w.request.askedAt
		isLate := waited > patienceFactor*sourceWait && m.isOverdue(w, waited)
		if isLate || w.request.link.isUnreachable {
			m.failRequest(w, now)
		}
	}
}

// round is one call of Advise. It has the devices as this download sees them.
type round struct {
	*Member
	now time.Duration

	failing holderSet // their copies do not count
	usable  holderSet
	near    holderSet // usable, and on the download's local network
	free    holderSet // usable, and with room in their links

	holdersLoad int64 // bytes that are requested from holders
}

func (m *Member) beginRound(now time.Duration) *round {
	r := &round{Member: m, now: now}
	for _, l := range m.holders {
		r.holdersLoad += l.load
		if l.isUnreachable || now < l.pausedUntil {
			r.failing.add(l.holder())
			continue
		}
		if m.swarm.help.state == paused {
			continue
		}
		if l.requestsMax > 0 {
			r.usable.add(l.holder())
		}
		if l.isNear {
			r.near.add(l.holder())
		}
		if l.hasRoom() {
			r.free.add(l.holder())
		}
	}
	return r
}

// listRarestFirst returns the waiting wants for which a link has room. Of equally rare ones, the oldest comes first. The
// next call overwrites the result.
func (r *round) listRarestFirst() []*want {
	byRank := &r.swarm.sorting
	for rank := range byRank {
		byRank[rank] = byRank[rank][:0]
	}
	for _, w := range r.byAge {
		hasLink := r.source.hasRoom() || w.group.held.overlaps(&r.free)
		if w.request == nil && hasLink {
			rank := r.rankByCopies(w)
			byRank[rank] = append(byRank[rank], w)
		}
	}
	for _, wants := range byRank[1:] {
		byRank[0] = append(byRank[0], wants...)
	}
	return byRank[0]
}

// rankByCopies returns 0 for a first copy. Next comes a group whose only copies are overdue, and then the number of copies decides.
func (r *round) rankByCopies(w *want) int {
	held := w.group.held.countWithout(&r.failing)
	arriving := w.group.arriving.countWithout(&r.failing)
	switch {
	case held+arriving == 0 || w.failures >= failuresMax:
		return 0
	case held == 0 && r.isOverdue(w, r.now-w.group.askedAt):
		return 1
	}
	return min(1+held+arriving, ranks-1)
}

// isSoonAt reports whether the group of w is on its way to one of these devices, and worth waiting for.
func (r *round) isSoonAt(w *want, devices *holderSet) bool {
	return w.failures < failuresMax && w.group.arriving.overlaps(devices) && r.now-w.group.askedAt < r.patience(w)
}

func (r *round) askHolders(waiting []*want) {
	for _, w := range waiting {
		if !r.swarm.help.allowsRequest(r.holdersLoad) {
			return
		}
		l := r.chooseHolder(w)
		if l == nil {
			continue
		}
		r.beginRequest(w, l, r.now)
		r.holdersLoad += int64(w.bytes)
		if !l.hasRoom() {
			r.free.remove(l.holder())
		}
	}
}

// chooseHolder returns the emptiest link with the group, or nil. Holders send a group into a local network only once.
func (r *round) chooseHolder(w *want) (best *link) {
	held := &w.group.held
	if w.failures >= failuresMax || !held.overlaps(&r.free) {
		return nil
	}
	isNearby := held.overlaps(&r.near) || r.isSoonAt(w, &r.near)
	for _, l := range r.holders {
		switch {
		case !held.has(l.holder()) || !r.free.has(l.holder()):
		case isNearby && !l.isNear:
		case best == nil || l.isEmptierThan(best):
			best = l
		}
	}
	return best
}

// askSource leaves out the groups that it is just sending to a holder, because a second copy would only delay the first.
func (r *round) askSource(waiting []*want) {
	for _, w := range waiting {
		if !r.source.hasRoom() {
			return
		}
		if w.request != nil {
			continue
		}
		isUnderWay := !w.group.held.overlaps(&r.usable) && r.isSoonAt(w, &r.usable)
		if isUnderWay && w.heldBackUntil == 0 {
			w.heldBackUntil = r.now + holdBackMax
		}
		if !isUnderWay || r.now > w.heldBackUntil {
			r.beginRequest(w, r.source, r.now)
		}
	}
}

// takeOverSlowRequests uses the room that is left at the source, so that a slow holder does not delay the end.
func (r *round) takeOverSlowRequests() {
	for _, w := range slices.Backward(r.byAge) {
		if !r.source.hasRoom() {
			return
		}
		if r.isAskedOfHolder(w) && r.now-w.request.askedAt > r.patience(w) {
			r.failRequest(w, r.now)
			r.beginRequest(w, r.source, r.now)
		}
	}
}
