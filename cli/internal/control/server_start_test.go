package control

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// TestWhoAsksAtTheStartIsToldOfTheNetwork checks that requests wait until the node is running. A page
// reconnects while the peer restarts. If it got an error then, it would never learn about neighbors.
func TestWhoAsksAtTheStartIsToldOfTheNetwork(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	asked := make(chan error, 1)
	stop := func() {}
	defer func() { stop() }()
	runLANNode(t, node.Config{LANPort: lanPort(t), Dir: home}, func(n *node.Node) {
		l := must(share.Open(n, share.Config{}))(t)
		s := must(Listen(Config{Home: home, Node: n, Library: l, Service: api.ServiceServing}))(t)
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- s.Run(ctx) }()
		stop = func() {
			cancel()
			if err := errors.Join(<-ended, s.Close(), l.Close()); err != nil {
				t.Error(err)
			}
		}
		go func() {
			client, err := Connect(ctx, home)
			if err == nil {
				defer client.Close()
				for _, err = range client.Neighbors(ctx, ProbeRequest{}) {
				}
			}
			asked <- err
		}()
		select {
		case err := <-asked: // the request has not waited
			asked <- err
		case <-time.After(100 * time.Millisecond): // the request waits for the node, which runs after this function
		}
	})
	if err := <-asked; err != nil {
		t.Errorf("who asks while the peer starts is told: %v", err)
	}
}
