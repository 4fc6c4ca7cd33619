package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	libp2ptls "github.com/libp2p/go-libp2p/p2p/security/tls"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/multiformats/go-multistream"
	"github.com/p2pshare/p2pshare/node/internal/self/envelope"
	"github.com/p2pshare/p2pshare/node/internal/streams/transports"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/patience"
)

const (
	// learnMax is the time limit for one call of Learn. The DNS lookup, the dial, the negotiation and the
	// handshake take one round trip each.
	learnMax = dialTimeout
	// learnBytesMax is how much is read from an unknown server. A p2pshare peer sends less than 1 KiB: a
	// header and a certificate.
	learnBytesMax = 16 << 10
	// learntFor is how long the peer ID for an address is remembered, so that all searches and dials of one
	// command can use it. If the peer changes its identity, it can't be dialled at this address during this
	// time.
	learntFor = time.Minute
	// learntMax is the maximum number of remembered IDs. If there are more, the oldest is dropped.
	learntMax = 64
)

// ErrNotPeer is returned by Learn if the server at the address does not behave like a p2pshare peer. The user
// must enter another address.
var ErrNotPeer = errors.New("that port is not the one for p2pshare devices")

// Learn returns p with the ID of the peer that listens at its first address. libp2p needs the ID before it
// can dial a peer. The address must consist of /ip4, /ip6, /dns, /dns4 or /dns6, followed by /tcp. If p
// already has an ID, Learn returns it unchanged.
//
// The answer proves that the server has the private key for this ID. It does not prove that this is the peer
// that the user expects, so show the ID to the user. The answer is remembered for a minute. Learn opens a TCP
// connection of its own, and takes at most five seconds.
//
// The error may be ErrNotPeer, context.DeadlineExceeded if there is no answer in time, context.Canceled, or
// an error of the system, such as errno.ConnRefused if no program listens there.
func (n *Node) Learn(ctx context.Context, p peer.AddrInfo) (_ peer.AddrInfo, err error) {
	ctx, end, err := n.life.Use(ctx)
	if err != nil {
		return p, err
	}
	defer end(&err)
	return n.dialer.learnID(ctx, p)
}

// learnID implements Node.Learn.
func (d *dialer) learnID(ctx context.Context, p peer.AddrInfo) (peer.AddrInfo, error) {
	if p.ID != "" {
		return p, nil
	}
	if len(p.Addrs) == 0 {
		return p, errors.New("a device without ID and address can't be learnt")
	}

	addr := p.Addrs[0]
	network, address, err := parseDialTarget(addr)
	if err != nil {
		return p, err
	}
	if d.isOffline {
		return p, fmt.Errorf("identify the device at %s: this device is offline", address)
	}

	ctx, cancel := patience.WithTimeout(ctx, learnMax)
	defer cancel()
	id, err := d.learnt.resolvePeerIDCached(ctx, addr.String(), func() (peer.ID, error) {
		id, err := dialAndIdentifyPeer(ctx, d.key, d.dialPlain, network, address)
		if err == nil {
			d.log.Info("identified the peer at an address", "addr", address, "peer", id)
		}
		return id, err
	})

	if err == nil && id == d.host.ID() {
		err = errors.New("it is this device itself")
	}
	if err != nil {
		return p, fmt.Errorf("identify the device at %s: %w", address, learnFailureCause(ctx, err))
	}
	return peer.AddrInfo{ID: id, Addrs: []ma.Multiaddr{addr}}, nil
}

// parseDialTarget returns the network and the address for a dial. It returns an error if Learn does not support
// the multiaddr.
func parseDialTarget(a ma.Multiaddr) (network, address string, err error) {
	if len(a) == 2 && a[1].Protocol().Code == ma.P_TCP {
		switch a[0].Protocol().Code {
		case ma.P_IP4, ma.P_IP6, ma.P_DNS, ma.P_DNS4, ma.P_DNS6:
			return manet.DialArgs(a)
		}
	}
	return "", "", fmt.Errorf("identify the device at %s: not an address like /ip4/192.0.2.7/tcp/4001", a)
}

// lookupError is the reason why the DNS has returned no address for a name.
type lookupError string

func (e lookupError) Error() string { return string(e) }

type timedOut struct{}

func (timedOut) Error() string        { return "timed out" }
func (timedOut) Is(target error) bool { return target == context.DeadlineExceeded }

// learnFailureCause returns the reason why Learn has failed. If ctx has ended, it returns the cancellation or a
// timeout, even if err only says that a connection was closed.
func learnFailureCause(ctx context.Context, err error) error {
	var network net.Error
	switch {
	case errors.Is(ctx.Err(), context.Canceled):
		return context.Canceled
	case errors.As(err, new(*ProxyError)):
	case ctx.Err() != nil, errors.As(err, &network) && network.Timeout():
		return timedOut{}
	}
	return err
}

// dialAndIdentifyPeer dials address and returns the identity that libp2p's TLS handshake proves. It accepts any
// identity.
//
// Source: libp2p specs, connections/README.md and tls/tls.md.
func dialAndIdentifyPeer(ctx context.Context, key crypto.PrivKey, dial dialFunc, network, address string) (peer.ID, error) {
	security, err := transports.NewTLS(libp2ptls.ID, key, nil)
	if err != nil {
		return "", err
	}
	plain, err := dial(ctx, network, address)
	if errors.As(err, new(*ProxyError)) {
		return "", err
	}
	if err != nil {
		return "", unwrapOSError(err)
	}
	defer plain.Close()
	stop := context.AfterFunc(ctx, func() { plain.Close() })
	defer stop()
	c := &waryConn{Conn: plain}
	if err := multistream.SelectProtoOrFail[protocol.ID](libp2ptls.ID, c); err != nil {
		return "", c.readErrorOrNotPeer("it does not offer libp2p's " + libp2ptls.ID)
	}
	secure, err := security.SecureOutbound(ctx, c, "")
	if err != nil {
		return "", c.readErrorOrNotPeer("no libp2p handshake: " + err.Error())
	}
	id := secure.RemotePeer()
	if _, err := envelope.PublicKey(id); err != nil {
		return "", c.readErrorOrNotPeer("its identity is not an Ed25519 key")
	}
	return id, nil
}

// unwrapOSError returns the operating system's error inside an error of package net. It leaves out the
// addresses, because the caller adds them.
func unwrapOSError(err error) error {
	var system *os.SyscallError
	var dns *net.DNSError
	switch {
	case errors.As(err, &system):
		return system.Err
	case errors.As(err, &dns) && !dns.IsTimeout:
		return lookupError(dns.Err)
	}
	return err
}

// multistreamHeader is the first message of a libp2p connection: its length and the protocol.
const multistreamHeader = "\x13" + multistream.ProtocolID + "\n"

// waryConn reads from an unknown server. It fails at the first byte that does not belong to libp2p's header.
// Otherwise Learn would wait until the deadline if, for example, a mail server listens there.
type waryConn struct {
	net.Conn
	read int   // number of bytes
	err  error // the error of the first Read that failed; all later ones return it
}

func (c *waryConn) Read(p []byte) (int, error) {
	if c.err != nil {
		return 0, c.err
	}
	if c.read == learnBytesMax {
		c.err = fmt.Errorf("%w: it sends more than %d bytes", ErrNotPeer, c.read)
		return 0, c.err
	}
	n, err := c.Conn.Read(p[:min(len(p), learnBytesMax-c.read)])
	if err != nil {
		c.err = fmt.Errorf("the program that listens there closed the connection: %w", unwrapOSError(err))
	}
	for _, b := range p[:n] {
		if c.read < len(multistreamHeader) && b != multistreamHeader[c.read] {
			c.err = fmt.Errorf("%w: it does not speak libp2p", ErrNotPeer)
			return 0, c.err
		}
		c.read++
	}
	if n > 0 {
		return n, nil
	}
	return 0, c.err
}

func (c *waryConn) readErrorOrNotPeer(reason string) error {
	if c.err != nil {
		return c.err
	}
	return fmt.Errorf("%w: %s", ErrNotPeer, reason)
}

type learntPeers struct {
	mu      sync.Mutex
	answers map[string]learntAnswer  // guarded by mu; the keys are addresses; at most learntMax
	asking  map[string]chan struct{} // guarded by mu: for each address that is being asked, a channel that is closed when the attempt has ended
}

type learntAnswer struct {
	id peer.ID
	at time.Time
}

// resolvePeerIDCached returns the ID of the peer at an address: the remembered one, or the result of ask(). If several
// callers need the same address, one calls ask(), and the others wait for its result or the end of their own
// ctx. If ask() fails, the next caller tries again, because the first caller may only have been cancelled.
func (l *learntPeers) resolvePeerIDCached(ctx context.Context, address string, ask func() (peer.ID, error)) (id peer.ID, err error) {
	for {
		id, busy := l.getCachedOrBeginLookup(address)
		if id != "" {
			return id, nil
		}
		if busy == nil {
			break
		}
		if err := chans.Await(ctx, busy); err != nil {
			return "", err
		}
	}
	defer func() { l.endLookup(address, id) }()
	return ask()
}

// getCachedOrBeginLookup returns the remembered ID of the peer at an address, or a channel to wait on if another caller
// is asking for it. If it returns neither, the caller must ask the peer and then call endLookup.
func (l *learntPeers) getCachedOrBeginLookup(address string) (id peer.ID, busy <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if a, ok := l.answers[address]; ok && time.Since(a.at) < learntFor {
		return a.id, nil
	}
	if busy, ok := l.asking[address]; ok {
		return "", busy
	}
	if l.asking == nil {
		l.answers = map[string]learntAnswer{}
		l.asking = map[string]chan struct{}{}
	}
	l.asking[address] = make(chan struct{})
	return "", nil
}

// endLookup remembers id, unless it is empty, and wakes the waiting callers.
func (l *learntPeers) endLookup(address string, id peer.ID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	close(l.asking[address])
	delete(l.asking, address)
	if id == "" {
		return
	}
	l.answers[address] = learntAnswer{id, time.Now()}
	if len(l.answers) <= learntMax {
		return
	}
	oldest := address
	for other, a := range l.answers {
		if a.at.Before(l.answers[oldest].at) {
			oldest = other
		}
	}
	delete(l.answers, oldest)
}
