// Package reach keeps the area of each share, the networks in which it is served, while the machine moves or reaches farther.
// It makes the questions for the user, and stores the answers. Package access decides what an area allows.
//
// Begin with Areas.FollowNetworks in this file. questions.go has the questions, and far.go tells how far this peer reaches.
package reach

import (
	"context"
	"log/slog"
	"sync/atomic"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	"github.com/p2pshare/p2pshare/share/internal/lookup/publish"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

// Config has the parts of a peer that Areas uses.
type Config struct {
	Node      *node.Node
	Catalog   *catalog.Catalog
	Terms     *access.Terms
	Publisher *publish.Publisher
	Log       *slog.Logger
}

// Areas changes the areas of the shares. Its methods are safe for concurrent use.
type Areas struct {
	Config
	withoutQuestions atomic.Pointer[state] // the last state in which ListOpenQuestions has found none
}

// FollowNetworks stops and resumes uploads and announcements when the machine moves, until ctx ends.
func (a *Areas) FollowNetworks(ctx context.Context) error {
	isFirst := true
	for range a.Node.WatchLocalNetworks(ctx) {
		if !isFirst {
			a.reconsiderShares()
		}
		isFirst = false
	}
	return nil
}

// reconsiderShares must be called when the standing of any share may have changed.
func (a *Areas) reconsiderShares() {
	a.Terms.Reconsider()
	a.Publisher.NotifyChange()
}

// KeepSettling binds each share with Scope.LANOnly that has no area to the network in which it is first served, until ctx ends.
// Earlier releases recorded such shares, and so does a peer that serves nothing. It also binds the shares that were added offline.
func (a *Areas) KeepSettling(ctx context.Context) error {
	for range retry.OnChange(ctx, a.Terms.Widened.Next) {
		if err := a.settleAll(a.Terms.Now()); err != nil && ctx.Err() == nil {
			a.Log.Warn("recording the network of shares failed", "err", err)
		}
	}
	return nil
}

// ScheduleSettling must be called after a share is stored, because its first network may have appeared while it was hashed.
func (a *Areas) ScheduleSettling(area report.Area) {
	if access.AwaitsFirstNetwork(area) && len(a.Node.LocalNetworks()) > 0 {
		a.Terms.Widened.Ring()
	}
}

func (a *Areas) settleAll(now access.Situation) error {
	if now.ServesNothing() {
		return nil
	}

	for r, err := range a.Catalog.Shares() { // usually nothing needs to be written
		if err != nil {
			return err
		}
		if now.SettleRecord(r) != r.Area {
			defer a.reconsiderShares()
			return a.Catalog.ChangeAreas(now.SettleRecord)
		}
	}
	return nil
}
