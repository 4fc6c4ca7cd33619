package words

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/chans"
	"github.com/p2pshare/p2pshare/node/patience"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
)

const (
	listenTime   = time.Second     // neighbors answer a greeting within this time
	listMax      = 3 * time.Second // how long a peer may take to list its shares
	listParallel = 16              // peers that are asked at the same time
	listedMax    = 500             // shares that are read from one peer, newest first; also limits the matches on this peer
)

// A listedShare is a row of a list that a user may have seen.
type listedShare struct {
	Name      names.Name `json:"name,omitempty"`
	ID        content.ID `json:"id"`
	Kind      names.Kind `json:"kind,omitempty"`
	Publisher peer.ID    `json:"publisher,omitempty"` // empty: unknown, or several
	Holder    peer.ID    `json:"holder,omitempty"`    // a peer that has the content; empty: unknown
	Group     string     `json:"group,omitempty"`     // the local name of the group that has pinned it
}

// findHere returns the matching shares of this peer, pins of its groups, and rows that it has shown. It ignores errors,
// because the search that follows reports them.
func (in *Interpreter) findHere(ctx context.Context, matches func(listedShare) bool) (found []listedShare) {
	add := func(s listedShare) {
		if len(found) < listedMax && matches(s) {
			found = append(found, s)
		}
	}
	for r, err := range in.Catalog.Rows() {
		if err != nil {
			break
		}
		own := listedShare{Name: r.Name, ID: r.ID, Kind: r.Kind, Holder: in.Node.ID()}
		if r.Envelope != nil {
			own.Publisher = r.Envelope.Sender
		}
		add(own)
	}
	if in.Searcher.Groups != nil {
		in.Searcher.Groups(ctx, func(names.Name, int64) bool { return true }, func(pin report.Indexed) {
			add(listedShare{Name: pin.Name, ID: pin.ID, Kind: pin.Kind, Group: pin.Group})
		})
	}
	for _, s := range in.shown.list() {
		add(s)
	}
	return found
}

// listOthers returns the newest shares of the peers in the request and of the neighbors. The caller must not change the result.
func (q *inquiry) listOthers(ctx context.Context) []listedShare {
	if !q.hasAsked {
		q.listed = q.fetchLists(ctx, slices.Concat(q.options.Peers, q.awaitNeighbors(ctx)))
		q.hasAsked = true
	}
	return q.listed
}

// fetchLists returns the newest shares of the peers that answer in time, in the order of the peers.
func (in *Interpreter) fetchLists(ctx context.Context, peers []peer.AddrInfo) []listedShare {
	ctx, cancel := patience.WithTimeout(ctx, listMax)
	defer cancel()
	lists := make([][]listedShare, len(peers))
	var g errgroup.Group
	g.SetLimit(listParallel)
	for i, p := range peers {
		g.Go(func() (err error) {
			if p.ID == "" {
				p, err = in.Node.Learn(ctx, p)
				if err != nil {
					return err
				}
			}
			shared, err := in.Searcher.SharesOf(ctx, p, listedMax)
			for _, s := range shared.First {
				lists[i] = append(lists[i], listedShare{Name: s.Name, ID: s.ID, Kind: s.Kind, Publisher: s.Publisher, Holder: p.ID})
			}
			return err
		})
	}
	g.Wait() // ignore the error, because the search that follows reports peers that do not answer
	return slices.Concat(lists...)
}

// listening records since when a peer hears its neighbors.
type listening struct {
	mu    sync.Mutex
	since time.Time // guarded by mu; zero: unknown
}

// NoteStart records that the node has started. Except for a visitor, it greets its neighbors then, and keeps hearing them.
func (in *Interpreter) NoteStart() {
	in.listening.mu.Lock()
	defer in.listening.mu.Unlock()
	if in.Node.Role() != node.RoleVisitor {
		in.listening.since = time.Now()
	}
}

// awaitNeighbors returns the peers on the local network as soon as they are known.
func (in *Interpreter) awaitNeighbors(ctx context.Context) (peers []peer.AddrInfo) {
	if in.Node.LANStatus().Err != nil {
		return nil
	}
	in.listening.mu.Lock()
	since := in.listening.since
	in.listening.mu.Unlock()
	if since.IsZero() {
		in.Node.Greet()
		since = time.Now()
	}
	heard := make(chan struct{})
	patience.AfterFunc(listenTime-time.Since(since), func() { close(heard) })
	if chans.Await(ctx, heard) != nil {
		return nil
	}
	for _, n := range in.Node.Neighbors() {
		peers = append(peers, peer.AddrInfo{ID: n.ID, Addrs: n.Addrs})
	}
	return peers
}
