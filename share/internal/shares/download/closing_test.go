package download_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/internal/tests/peertest"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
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
	for how, hangUp := range hangUps {
		for _, what := range []string{"minutes.txt", id.String()} {
			t.Run(how+" "+what[:3], func(t *testing.T) {
				peertest.Simulate(t, func(t *testing.T) {
					publisher := peertest.NewPublisher(t)
					signed := publisher.Sign(t, publisher.Manifest("minutes.txt", id, int64(len(data))))
					answer := append(peertest.ManifestLine(signed), `{"end":true}`+"\n"...)
					source := peertest.Start(t, nil, peertest.Handlers{
						wire.MetaProtocol: hangUpAtFirst(hangUp, peertest.AnswerMeta(answer)),
						wire.DataProtocol: hangUpAtFirst(hangUp, peertest.NewLiar(t, data, peertest.NoLie).Serve),
					})
					getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
					o := share.GetOptions{NoServe: true}
					o.Peers = []peer.AddrInfo{source.AddrInfo()}
					if got, err := getter.Get(t, what, o); err != nil || got.Name != "minutes.txt" {
						t.Errorf("Get = %q, %v; want minutes.txt", got.Name, err)
					}
				})
			})
		}
	}
}

type streamHandler = func(context.Context, network.Stream) error

// hangUpAtFirst returns a handler that answers only from half a second after its first request.
func hangUpAtFirst(hangUp func(network.Stream) error, answer streamHandler) streamHandler {
	firstAsked := sync.OnceValue(time.Now)
	return func(ctx context.Context, s network.Stream) error {
		if time.Since(firstAsked()) < 500*time.Millisecond {
			return hangUp(s)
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
