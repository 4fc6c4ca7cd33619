package librarytest

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

// Open opens a library in its own data directory, without a network.
func Open(t *testing.T, c share.Config) *share.Library {
	t.Helper()
	return OpenIn(t, t.TempDir(), c)
}

// OpenIn is like Open, with home as the data directory of the node.
func OpenIn(t *testing.T, home string, c share.Config) *share.Library {
	t.Helper()
	n, err := node.New(t.Context(), node.Config{Dir: home, Offline: true, NoMulticast: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	l, err := share.Open(n, c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// Add shares path, and does not announce it.
func Add(t *testing.T, l *share.Library, path string, o share.AddOptions) report.Share {
	t.Helper()
	s, err := l.Add(t.Context(), path, o)
	if err != nil {
		t.Fatalf("Add(%s): %v", path, err)
	}
	return s
}

// AwaitOffer waits until an offer in a list has the given state.
func AwaitOffer(t *testing.T, l *share.Library, list func() []report.Offer, id string, state report.OfferState) report.Offer {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute*patience.Factor)
	defer cancel()
	for {
		changed := l.OffersChanged()
		all := list()
		i := slices.IndexFunc(all, func(o report.Offer) bool { return o.ID == id })
		if i >= 0 && all[i].State == state {
			return all[i]
		}
		select {
		case <-changed:
		case <-ctx.Done():
			t.Fatalf("the offer %s does not become %s: %+v", id, state, all)
		}
	}
}
