package fetch

import (
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/limit"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// distrustedMax is the maximum number of remembered peers, and of remembered pairs of a peer and a
	// content ID. A higher limit would not help, because an attacker can create any number of identities.
	distrustedMax = 10_000
	// peerPenalty is how long a peer that violated the protocol is not used.
	peerPenalty = time.Hour
	// contentPenalty is how long a peer that has sent invalid data is not asked for the same content. The
	// peer may be honest, because its file may have changed or its disk may be failing.
	contentPenalty = 10 * time.Minute
)

// DistrustList lists the peers that recently sent invalid data to any download.
type DistrustList struct {
	mu        sync.Mutex
	byPeer    map[peer.ID]fault     // guarded by mu: peers that are not used at all
	byContent map[peerContent]fault // guarded by mu: content that a peer is not asked for
	lies      int64                 // guarded by mu: number of recorded faults
}

type peerContent struct {
	peer peer.ID
	id   content.ID
}

type fault struct {
	bad   *report.CorruptError
	until time.Time
}

func newDistrustList() DistrustList {
	return DistrustList{byPeer: map[peer.ID]fault{}, byContent: map[peerContent]fault{}}
}

func (l *DistrustList) addFault(bad *report.CorruptError) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lies++
	switch now := time.Now(); {
	case bad.Peer == "":
	case bad.Stale:
		putFault(l.byContent, peerContent{bad.Peer, bad.ID}, fault{bad, now.Add(contentPenalty)})
	default:
		putFault(l.byPeer, bad.Peer, fault{bad, now.Add(peerPenalty)})
	}
}

// putFault adds a fault. If the map is full, the new fault replaces an expired or an arbitrary one.
func putFault[K comparable](m map[K]fault, k K, f fault) {
	if len(m) >= distrustedMax {
		dropExpiredFaults(m)
	}
	limit.MakeRoom(m, distrustedMax)
	m[k] = f
}

func dropExpiredFaults[K comparable](m map[K]fault) {
	now := time.Now()
	maps.DeleteFunc(m, func(_ K, f fault) bool { return !f.until.After(now) })
}

// Fault returns the reason why p is not asked for id, or nil if it may be asked. With a zero id it only
// considers faults that affect all content.
func (l *DistrustList) Fault(p peer.ID, id content.ID) *report.CorruptError {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	for _, f := range []fault{l.byPeer[p], l.byContent[peerContent{p, id}]} {
		if f.until.After(now) {
			return f.bad
		}
	}
	return nil
}

// Count returns the number of recorded faults, and of peers that are not used at all now.
func (l *DistrustList) Count() (lies, peers int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	dropExpiredFaults(l.byPeer)
	return l.lies, int64(len(l.byPeer))
}

// asSingleFileFault returns the CorruptError in err if only one file of a peer is wrong: it was modified, or the
// data does not match the ID. The peer's other files may be correct.
func asSingleFileFault(err error) *report.CorruptError {
	var bad *report.CorruptError
	if errors.As(err, &bad) && bad.Peer != "" && (bad.Modified || bad.Stale) {
		return bad
	}
	return nil
}
