package share

import (
	"errors"
	"io/fs"
	"slices"
	"sync"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/listing"
	"github.com/p2pshare/p2pshare/share/names"
)

// The share of a directory may have more paths than an offer of it; see offer_paths.go. The receivers are not told about these
// files, and must not get them by their IDs either.

// offeredVersion is one version of a directory in one offer.
type offeredVersion struct {
	offerID, path  string
	listing, attrs content.ID
}

type idSet = map[content.ID]bool

// withheldCache has the results of collectWithheld, which reads a whole listing.
type withheldCache = lru.Cache[offeredVersion, func() (idSet, error)]

func newWithheldCache() *withheldCache {
	cache, _ := lru.New[offeredVersion, func() (idSet, error)](64) // only a size of 0 fails
	return cache
}

// isOutsideOffers reports whether the shared directory dir is offered to p, but in each offer without the content id. It returns
// true after an error.
func (l offeredFiles) isOutsideOffers(dir catalog.Record, id content.ID, p peer.ID) bool {
	offers := l.offers.ListOffersOf(dir.Path, p)
	includes := func(offerID string) bool {
		withheld, err := l.findWithheld(offeredVersion{offerID, dir.Path, dir.ID, dir.Attrs})
		if errors.Is(err, fs.ErrNotExist) { // the directory has just got a new version
			now, _, _ := l.catalog.ByPath(dir.Path) // after an error, no listing is found
			withheld, err = l.findWithheld(offeredVersion{offerID, dir.Path, now.ID, now.Attrs})
		}
		return err == nil && !withheld[id]
	}
	return len(offers) > 0 && !slices.ContainsFunc(offers, includes)
}

// findWithheld is collectWithheld with a cache.
func (l offeredFiles) findWithheld(v offeredVersion) (idSet, error) {
	collect, ok := l.withheld.Get(v)
	if !ok {
		collect = sync.OnceValues(func() (idSet, error) { return l.collectWithheld(v) })
		l.withheld.Add(v, collect)
	}
	withheld, err := collect()
	if err != nil {
		l.withheld.Remove(v)
	}
	return withheld, err
}

// collectWithheld returns the contents that the directory has only at paths outside the offer. They include its listing and
// its attributes if those name such a path.
func (l offeredFiles) collectWithheld(v offeredVersion) (idSet, error) {
	listed, err := l.offers.LoadPaths(v.offerID, v.path)
	if errors.Is(err, fs.ErrNotExist) { // an offer of an earlier version has the whole share
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	withheld, outside := idSet{}, map[names.Path]bool{}
	err = l.visitEntries(v.listing, listed, func(e names.Entry, isListed bool) {
		if !isListed {
			withheld[e.ID], outside[e.Path] = true, true
		}
	})
	if err != nil || len(outside) == 0 {
		return nil, err
	}
	withheld[v.listing] = true
	if withheld[v.attrs], err = l.hasAttrsOfAny(v.attrs, outside); err != nil {
		return nil, err
	}
	return withheld, l.visitEntries(v.listing, listed, func(e names.Entry, isListed bool) {
		if isListed {
			delete(withheld, e.ID)
		}
	})
}

// hasAttrsOfAny reports whether the attributes with this ID, which may be zero, have a line for one of the paths.
func (l offeredFiles) hasAttrsOfAny(id content.ID, paths map[names.Path]bool) (bool, error) {
	if id.IsZero() {
		return false, nil
	}
	attrs, err := l.listings.Open(id)
	if err != nil {
		return false, err
	}
	defer attrs.Close()
	for a, err := range attrs.Attrs() {
		if err != nil || paths[a.Path] {
			return true, err
		}
	}
	return false, nil
}

func (l offeredFiles) visitEntries(id content.ID, listed listing.PathSet, visit func(e names.Entry, isListed bool)) error {
	return l.visitListing(id, func(e names.Entry) { visit(e, listed.Has(e.Path, e.Kind == names.KindDir)) })
}
