package claims

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"

	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/multiformats/go-multistream"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/errno"
	"github.com/p2pshare/p2pshare/share/report"
)

// Mark returns an error with the text of err that also matches kind. So a package can say what its errors mean for
// the table.
func Mark(err, kind error) error { return markedError{err, kind} }

var (
	// ErrRefusal marks an answer after which a device is not dialled again.
	ErrRefusal = errors.New("the device has refused")
	// ErrOverload marks the answer that a device is too busy.
	ErrOverload = errors.New("the device is overloaded")
	// ErrSilence marks a timeout.
	ErrSilence = errors.New("the device is silent")
)

type markedError struct {
	error
	kind error
}

func (e markedError) Unwrap() []error { return []error{e.error, e.kind} }

// IsTimeout reports whether err means that nothing has arrived in time.
func IsTimeout(err error) bool {
	return matchesAny(err, context.DeadlineExceeded, os.ErrDeadlineExceeded, node.ErrNoAnswer, node.ErrSlow, ErrSilence)
}

// IsInterruption reports whether the request that has ended with err may work on another connection.
func IsInterruption(err error) bool { return err != nil && !isFinal(err) && !isUnusable(err) }

// MayBeClosing reports whether a request may have failed because its peer was closing. That goes for every error except an
// answer of the peer, a timeout, and the end of the request.
func MayBeClosing(err error) bool {
	return err != nil && !isFinal(err) && !IsTimeout(err) && !errors.Is(err, context.Canceled)
}

func isFinal(err error) bool {
	return matchesAny(err, report.ErrCorrupt, report.ErrRefused, ErrRefusal)
}

// isUnusable reports whether a device is online, but can't serve this one. Waiting rarely changes that.
func isUnusable(err error) bool {
	lacksProtocol := errors.Is(err, multistream.ErrNotSupported[protocol.ID]{})
	return lacksProtocol || errors.Is(err, node.ErrRelayOnly) || errors.As(err, new(node.KeyMismatch))
}

// HasBrokenHandshake reports whether a dial was accepted at the device's own address, and then hung up on.
func HasBrokenHandshake(err error) bool {
	dial, ok := errors.AsType[*swarm.DialError](err)
	return ok && slices.ContainsFunc(dial.DialErrors, func(e swarm.TransportError) bool {
		_, noRelay := e.Address.ValueForProtocol(ma.P_CIRCUIT)
		return noRelay != nil && matchesAny(e.Cause, io.EOF, io.ErrUnexpectedEOF, errno.ConnReset)
	})
}

func matchesAny(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}
