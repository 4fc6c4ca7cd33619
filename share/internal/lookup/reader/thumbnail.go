package reader

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/limit"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/thumbnail"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	holdersAskedMax = 8   // peers that are asked for one thumbnail
	holderListsMax  = 256 // directories whose holders are remembered
)

// RequestThumbnail asks the peers that have the file m for its thumbnail, and returns their bytes without decoding them. It
// returns thumbnail.ErrNone if none of them sends one.
func (op *Opener) RequestThumbnail(ctx context.Context, m Resolved) ([]byte, error) {
	if m.origin.sealed != nil || op.Book.Blocked("", m.ID) { // the holders of a sealed file must not learn its ID
		return nil, thumbnail.ErrNone
	}
	ctx, cancel := context.WithTimeout(ctx, thumbnail.WaitMax)
	defer cancel()
	for p := range op.findHolders(ctx, m) {
		status, small, err := op.askForThumbnail(ctx, p, m.ID)
		if err == nil && status == wire.ThumbnailFollows {
			return small, nil
		}
		if err == nil && status == wire.ThumbnailNone {
			break
		}
	}
	return nil, thumbnail.ErrNone
}

func (op *Opener) askForThumbnail(ctx context.Context, p peer.ID, id content.ID) (wire.ThumbnailStatus, []byte, error) {
	if op.Book.Blocked(p, content.ID{}) {
		return 0, nil, report.ErrBlocked
	}
	if err := op.Node.Connect(ctx, peer.AddrInfo{ID: p}); err != nil {
		return 0, nil, err
	}
	s, err := op.Node.Open(ctx, p, wire.ThumbnailProtocol, node.OpenOptions{Relay: true})
	if err != nil {
		return 0, nil, err
	}
	defer s.Close()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	if _, err := s.Write(id[:]); err != nil {
		return 0, nil, err
	}
	return wire.ReadThumbnail(s)
}

// findHolders yields peers that may have m. One search serves all files of a directory for a while.
func (op *Opener) findHolders(ctx context.Context, m Resolved) iter.Seq[peer.ID] {
	if m.origin.offered > 0 {
		return slices.Values(peer.AddrInfosToIDs(m.origin.peers))
	}
	shared := cmp.Or(m.origin.within, m.ID)
	if known := op.holders.get(shared); known != nil {
		return slices.Values(known)
	}
	return func(yield func(peer.ID) bool) {
		if found := op.searchHolders(ctx, shared, m.origin.peers, yield); ctx.Err() != context.Canceled {
			op.holders.put(shared, found)
		}
	}
}

// searchHolders passes each source of a content to yield, until that returns false. It returns these sources, the last one first.
func (op *Opener) searchHolders(ctx context.Context, id content.ID, first []peer.AddrInfo, yield func(peer.ID) bool) (found []peer.ID) {
	sources := op.Engine.NewSourceSet(report.NewMeter(nil, report.PhaseLocal), fetch.SourceOptions{})
	defer sources.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, p := range first {
		sources.TryPeer(ctx, p)
	}
	sources.SearchLAN(ctx, id)
	for searchesDHT := false; ; {
		live, more, changed := sources.Current()
		for _, s := range live {
			if s.Via() == report.ViaLocal || slices.Contains(found, s.Peer()) {
				continue
			}
			found = slices.Insert(found, 0, s.Peer())
			if !yield(s.Peer()) || len(found) == holdersAskedMax {
				return found
			}
		}
		if !more && !searchesDHT && len(found) == 0 {
			sources.SearchDHT(ctx, id)
			searchesDHT = true
		} else if !more || chans.Await(ctx, changed) != nil {
			return found
		}
	}
}

// holderLists remembers the results of searchHolders for sessionIdle. The zero value is ready for concurrent use.
type holderLists struct {
	mu   sync.Mutex
	byID map[content.ID]holderList // guarded by mu
}

type holderList struct {
	peers []peer.ID
	found time.Time
}

func (h *holderLists) get(id content.ID) []peer.ID {
	h.mu.Lock()
	defer h.mu.Unlock()
	if list := h.byID[id]; time.Since(list.found) < sessionIdle {
		return list.peers
	}
	return nil
}

func (h *holderLists) put(id content.ID, peers []peer.ID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.byID == nil {
		h.byID = map[content.ID]holderList{}
	}
	limit.MakeRoom(h.byID, holderListsMax)
	h.byID[id] = holderList{peers, time.Now()}
}
