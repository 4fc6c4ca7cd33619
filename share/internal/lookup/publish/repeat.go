package publish

import (
	"context"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
)

// Package node repeats the provider records that it was given. This file repeats all other records: the signed
// records of names, withdrawals, and the provider records of shares that are not in the sweep.

const (
	// withdrawAfter is the delay before withdrawals are sent to the DHTs, so that they are sent together.
	withdrawAfter = 200 * time.Millisecond
	// joinSettle is the delay before records are repeated, because several servers often connect at the same time.
	joinSettle = time.Second
	// recordsMax is the maximum number of signed records of names that one round publishes for shares in the
	// sweep. Each costs a lookup in the DHT. Older shares are still found by their provider records.
	recordsMax = 10_000
)

// keepPuttingWithdrawals publishes the withdrawals now, and after each signal of pb.withdrawn, until ctx ends.
func (pb *Publisher) keepPuttingWithdrawals(ctx context.Context) {
	for {
		if err := pb.putWithdrawals(ctx); err != nil && ctx.Err() == nil {
			pb.Log.Warn("withdrawing names failed", "err", err)
		}
		if chans.Await(ctx, pb.withdrawn) != nil || chans.Await(ctx, time.After(withdrawAfter)) != nil {
			return
		}
	}
}

// keepRepeatingRecords repeats the records now, whenever servers may lack them, and after each signal of
// pb.roundDue, until ctx ends.
func (pb *Publisher) keepRepeatingRecords(ctx context.Context) {
	for chans.Await(ctx, time.After(joinSettle)) == nil {
		joined := pb.Node.NextJoin()
		if err := pb.repeatRecords(ctx); err != nil && ctx.Err() == nil {
			pb.Log.Warn("publishing names failed", "err", err)
		}
		select {
		case <-joined:
		case <-pb.roundDue:
		case <-ctx.Done():
		}
	}
}

// repeatRecords begins with the newest share. It handles one share at a time, which limits its rate.
func (pb *Publisher) repeatRecords(ctx context.Context) error {
	if !pb.Node.WaitDHT(ctx) {
		return nil
	}
	var shares []catalog.Key
	for r, err := range pb.Catalog.SharesAndPins() {
		if err != nil {
			return err
		}
		if !pb.isInSweep(r) || pb.nameRecordForShare(r) != nil {
			shares = append(shares, r.Key)
		}
	}
	records := 0
	for _, key := range slices.Backward(shares) {
		r, ok, err := pb.Catalog.Share(key)
		switch {
		case err != nil || ctx.Err() != nil:
			return err
		case !ok: // the share was removed meanwhile
		case !pb.isInSweep(r):
			if err := pb.announceShare(ctx, key); err != nil {
				return err
			}
		case records < recordsMax:
			records++
			one, cancel := context.WithTimeout(ctx, announceMax)
			pb.putNameRecord(one, Keys{record: pb.nameRecordForShare(r), Reach: r.Reach(), area: access.AreaToAnnounce(pb.Node, r.Share)})
			cancel()
		}
	}
	return nil
}

// isInSweep reports whether package node repeats the provider records of a share. A bootstrap peer has no sweep.
func (pb *Publisher) isInSweep(r catalog.Record) bool {
	return pb.isSwept(r) && pb.Node.Role() != node.RoleHelper
}
