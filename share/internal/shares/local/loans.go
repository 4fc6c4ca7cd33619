package local

import (
	"context"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/names"
)

// If a file of a watched share changes all the time, each version is replaced before anybody has downloaded it. So a scan keeps a
// copy of such a file in memory. A peer that is told of a version gets a loan of these copies, and of the listing. Other peers
// can't read a replaced version, and nobody can read a file that has left the share.

const (
	restlessFor      = time.Minute // a file counts as restless for this long after a change
	restlessSizeMax  = 4 << 20
	restlessFilesMax = 256
	restlessBytesMax = 16 << 20

	lentListingMax = 16 << 20
	lentBytesMax   = 64 << 20
	loansMax       = 256
	loanIdleMax    = 2 * time.Minute // a loan ends if its peer requests nothing for this long
)

// loans has the copies of restless files, and the peers that may read them. The zero value is ready.
type loans struct {
	mu       sync.Mutex
	restless []*memoryCopy // guarded by mu; the oldest first
	open     []*loan       // guarded by mu; the oldest first
}

type loan struct {
	to      peer.ID
	share   string // its path
	version int64  // the sequence number of its manifest
	copies  []*memoryCopy
	active  time.Time
	isBegun bool // the peer has requested the listing, and not only the manifest
	root    content.ID
}

// KeepIfRestless copies a file of a watched share that was just hashed, if it is small and may soon change again.
func (fl *Files) KeepIfRestless(ctx context.Context, h catalog.HashedFile) {
	file := h.Record.Identity
	if file.Size > restlessSizeMax || time.Since(time.Unix(0, file.Mtime)) > restlessFor {
		return
	}
	c := readCopy(ctx, h.Path, h.Record.ID, restlessSizeMax)
	if c == nil {
		return
	}
	l := &fl.loans
	l.mu.Lock()
	defer l.mu.Unlock()
	l.restless = append(l.restless, c)
	for len(l.restless) > restlessFilesMax || sumSizes(slices.Values(l.restless)) > restlessBytesMax {
		l.restless = slices.Delete(l.restless, 0, 1)
	}
}

// Lend lets a peer finish downloading the version r of a watched share, even if that is replaced meanwhile. It returns false if
// the share has no restless file.
func (fl *Files) Lend(ctx context.Context, r catalog.Record, to peer.ID) (isLent bool) {
	if r.Watch == nil {
		return false
	}
	l := &fl.loans
	l.mu.Lock()
	defer l.mu.Unlock()
	var copies []*memoryCopy
	for _, other := range l.open {
		if other.share != r.Path || other.version != r.Seq {
			continue
		}
		if other.to == to {
			other.active = time.Now()
			return true
		}
		copies = other.copies
	}
	if copies == nil {
		copies = fl.collectCopies(ctx, r)
	}
	if copies == nil {
		return false
	}
	l.open = append(l.open, &loan{to: to, share: r.Path, version: r.Seq, root: r.ID, copies: copies, active: time.Now()})
	for len(l.open) > loansMax || l.countLentBytes() > lentBytesMax {
		earlier := l.open[:len(l.open)-1]
		i := max(0, slices.IndexFunc(earlier, func(other *loan) bool { return !other.isBegun }))
		l.open = slices.Delete(l.open, i, i+1)
	}
	return true
}

// collectCopies returns the restless files of r with its listing and attributes, or nil. The caller holds fl.loans.mu.
func (fl *Files) collectCopies(ctx context.Context, r catalog.Record) (copies []*memoryCopy) {
	for _, c := range fl.loans.restless {
		if f, _, _ := fl.Catalog.File(r.Key, c.path); f.ID == c.id {
			copies = append(copies, c)
		}
	}
	if copies == nil || r.Kind != names.KindDir {
		return copies
	}
	for _, id := range []content.ID{r.ID, r.Attrs} {
		if c := readCopy(ctx, filepath.Join(fl.Listings, id.Hex()), id, lentListingMax); c != nil {
			c.isListing = true
			copies = append(copies, c)
		}
	}
	return copies
}

func (l *loans) countLentBytes() int64 {
	all := map[*memoryCopy]bool{}
	for _, one := range l.open {
		for _, c := range one.copies {
			all[c] = true
		}
	}
	return sumSizes(maps.Keys(all))
}

// RenewLoans records that a peer has requested the content id.
func (fl *Files) RenewLoans(to peer.ID, id content.ID) {
	fl.loans.mu.Lock()
	defer fl.loans.mu.Unlock()
	for _, one := range fl.loans.open {
		if one.to != to {
			continue
		}
		one.isBegun = one.isBegun || one.root == id
		if one.isBegun {
			one.active = time.Now()
		}
	}
}

// OpenLent returns content that was lent to a peer, or nil. The function allow judges its share as that is now.
func (fl *Files) OpenLent(id content.ID, to peer.ID, allow func(catalog.Record) bool) Content {
	fl.loans.mu.Lock()
	defer fl.loans.mu.Unlock()
	for _, one := range fl.loans.open {
		if one.to != to {
			continue
		}
		for _, c := range one.copies {
			if c.id == id && fl.isStillShared(c, one.share, allow) {
				return c
			}
		}
	}
	return nil
}

func (fl *Files) isStillShared(c *memoryCopy, share string, allow func(catalog.Record) bool) bool {
	r, ok, err := fl.Catalog.ByPath(share)
	if err != nil || !ok || r.Watch == nil || !allow(r) {
		return false
	}
	_, isInShare, _ := fl.Catalog.File(r.Key, c.path)
	return isInShare || c.isListing
}

func (l *loans) dropOutdated() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.restless = slices.DeleteFunc(l.restless, func(c *memoryCopy) bool { return time.Since(c.made) > restlessFor })
	l.open = slices.DeleteFunc(l.open, func(one *loan) bool { return time.Since(one.active) > loanIdleMax })
}
