package offer

import (
	"context"
	"crypto/rand"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/p2p/host/eventbus"
	mocknet "github.com/libp2p/go-libp2p/p2p/net/mock"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/nodetest"
	"github.com/p2pshare/p2pshare/share/report"
)

// TestAnOpenOfferLeavesOthersTheNews: the addresses of a peer change while its code waits for a receiver. Its
// shares must be announced again too.
func TestAnOpenOfferLeavesOthersTheNews(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key, _, err := crypto.GenerateEd25519Key(rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		h, err := mocknet.New().AddPeer(key, ma.StringCast("/ip4/10.0.0.1/tcp/4001"))
		if err != nil {
			t.Fatal(err)
		}
		n, err := node.New(t.Context(), node.Config{Host: h, NoDHT: true, NoMulticast: true})
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		d := openDesk(t, n)
		defer nodetest.Run(t, []*node.Node{n}, func(ctx context.Context) error {
			d.Run(ctx)
			return nil
		})()
		if _, err := d.Create(report.Offer{Text: "hello", Left: 1, Expires: time.Now().Add(time.Hour)}, nil, false); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		news, err := h.EventBus().Emitter(new(event.EvtLocalAddressesUpdated), eventbus.Stateful)
		if err != nil {
			t.Fatal(err)
		}
		defer news.Close()
		if err := news.Emit(event.EvtLocalAddressesUpdated{}); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		select {
		case <-n.Changed():
		case <-ctx.Done():
			t.Error("the offer has taken the signal that is for what is shared")
		}
	})
}
