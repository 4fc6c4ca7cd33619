package node

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"iter"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	ma "github.com/multiformats/go-multiaddr"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/internal/streams/membership"
)

// NetworkKey is the secret of a closed network; see Config.NetworkKey. The zero value stands for an open network. Its
// method Reveal returns the secret, and String a fingerprint that may be shown.
type NetworkKey = membership.Key

// NetworkKeyPrefix begins the text of every NetworkKey.
const NetworkKeyPrefix = membership.KeyPrefix

// NewNetworkKey returns the key for a new closed network.
func NewNetworkKey() NetworkKey { return membership.NewKey() }

// ParseNetworkKey parses the result of NetworkKey.Reveal. Its error does not contain the text.
func ParseNetworkKey(text string) (NetworkKey, error) { return membership.ParseKey(text) }

// ErrClosedNetwork is returned by New and UseIPFS for a peer with a NetworkKey, which must not use the public IPFS network.
var ErrClosedNetwork = errors.New("a member of a closed network does not use the public IPFS network")

// KeyMismatch says why another peer is not in the same network as this one. Its text continues a sentence about that peer.
type KeyMismatch string

const (
	KeyDiffers  KeyMismatch = "has another network key"
	KeyMissing  KeyMismatch = "belongs to a closed network, and this device lacks the key"
	KeyUnwanted KeyMismatch = "has no network key, and this device belongs to a closed network"
)

func (m KeyMismatch) Error() string { return string(m) }

// InClosedNetwork reports whether this peer has a NetworkKey.
func (n *Node) InClosedNetwork() bool { return !n.cfg.NetworkKey.IsZero() }

// Network returns ClosedNetworkOf this peer's key.
func (n *Node) Network() string { return ClosedNetworkOf(n.cfg.NetworkKey) }

// ClosedNetworkOf identifies the closed network of a key, or returns "" for the zero key. It is longer than the key's fingerprint, so
// that nobody can make another key that matches.
func ClosedNetworkOf(k NetworkKey) string {
	if k.IsZero() {
		return ""
	}
	digest := sha256.Sum256([]byte("p2pshare network " + k.Reveal()))
	return hex.EncodeToString(digest[:16])
}

// AdmitOutsiders allows streams with peers that lack the NetworkKey, in both directions, for some protocols. These must
// check what a peer may get; see IsOutsider. It has no effect in an open network. Call it before Run.
func (n *Node) AdmitOutsiders(protos ...protocol.ID) { n.keys.admitOutsiders(protos...) }

// IsOutsider reports whether this peer has a NetworkKey that the connected peer p has not proved. It may wait some seconds
// for a peer that has just connected.
func (n *Node) IsOutsider(p peer.ID) bool { return n.keys.isOutsider(p) }

// WantFromOutsiders is like Want, but asks the devices on the local network that have no NetworkKey. The question does not say
// who asks. In an open network it yields nothing.
func (n *Node) WantFromOutsiders(ctx context.Context, key mh.Multihash) iter.Seq[peer.AddrInfo] {
	return untilNodeCloses(n, ctx, func(ctx context.Context) iter.Seq[peer.AddrInfo] {
		return n.lan.network().WantFromOutsiders(ctx, key)
	})
}

// OverheardOutsiders receives the devices without the NetworkKey that have appeared on the local network, so that Connect can
// find them. Call it after Listening. Only one goroutine should read the channel.
func (n *Node) OverheardOutsiders() <-chan peer.ID { return n.lan.network().Overheard() }

// keyChecker decides whether another peer is in the same network as this one, and which protocols it may use if not. It owns
// the gate of a closed network. Its methods are safe for concurrent use.
type keyChecker struct {
	host host.Host
	gate *membership.Gate // nil in an open network
}

func (k *keyChecker) admitOutsiders(protos ...protocol.ID) {
	if k.gate != nil {
		k.gate.AdmitOutsiders(protos...)
	}
}

func (k *keyChecker) isOutsider(p peer.ID) bool {
	return k.gate != nil && p != k.host.ID() && !k.gate.IsMember(p)
}

// allowsCaller reports whether p may open a bulk connection for proto.
func (k *keyChecker) allowsCaller(p peer.ID, proto protocol.ID) bool {
	return k.gate == nil || k.gate.AllowsCaller(p, proto)
}

// compareKeys returns a KeyMismatch if the connected peer p is known to be in another network, and otherwise nil.
func (k *keyChecker) compareKeys(p peer.ID) error {
	if k.gate == nil {
		if speaks(k.host, p, membership.Protocol) {
			return KeyMissing
		}
		return nil
	}

	switch k.gate.Standing(p) {
	case membership.OtherKey:
		return KeyDiffers
	case membership.NoKey:
		return KeyUnwanted
	}
	return nil
}

// explainClosedRelay replaces the error of a dial if all relays among the addresses of p refuse this peer for its key.
func (k *keyChecker) explainClosedRelay(p peer.AddrInfo, err error) error {
	if err == nil || errors.Is(err, context.Canceled) {
		return err
	}

	var mismatch error
	for _, a := range ma.FilterAddrs(p.Addrs, netaddr.Relayed) {
		mismatch = k.compareKeys(netaddr.RelayOf(a).ID)
		if mismatch != KeyMissing && mismatch != KeyDiffers {
			return err
		}
	}

	if mismatch == nil {
		return err
	}
	return fmt.Errorf("its relay %w", mismatch)
}

// awaitKeyComparison is like compareKeys, but waits for the handshake of a new connection.
func (k *keyChecker) awaitKeyComparison(ctx context.Context, p peer.ID) error {
	if k.gate != nil {
		k.gate.AwaitStanding(ctx, p)
	}
	return k.compareKeys(p)
}

// checkProtocolAllowed returns an error with a KeyMismatch if p is in another network, and proto is only for members.
func (k *keyChecker) checkProtocolAllowed(p peer.ID, proto protocol.ID) error {
	err := k.compareKeys(p)
	switch {
	case err == nil:
		return nil
	case k.gate != nil && k.gate.AdmitsOutsiders(proto):
		return nil
	case k.gate == nil && speaks(k.host, p, proto): // a closed network lists only the protocols that it allows to outsiders
		return nil
	}
	return Errorf("the device %s %w", p, err)
}
