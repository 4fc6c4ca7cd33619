package fetch

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/nodetest"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

// A member of a closed network tells outsiders that it has nothing. That must never count as "not found".
func TestSearchNoticesAClosedNetwork(t *testing.T) {
	const membership = "/p2pshare/network/1"
	for name, dialTakes := range map[string]time.Duration{
		"its protocols arrive after its answer": 0,
		"it is reached after the roll call":     2 * LANSearchMax,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				outsider, member := nodetest.NewPair(t, 50*time.Millisecond)
				member.Handle(membership, node.HandlerConfig{}, func(context.Context, network.Stream) error { return nil })
				defer nodetest.Run(t, nil, outsider.Run, member.Run)()
				synctest.Wait()
				ask := func() {
					time.Sleep(dialTakes)
					s, err := outsider.DialStream(t.Context(), member.AddrInfo(), wire.MetaProtocol)
					if err != nil {
						t.Error(err)
						return
					}
					s.Reset()
				}
				absent := AskAndCallRoll(t.Context(), outsider, nil, ask, func() bool { return false }, nil)
				if !errors.Is(absent.Excluded, node.KeyMissing) {
					t.Errorf("Excluded = %v, want KeyMissing", absent.Excluded)
				}
			})
		})
	}
}
