package publish

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"golang.org/x/sync/errgroup"
)

// The DHTs get nothing about a share that is not served: no keys, and no record of its name. While all shares are paused, they
// get no withdrawals either, because these also contain names. The keys of replicas stay announced.

// forgetKeysAfter is how long after a pause package node is told to forget the keys of the shares. Most peers stop right
// after they pause. They then keep their place in the cycle of announcements for the next start.
const forgetKeysAfter = time.Second

// IsPaused reports whether the shares are hidden from other peers.
func (pb *Publisher) IsPaused() bool { return pb.Terms.Now().IsPaused }

func (pb *Publisher) asAnnounced(r catalog.Record) catalog.Record {
	return pb.Terms.Now().AsAnnounced(r)
}

func (pb *Publisher) isSwept(r catalog.Record) bool {
	pb.noteAnnouncedPin(r) // the caller may keep a key of another share for its sake
	return pb.asAnnounced(r).Swept()
}

// SetPaused pauses or resumes the shares. After a pause, they are announced in the public IPFS DHT only after another call
// of UseIPFS.
func (pb *Publisher) SetPaused(paused bool) {
	if !pb.Terms.SetPaused(paused) {
		return
	}
	if paused {
		pb.inIPFS.Store(false)
	}
	pb.NotifyChange()
}

// UsesIPFS reports whether the shares are announced in the public IPFS DHT.
func (pb *Publisher) UsesIPFS() bool { return pb.inIPFS.Load() && !pb.IsPaused() }

// Run keeps the shares that are served announced, until ctx ends.
func (pb *Publisher) Run(ctx context.Context) error {
	pb.Node.AnswerLookups(pb.providesFor)
	defer pb.Node.AnswerLookups(nil)

	widened, narrowed := pb.Terms.Widened.Next(), pb.Terms.Narrowed.Next()
	announced := pb.Terms.Now()
	pb.warnUnlessDone(ctx, "restoring announcements failed", errors.Join(pb.resetAnnouncedKeys(ctx), pb.resetIPFSKeys(ctx)))
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return pb.announceOnceServing(ctx) })
	var forget <-chan time.Time
	for {
		select {
		case <-widened:
			widened = pb.Terms.Widened.Next()
			now := pb.Terms.Now()
			pb.warnUnlessDone(ctx, "restoring announcements failed", pb.announceResumed(ctx, announced, now))
			announced = now
		case <-narrowed:
			narrowed = pb.Terms.Narrowed.Next()
			forget = time.After(forgetKeysAfter)
		case <-forget:
			announced = access.Situation{IsPaused: true} // any share may lack its keys now
			pb.warnUnlessDone(ctx, "ending announcements failed", pb.forgetUnserved(ctx))
		case <-ctx.Done():
			return g.Wait()
		}
	}
}

// announceOnceServing spares a peer that never serves a share the work of keepAnnouncing.
func (pb *Publisher) announceOnceServing(ctx context.Context) error {
	for range retry.OnChange(ctx, pb.Terms.Widened.Next) {
		if !pb.Terms.Now().ServesNothing() {
			return pb.keepAnnouncing(ctx)
		}
	}
	return nil
}

// announceResumed queues the shares that are served now, and were not before.
func (pb *Publisher) announceResumed(ctx context.Context, before, now access.Situation) error {
	var all []catalog.Key
	for r, err := range pb.Catalog.SharesAndPins() {
		if err != nil || ctx.Err() != nil {
			return err
		}
		standing := now.Judge(r.Share)
		isNew := standing != before.Judge(r.Share) || now.Changes != before.Changes // the area of r may have changed
		if standing.IsServed() && isNew {
			all = append(all, r.Key)
		}
	}
	slices.Reverse(all)
	pb.later.add(all...) // the newest first
	pb.toProvide.add(all...)
	chans.TrySend(pb.withdrawn, struct{}{})
	return nil
}

// forgetUnserved ends the regular announcement of the shares that are not served. It does not reset the keys of the IPFS DHT,
// because open offers have keys there, too.
func (pb *Publisher) forgetUnserved(ctx context.Context) error {
	if !pb.Node.HasIPFS() {
		return pb.resetAnnouncedKeys(ctx)
	}
	var stop []multihash.Multihash
	for r, err := range pb.Catalog.SharesAndPins() {
		if err != nil || ctx.Err() != nil {
			return err
		}
		if pb.isSwept(r) {
			continue
		}
		unneeded, err := pb.UnneededKeys(keysForIPFS(r))
		if err != nil {
			return err
		}
		stop = append(stop, unneeded...)
	}
	return errors.Join(pb.Node.StopProviding(stop...), pb.resetAnnouncedKeys(ctx))
}

func (pb *Publisher) warnUnlessDone(ctx context.Context, message string, err error) {
	if err != nil && ctx.Err() == nil {
		pb.Log.Warn(message, "err", err)
	}
}
