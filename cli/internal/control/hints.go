package control

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
)

// explainer adds hints to the errors of searches and downloads.
type explainer struct {
	node    *node.Node
	library *share.Library
	sealed  *sealed.Index // may be nil
	service api.Service
	groups  *groups.Server
	reach   *reachChecker
}

func newExplainer(cfg Config, groupServer *groups.Server, reach *reachChecker) *explainer {
	return &explainer{node: cfg.Node, library: cfg.Library, sealed: cfg.Sealed, service: cfg.Service, groups: groupServer, reach: reach}
}

// If a name is not found, the error suggests similar names from the local network.

const (
	similarGreet  = 300 * time.Millisecond // time for neighbors to answer a peer that has just started; most answer immediately
	similarTime   = time.Second            // time for neighbors to list their shares
	similarShares = 500                    // number of shares that are compared per neighbor, newest first
)

// explainSearchError chooses the hint by the kind of error. It does not matter who happens to be connected.
func (x *explainer) explainSearchError(err error) *fault.Error {
	e := fault.Of(err)
	if errors.Is(err, report.ErrOnlyLocal) {
		x.reach.claimOneTimeLANAdvice("") // its hint is about other networks, so add need not repeat that
	}

	switch {
	case errors.Is(err, share.ErrNotPublished):
		return e.WithHint("check the spelling, or ask the publisher to share it with you")
	case errors.Is(err, report.ErrPublisherAbsent) && x.reach.hasNoWayOut() && !x.node.InClosedNetwork():
		e = e.AddHint(fault.OtherNetworksRemedy)
	case errors.Is(err, report.ErrOnlyLocal) && !x.node.HasLAN():
		e = e.WithBriefHint("") // it is about the local network
	case errors.Is(err, report.ErrOnlyLocal): // it has its own hint
	case e.Kind == fault.KindNotFound && errors.Is(err, share.ErrNotFound):
		e = e.WithHint("the device that shares it may be offline, or may have stopped sharing it; if you know another source, add it with --peer")
	}
	return x.reach.addLANHint(err, e)
}

func (x *explainer) explainDownloadError(ctx context.Context, what share.What, err error) *fault.Error {
	if missing, ok := errors.AsType[*report.NotInsideError](err); ok {
		return x.explainMissingPath(ctx, what, missing.Path, fault.Of(err))
	}
	if inGap, ok := errors.AsType[*report.InGapError](err); ok {
		return x.explainMissingPath(ctx, what, cmp.Or(inGap.Path, inGap.Gap), fault.Of(err))
	}
	if errors.Is(err, sealed.ErrLocked) {
		return explainLockedVersion(what, err)
	}
	if errors.Is(err, share.ErrEdited) || errors.Is(err, share.ErrNotInside) {
		return fault.Of(err)
	}
	if errors.Is(err, share.ErrNoVersion) {
		return explainMissingVersion(what, err)
	}
	if isPin := what.Group != "" || !what.At.IsZero(); isPin && errors.Is(err, share.ErrNotFound) {
		e := fault.Of(err).WithHint("p2pshare pins lists what the groups of this device have, and p2pshare group status the groups")
		return x.groups.AddLockedHint(ctx, what.Group, e)
	}
	if share.IsShortID(what.String()) && errors.Is(err, share.ErrNotFound) {
		return fault.Of(err).WithHint("no list of the devices here has that short ID either; put the name before it: NAME#%s; for a file in a folder: p2pshare get DIR/PATH", what.Name)
	}
	if !isBareName(what) || errors.Is(err, share.ErrWithdrawn) {
		return x.explainSearchError(err)
	}
	return x.explainWithSimilarNames(ctx, string(what.Name), err)
}

func isBareName(w share.What) bool { return w.ID.IsZero() && w.String() == string(w.Name) }

// explainNoHits says what may help after a search without a result. If everybody has answered, no device is to blame.
func (x *explainer) explainNoHits(ctx context.Context, typed string, err error) *fault.Error {
	e := x.explainWithSimilarNames(ctx, typed, err)
	if e.Code != fault.NotFound || len(e.Similar) > 0 {
		return e
	}

	e = e.WithHint("check the spelling, or try fewer words")
	if errors.Is(err, report.ErrOnlyLocal) {
		e = e.AddHint(fault.OtherNetworksRemedy)
	}
	return x.reach.addLANHint(err, e)
}

// explainWithSimilarNames is like explainSearchError, but suggests similar names if the name was not found.
func (x *explainer) explainWithSimilarNames(ctx context.Context, name string, err error) *fault.Error {
	if name == "" || !errors.Is(err, share.ErrNotFound) {
		return x.explainSearchError(err)
	}
	similar := x.findSimilarNamesOnLAN(ctx, name)
	if len(similar) == 0 {
		return x.explainSearchError(err)
	}
	e := fault.Of(err)
	if !errors.Is(err, share.ErrUnasked) {
		e = e.WithHint("")
	}
	e = e.AddHint(`did you mean "` + strings.Join(similar, `", or "`) + `"? That is shared on this network`)
	e.Similar = similar
	return e
}

// findSimilarNamesOnLAN returns the names of neighbors' shares that are similar to name.
func (x *explainer) findSimilarNamesOnLAN(ctx context.Context, name string) []string {
	var names []string
	x.fetchNeighborShares(ctx, func(one share.Listed) { names = append(names, string(one.Name)) })
	return pickSimilarNames(name, names)
}

// fetchNeighborShares asks the neighbors for their newest shares, and calls found for each share. The calls of found do
// not overlap.
func (x *explainer) fetchNeighborShares(ctx context.Context, found func(share.Listed)) {
	if x.node.LANStatus().Err != nil {
		return
	}
	if x.service < api.ServiceServing {
		x.node.Greet()
		chans.Await(ctx, time.After(similarGreet))
	}
	ctx, cancel := patience.WithTimeout(ctx, similarTime)
	defer cancel()
	var mu sync.Mutex
	var g errgroup.Group
	g.SetLimit(browseParallel)
	for _, n := range x.node.Neighbors() {
		g.Go(func() error {
			shared, _ := x.library.SharesOf(ctx, peer.AddrInfo{ID: n.ID, Addrs: n.Addrs}, similarShares) // after an error, for example because the neighbor is blocked, there are no shares to compare
			mu.Lock()
			defer mu.Unlock()
			for _, one := range shared.First {
				found(one)
			}
			return nil
		})
	}
	g.Wait()
}
