package offer

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/nodetest"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

func openDesk(t *testing.T, n *node.Node) *Desk {
	t.Helper()
	d, err := Open(Config{Dir: t.TempDir(), Node: n, Log: slog.New(slog.DiscardHandler), Policy: report.InboxAsk, NameOf: names.ShortPeer,
		Friend: func(peer.ID) bool { return false }, Blocked: func(peer.ID) bool { return false }, Giving: func(peer.ID) bool { return false }, Release: func(string, []string) {},
		Unchanged: func(context.Context, string, []string) []report.OfferItem { return nil }})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// If two peers dial each other at the same time, one connection is closed, and the request on it is lost. The
// receiver repeats the request, unless that would be another guess at the words.
func TestASenderWhoseConnectionEndsIsAskedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, 2)
		ann, bob := openDesk(t, nodes[0]), openDesk(t, nodes[1])
		var asked atomic.Int32
		nodes[0].Handle(CodeProtocol, node.HandlerConfig{}, func(ctx context.Context, s network.Stream) error {
			if asked.Add(1) < 4 {
				return s.Reset()
			}
			return ann.serveCode(ctx, s)
		})
		stop := nodetest.Run(t, nodes)
		defer stop()
		o, err := ann.Create(report.Offer{Text: "hello", Left: 1, Expires: time.Now().Add(time.Hour)}, nil, false)
		if err != nil {
			t.Fatal(err)
		}
		code, err := names.ParseCode(o.Code)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		got, err := bob.Find(ctx, code, []peer.AddrInfo{nodes[0].AddrInfo()}, SearchNews{})
		if err != nil || got.Text != "hello" {
			t.Errorf("Find = %+v, %v after %d attempts", got, err, asked.Load())
		}
	})
}

// A meeting in the Mainline DHT outlasts a search only if that has timed out. A dial shows how the search has ended.
func TestTheLimitOfASearchIsATimeout(t *testing.T) {
	mute, err := manet.Listen(ma.StringCast("/ip4/127.0.0.1/tcp/0"))
	if err != nil {
		t.Fatal(err)
	}
	defer mute.Close()

	n, err := node.New(t.Context(), node.Config{NoMulticast: true, NoDHT: true, Listen: []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/0")}})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	bob := openDesk(t, n)
	_, code := makeOffer(t, bob)

	ann, _ := peers(t)
	given := []peer.AddrInfo{{ID: ann, Addrs: []ma.Multiaddr{mute.Multiaddr()}}}
	_, err = bob.Find(t.Context(), code, given, SearchNews{Limit: 100 * time.Millisecond})
	if !errors.Is(err, report.ErrNotFound) || strings.Contains(err.Error(), context.Canceled.Error()) {
		t.Errorf("Find = %v, want ErrNotFound without a cancelled dial", err)
	}
}

// A connection can end between the proof of a code and the request for the offer's files.
func TestARequestSurvivesALostConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, 2)
		ann, bob := openDesk(t, nodes[0]), openDesk(t, nodes[1])
		ann.cfg.Items = func(context.Context, string, []string) ([]report.OfferItem, error) {
			return []report.OfferItem{{Name: "letter", Kind: names.KindFile, ID: content.Root([]byte("hello")), Size: 5}}, nil
		}
		var asked atomic.Int32
		nodes[0].Handle(Protocol, node.HandlerConfig{}, func(ctx context.Context, s network.Stream) error {
			if asked.Add(1) < openTries {
				return s.Conn().Close()
			}
			return ann.serveOffers(ctx, s)
		})
		defer nodetest.Run(t, nodes)()
		o, err := ann.Create(report.Offer{Left: 1, Expires: time.Now().Add(time.Hour)}, []string{"/letter"}, false)
		if err != nil {
			t.Fatal(err)
		}
		ann.store.findSentOffer(o.ID).To = nodes[1].ID()
		if err := nodes[1].Connect(t.Context(), nodes[0].AddrInfo()); err != nil {
			t.Fatal(err)
		}
		o.From = nodes[0].ID()
		o.Count = 1
		items, err := bob.RequestItems(t.Context(), o, func(int64) {}, nil)
		if err != nil || len(items) != 1 {
			t.Errorf("Items = %v, %v after %d requests", items, err, asked.Load())
		}
	})
}

// The receiver gets the offer although the sender's disk does not answer.
func TestABlockedDiskDoesNotDelayAnOffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, 2)
		ann, bob := openDesk(t, nodes[0]), openDesk(t, nodes[1])
		blocked := make(chan struct{})
		ann.cfg.Unchanged = func(context.Context, string, []string) []report.OfferItem {
			<-blocked
			return nil
		}
		ann.Serve()
		defer nodetest.Run(t, nodes)()
		defer close(blocked)
		item := report.OfferItem{Name: "letter", Kind: names.KindFile, ID: content.Root([]byte("hello")), Size: 5}
		o, err := ann.Create(report.Offer{Items: []report.OfferItem{item}, Left: 1, Expires: time.Now().Add(time.Hour)}, []string{"/letter"}, false)
		if err != nil {
			t.Fatal(err)
		}
		code, err := names.ParseCode(o.Code)
		if err != nil {
			t.Fatal(err)
		}
		begun := time.Now()
		got, err := bob.Find(t.Context(), code, []peer.AddrInfo{nodes[0].AddrInfo()}, SearchNews{})
		if err != nil || len(got.Items) != 1 || !got.Items[0].ID.IsZero() || time.Since(begun) > 2*unchangedMax {
			t.Errorf("Find = %+v, %v after %v, want an item without an ID", got, err, time.Since(begun))
		}
	})
}

// The text for users depends on the kind of this error, because that of libp2p has several lines.
func TestAnAbsentSenderIsUnreachable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, 1)
		bob := openDesk(t, nodes[0])
		defer nodetest.Run(t, nodes)()
		absent, _ := peers(t)
		if _, err := bob.RequestItems(t.Context(), report.Offer{ID: "x", From: absent, Count: 1}, func(int64) {}, nil); !errors.Is(err, report.ErrUnreachable) {
			t.Errorf("Items = %v, want ErrUnreachable", err)
		}
	})
}
