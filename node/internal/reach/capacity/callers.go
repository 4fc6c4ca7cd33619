package capacity

import (
	"errors"
	"net/netip"
	"sync"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

// Handshakes is how many inbound connections may be without a known peer at the same time.
const Handshakes = 384

var (
	errNoRoom        = errors.New("no room for another connection from this network")
	errManyAtOneTime = errors.New("too many handshakes from this network")
)

// DivideAmongNetworks returns a resource manager that lets no network take all inbound connections of the plan, or all
// handshakes. libp2p's own limit for an address is fixed, so a flood could take whatever the others have left.
func (p Plan) DivideAmongNetworks(resources network.ResourceManager, refusals *Refusals) network.ResourceManager {
	return &callers{ResourceManager: resources, refusals: refusals, conns: NewQuota(int(p), Most), handshakes: NewQuota(Handshakes, Most)}
}

type callers struct {
	network.ResourceManager
	refusals *Refusals

	mu         sync.Mutex // guards the quotas
	conns      Quota
	handshakes Quota
}

// OpenConnection implements network.ResourceManager.
func (c *callers) OpenConnection(dir network.Direction, usesDescriptor bool, from ma.Multiaddr) (network.ConnManagementScope, error) {
	if dir != network.DirInbound {
		return c.ResourceManager.OpenConnection(dir, usesDescriptor, from)
	}

	conn, err := c.admit(netaddr.NetworkOf(from))
	if err != nil {
		return nil, err
	}
	conn.ConnManagementScope, err = c.ResourceManager.OpenConnection(dir, usesDescriptor, from)
	if err != nil {
		conn.release()
		return nil, err
	}
	return conn, nil
}

func (c *callers) admit(from netip.Prefix) (*caller, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	switch {
	case !c.conns.Allows(from):
		c.refusals.Add()
		return nil, errNoRoom
	case !c.handshakes.Allows(from): // that passes in a moment, so it is no sign of a full server
		return nil, errManyAtOneTime
	}

	c.conns.Take(from)
	c.handshakes.Take(from)
	releaseOnce := func(q *Quota) func() {
		return sync.OnceFunc(func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			q.Release(from)
		})
	}
	return &caller{endHandshake: releaseOnce(&c.handshakes), endConn: releaseOnce(&c.conns)}, nil
}

// caller is an admitted connection.
type caller struct {
	network.ConnManagementScope
	endHandshake, endConn func()
}

// SetPeer implements network.ConnManagementScope.
func (c *caller) SetPeer(p peer.ID) error {
	c.endHandshake()
	return c.ConnManagementScope.SetPeer(p)
}

// Done implements network.ConnManagementScope.
func (c *caller) Done() {
	c.ConnManagementScope.Done()
	c.release()
}

func (c *caller) release() {
	c.endHandshake()
	c.endConn()
}
