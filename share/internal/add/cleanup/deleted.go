package cleanup

import (
	"context"
	"errors"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/report"
)

// This file keeps the records of deleted downloads from piling up.

const (
	// forgetFirst is the time from the start to the first search for deleted downloads.
	forgetFirst = 10 * time.Minute
	// forgetEvery is the time between two searches. It is long, because a search may wake the disks.
	forgetEvery = 24 * time.Hour
)

// KeepForgettingDeleted calls ForgetDeleted once a day, until ctx ends.
func (cl *Cleaner) KeepForgettingDeleted(ctx context.Context) error {
	for wait := forgetFirst; chans.Await(ctx, time.After(wait)) == nil; wait = forgetEvery {
		cl.ForgetDeleted(ctx)
	}
	return nil
}

// ForgetDeleted removes the records of deleted downloads, and the oldest choices of publishers that only they have made. It only
// logs an error, because the records do no harm until the next search.
func (cl *Cleaner) ForgetDeleted(ctx context.Context) {
	err := errors.Join(cl.removeDeletedDownloads(ctx), cl.Resolver.ForgetUnusedChoices())
	if err != nil && ctx.Err() == nil {
		cl.Log.Warn("forgetting deleted downloads failed", "err", err)
	}
}

func (cl *Cleaner) removeDeletedDownloads(ctx context.Context) error {
	isFollowed := map[string]bool{} // without its record, such a folder would not be passed on when it is back
	for _, f := range cl.ListFollowed() {
		isFollowed[f.Dir] = true
	}

	for r, err := range cl.Catalog.Shares() {
		if err != nil || ctx.Err() != nil {
			return err
		}
		isNeeded := !r.IsDownload() || isFollowed[r.Path] || cl.Adder.RestrictsMovedFiles(r)
		if isNeeded || !cl.Files.IsDeleted(r, cl.Home.Dev) || cl.Mounts.Check(r.Path) != nil {
			continue
		}
		if _, err := cl.Adder.End(r, report.StateRemoved); err != nil {
			return err
		}
	}
	return nil
}
