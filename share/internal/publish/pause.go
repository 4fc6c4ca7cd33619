package publish

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/node/chans"
	"github.com/p2pshare/p2pshare/node/retry"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
)

// While the shares are paused, the DHTs get nothing about them: no keys, no records of names, and no withdrawals, which
// also contain names. The keys of replicas stay announced.

// forgetKeysAfter is how long after a pause package node is told to forget the keys of the shares. Most peers stop right
// after they pause. They then keep their place in the cycle of announcements for the next start.
const forgetKeysAfter = time.Second

// IsPaused reports whether the shares are hidden from other peers.
func (pb *Publisher) IsPaused() bool { return pb.paused.Load() }

// SetPaused pauses or resumes the shares. After a pause, they are announced in the public IPFS DHT only after another call
// of UseIPFS.
func (pb *Publisher) SetPaused(paused bool) {
	if pb.paused.Swap(paused) == paused {
		return
	}
	if paused {
		pb.inIPFS.Store(false)
	}
	pb.pauseChanged.Ring()
	pb.NotifyChange()
}

// UsesIPFS reports whether the shares are announced in the public IPFS DHT.
func (pb *Publisher) UsesIPFS() bool { return pb.inIPFS.Load() && !pb.IsPaused() }

// Run keeps the shares announced, except while they are paused, until ctx ends.
func (pb *Publisher) Run(ctx context.Context) error {
	wasPaused := pb.IsPaused()
	pb.warnUnlessDone(ctx, "restoring announcements failed", errors.Join(pb.resetAnnouncedKeys(ctx), pb.resetIPFSKeys(ctx)))
	for ; ctx.Err() == nil; wasPaused = true {
		if wasPaused {
			pb.awaitPaused(ctx, false)
			pb.warnUnlessDone(ctx, "restoring announcements failed", pb.resumeAnnouncing(ctx))
		}
		if err := pb.announceUntilPaused(ctx); err != nil {
			return err
		}
		if chans.Await(ctx, time.After(forgetKeysAfter)) == nil && pb.IsPaused() {
			pb.warnUnlessDone(ctx, "ending announcements failed", pb.forgetShareKeys(ctx))
		}
	}
	return nil
}

func (pb *Publisher) awaitPaused(ctx context.Context, paused bool) {
	for range retry.OnChange(ctx, pb.pauseChanged.Next) {
		if pb.IsPaused() == paused {
			return
		}
	}
}

func (pb *Publisher) announceUntilPaused(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer cancel()
		pb.awaitPaused(ctx, true)
	}()
	defer func() { cancel(); <-ended }()
	return pb.keepAnnouncing(ctx)
}

// resumeAnnouncing passes the keys of all shares to package node, which announces new keys soon.
func (pb *Publisher) resumeAnnouncing(ctx context.Context) error {
	var all []catalog.Key
	for r, err := range pb.Catalog.Shares() {
		if err != nil || ctx.Err() != nil {
			return err
		}
		all = append(all, r.Key)
	}
	slices.Reverse(all)
	pb.later.add(all...) // the newest first
	pb.toProvide.add(all...)
	return nil
}

// forgetShareKeys ends the regular announcement of the shares. It does not reset the keys of the IPFS DHT, because open
// offers have keys there, too.
func (pb *Publisher) forgetShareKeys(ctx context.Context) error {
	var failed error
	var err error
	if pb.Node.HasIPFS() {
		err = pb.Node.StopProviding(slices.Collect(pb.ipfsKeys(&failed))...)
	}
	return errors.Join(failed, err, pb.resetAnnouncedKeys(ctx))
}

func (pb *Publisher) warnUnlessDone(ctx context.Context, message string, err error) {
	if err != nil && ctx.Err() == nil {
		pb.Log.Warn(message, "err", err)
	}
}
