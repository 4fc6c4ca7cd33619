package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// sharedMax is the maximum number of shares that SharesOf returns. A peer sends them in pages of up to
	// 64.
	sharedMax = wire.ListTotalMax
	// No further page is requested after browseMax, and browseEach for each share that has arrived. So a long list has the time
	// that it needs, and a peer that sends little does not. manifest.AskMax limits each page.
	browseMax  = 4 * manifest.AskMax
	browseEach = manifest.AskMax / wire.MetaManifestsMax
	// pagesWithoutNewsMax is how many pages without a new share are accepted. Such pages come from a peer that has lost a disk
	// with many shares, because it skips at most 512 missing shares for each page.
	pagesWithoutNewsMax = 64
	// aliasBytesMax is the length of the longest name of a device.
	aliasBytesMax = 64
)

type allSharesKey struct{}

// WithAllShares implements WithAllShares of package share.
func WithAllShares(ctx context.Context) context.Context {
	return context.WithValue(ctx, allSharesKey{}, true)
}

// SharesOf implements Library.SharesOf of package share.
func (r *Searcher) SharesOf(ctx context.Context, p peer.AddrInfo, limit int) (report.Shared, error) {
	if r.Book.Blocked(p.ID, content.ID{}) {
		return report.Shared{}, report.Errorf("%s: %w", p.ID, report.ErrBlocked)
	}
	began := time.Now()
	b := &shareListing{limit: min(max(limit, 1), sharedMax), seen: map[shareKey]bool{}, cursors: map[string]bool{}}
	b.wantsAll = ctx.Value(allSharesKey{}) != nil
	for !b.done {
		left := browseMax + time.Duration(len(b.seen))*browseEach - time.Since(began)/patience.Factor
		err := r.requestSharePage(ctx, p, b, min(left, manifest.AskMax))
		if bad, ok := errors.AsType[*report.CorruptError](err); ok {
			return report.Shared{}, bad
		}
		if err != nil {
			return b.shared, cmp.Or(ctx.Err(), report.Errorf("list the shares of %s: %w", p.ID, err))
		}
	}
	if b.wantsAll {
		return b.shared, b.skipped
	}
	if len(b.seen) == 0 && b.unread != nil {
		return report.Shared{}, b.unread
	}
	return b.shared, nil
}

func (r *Searcher) requestSharePage(ctx context.Context, p peer.AddrInfo, b *shareListing, timeout time.Duration) error {
	ctx, cancel := patience.WithTimeout(ctx, timeout)
	defer cancel()
	if err := r.Node.Connect(ctx, p); err != nil {
		return fmt.Errorf("%w: %w", report.ErrUnreachable, err)
	}
	var page []report.Listed
	end, err := manifest.Ask(ctx, r.Node, p, wire.MetaRequest{Op: wire.OpList, After: b.cursor, All: b.wantsAll}, func(m report.Manifest, _ node.Envelope, _ manifest.Provenance) error {
		page = append(page, report.Listed{Name: m.Name, ID: m.ID, Kind: m.Kind, Size: m.Size, LinkedSize: m.LinkedSize, Publisher: m.Publisher, Note: m.Note, Watched: m.Watched,
			Dates: report.DatesOf(m)})
		return nil
	})
	if err != nil {
		return err
	}
	b.unread = cmp.Or(b.unread, end.CheckUsable(p.ID))
	b.skipped = cmp.Or(b.skipped, end.CheckWhole())
	if fault := b.addPage(page, end.MetaAnswer); fault != "" {
		return &report.CorruptError{Peer: p.ID, Reason: fault}
	}
	return nil
}

// shareListing is the state of one call of SharesOf. It decides what to request next.
type shareListing struct {
	limit            int
	wantsAll         bool
	shared           report.Shared
	cursor           string // position of the next page; empty: the first page
	done             bool
	pagesWithoutNews int
	seen             map[shareKey]bool
	cursors          map[string]bool
	unread           error // why a page had no usable manifest
	skipped          error // why any manifest was skipped
}

// shareKey identifies a share in the result. Shares with the same name and ID appear only once.
type shareKey struct {
	name names.Name
	id   content.ID
}

// addPage adds a page of shares. The parameter end is the last line of the answer with this page. If the answer
// is invalid, addPage returns the reason, otherwise an empty string.
func (b *shareListing) addPage(page []report.Listed, end wire.MetaAnswer) (fault string) {
	if fault := end.ListFault(len(page)); fault != "" {
		return fault
	}
	known := len(b.seen)
	for _, s := range page {
		k := shareKey{s.Name, s.ID}
		if b.seen[k] {
			continue
		}
		b.seen[k] = true
		if len(b.shared.First) < b.limit {
			b.shared.First = append(b.shared.First, s)
		}
	}
	if len(b.seen) == known {
		b.pagesWithoutNews++
	}
	if len(end.Alias) <= aliasBytesMax {
		b.shared.Alias = end.Alias
	}
	b.shared.Total = max(end.Total, len(b.shared.First))
	b.shared.More = end.Next != "" || len(b.seen) > b.limit
	b.done = end.Next == "" || len(b.seen) >= b.limit
	b.cursor = end.Next
	switch {
	case b.done:
	case b.cursors[b.cursor]:
		return "its list repeats itself"
	case b.pagesWithoutNews == pagesWithoutNewsMax:
		return "its list is too long"
	}
	b.cursors[b.cursor] = true
	return ""
}
