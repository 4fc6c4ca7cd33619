package node

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"os"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/sec"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/errno"
)

// dialSteps removes the steps that libp2p puts before the cause of a failed dial.
var dialSteps = strings.NewReplacer("failed to dial: ", "", "failed to open stream: ", "",
	context.DeadlineExceeded.Error(), "no answer in time", swarm.ErrDialBackoff.Error(), "it has just failed to answer")

// PlainText returns the text of err for users. If err contains libp2p's report of a failed dial, which has a line for
// each address, that part is replaced by its cause in a few words.
func PlainText(err error) string {
	text := err.Error()
	if dial, ok := errors.AsType[*swarm.DialError](err); ok {
		text = strings.ReplaceAll(text, dial.Error(), dialFailureCause(dial))
	}
	return dialSteps.Replace(text)
}

// dialFailureCause returns the most telling cause among those of all addresses.
func dialFailureCause(dial *swarm.DialError) string {
	if proxy, ok := errors.AsType[*ProxyError](dial); ok {
		return proxy.Error()
	}
	switch {
	case errors.As(dial, new(sec.ErrPeerIDMismatch)):
		return "another device listens at its address"
	case strings.Contains(dial.Error(), "NO_RESERVATION"): // libp2p has no error value for this status
		return "it is not connected to its relay, so it is probably offline"
	case errors.Is(dial, errno.ConnRefused):
		return "connection refused"
	case errors.As(dial, new(*net.DNSError)):
		return "its host name does not resolve"
	case LacksAddress(dial):
		return "no usable address of it is known"
	case errors.Is(dial, errno.HostUnreach), errors.Is(dial, errno.NetUnreach):
		return "no route leads to it"
	case errors.Is(dial, context.DeadlineExceeded), errors.Is(dial, os.ErrDeadlineExceeded):
		return "no answer in time"
	}
	return "no connection could be made"
}

// LacksAddress reports whether a dial has failed because no usable address of the peer is known.
func LacksAddress(err error) bool {
	return errors.Is(err, swarm.ErrNoAddresses) || errors.Is(err, swarm.ErrNoGoodAddresses)
}

// pauseAfterCrossedDials waits for a random time, so that the next dials do not cross again.
func pauseAfterCrossedDials(ctx context.Context) error {
	return chans.Await(ctx, time.After(rand.N(100*time.Millisecond)))
}

// haveDialsCrossed reports whether a dial has failed because the other peer dialled at the same moment. Both dial from the
// port on which they listen, so TCP makes one connection, in which both begin TLS as the client. TLS has no type for this error.
func haveDialsCrossed(err error) bool {
	return err != nil && strings.Contains(err.Error(), "clientHelloMsg when waiting for")
}
