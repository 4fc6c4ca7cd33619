// Package cleanup removes the records that end without a command of the user: shares whose time is over, downloads that were passed on
// only for a while, and downloads that the user has deleted. It never removes a file.
//
// Begin with Cleaner.KeepRemovingExpired in this file. deleted.go finds the deleted downloads.
package cleanup

import (
	"context"
	"log/slog"
	"maps"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/add"
	"github.com/p2pshare/p2pshare/share/internal/lookup/publish"
	"github.com/p2pshare/p2pshare/share/internal/lookup/resolve"
	"github.com/p2pshare/p2pshare/share/internal/shares/local"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// Config has the parts of a peer that a Cleaner uses.
type Config struct {
	Home disk.Identity // the data directory
	Log  *slog.Logger

	Mounts    *disk.Mounts
	Catalog   *catalog.Catalog
	Terms     *access.Terms
	Publisher *publish.Publisher
	Resolver  *resolve.Resolver
	Files     *local.Files
	Adder     *add.Adder

	// ListFollowed returns the followed directories, whose records stay.
	ListFollowed func() []report.Followed
}

// Cleaner removes the records that have ended. Its methods are safe for concurrent use.
type Cleaner struct {
	Config
	expiryAdded chan struct{} // wakes KeepRemovingExpired; capacity 1
}

// New returns a Cleaner. The caller runs KeepRemovingExpired and KeepForgettingDeleted.
func New(c Config) *Cleaner {
	return &Cleaner{Config: c, expiryAdded: make(chan struct{}, 1)}
}

// ScheduleExpiry must be called after a share with this term is stored.
func (cl *Cleaner) ScheduleExpiry(t report.Term) {
	if !t.Until.IsZero() {
		chans.TrySend(cl.expiryAdded, struct{}{})
	}
}

// expiryLook is the longest time between two looks at the wall clock, which may jump.
const expiryLook = time.Minute

// KeepRemovingExpired removes each share when its time is over by the wall clock or by the monotonic clock, until ctx ends.
func (cl *Cleaner) KeepRemovingExpired(ctx context.Context) error {
	deadlines := map[int64]time.Time{}
	for {
		var look <-chan time.Time
		if wait, isPending := cl.removeExpired(ctx, deadlines); isPending {
			look = time.After(wait)
		}

		select {
		case <-look:
		case <-cl.expiryAdded:
		case <-ctx.Done():
			return nil
		}
	}
}

// removeExpired returns when to call it again. It keeps the monotonic time of each Term.Until in deadlines.
func (cl *Cleaner) removeExpired(ctx context.Context, deadlines map[int64]time.Time) (wait time.Duration, isPending bool) {
	known := maps.Clone(deadlines)
	clear(deadlines)

	wait = expiryLook
	for r, err := range cl.Catalog.Shares() {
		if err != nil || ctx.Err() != nil {
			return wait, true
		}
		until := r.Term.Until
		if until.IsZero() {
			continue
		}

		deadline, ok := known[until.UnixNano()]
		if !ok {
			deadline = time.Now().Add(time.Until(until))
		}
		deadlines[until.UnixNano()] = deadline

		if left := min(time.Until(deadline), time.Until(until)); left > 0 {
			wait = min(wait, left)
		} else if err := cl.expireShare(r); err != nil {
			cl.Log.Warn("removing an expired share failed", "path", r.Path, "err", err)
		}
	}
	return wait, len(deadlines) > 0
}

func (cl *Cleaner) expireShare(r catalog.Record) error {
	defer cl.Publisher.NotifyChange() // stops running uploads, even if the record stays

	now, ok, err := cl.Catalog.Share(r.Key)
	wasAddedAgain := !ok || !now.Term.Until.Equal(r.Term.Until)
	if err != nil || wasAddedAgain {
		return err
	}
	_, err = cl.Adder.End(now, report.StateExpired)
	return err
}

// EndPassingOn removes the shares of downloads that only the matching commands have passed on.
func (cl *Cleaner) EndPassingOn(matches func(command string) bool) {
	for _, path := range cl.Terms.EndPassingOn(matches) {
		if r, _, err := cl.Catalog.ByPath(path); err == nil && r.PassedOn {
			cl.Adder.End(r, report.StateRemoved) // after an error, the next start removes it
		}
	}
}
