package words

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
)

const (
	listenTime   = time.Second      // neighbors answer a greeting within this time
	listMax      = 3 * time.Second  // how long a peer may take to list its newest shares
	wholeListMax = 15 * time.Second // how long a stranger may take to list all of them
	listParallel = 16               // peers that are asked at the same time
	newestMax    = 500              // shares that are read from one peer at first; most words mean one of these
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
		if matches(s) {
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

// shareLists has the beginnings of the lists of some peers.
type shareLists struct {
	shares []listedShare   // in the order of the peers, newest first
	longer []peer.AddrInfo // the peers that have older shares
	whole  []peer.ID       // the peers that have none

	isReadAgain bool // see completeLists
}

// listOthers returns the newest shares of the peers in the request and of the neighbors.
func (q *inquiry) listOthers(ctx context.Context) *shareLists {
	if q.lists == nil {
		q.lists = q.fetchNewest(ctx, slices.Concat(q.options.Peers, q.awaitNeighbors(ctx)))
	}
	return q.lists
}

// findInLists returns the matching shares. If the beginnings of the lists have none, it adds the whole lists to them.
func (q *inquiry) findInLists(ctx context.Context, lists *shareLists, matches func(listedShare) bool) []listedShare {
	if !slices.ContainsFunc(lists.shares, matches) {
		q.completeLists(ctx, lists)
	}
	return slices.DeleteFunc(slices.Clone(lists.shares), func(s listedShare) bool { return !matches(s) })
}

// completeLists reads the longer lists once, as far as their peers send them.
func (q *inquiry) completeLists(ctx context.Context, lists *shareLists) {
	if lists.isReadAgain {
		return
	}
	lists.isReadAgain = true

	var chosen, strangers []peer.AddrInfo
	for _, p := range lists.longer {
		isNamed := slices.ContainsFunc(q.options.Peers, func(named peer.AddrInfo) bool { return named.ID == p.ID })
		if isNamed || q.Book.Petname(p.ID) != "" {
			chosen = append(chosen, p)
		} else {
			strangers = append(strangers, p)
		}
	}

	var ofStrangers *shareLists
	var reading sync.WaitGroup
	reading.Go(func() {
		ctx, cancel := patience.WithTimeout(ctx, wholeListMax)
		defer cancel()
		ofStrangers = q.fetchLists(ctx, strangers, math.MaxInt)
	})
	ofChosen := q.fetchLists(ctx, chosen, math.MaxInt)
	reading.Wait()

	lists.shares = slices.Concat(lists.shares, ofChosen.shares, ofStrangers.shares)
	lists.longer = slices.DeleteFunc(lists.longer, func(p peer.AddrInfo) bool {
		return slices.Contains(ofChosen.whole, p.ID) || slices.Contains(ofStrangers.whole, p.ID)
	})
}

func (in *Interpreter) fetchNewest(ctx context.Context, peers []peer.AddrInfo) *shareLists {
	ctx, cancel := patience.WithTimeout(ctx, listMax)
	defer cancel()
	return in.fetchLists(ctx, peers, newestMax)
}

// fetchLists returns up to limit shares of each peer that answers in time.
func (in *Interpreter) fetchLists(ctx context.Context, peers []peer.AddrInfo, limit int) *shareLists {
	peers = slices.Clone(peers)
	answers := make([]report.Shared, len(peers))
	isWhole := make([]bool, len(peers))
	var g errgroup.Group
	g.SetLimit(listParallel)
	for i := range peers {
		g.Go(func() (err error) {
			if peers[i].ID == "" {
				peers[i], err = in.Node.Learn(ctx, peers[i])
				if err != nil {
					return err
				}
			}
			answers[i], err = in.Searcher.SharesOf(ctx, peers[i], limit)
			isWhole[i] = err == nil && !answers[i].More
			return err
		})
	}
	g.Wait() // ignore the error, because the search that follows reports peers that do not answer

	lists := &shareLists{}
	for i, p := range peers {
		for _, s := range answers[i].First {
			lists.shares = append(lists.shares, listedShare{Name: s.Name, ID: s.ID, Kind: s.Kind, Publisher: s.Publisher, Holder: p.ID})
		}
		switch {
		case isWhole[i]:
			lists.whole = append(lists.whole, p.ID)
		case answers[i].More || len(answers[i].First) > 0:
			lists.longer = append(lists.longer, p)
		}
	}
	return lists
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

// listenForNeighbors returns a channel that is closed as soon as the peers on the local network are known.
func (in *Interpreter) listenForNeighbors() <-chan struct{} {
	heard := make(chan struct{})
	if in.Node.LANStatus().Err != nil {
		close(heard)
		return heard
	}

	in.listening.mu.Lock()
	since := in.listening.since
	in.listening.mu.Unlock()
	if since.IsZero() {
		in.Node.Greet()
		since = time.Now()
	}
	patience.AfterFunc(listenTime-time.Since(since), func() { close(heard) })
	return heard
}

// awaitNeighbors returns the peers on the local network as soon as they are known.
func (in *Interpreter) awaitNeighbors(ctx context.Context) (peers []peer.AddrInfo) {
	if in.Node.LANStatus().Err != nil || chans.Await(ctx, in.listenForNeighbors()) != nil {
		return nil
	}
	for _, n := range in.Node.Neighbors() {
		peers = append(peers, peer.AddrInfo{ID: n.ID, Addrs: n.Addrs})
	}
	return peers
}
