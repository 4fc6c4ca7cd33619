package share

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/chans"
	"github.com/p2pshare/p2pshare/node/patience"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/add"
	"github.com/p2pshare/p2pshare/share/internal/offer"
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
}

func (n *newOffer) makeOffer(ctx context.Context) (report.Offer, error) {
	n.offer.ID = offer.NewID()
	hashing, stop := context.WithCancel(ctx)
	defer stop()
	var opening sync.WaitGroup
	if n.options.Opened != nil && n.options.To == "" {
		opening.Go(func() { n.openIfHashingIsSlow(hashing, stop) })
	}
	items, err := n.hashAndShareItems(hashing)
	stop()
	opening.Wait()
	if n.opened.ID != "" {
		return n.completeOffer(ctx, items, err)
	}
	if err == nil {
		n.offer.Items, n.offer.Expires = items, time.Now().Add(n.options.Expire)
		n.offer, err = n.offers.Create(n.offer, n.options.Paths, n.fresh, n.options.Keep)
	}
	if err != nil {
		n.offers.StopSharing(n.fresh)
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
		n.warnIfRestricted(path, item, o)
	}
	return items, nil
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
		if n.findRestriction(path, content.ID{}) != nil { // the user must see the warning before the code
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

// measureItems describes the offered files without reading them, so the items have no IDs. If ctx ends before all files of
// the directories are found, all sizes are 0.
func (n *newOffer) measureItems(ctx context.Context) (items []report.OfferItem, err error) {
	for _, path := range n.options.Paths {
		old, _, err := n.catalog.ByPath(path)
		if err != nil {
			return nil, err
		}
		how, _ := add.OptionsOf(old)
		how.Hidden = how.Hidden || old.Key == 0 || n.isSharedOnlyForOffers(old)
		s, err := n.adder.Measure(ctx, path, how)
		if err != nil && !errors.Is(err, ctx.Err()) {
			return nil, err
		}
		items = append(items, shareToOfferItem(s))
	}
	if ctx.Err() != nil {
		for i := range items {
			items[i].Size = 0
		}
	}
	return items, nil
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
	for _, o := range n.offers.Sent() {
		if o.ID == n.opened.ID && !o.State.Open() && ctx.Err() == nil {
			return o, nil
		}
	}
	n.offers.End(context.WithoutCancel(ctx), n.opened.ID) // ignore the error: the offer may have ended already
	return report.Offer{}, err
}
