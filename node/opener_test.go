package node

import (
	"io"
	"testing"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/client"
	ma "github.com/multiformats/go-multiaddr"
)

func newOpener(h host.Host) *opener {
	losses := &lossTracker{noteUse: func(network.Conn) {}}
	return &opener{host: h, life: new(Lifetime), keys: &keyChecker{host: h}, losses: losses, log: silentLog}
}

func TestOpenerOpensContentUntilItsLifetimeEnds(t *testing.T) {
	ann, bob := connectedHosts(t, echo)
	w := newOpener(ann)

	s, err := w.openContent(t.Context(), bob.ID(), echo, OpenOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Reset()
	s.Write([]byte("hello"))
	s.CloseWrite()
	if got, err := io.ReadAll(s); string(got) != "hello" || err != nil {
		t.Errorf("answer = %q, %v, want hello", got, err)
	}

	w.life.Close(func() error { return nil })
	if _, err := w.openContent(t.Context(), bob.ID(), echo, OpenOptions{}); err != ErrClosed {
		t.Errorf("openContent after Close = %v, want ErrClosed", err)
	}
}

// limitedConn is a connection through a relay that forwards a limited number of bytes.
type limitedConn struct {
	network.Conn
	limitBytes uint64
}

func (limitedConn) RemoteMultiaddr() ma.Multiaddr {
	return ma.StringCast("/ip4/10.0.0.3/tcp/4001/p2p-circuit")
}

func (c limitedConn) Stat() (s network.ConnStats) {
	s.Extra = map[any]any{client.StatLimitData: c.limitBytes}
	return s
}

func TestContentUsesOnlyARelayThatCarriesEnough(t *testing.T) {
	for _, row := range []struct {
		limitBytes    uint64
		noRelay, want bool
	}{
		{CarriedMin, false, true},
		{CarriedMin - 1, false, false},
		{CarriedMin, true, false},
	} {
		w := opener{noRelay: row.noRelay}
		if got := w.allowsFileTransfer(limitedConn{limitBytes: row.limitBytes}); got != row.want {
			t.Errorf("%+v: allowsFileTransfer = %t", row, got)
		}
	}
}
