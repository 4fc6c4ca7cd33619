package node

import (
	"errors"
	"slices"
	"sync"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
)

// Ending says how an exchange with a peer has ended.
type Ending int

// The values of Ending.
const (
	Answered    Ending = iota // the exchange has succeeded, or has failed for a reason that a repetition would not cure
	Unreached                 // the peer had no connection at any time
	Interrupted               // the peer had a connection, which then broke or fell silent
)

// WatchExchange calls exchange, which dials p and talks to it, and reports how that has ended. A caller that knows the
// error as a refusal should ignore the Ending, because a peer may hang up after it has refused.
func (n *Node) WatchExchange(p peer.ID, exchange func() error) (Ending, error) {
	if err := n.life.Err(); err != nil {
		return Answered, err
	}

	var mu sync.Mutex
	var opened []network.Conn
	watcher := &network.NotifyBundle{ConnectedF: func(_ network.Network, c network.Conn) {
		mu.Lock()
		defer mu.Unlock()
		if c.RemotePeer() == p {
			opened = append(opened, c)
		}
	}}

	n.host.Network().Notify(watcher)
	earlier := n.host.Network().ConnsToPeer(p)
	err := exchange()
	n.host.Network().StopNotify(watcher)

	mu.Lock()
	defer mu.Unlock()
	return judgeExchange(err, slices.Concat(earlier, opened)), err
}

// judgeExchange returns the Ending for the result of an exchange, and the connections that the peer had during it.
func judgeExchange(err error, conns []network.Conn) Ending {
	_, isOtherNetwork := errors.AsType[KeyMismatch](err)

	switch {
	case err == nil, isOtherNetwork, errors.Is(err, ErrRelayOnly):
		return Answered
	case len(conns) == 0:
		return Unreached
	case LossOf(err) != "", slices.ContainsFunc(conns, network.Conn.IsClosed):
		return Interrupted
	}
	return Answered
}
