package fetch

import (
	"bufio"
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
)

// A connection can break when the last bytes have arrived. The download then ends without a new dial.
func TestSourceHearsOfTheEndAfterItsReportsBrokeOff(t *testing.T) {
	peertest.Simulate(t, func(t *testing.T) {
		var streams atomic.Int32
		var heard atomic.Value
		source := peertest.Start(t, nil, peertest.Handlers{wire.ProgressProtocol: func(_ context.Context, s network.Stream) error {
			if streams.Add(1) == 1 {
				return s.Reset()
			}

			in := bufio.NewReader(s)
			if _, err := wire.ReadShareRef(in); err != nil {
				return err
			}
			last, err := wire.ReadProgress(in)
			if err != nil {
				return err
			}
			heard.Store(last.End)
			return wire.WriteLine(s, wire.Farewell{Stays: wire.StaysOn})
		}})

		self, engine := startEngine(t)
		if err := self.Dial(t.Context(), source.AddrInfo()); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()

		data, _ := peertest.NewPipe()
		sources := engine.NewSourceSet(nil, SourceOptions{})
		defer sources.Close()
		sources.live = []Source{NewRemote(source.ID(), node.StreamOf(data), nil)}
		sources.BeginReports(t.Context(), wire.ShareRef{Folder: "photos"}, func(peer.ID) wire.Progress { return wire.Progress{} })
		synctest.Wait()

		stays := sources.EndReports(wire.Progress{End: wire.EndedWithAll})
		if heard.Load() != wire.EndedWithAll || !stays {
			t.Errorf("the source has heard the end %v, and stays: %t; want all, and true", heard.Load(), stays)
		}
	})
}
