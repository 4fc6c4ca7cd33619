package neighbors

import (
	"context"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/limit"
)

// Neighbor has the same fields as node.Neighbor, which documents them.
type Neighbor struct {
	ID          peer.ID
	Alias       string
	Addrs       []ma.Multiaddr
	Links       []string
	Rev         int64
	First, Seen time.Time
	Clock       time.Duration
}

const (
	// neighborsMax is the maximum number of neighbors. It is enough for a school.
	neighborsMax = 512
	// neighborsPerHost is how many neighbors can have the same IPv4 address, and neighborsPerNetwork how many
	// can be in the same IPv6 network; see sourceAddrPrefix. Usually each device has its own address, but a machine
	// with containers may run many peers at one address.
	neighborsPerHost    = 64
	neighborsPerNetwork = 256
	// neighborAge is how long a neighbor may be silent before it is removed. This is long enough for two
	// missed announcements.
	neighborAge      = 3*hereEvery + hereEvery/3
	neighborAddrsMax = 16
)

// Neighbors returns the peers on the local networks, ordered by ID. A visitor, which only asks questions,
// knows only the peers that have answered it.
func (l *Network) Neighbors() []Neighbor {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.table.snapshotAll()
}

// withNeighbor locks the table. If p is a neighbor, it calls do() with the state of p.
func (l *Network) withNeighbor(p peer.ID, do func(*neighbor)) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if k := l.table.byID[p]; k != nil {
		do(k)
	}
}

func (l *Network) Has(p peer.ID) (has bool) {
	l.withNeighbor(p, func(*neighbor) { has = true })
	return has
}

// Addrs returns the addresses of a neighbor. They are not stored in the host's peerstore, which has no size
// limit. There, an attacker could accumulate addresses of made-up identities.
func (l *Network) Addrs(p peer.ID) (addrs []ma.Multiaddr) {
	l.withNeighbor(p, func(k *neighbor) { addrs = k.snapshot().Addrs })
	return addrs
}

// NearAddrs returns the addresses of a neighbor. It returns none if the neighbor has been silent since the
// last call of NoteUnreachable for it.
func (l *Network) NearAddrs(p peer.ID) (addrs []ma.Multiaddr) {
	l.withNeighbor(p, func(k *neighbor) {
		if k.Seen.After(k.unreachable) {
			addrs = k.snapshot().Addrs
		}
	})
	return addrs
}

// NoteUnreachable records that p could not be reached at its addresses on the local network.
func (l *Network) NoteUnreachable(p peer.ID) {
	l.withNeighbor(p, func(k *neighbor) { k.unreachable = time.Now() })
}

// NextChange returns a channel that is closed at the next change of the neighbors. It is nil without a local
// network.
func (l *Network) NextChange() <-chan struct{} {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.change.Next()
}

// Watch yields Neighbors now and after each change; see node.Node.WatchNeighbors.
func (l *Network) Watch(ctx context.Context) iter.Seq[[]Neighbor] {
	return func(yield func([]Neighbor) bool) {
		for l != nil {
			l.mu.Lock()
			all := l.table.snapshotAll()
			change := l.change.Next()
			l.mu.Unlock()
			if !yield(all) || chans.Await(ctx, change) != nil {
				return
			}
		}
	}
}

// Greet sends a hello to the local networks; see node.Node.Greet.
func (l *Network) Greet() {
	if l != nil {
		l.scheduleAnnouncement(presenceHello)
	}
}

// table contains the neighbors. It does no I/O. The caller locks it.
type table struct {
	byID map[peer.ID]*neighbor
	// These maps count the neighbors at each IP address, and for each source as defined by sourceAddrPrefix. They
	// have no zero entries.
	byIP     limit.Counter[netip.Addr]
	bySource limit.Counter[netip.Prefix]
	// gone has the neighbors that have left. Each one is kept until its last datagrams are too old to be
	// accepted. Otherwise an attacker could repeat these datagrams, and the neighbors would seem to be back.
	gone map[peer.ID]departedNeighbor
}

type departedNeighbor struct {
	boot   int64
	window replayWindow
	at     time.Time
}

type neighbor struct {
	Neighbor
	boot        int64
	window      replayWindow
	from        netip.AddrPort       // the source address of the neighbor's last datagram
	addrs       map[string]timedAddr // by multiaddr
	links       map[string]time.Time // when the neighbor was last heard on each interface
	useful      time.Time            // when the neighbor last provided a requested key
	group       time.Time            // when the neighbor's last multicast arrived
	unreachable time.Time            // when a dial of the neighbor last failed; see NoteUnreachable
}

type timedAddr struct {
	addr ma.Multiaddr
	seen time.Time
}

type message struct {
	sender peer.ID
	presence
	from  netip.AddrPort
	link  string
	group bool           // the datagram came by multicast
	addrs []ma.Multiaddr // the addresses in presence.Addrs that belong to the link
	// proven is true if the datagram echoes a valid nonce that this peer sent only to the datagram's sender.
	// answers is true if it echoes a valid nonce that this peer sent to all peers.
	proven, answers bool
}

type effect int

const (
	effectNone       effect = iota // the datagram is outdated or was received before
	effectUnverified               // the sender must first echo a nonce; see presence
	effectSeen                     // the sender is a neighbor that has not changed
	effectChanged                  // the sender is a neighbor that has changed
	effectJoined                   // the sender is a new neighbor
	effectLeft                     // the sender was a neighbor and has left
)

func newTable() *table {
	return &table{byID: map[peer.ID]*neighbor{}, gone: map[peer.ID]departedNeighbor{}}
}

// applyMessage processes a datagram with a valid signature. It changes the table only for a new datagram of a
// verified sender.
func (t *table) applyMessage(h message, now time.Time) effect {
	k := t.byID[h.sender]
	known := k != nil && k.boot == h.Boot
	switch {
	case known && !k.window.acceptIfNew(h.N):
		return effectNone
	case !known && (h.Type == presenceBye || t.isReplay(h)):
		return effectNone
	case h.Type == presenceBye:
		t.remove(k, now)
		return effectLeft
	case !known && !h.proven:
		return effectUnverified
	case len(h.Addrs) == 0:
		return effectSeen // a sender without addresses only asks questions, and does not become a neighbor
	}
	change := effectSeen
	if !known {
		if k != nil {
			t.remove(k, now)
		}
		t.evictNeighborIfFull(h.from.Addr(), now)
		k = &neighbor{Neighbor: Neighbor{ID: h.sender, First: now}, boot: h.Boot,
			addrs: map[string]timedAddr{}, links: map[string]time.Time{}}
		k.window = replayWindow{h.N, ^uint64(0)} // accept no earlier datagrams, because they may be replayed
		t.byID[h.sender] = k
		t.countAddr(h.from.Addr())
		change = effectJoined
		k.from = h.from
	} else {
		t.updateSourceAddrIfSigned(k, h)
	}
	if k.applyMessage(h, now) && change == effectSeen {
		change = effectChanged
	}
	return change
}

func (k *neighbor) applyMessage(h message, now time.Time) (changed bool) {
	changed = k.Alias != h.Alias || k.Rev != h.Rev
	k.Alias = h.Alias
	k.Rev = h.Rev
	k.Seen = now
	if !h.Time.IsZero() {
		k.Clock = h.Time.Sub(now).Round(time.Second)
	}
	if h.group {
		k.group = now
	}
	for _, a := range h.addrs {
		_, had := k.addrs[a.String()]
		if !had && len(k.addrs) >= neighborAddrsMax {
			continue
		}
		k.addrs[a.String()] = timedAddr{a, now}
		changed = changed || !had
	}
	if _, had := k.links[h.link]; !had {
		changed = true
	}
	k.links[h.link] = now
	return k.removeSilentAddrs(now) || changed
}

// removeSilentAddrs removes addresses and links on which k has been silent for too long.
func (k *neighbor) removeSilentAddrs(now time.Time) (removedAny bool) {
	before := len(k.addrs) + len(k.links)
	maps.DeleteFunc(k.addrs, func(_ string, a timedAddr) bool { return now.Sub(a.seen) >= neighborAge })
	maps.DeleteFunc(k.links, func(_ string, seen time.Time) bool { return now.Sub(seen) >= neighborAge })
	return len(k.addrs)+len(k.links) < before
}

// addrsNeedingUnicast returns the addresses of neighbors from which no multicast has arrived for two
// announcement intervals.
func (t *table) addrsNeedingUnicast(now time.Time) []netip.AddrPort {
	var to []netip.AddrPort
	for _, k := range t.byID {
		if now.Sub(k.group) > 2*hereEvery && now.Sub(k.First) > hereEvery {
			to = append(to, k.from)
		}
	}
	return to
}

func (k *neighbor) snapshot() Neighbor {
	n := k.Neighbor
	n.Links = slices.Sorted(maps.Keys(k.links))
	for _, key := range slices.Sorted(maps.Keys(k.addrs)) {
		n.Addrs = append(n.Addrs, k.addrs[key].addr)
	}
	slices.SortStableFunc(n.Addrs, func(a, b ma.Multiaddr) int { return netaddr.DialClass(a) - netaddr.DialClass(b) })
	return n
}

// updateSourceAddrIfSigned updates the address of a neighbor from the source of a datagram, but only if the signed
// datagram contains the new address. Otherwise an attacker could forward the datagrams of a neighbor from its own
// address, and would then receive the neighbor's messages.
func (t *table) updateSourceAddrIfSigned(k *neighbor, h message) {
	if from := h.from.Addr(); from != k.from.Addr() {
		if !slices.ContainsFunc(h.Addrs, func(a ma.Multiaddr) bool { ip, ok := netaddr.IPOf(a); return ok && ip == from }) {
			return
		}
		t.uncountAddr(k.from.Addr())
		t.countAddr(from)
	}
	k.from = h.from
}

func (t *table) countAddr(a netip.Addr) {
	t.byIP.Add(a)
	t.bySource.Add(sourceAddrPrefix(a))
}

func (t *table) uncountAddr(a netip.Addr) {
	t.byIP.Leave(a)
	t.bySource.Leave(sourceAddrPrefix(a))
}

func (t *table) remove(k *neighbor, now time.Time) {
	delete(t.byID, k.ID)
	t.uncountAddr(k.from.Addr())
	if len(t.gone) >= neighborsMax {
		maps.DeleteFunc(t.gone, func(_ peer.ID, d departedNeighbor) bool { return now.Sub(d.at) > 2*nonceBucket })
	}
	if len(t.gone) < 2*neighborsMax {
		t.gone[k.ID] = departedNeighbor{k.boot, k.window, now}
	}
}

// isReplay reports whether a datagram may be a replay. That is the case if its sender was removed from the
// table, and the datagram is a repeated or outdated one from before the removal.
func (t *table) isReplay(h message) bool {
	d, ok := t.gone[h.sender]
	return ok && ((h.Boot < d.boot && h.proven) || (h.Boot == d.boot && !d.window.acceptIfNew(h.N)))
}

// evictNeighborIfFull removes a neighbor if there is no room for another one at ip. The neighbors are grouped by
// source, which is an IPv4 address or an IPv6 network. If the source of ip has reached its limit, that source
// loses a neighbor. If only the table is full, a source with the most neighbors loses one. So an attacker with
// hundreds of identities only replaces its own. The source loses the neighbor that has not provided a requested
// key for the longest time, and among equals the newest.
func (t *table) evictNeighborIfFull(ip netip.Addr, now time.Time) {
	source := sourceAddrPrefix(ip)
	sourceMax := neighborsPerHost
	if ip.Is6() {
		sourceMax = neighborsPerNetwork
	}
	full := t.bySource[source] >= sourceMax
	if !full && len(t.byID) < neighborsMax {
		return
	}
	most := slices.Max(slices.Collect(maps.Values(t.bySource)))
	var least *neighbor
	for _, k := range t.byID {
		s := sourceAddrPrefix(k.from.Addr())
		if (full && s != source) || (!full && t.bySource[s] < most) {
			continue
		}
		if least == nil || k.useful.Before(least.useful) || (k.useful.Equal(least.useful) && k.First.After(least.First)) {
			least = k
		}
	}
	t.remove(least, now)
}

// sourceAddrPrefix returns the range of addresses that counts as one source: a single IPv4 address, or the network of
// an IPv6 address, because a machine can use any number of addresses there.
func sourceAddrPrefix(a netip.Addr) netip.Prefix {
	if a.Is4() {
		return netip.PrefixFrom(a, 32)
	}
	p, _ := a.WithZone("").Prefix(64)
	return p
}

func (t *table) removeExpired(now time.Time) (gone []peer.ID) {
	for id, k := range t.byID {
		if now.Sub(k.Seen) >= neighborAge {
			t.remove(k, now)
			gone = append(gone, id)
		}
	}
	maps.DeleteFunc(t.gone, func(_ peer.ID, d departedNeighbor) bool { return now.Sub(d.at) > 2*nonceBucket })
	return gone
}

func (t *table) snapshotAll() (all []Neighbor) {
	for _, id := range slices.Sorted(maps.Keys(t.byID)) {
		all = append(all, t.byID[id].snapshot())
	}
	return all
}

// replayWindow detects repeated numbers among the last 64 of a growing sequence. The numbers may be out of order,
// because datagrams over IPv4 and IPv6 can overtake each other. Source: RFC 4303, section 3.4.3.
type replayWindow struct {
	top  int64  // the largest number seen; 0: none
	seen uint64 // bit i is set if top-i was seen
}

// acceptIfNew reports whether n is new, and remembers it. It returns false for numbers that are too old.
func (w *replayWindow) acceptIfNew(n int64) bool {
	switch ahead := n - w.top; {
	case ahead > 0:
		w.seen = w.seen<<ahead | 1 // a shift by 64 or more leaves 0
		w.top = n
		return true
	case ahead > -64:
		bit := uint64(1) << uint(-ahead)
		fresh := w.seen&bit == 0
		w.seen |= bit
		return fresh
	}
	return false
}
