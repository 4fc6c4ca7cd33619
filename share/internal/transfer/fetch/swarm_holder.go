package fetch

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/internal/transfer/claims"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

const (
	// holdersMax is how many holders one download has at a time, for all its guides. holderDialsMax is how many it dials in all.
	holdersMax     = 2 * wire.HoldersMax
	holderDialsMax = 512
)

// holder is another downloading peer. A guide names only its ID, so that no guide can direct dials to an address.
type holder struct {
	id         peer.ID
	namedBy    peer.ID                // the source of its first guide
	remote     atomic.Pointer[Remote] // nil: not connected
	hasFailed  atomic.Bool            // a dial has failed, or a connection was lost
	wasReached atomic.Bool
	stop       context.CancelFunc
	guides     map[*guide]bool // guarded by membership.mu
}

// meetHolder returns the holder with this ID, and connects to it until all guides have parted from it. The result is nil
// if there are too many.
func (g *guide) meetHolder(ctx context.Context, id peer.ID) *holder {
	s := g.membership
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.holders[id] == nil {
		if len(s.holders) == holdersMax || s.dials == holderDialsMax {
			return nil
		}
		ctx, stop := context.WithCancel(context.WithoutCancel(ctx))
		h := &holder{id: id, namedBy: g.source.id, stop: stop, guides: map[*guide]bool{}}
		s.holders[id] = h
		s.dials++
		s.met[id] = true
		s.met[g.source.id] = true
		g.sources.group.Go(func() { g.sources.keepHolderConnected(ctx, h) })
	}
	s.holders[id].guides[g] = true
	s.departed[id] = false
	return s.holders[id]
}

func (g *guide) partFromHolder(h *holder) {
	s := g.membership
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(h.guides, g)
	if len(h.guides) == 0 {
		h.stop()
		delete(s.holders, h.id)
	}
}

// isAdopted reports whether s was a holder, and has become an ordinary source.
func (ss *SourceSet) isAdopted(s Source) bool {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	c := ss.candidates[s.Peer()]
	return c != nil && c.origin == fromGuide
}

// holderTerms apply while a guide names a holder.
var holderTerms = claims.Terms{Patience: claims.Forever, IsWantedAnyway: true}

var (
	errHolderLost     = errors.New("the connection to it has ended")
	errUnwantedHolder = errors.New("it may not be used at present")
)

func (ss *SourceSet) keepHolderConnected(ctx context.Context, h *holder) {
	for {
		r, err := ss.dialHolder(ctx, h.id, h.namedBy)
		if err == nil {
			ss.useHolderUntilLost(ctx, h, r)
			err = errHolderLost
		}
		ss.setHolderConn(h, nil)
		if ctx.Err() != nil {
			return
		}

		ss.Table.RecordFailure(h.id, err)
		if ss.Table.AwaitTurn(ctx, h.id, holderTerms, nil) != nil {
			return
		}
	}
}

func (ss *SourceSet) useHolderUntilLost(ctx context.Context, h *holder, r *Remote) {
	defer r.Close()
	defer ss.setHolderConn(h, nil)
	ss.Table.RecordConnect(h.id)
	h.wasReached.Store(true)
	ss.setHolderConn(h, r)
	ss.Meter.Sources(ss.countSources())

	for isDirect(r) && ss.mayUseHolder(h.id) && ctx.Err() == nil {
		select {
		case <-r.controlLane().done:
		case <-time.After(checkInterval):
		case <-ctx.Done():
		}
	}
}

func isDirect(r *Remote) bool { return !r.isDisconnected() && r.Via() != node.ViaRelay }

func (ss *SourceSet) mayUseHolder(id peer.ID) bool {
	if ss.engine.blocked(id) || ss.engine.Distrusted.Fault(id, ss.about) != nil {
		return false
	}
	ss.mu.Lock()
	defer ss.mu.Unlock()
	return !ss.options.Private || ss.candidates[id] != nil
}

// dialHolder finds the peer on the local network or in the DHT. A relay only helps to punch a hole.
func (ss *SourceSet) dialHolder(ctx context.Context, id, namedBy peer.ID) (*Remote, error) {
	if !ss.mayUseHolder(id) {
		return nil, errUnwantedHolder
	}
	e := ss.engine
	bounded, cancel := patience.WithTimeout(ctx, DialMax)
	defer cancel()
	e.LeaveRelay(bounded, id)
	if err := e.node.ConnectIntroduced(bounded, id, namedBy); err != nil {
		return nil, err
	}
	r, err := e.openCountedRemote(ctx, id, ss.options.Pace, &ss.Received, ss.chooseConfirmTerms())
	if err != nil {
		return nil, err
	}
	if !isDirect(r) {
		r.Close()
		return nil, node.ErrRelayOnly
	}
	r.mu.Lock() // its connection is already being watched
	defer r.mu.Unlock()
	r.resharing.passedOn = ss.mayShareWithAll
	r.bulkOpener.open = nil // the many holders keep the line and the processors busy without them
	return r, nil
}

func (ss *SourceSet) setHolderConn(h *holder, r *Remote) {
	h.remote.Store(r)
	h.hasFailed.Store(r == nil)
	s := ss.membership.Load()
	s.mu.Lock()
	defer s.mu.Unlock()
	for g := range h.guides {
		chans.TrySend(g.urge, struct{}{})
	}
}

// countSources counts the other peers and mirrors, including the connected holders.
func (ss *SourceSet) countSources() int {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	count := len(ss.live) - 1
	s := ss.membership.Load()
	if s == nil {
		return count
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, h := range s.holders {
		if h.remote.Load() != nil && !ss.hasSource(id) {
			count++
		}
	}
	return count
}
