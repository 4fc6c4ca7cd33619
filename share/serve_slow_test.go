package share

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// pipeFrom is the serving end of a pipe to a peer with an ID.
type pipeFrom struct {
	peertest.Pipe
	who peer.ID
}

func (s pipeFrom) Conn() network.Conn { return namedConn{who: s.who} }

type namedConn struct {
	peertest.PipeConn
	who peer.ID
}

func (c namedConn) RemotePeer() peer.ID { return c.who }

// asks returns l as a source for the peer who, without a network.
func (l *Library) asks(t *testing.T, who peer.ID) fetch.Source {
	ours, theirs := peertest.NewPipe()
	ended := make(chan struct{})
	go func() {
		l.server.ServeData(t.Context(), node.StreamOf(pipeFrom{theirs, who}))
		close(ended)
	}()
	r := fetch.NewRemote("sharer", node.StreamOf(ours), nil)
	t.Cleanup(func() {
		r.Close()
		<-ended
	})
	return r
}

// TestSeveralGettersOfASlowSharer: a peer with the lowest possible limit serves several others, with three
// connections each, on a fake clock. None of them may consider it dead, and the whole rate has to be used.
func TestSeveralGettersOfASlowSharer(t *testing.T) {
	testset.Long(t, "measures rates on the real clock")
	const rate = 16 << 10
	data := sharetest.Bytes(9*content.GroupSize+1000, "film")
	for _, getters := range []int{1, 2, 5} {
		t.Run(fmt.Sprint(getters), func(t *testing.T) {
			p, _ := startPeer(t, node.Config{NoDHT: true})
			id := p.add(t, p.write(t, "film.mkv", data), AddOptions{}).ID
			synctest.Test(t, func(t *testing.T) {
				p.lib.SetLimits(rate, 0)
				defer p.lib.SetLimits(0, 0)
				ctx, cancel := context.WithCancel(t.Context())
				var serving, contentDownload sync.WaitGroup
				defer serving.Wait()
				defer cancel()
				begun := time.Now()
				for i := range getters {
					contentDownload.Go(func() {
						dial := func() node.Stream {
							ours, theirs := peertest.NewPipe()
							serving.Go(func() { p.lib.server.ServeData(ctx, node.StreamOf(pipeFrom{theirs, peer.ID(fmt.Sprint("getter", i))})) })
							return node.StreamOf(ours)
						}
						r := fetch.NewRemote("sharer", dial(), func(context.Context) (node.Stream, error) { return dial(), nil })
						r.OpenBulkConns(ctx, id)
						c := fetch.SourceSetOf(id, r)
						defer c.Close()
						sink := &peertest.Memory{}
						if _, err := (&fetch.Fetch{Sources: c, Meter: c.Meter, ID: id, Size: -1, Sink: sink}).Run(ctx); err != nil {
							t.Errorf("getter %d after %s: %v", i, time.Since(begun), err)
						} else if !bytes.Equal(sink.Data, data) {
							t.Errorf("getter %d has other bytes", i)
						}
					})
				}
				contentDownload.Wait()
				least := time.Duration(getters*len(data)) * time.Second / rate
				took := time.Since(begun)
				t.Logf("%s, and at the rate %s", took, least)
				if took > least*3/2+30*time.Second {
					t.Errorf("it took %s, and at the rate it is %s", took, least)
				}
			})
		})
	}
}
