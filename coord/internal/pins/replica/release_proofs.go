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
func (pv *prover) checkOrRequestProofs(plan *pinset.Plan, id content.ID, now time.Time) (proved bool) {
	pv.mu.Lock()
	defer pv.mu.Unlock()

	x := pv.proofs[id]
	if !x.at.IsZero() && now.Sub(x.at) < proofValidFor {
		if place, _ := plan.Place(id); slices.Equal(place.Holders, x.by) {
			return true
		}
	}

	if now.Before(x.retryAt) || len(pv.toProve) >= cap(pv.toProve) {
		return false
	}

	x.retryAt = now.Add(challengeWait + proofRetry)
	pv.proofs[id] = x
	pv.toProve <- id // does not block: the capacity was checked above, and only this function sends, with pv.mu held
	return false
}

// proofState is the last proof by the planned holders of some content, and the earliest time for the next check.
// It is removed when the replica is deleted, because the other members may have lost their replicas by the
// time the content is stored here again.
type proofState struct {
	at, retryAt time.Time
	by          []pinset.Peer
}

// requestQueuedProofs asks other members to prove their replicas of the contents in pv.toProve.
func (pv *prover) requestQueuedProofs(ctx context.Context) error {
	var tasks errgroup.Group
	for range proofsMax {
		tasks.Go(func() error {
			for {
				select {
				case id := <-pv.toProve:
					pv.recordProof(id, pv.requestHolderProofs(ctx, id))
				case <-ctx.Done():
					return nil
				}
			}
		})
	}
	return tasks.Wait()
}

// recordProof stores which holders have proved their replicas; nil: the check failed.
func (pv *prover) recordProof(id content.ID, by []pinset.Peer) {
	now := time.Now()
	pv.mu.Lock()
	defer pv.mu.Unlock()

	x := proofState{retryAt: now.Add(proofRetry)}
	if by != nil {
		x.at = now
		x.by = by
		pv.wakeLoop.send()
	}
	pv.proofs[id] = x

	for id, x := range pv.proofs {
		if len(pv.proofs) <= cap(pv.toProve) {
			break
		}
		if now.After(x.retryAt) && now.Sub(x.at) > proofValidFor {
			delete(pv.proofs, id)
		}
	}
}

// forgetProof is called when a replica is deleted; see proofState.
func (pv *prover) forgetProof(id content.ID) {
	pv.mu.Lock()
	defer pv.mu.Unlock()
	delete(pv.proofs, id)
}

// requestHolderProofs asks the planned holders of some content to prove their replicas. It returns the holders if
// all succeed, otherwise nil. It reports failures to the leader.
func (pv *prover) requestHolderProofs(ctx context.Context, id content.ID) (provedBy []pinset.Peer) {
	state, plan := pv.raft.Plan()
	place, pinned := plan.Place(id)
	if !pinned || len(place.Holders) == 0 {
		return nil
	}
	for _, p := range place.Holders[:min(len(place.Holders), holdersAskedMax)] {
		if p == pv.self && pv.copies.Has(id) {
			continue
		}
		if !hasAllAbilities(ctx, pv.member, p) {
			return nil
		}

		err := pv.requestReplicaProof(ctx, state, p, id)
		if errors.Is(err, share.ErrUnproven) {
			pv.log.Warn("a replica is kept because another member failed to prove its own", "peer", p, "id", id, "err", err)
			pv.accuse(wire.Accusation{Peer: p, ID: id})
		}
		if err != nil {
			return nil
		}
	}
	return place.Holders
}

// hasAllAbilities is false for a member that is offline or needs an update of p2pshare. Its copy justifies no deletion.
func hasAllAbilities(ctx context.Context, self Member, member pinset.Peer) bool {
	ctx, cancel := context.WithTimeout(ctx, challengeWait)
	defer cancel()
	a, err := self.Ask(ctx, member, wire.Request{Op: wire.OpStatus, Read: wire.ReadStale})
	return err == nil && a.Status != nil && !a.Status.IsOutdated()
}
