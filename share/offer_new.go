package share

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/chans"
	"github.com/p2pshare/p2pshare/node/patience"
	"github.com/p2pshare/p2pshare/share/internal/add"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/listing"
	"github.com/p2pshare/p2pshare/share/internal/offer"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// openAfter is how long Send hashes files before it opens the offer. Most offers are complete by then, and
// users do not notice a shorter wait.
const openAfter = 300 * time.Millisecond

// newOffer makes an offer of files for Send. If the files take long to hash, it opens the offer before that.
type newOffer struct {
	offeredFiles
	options SendOptions
	offer   report.Offer // without items
	fresh   []string     // paths that were shared only for this offer
	opened  report.Offer // the offer if it was opened early; otherwise its ID is empty
	// measured has the paths that each directory had when the offer was opened early; nil if they are unknown.
	measured map[string]listing.PathSet
	hidden   hiddenNames // found while the directories were measured
}

func (n *newOffer) makeOffer(ctx context.Context) (report.Offer, error) {
	id := offer.NewID()
	n.offer.ID = id
	hashing, stop := context.WithCancel(ctx)
	defer stop()
	var opening sync.WaitGroup
	if n.options.Opened != nil && n.options.To == "" {
		opening.Go(func() { n.openIfHashingIsSlow(hashing, stop) })
	}
	items, err := n.hashAndShareItems(hashing)
	stop()
	opening.Wait()
	if err == nil {
		err = n.fixPaths(ctx, items)
	}
	if err == nil {
		n.hidden, err = n.findHiddenInItems(items)
		n.options.tellHidden(n.hidden)
	}
	if n.opened.ID != "" {
		return n.completeOffer(ctx, items, err)
	}
	if err == nil {
		n.offer.Items, n.offer.Expires = items, time.Now().Add(n.options.Expire)
		n.offer, err = n.offers.Create(n.offer, n.options.Paths, n.fresh, n.options.Keep)
	}
	if err != nil {
		n.offers.StopSharing(n.fresh)
		n.offers.RemovePaths(id)
		return report.Offer{}, err
	}
	return n.offer, nil
}

func (n *newOffer) hashAndShareItems(ctx context.Context) (items []report.OfferItem, err error) {
	o, done := n.options, int64(0)
	o.Progress = func(p report.Progress) {
		n.offers.RecordHashed(n.offer.ID, done+p.Done)
		if n.options.Progress != nil {
			n.options.Progress(p)
		}
	}
	for _, path := range o.Paths {
		item, shared, err := n.shareItem(ctx, path, o)
		if err != nil {
			return nil, err
		}
		if shared {
			n.fresh = append(n.fresh, path)
		}
		items = append(items, item)
		done += item.Size
		n.warnIfRestricted(path, o)
		n.warnOfEarlierExclusions(path, o)
	}
	return items, nil
}

// fixPaths stores the paths of the directories among the hashed items. It removes the paths from the items that are new since
// the offer was opened.
func (n *newOffer) fixPaths(ctx context.Context, items []report.OfferItem) (err error) {
	laterFiles := int64(0)
	for i, path := range n.options.Paths {
		if items[i].Kind != names.KindDir {
			continue
		}
		listed, wasMeasured := n.measured[path]
		if !wasMeasured && n.options.Exclude[path] != nil { // a watched share may have got an excluded file by now
			if _, listed, err = n.measureItem(ctx, path); err != nil {
				return err
			}
			wasMeasured = true
		}
		later := int64(0)
		if wasMeasured {
			items[i], later, err = n.limitItem(ctx, path, items[i], listed)
		} else {
			listed, err = n.collectPaths(items[i].ID)
		}
		if err != nil {
			return err
		}
		laterFiles += later
		if err := n.offers.SavePaths(n.offer.ID, path, listed); err != nil {
			return err
		}
	}
	n.offers.RecordChangedPaths(n.offer.ID, laterFiles, 0)
	return nil
}

// openIfHashingIsSlow opens the offer if its files are not hashed within openAfter. ctx ends when the files are hashed. If the
// offer ends first, openIfHashingIsSlow calls stop to cancel the hashing.
func (n *newOffer) openIfHashingIsSlow(ctx context.Context, stop func()) {
	if chans.Await(ctx, time.After(openAfter)) != nil {
		return
	}
	soon, cancel := patience.WithTimeout(ctx, openAfter)
	defer cancel()
	n.openEarlyAndAwaitEnd(ctx, soon, stop)
}

// openEarlyAndAwaitEnd does the work of openIfHashingIsSlow. If the sizes of large directories are not known when the
// context soon ends, it opens the offer without sizes, and adds them later.
func (n *newOffer) openEarlyAndAwaitEnd(ctx, soon context.Context, stop func()) {
	for _, path := range n.options.Paths {
		if n.findRestriction(path) != nil { // the user must see the warning before the code
			return
		}
	}
	early := n.offer
	early.Hashing, early.Expires = true, time.Now().Add(n.options.Expire)
	var err error
	if early.Items, err = n.measureItems(soon); err != nil || ctx.Err() != nil { // the hashing finds the same error, and Send returns it
		return
	}
	early, err = n.offers.Create(early, n.options.Paths, nil, false)
	if err != nil { // Send tries again after the hashing, and returns the error
		return
	}
	n.opened = early
	n.options.tellHidden(n.hidden)
	n.options.Opened(early)
	var measuring sync.WaitGroup
	defer measuring.Wait()
	if early.Size == 0 {
		measuring.Go(func() {
			if items, err := n.measureItems(ctx); err == nil {
				n.offers.SetSizes(early.ID, items)
			}
		})
	}
	n.offers.AwaitEnd(ctx, early.ID)
	stop()
}

// measureItems describes the offered files without reading them, so the items have no IDs. It also sets n.measured. If ctx ends
// before all files of the directories are found, all sizes are 0.
func (n *newOffer) measureItems(ctx context.Context) (items []report.OfferItem, err error) {
	measured := map[string]listing.PathSet{}
	for _, path := range n.options.Paths {
		s, paths, err := n.measureItem(ctx, path)
		if err != nil && !errors.Is(err, ctx.Err()) {
			return nil, err
		}
		if err == nil {
			measured[path] = paths
		}
		items = append(items, shareToOfferItem(s))
	}
	n.measured = measured
	if ctx.Err() != nil {
		for i := range items {
			items[i].Size = 0
		}
	}
	return items, nil
}

// measureItem returns the share that path will have, and the paths that it can have. These include hidden ones, because a shared
// directory that turns out to have changed is sent with them.
func (n *newOffer) measureItem(ctx context.Context, path string) (report.Share, listing.PathSet, error) {
	old, _, err := n.catalog.ByPath(path)
	if err != nil {
		return report.Share{}, nil, err
	}
	var paths listing.PathCollector
	collect := func(e disk.WalkEntry) { paths.Add(e.Path, e.Dir) }
	how, _ := add.OptionsOf(old)
	how.Hidden = how.Hidden || old.Key == 0 || n.isSharedOnlyForOffers(old)
	how.Exclude = n.options.choosePatterns(path, how.Exclude)
	s, err := n.adder.Measure(ctx, path, how, func(e disk.WalkEntry) {
		collect(e)
		n.hidden.add(e.Path, e.Dir)
	})
	if err == nil && !how.Hidden {
		how.Hidden = true
		_, err = n.adder.Measure(ctx, path, how, collect)
	}
	return s, paths.Set(), err
}

// completeOffer adds the hashed items to an offer that was opened early. If the hashing has failed with err, it ends
// the offer.
func (n *newOffer) completeOffer(ctx context.Context, items []report.OfferItem, err error) (made report.Offer, _ error) {
	if err == nil {
		made, err = n.offers.SetItems(n.opened.ID, items, n.fresh, n.options.Expire, n.options.Keep)
	}
	if err == nil {
		return made, nil
	}
	defer n.offers.StopSharing(n.fresh)
	defer n.offers.RemovePaths(n.opened.ID)
	for _, o := range n.offers.Sent() {
		if o.ID == n.opened.ID && !o.State.Open() && ctx.Err() == nil {
			return o, nil
		}
	}
	n.offers.End(context.WithoutCancel(ctx), n.opened.ID) // ignore the error: the offer may have ended already
	return report.Offer{}, err
}
