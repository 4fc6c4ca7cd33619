package node

import (
	"context"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	libp2prelay "github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/relay"
	"github.com/p2pshare/p2pshare/node/internal/reach/capacity"
	"github.com/p2pshare/p2pshare/node/internal/reach/relay"
	"github.com/prometheus/client_golang/prometheus"
)

// quota is what other peers may use of this one. It owns the limits, the relay whose slots they allow, and the count of the
// requests that found no room.
type quota struct {
	limits   resourceLimits
	refusals capacity.Refusals // of a bootstrap peer
	relay    *relay.Relay      // nil: this peer is not a relay
}

// newResourceManager returns the manager that enforces the limits in a host.
func (q *quota) newResourceManager() (network.ResourceManager, error) {
	resources, err := q.limits.newResourceManager()
	if err != nil {
		return nil, err
	}

	if q.limits.plan > 0 {
		resources = q.limits.plan.DivideAmongNetworks(resources, &q.refusals)
	}
	return resources, nil
}

// createRelay makes h a relay. The caller must pass the streams of relay.Protocol to it.
func (q *quota) createRelay(h host.Host, c RelayConfig, metrics prometheus.Registerer) *relay.Relay {
	q.relay = relay.New(h, relay.Config{
		Slots:    q.limits.plan.Places(),
		Refusals: &q.refusals,
		Rate:     c.Rate,
		Daily:    c.Daily,
		Circuit:  c.Circuit,
		Blocked:  c.isBlocked,
		Ours:     func(ctx context.Context, p peer.ID) bool { return awaitP2pshareProtocol(ctx, h, p) },
		Tracer:   libp2prelay.NewMetricsTracer(libp2prelay.WithRegisterer(metrics)),
	})
	return q.relay
}

// countPlaces returns nil if there is no relay.
func (q *quota) countPlaces() *Places {
	if q.relay == nil {
		return nil
	}

	p := &Places{Taken: q.relay.CountSlots(), Total: q.limits.plan.Places()}
	p.Refusals, p.LastRefusal = q.refusals.Read()
	return p
}

func (q *quota) closeRelay() {
	if q.relay != nil {
		q.relay.Close()
	}
}
