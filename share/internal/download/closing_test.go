package download_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
)

// The source ends all requests for a moment, as a peer does while another command takes it over.
func TestClosingPeerIsAskedAgain(t *testing.T) {
	t.Parallel()
	data := []byte("minutes")
	id, _ := peertest.HashOf(t, data)
	hangUps := map[string]func(network.Stream) error{
		"stream":     network.Stream.Reset,
		"connection": func(s network.Stream) error { return s.Conn().Close() },
	}
	beginnings := map[string]protocol.ID{"metadata": wire.MetaProtocol, "data": wire.DataProtocol}

	for how, hangUp := range hangUps {
		for when, beginsWith := range beginnings {
			for _, what := range []string{"minutes.txt", id.String()} {
				t.Run(how+" "+when+" "+what[:3], func(t *testing.T) {
					peertest.Simulate(t, func(t *testing.T) {
						getFromClosingPeer(t, what, data, &closing{hangUp: hangUp, beginsWith: beginsWith})
					})
				})
			}
		}
	}
}

func getFromClosingPeer(t *testing.T, what string, data []byte, c *closing) {
	id, _ := peertest.HashOf(t, data)
	publisher := peertest.NewPublisher(t)
	signed := publisher.Sign(t, publisher.Manifest("minutes.txt", id, int64(len(data))))
	answer := append(peertest.ManifestLine(signed), `{"end":true}`+"\n"...)
	source := peertest.Start(t, nil, peertest.Handlers{
		wire.MetaProtocol: c.interrupt(peertest.AnswerMeta(answer)),
		wire.DataProtocol: c.interrupt(peertest.NewLiar(t, data, peertest.NoLie).Serve),
	})

	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	o := share.GetOptions{NoServe: true}
	o.Peers = []peer.AddrInfo{source.AddrInfo()}
	if got, err := getter.Get(t, what, o); err != nil || got.Name != "minutes.txt" {
		t.Errorf("Get = %q, %v; want minutes.txt", got.Name, err)
	}
	if count := c.count.Load(); count < 5 || count > 200 {
		t.Errorf("the source has closed %d times, want many, with growing pauses", count)
	}
}

// closing is the minute in which a peer hangs up on all protocols, as often as it is asked.
type closing struct {
	hangUp     func(network.Stream) error
	beginsWith protocol.ID // its first request is the first to fail
	began      atomic.Pointer[time.Time]
	count      atomic.Int64
}

type streamHandler = func(context.Context, network.Stream) error

// interrupt returns a handler that answers before and after the closing.
func (c *closing) interrupt(answer streamHandler) streamHandler {
	return func(ctx context.Context, s network.Stream) error {
		now := time.Now()
		if s.Protocol() == c.beginsWith {
			c.began.CompareAndSwap(nil, &now)
		}

		if began := c.began.Load(); began != nil && now.Sub(*began) < time.Minute {
			c.count.Add(1)
			return c.hangUp(s)
		}
		return answer(ctx, s)
	}
}

func TestExplainNamesAPeerThatNeverAnswers(t *testing.T) {
	t.Parallel()
	peertest.Simulate(t, func(t *testing.T) {
		id, _ := peertest.HashOf(t, []byte("minutes"))
		reset := func(_ context.Context, s network.Stream) error { return s.Reset() }
		source := peertest.Start(t, nil, peertest.Handlers{wire.MetaProtocol: reset, wire.DataProtocol: peertest.Hang})
		getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
		isNamed := false
		o := share.GetOptions{Peers: []peer.AddrInfo{source.AddrInfo()}}
		o.Tried = func(e report.Tried) { isNamed = isNamed || (e.Peer == source.ID() && e.Error != "") }
		if _, err := getter.Get(t, id.String(), o); err == nil || !isNamed {
			t.Errorf("Get = %v, and the peer is named with an error: %v", err, isNamed)
		}
	})
}
