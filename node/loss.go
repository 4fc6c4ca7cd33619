package node

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/multiformats/go-multistream"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/internal/streams/transports"
	"github.com/p2pshare/p2pshare/node/kit/errno"
)

// Loss is what has happened to a connection. Each transport has errors of its own for that, so the dials and streams of a Node
// add a Loss to theirs, and no other package needs to know them.
type Loss string

// The values of Loss.
const (
	ErrSilent  Loss = "it does not respond"       // nothing has arrived in time
	ErrBroken  Loss = "the connection was closed" // the peer had accepted the connection or the stream, which then ended
	ErrGoodbye Loss = "it has stopped sharing"    // the peer has called SayGoodbye, and is not back
)

func (l Loss) Error() string { return string(l) }

// LossOf returns what err says about a connection, or "". A wait that the caller's own deadline has ended counts as silence.
func LossOf(err error) Loss {
	for _, loss := range []Loss{ErrGoodbye, ErrBroken, ErrSilent} {
		if errors.Is(err, loss) {
			return loss
		}
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return ErrSilent
	}
	return ""
}

// Mark returns an error with the text of err that also matches l.
func (l Loss) Mark(err error) error { return &lossError{err, l} }

type lossError struct {
	cause error
	loss  Loss
}

func (e *lossError) Error() string   { return e.cause.Error() }
func (e *lossError) Unwrap() []error { return []error{e.cause, e.loss} }

// lossTracker adds a Loss to the errors of dials and streams. It owns the goodbyes that this peer has received. Its methods
// are safe for concurrent use.
type lossTracker struct {
	noteUse  func(network.Conn) // keeps a connection from being closed as idle
	goodbyes goodbyes
}

// markLoss adds a loss to err, or the goodbye of p if there was one. loss may be empty.
func (t *lossTracker) markLoss(p peer.ID, loss Loss, err error) error {
	switch {
	case err == nil, errors.Is(err, context.Canceled):
		return err
	case t.goodbyes.has(p):
		return ErrGoodbye.Mark(err)
	case loss == "":
		return err
	}
	return loss.Mark(err)
}

// judgeAttempt returns the loss for a failed attempt to connect or to open a stream. conns are the peer's connections from before
// the attempt.
func judgeAttempt(err error, conns []network.Conn) Loss {
	isBroken := isHangUp(err)
	if dial, ok := errors.AsType[*swarm.DialError](err); ok {
		isBroken = slices.ContainsFunc(dial.DialErrors, func(e swarm.TransportError) bool {
			return !netaddr.Relayed(e.Address) && isHangUp(e.Cause) // otherwise it may be the relay that has hung up
		})
	}

	switch {
	case err == nil:
		return ""
	case isBroken:
		return ErrBroken
	case isTimeout(err), errors.Is(err, context.DeadlineExceeded), errors.Is(err, ErrNoAnswer):
		return ErrSilent
	case slices.ContainsFunc(conns, network.Conn.IsClosed):
		return ErrBroken
	}
	return ""
}

func isHangUp(err error) bool {
	signs := []error{io.EOF, io.ErrUnexpectedEOF, io.ErrClosedPipe, errno.ConnReset, network.ErrReset, swarm.ErrConnClosed}
	return slices.ContainsFunc(signs, func(sign error) bool { return errors.Is(err, sign) })
}

func isTimeout(err error) bool {
	netErr, ok := errors.AsType[net.Error](err)
	return ok && netErr.Timeout()
}

// markStreamLoss is for the errors of reads and writes. Each of them is a loss, except the end of the stream and a refusal.
func (t *lossTracker) markStreamLoss(p peer.ID, err error) error {
	switch {
	case err == nil, err == io.EOF:
		return err
	case errors.Is(err, multistream.ErrNotSupported[protocol.ID]{}): // the answer to the stream's protocol comes with the first data
		return err
	case isTimeout(err):
		return t.markLoss(p, ErrSilent, err)
	}
	return t.markLoss(p, ErrBroken, err)
}

// watchedStream is a libp2p stream whose errors have a Loss.
type watchedStream struct {
	network.Stream
	losses *lossTracker
}

// watchStream is called for each stream that is opened or accepted. It also keeps the connection from being closed as idle.
func (t *lossTracker) watchStream(s network.Stream) network.Stream {
	t.noteUse(s.Conn())
	t.goodbyes.forgetIfBack(s.Conn())
	return watchedStream{s, t}
}

// watchOpened takes the results of a call that opens a stream; see watchStream.
func (t *lossTracker) watchOpened(s network.Stream, err error) (network.Stream, error) {
	if err != nil {
		return nil, err
	}
	return t.watchStream(s), nil
}

func (s watchedStream) Read(b []byte) (int, error) {
	count, err := s.Stream.Read(b)
	return count, s.markLoss(err)
}

func (s watchedStream) Write(b []byte) (int, error) {
	count, err := s.Stream.Write(b)
	return count, s.markLoss(err)
}

func (s watchedStream) CloseWrite() error { return s.markLoss(s.Stream.CloseWrite()) }

func (s watchedStream) markLoss(err error) error {
	if err == nil {
		return nil
	}
	return s.losses.markStreamLoss(s.Conn().RemotePeer(), err)
}

// watchedBulk is a bulk connection whose errors have a Loss.
type watchedBulk struct {
	*transports.BulkConn
	losses *lossTracker
}

func (c watchedBulk) Read(b []byte) (int, error) {
	count, err := c.BulkConn.Read(b)
	return count, c.losses.markStreamLoss(c.Peer(), err)
}

func (c watchedBulk) Write(b []byte) (int, error) {
	count, err := c.BulkConn.Write(b)
	return count, c.losses.markStreamLoss(c.Peer(), err)
}
