package replica

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"golang.org/x/sync/errgroup"
)

// Before a member relies on the replicas of others, it asks them for proofs.
const (
	// proofValidFor is how long a proof by the other members stays valid. proofRetry is the time before a
	// failed check is repeated.
	proofValidFor = 10 * time.Minute
	proofRetry    = 10 * time.Second
	proofsMax     = 8 // maximum number of checks of other members at the same time
	// proofsPending is how many checks can wait. Further ones are requested again later.
	proofsPending = 4096
	// holdersAskedMax is how many holders of some content are asked for a proof. If they all succeed, further
	// holders are not asked.
	holdersAskedMax = 5
)

// checkOrRequestProofs reports whether all planned holders have recently proved their replicas. If not, it requests a
// check.
func (r *Replicator) checkOrRequestProofs(id content.ID, now time.Time) (proved bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	x := r.proofs[id]
	if !x.at.IsZero() && now.Sub(x.at) < proofValidFor {
		if place, _ := r.View.Plan.Place(id); slices.Equal(place.Holders, x.by) {
			return true
		}
	}
	if now.Before(x.retryAt) || len(r.toProve) >= cap(r.toProve) {
		return false
	}
	x.retryAt = now.Add(challengeWait + proofRetry)
	r.proofs[id] = x
	r.toProve <- id // does not block: the capacity was checked above, and only this function sends, with r.mu held
	return false
}

// proofState is the last proof by the planned holders of some content, and the earliest time for the next check.
// It is removed when the replica is deleted, because the other members may have lost their replicas by the
// time the content is stored here again.
type proofState struct {
	at, retryAt time.Time
	by          []pinset.Peer
}

// requestQueuedProofs asks other members to prove their replicas of the contents in r.toProve.
func (r *Replicator) requestQueuedProofs(ctx context.Context) error {
	var tasks errgroup.Group
	for range proofsMax {
		tasks.Go(func() error {
			for {
				select {
				case id := <-r.toProve:
					r.recordProof(id, r.requestHolderProofs(ctx, id))
				case <-ctx.Done():
					return nil
				}
			}
		})
	}
	return tasks.Wait()
}

// recordProof stores which holders have proved their replicas; nil: the check failed.
func (r *Replicator) recordProof(id content.ID, by []pinset.Peer) {
	now := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	x := proofState{retryAt: now.Add(proofRetry)}
	if by != nil {
		x.at = now
		x.by = by
		r.Wake()
	}
	r.proofs[id] = x
	for id, x := range r.proofs {
		if len(r.proofs) <= cap(r.toProve) {
			break
		}
		if now.After(x.retryAt) && now.Sub(x.at) > proofValidFor {
			delete(r.proofs, id)
		}
	}
}

// requestHolderProofs asks the planned holders of some content to prove their replicas. It returns the holders if
// all succeed, otherwise nil. It reports failures to the leader.
func (r *Replicator) requestHolderProofs(ctx context.Context, id content.ID) (provedBy []pinset.Peer) {
	state, plan := r.Raft.Plan()
	place, pinned := plan.Place(id)
	if !pinned || len(place.Holders) == 0 {
		return nil
	}
	for _, p := range place.Holders[:min(len(place.Holders), holdersAskedMax)] {
		if p == r.Self && r.Copies.Has(id) {
			continue
		}
		if !r.hasAllAbilities(ctx, p) {
			return nil
		}

		err := r.requestReplicaProof(ctx, state, p, id)
		if errors.Is(err, share.ErrUnproven) {
			r.Log.Warn("a replica is kept because another member failed to prove its own", "peer", p, "id", id, "err", err)
			r.Reporter.Accuse(wire.Accusation{Peer: p, ID: id})
		}
		if err != nil {
			return nil
		}
	}
	return place.Holders
}

// hasAllAbilities is false for a member that is offline or needs an update of p2pshare. Its copy justifies no deletion.
func (r *Replicator) hasAllAbilities(ctx context.Context, member pinset.Peer) bool {
	ctx, cancel := context.WithTimeout(ctx, challengeWait)
	defer cancel()
	a, err := r.Member.Ask(ctx, member, wire.Request{Op: wire.OpStatus, Read: wire.ReadStale})
	return err == nil && a.Status != nil && !a.Status.IsOutdated()
}
