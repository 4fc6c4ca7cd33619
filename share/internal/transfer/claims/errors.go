package claims

import (
	"context"
	"errors"

	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/multiformats/go-multistream"
	"github.com/p2pshare/p2pshare/node"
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
)

type markedError struct {
	error
	kind error
}

func (e markedError) Unwrap() []error { return []error{e.error, e.kind} }

// IsInterruption reports whether the request that has ended with err may work on another connection.
func IsInterruption(err error) bool { return err != nil && !isFinal(err) && !isUnusable(err) }

// MayBeClosing reports whether a request may have failed because its peer was closing. That goes for every error except an
// answer of the peer, silence, and the end of the request.
func MayBeClosing(err error) bool {
	return err != nil && !isFinal(err) && node.LossOf(err) != node.ErrSilent && !errors.Is(err, context.Canceled)
}

func isFinal(err error) bool {
	return errors.Is(err, report.ErrCorrupt) || errors.Is(err, report.ErrRefused) || errors.Is(err, ErrRefusal)
}

// isUnusable reports whether a device is online, but can't serve this one. Waiting rarely changes that.
func isUnusable(err error) bool {
	lacksProtocol := errors.Is(err, multistream.ErrNotSupported[protocol.ID]{})
	return lacksProtocol || errors.Is(err, node.ErrRelayOnly) || errors.As(err, new(node.KeyMismatch))
}
