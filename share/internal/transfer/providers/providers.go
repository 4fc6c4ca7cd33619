// Package providers decides when each provider that the DHTs name is asked. A record outlives its provider by up to two days, and
// any peer can announce itself, so most providers of a popular key are silent.
//
// Providers that a DHT server is connected to have a lane of their own, in which they never wait for the others. The others are asked
// beside them. A silent provider only takes time in its lane, and counts for no limit.
//
// The package does not know what a provider is asked. Start with Ask in providers.go; the lanes are in queue.go.
package providers

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/report"
)

// Find is a lookup of a node, such as FindProviders.
type Find func(context.Context, mh.Multihash) iter.Seq[peer.AddrInfo]

// Search is one search for the providers of a key.
type Search struct {
	Node  *node.Node
	Trail *report.Trail // gets the requests of the lookup; may be nil
	Find  Find
	Key   mh.Multihash
	// Ask is called in a goroutine of its own, and returns when the attempt is over, at the latest when the search's context
	// ends. It reports whether the provider has proved useful. It is called again for a provider whose addresses were not
	// known at first.
	Ask func(peer.AddrInfo) (isUseful bool)
}

// Result counts the providers of a search.
type Result struct {
	Asked   int
	Useful  int
	Unasked int // those that had no turn, because time was over or report.AskedMax were useful
}

// Ask runs a search, and returns when the lookup and all calls of s.Ask have ended.
func Ask(ctx context.Context, s Search) Result {
	isSelf := func(p peer.AddrInfo) bool { return p.ID == s.Node.ID() }
	return askInLanes(ctx, s.Ask, func(q *queue) {
		lookup := node.WithQueryWatcher(ctx, func(query node.DHTQuery) {
			s.Trail.Queried(query)
			q.addConnected(slices.DeleteFunc(slices.Clone(query.Connected), isSelf))
		})
		for p := range s.Find(lookup, s.Key) {
			if s.Node.Connected(p.ID) {
				q.addConnected([]peer.AddrInfo{p})
			} else {
				q.addOther(p)
			}
		}
	})
}

// NotFound replaces report.NotFound for a search in which some providers had no turn.
func NotFound(absent node.Absent, unanswered []error, unasked int) error {
	gap := report.Gap{Key: "search.not_asked", Text: describeUnasked(unasked)}
	return fmt.Errorf("not found, but %w", &report.UnaskedError{Absent: absent, Peers: unanswered, Gaps: []report.Gap{gap}})
}

// WithUnasked adds to the error for an unreachable provider how many others had no turn.
func WithUnasked(err error, unasked int) error {
	if unasked == 0 {
		return err
	}
	return report.Errorf("%w; %s", err, report.Sentence{{Text: describeUnasked(unasked)}})
}

func describeUnasked(n int) string {
	return "too many devices claim it, so " + report.Count(n, "device") + " had no turn"
}
