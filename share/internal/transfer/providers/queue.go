package providers

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// laneWidth is how many providers of one lane are asked at a time. Both lanes together, with four addresses for each provider,
	// stay within the node's limit for connections in their handshake.
	laneWidth = 32
	// turnMin is how long an attempt without a result keeps its place. A relay refuses a dial to a departed peer at once, and
	// each such failure causes a lookup. So a lane makes at most 64 of them in a second.
	turnMin = 500 * time.Millisecond
	// startMax is the time after the first provider was named in which attempts begin, unless the lookup takes longer.
	startMax = 10 * time.Second
	// waitingMax is how many providers wait in one lane, which is more than get a turn within startMax. Further ones are only counted.
	waitingMax = 1024
)

// queue has the providers of one search. Its methods are safe for concurrent use.
type queue struct {
	changed chans.Bell

	mu        sync.Mutex // guards the fields below
	connected lane
	others    lane
	started   map[peer.ID]bool // whether an address was known then
	overflow  int              // number of providers that found the lane of the others full
	firstAt   time.Time        // when the first attempt began
	isFed     bool             // the lookup has ended
}

type lane struct {
	waiting []entry
	running int         // number of attempts
	freeAt  []time.Time // for each place that a failed attempt still keeps
	useful  int
}

type entry struct {
	peer.AddrInfo
	rank int // its position among the connected providers of an answer
}

// askInLanes calls ask for the providers that feed adds to the queue.
func askInLanes(ctx context.Context, ask func(peer.AddrInfo) bool, feed func(*queue)) Result {
	q := &queue{started: map[peer.ID]bool{}}
	var tasks sync.WaitGroup
	tasks.Go(func() {
		feed(q)
		q.endFeeding()
	})

	for ctx.Err() == nil {
		changed := q.changed.Next()
		if p, l := q.takeNext(); l != nil {
			tasks.Go(func() {
				began := time.Now()
				q.endAttempt(l, began, ask(p))
			})
			continue
		}
		if q.isExhausted() {
			break
		}

		select {
		case <-changed:
		case <-time.After(turnMin / 5): // a place may be free again
		case <-ctx.Done():
		}
	}

	tasks.Wait()
	return Result{
		Asked:   len(q.started),
		Useful:  q.connected.useful + q.others.useful,
		Unasked: len(q.connected.waiting) + len(q.others.waiting) + q.overflow,
	}
}

// addConnected adds the providers that one server is connected to. The servers take turns, so that one with a long list of
// false providers does not hide the list of another.
func (q *queue) addConnected(list []peer.AddrInfo) {
	q.mu.Lock()
	defer q.mu.Unlock()
	defer q.changed.Ring()

	l := &q.connected
	for rank, p := range list[:min(len(list), waitingMax)] {
		if !q.isNews(p) {
			continue
		}
		q.others.remove(p.ID)
		if i := l.find(p.ID); i >= 0 {
			l.waiting[i].rank = min(l.waiting[i].rank, rank)
			l.waiting[i].keepAddrs(p)
		} else {
			l.waiting = append(l.waiting, entry{p, rank})
		}
	}

	slices.SortStableFunc(l.waiting, func(a, b entry) int { return a.rank - b.rank })
	l.waiting = l.waiting[:min(len(l.waiting), waitingMax)]
}

func (q *queue) addOther(p peer.AddrInfo) {
	q.mu.Lock()
	defer q.mu.Unlock()
	defer q.changed.Ring()

	if !q.isNews(p) {
		return
	}
	for _, l := range []*lane{&q.connected, &q.others} {
		if i := l.find(p.ID); i >= 0 {
			l.waiting[i].keepAddrs(p)
			return
		}
	}

	if len(q.others.waiting) == waitingMax {
		q.overflow++
		return
	}
	q.others.waiting = append(q.others.waiting, entry{AddrInfo: p})
}

// isNews reports whether p was not asked yet, or only without an address. The caller holds q.mu.
func (q *queue) isNews(p peer.AddrInfo) bool {
	wasLocated, wasStarted := q.started[p.ID]
	return !wasStarted || (!wasLocated && len(p.Addrs) > 0)
}

func (q *queue) endFeeding() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.isFed = true
	q.changed.Ring()
}

// takeNext returns a provider that may be asked now, and its lane. The lane is nil if there is none.
func (q *queue) takeNext() (peer.AddrInfo, *lane) {
	q.mu.Lock()
	defer q.mu.Unlock()

	for _, l := range []*lane{&q.connected, &q.others} {
		if !q.hasWork(l) || !l.hasPlace() || l.running >= q.countWanted(l) {
			continue
		}

		p := l.waiting[0].AddrInfo
		l.waiting = slices.Delete(l.waiting, 0, 1)
		l.running++
		q.started[p.ID] = len(p.Addrs) > 0
		if q.firstAt.IsZero() {
			q.firstAt = time.Now()
		}
		return p, l
	}
	return peer.AddrInfo{}, nil
}

// hasWork reports whether a provider in l may still get a turn. The caller holds q.mu.
func (q *queue) hasWork(l *lane) bool {
	isTimeOver := q.isFed && !q.firstAt.IsZero() && time.Since(q.firstAt) >= startMax
	return len(l.waiting) > 0 && q.countWanted(l) > 0 && !isTimeOver
}

// countWanted returns how many more useful providers l may find. The others can't use up the limit of the connected ones.
// The caller holds q.mu.
func (q *queue) countWanted(l *lane) int {
	if l == &q.connected {
		return report.AskedMax - l.useful
	}
	return report.AskedMax - l.useful - q.connected.useful
}

// isExhausted reports whether no further attempt will begin.
func (q *queue) isExhausted() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.isFed && !q.hasWork(&q.connected) && !q.hasWork(&q.others)
}

func (q *queue) endAttempt(l *lane, began time.Time, wasUseful bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	defer q.changed.Ring()

	l.running--
	if wasUseful {
		l.useful++
	} else {
		l.freeAt = append(l.freeAt, began.Add(turnMin))
	}
}

func (l *lane) hasPlace() bool {
	l.freeAt = slices.DeleteFunc(l.freeAt, func(at time.Time) bool { return time.Until(at) <= 0 })
	return l.running+len(l.freeAt) < laneWidth
}

func (l *lane) find(id peer.ID) int {
	return slices.IndexFunc(l.waiting, func(e entry) bool { return e.ID == id })
}

func (l *lane) remove(id peer.ID) {
	if i := l.find(id); i >= 0 {
		l.waiting = slices.Delete(l.waiting, i, i+1)
	}
}

// keepAddrs takes the addresses of p if e has none.
func (e *entry) keepAddrs(p peer.AddrInfo) {
	if len(e.Addrs) == 0 {
		e.Addrs = p.Addrs
	}
}
