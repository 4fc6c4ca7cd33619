package simulation

import (
	"bytes"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/share/tests/synclab"
)

// plugIn gives each direction another delay, so that the clock decides which of two messages comes first.
func (d *device) plugIn() {
	h, err := d.net.AddPeer(d.key, ma.StringCast(fmt.Sprintf("/ip4/10.0.0.%d/tcp/4001", d.number)))
	d.must(err)
	delays := map[peer.ID]time.Duration{}
	for _, other := range d.devices {
		if other.IsOn() && !d.apart[other] {
			d.link(other)
		}
		delays[other.id] = time.Millisecond + time.Duration(d.random.Int64N(int64(20*time.Millisecond)))
	}
	d.host = slowHost{h, delays, new(atomic.Int64), d.slowAnswers}
}

func (d *device) unplug() {
	for _, other := range d.net.Peers() {
		d.unlink(other)
	}
}

func (d *device) link(other *device) {
	_, err := d.net.LinkPeers(d.id, other.id)
	d.must(err)
}

func (d *device) unlink(other peer.ID) {
	d.net.UnlinkPeers(d.id, other) // fails if it is off
	d.net.DisconnectPeers(d.id, other)
}

func (d *device) SetApart(from synclab.Device, apart bool) {
	other := from.(*device)
	d.apart[other] = apart
	other.apart[d] = apart
	if apart {
		d.unlink(other.id)
	} else if d.IsOn() && other.IsOn() {
		d.link(other)
	}
}

// slowHost delays the requests of a device. The delays of mocknet would block a writer that holds a mutex, and stop the clock.
type slowHost struct {
	host.Host
	delays map[peer.ID]time.Duration
	calls  *atomic.Int64 // each call waits a nanosecond longer, because synctest shuffles timers that end together

	slowAnswers bool
}

func (h slowHost) SetStreamHandler(id protocol.ID, handle network.StreamHandler) {
	h.Host.SetStreamHandler(id, func(s network.Stream) {
		if h.slowAnswers {
			s = &slowStream{Stream: s, delay: h.delays[s.Conn().RemotePeer()], calls: h.calls}
		}
		handle(s)
	})
}

func (h slowHost) NewStream(ctx context.Context, p peer.ID, protocols ...protocol.ID) (network.Stream, error) {
	s, err := h.Host.NewStream(ctx, p, protocols...)
	if err != nil {
		return nil, err
	}
	return &slowStream{Stream: s, delay: h.delays[p], calls: h.calls}, nil
}

type slowStream struct {
	network.Stream
	delay time.Duration
	calls *atomic.Int64
	last  atomic.Pointer[chan struct{}] // closed when the last delayed call has ended
}

// callLater keeps the order of the calls. After an error, reading fails as well.
func (s *slowStream) callLater(call func() error) error {
	ended := make(chan struct{})
	before := s.last.Swap(&ended)
	time.AfterFunc(s.delay+time.Duration(s.calls.Add(1)), func() {
		defer close(ended)
		if before != nil {
			<-*before
		}
		call()
	})
	return nil
}

func (s *slowStream) Write(b []byte) (int, error) {
	b = bytes.Clone(b)
	return len(b), s.callLater(func() error {
		_, err := s.Stream.Write(b)
		return err
	})
}

func (s *slowStream) CloseWrite() error { return s.callLater(s.Stream.CloseWrite) }
func (s *slowStream) Close() error      { return s.callLater(s.Stream.Close) }
