package wire

import (
	"errors"
	"io"
	"net"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/p2pshare/p2pshare/node/errno"
)

// A peer closes for a moment if its command ends and another one takes over. A request that fails then was not answered, so
// searches and downloads ask again.

// TakeoverPause is how long to wait for a peer that has hung up.
const TakeoverPause = time.Second

// IsHangUp reports whether a dial or a request has failed because the peer has accepted it, and then closed the connection
// or the stream.
func IsHangUp(err error) bool {
	signs := []error{io.EOF, io.ErrUnexpectedEOF, io.ErrClosedPipe, net.ErrClosed, errno.ConnReset, network.ErrReset, swarm.ErrConnClosed}
	return slices.ContainsFunc(signs, func(sign error) bool { return errors.Is(err, sign) })
}
