package serve

import (
	"context"

	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// Gate lets a test hold uploads at a known point. It is called before a chunk group of this size is read. The upload
// waits until the returned channel is closed, unless that is nil.
type Gate func(size int) (opened <-chan struct{})

type gateKey struct{}

// WithGate returns a context with which Server.Run installs a gate.
func WithGate(ctx context.Context, g Gate) context.Context {
	return context.WithValue(ctx, gateKey{}, &g)
}

func (s *Server) installGate(ctx context.Context) {
	g, _ := ctx.Value(gateKey{}).(*Gate)
	s.gate.Store(g)
}

func (d *dataServer) passGate(ctx context.Context, size int) error {
	gate := d.server.gate.Load()
	if gate == nil {
		return nil
	}
	opened := (*gate)(size)
	if opened == nil {
		return nil
	}
	if err := d.flush(); err != nil {
		return err
	}
	return chans.Await(ctx, opened)
}
