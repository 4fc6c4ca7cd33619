package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/discovery/kademlia"
	"github.com/p2pshare/p2pshare/node/internal/reach/relay"
)

func TestNetworkKeyText(t *testing.T) {
	k := NewNetworkKey()
	text := k.Reveal()
	if again, err := ParseNetworkKey(strings.ToUpper(text)); err != nil || again.Reveal() != text {
		t.Errorf("ParseNetworkKey = %q, %v, want %q", again.Reveal(), err, text)
	}
	for i := range text {
		typo := []byte(text)
		typo[i] = 'q'
		if string(typo) != text {
			if _, err := ParseNetworkKey(string(typo)); err == nil {
				t.Errorf("%s is accepted", typo)
			}
		}
		if _, err := ParseNetworkKey(text[:i]); err == nil {
			t.Errorf("%q is accepted", text[:i])
		}
	}
	if printed := fmt.Sprintf("%v %+v %#v", k, Config{NetworkKey: k}, k); strings.Contains(printed, text[len(NetworkKeyPrefix):]) {
		t.Errorf("package fmt prints the key: %s", printed)
	}
}

const membersOnly, forOutsiders protocol.ID = "/p2pshare/test/members", "/p2pshare/test/outsiders"

// isServed reports whether a peer's handler gets a stream. It ignores what that peer has announced, as an intruder would.
func isServed(t *testing.T, from *Node, to peer.ID, proto protocol.ID) bool {
	from.AdmitOutsiders(proto) // so that only the other side can refuse it
	s, err := from.host.NewStream(t.Context(), to, proto)
	if err != nil {
		return false
	}
	defer s.Reset()
	s.Write([]byte{0}) // an empty message, which the DHTs and the relay answer or close without a reset
	s.CloseWrite()
	_, err = s.Read(make([]byte, 1))
	refused, reset := errors.AsType[*network.StreamError](err)
	return !reset || refused.ErrorCode != network.StreamResourceLimitExceeded
}

func TestOnlyMembersUseAClosedNetwork(t *testing.T) {
	t.Parallel()
	for _, listen := range []string{"/ip4/127.0.0.1/tcp/0", "/ip4/127.0.0.1/udp/0/quic-v1"} {
		t.Run(listen, func(t *testing.T) {
			t.Parallel()
			secret := NewNetworkKey()
			config := Config{Listen: []ma.Multiaddr{ma.StringCast(listen)}, NoMulticast: true, NoBrowsers: true}
			throughRelay := ma.StringCast("/ip4/127.0.0.1/tcp/1/p2p/12D3KooWCiKfdhJ8k19ixx1TE4aRX2HvknBKBG5wiudpLrJtdVxS/p2p-circuit")
			closed := config
			closed.Role = RoleHelper
			closed.NetworkKey = secret
			closed.Announce = []ma.Multiaddr{throughRelay}
			server, err := New(t.Context(), closed)
			if err != nil {
				t.Fatal(err)
			}
			for _, proto := range []protocol.ID{membersOnly, forOutsiders} {
				server.Handle(proto, HandlerConfig{}, func(context.Context, network.Stream) error { return nil })
			}
			server.AdmitOutsiders(forOutsiders)
			run(t, server)
			config.Bootstrap = []peer.AddrInfo{{ID: server.ID(), Addrs: server.host.Network().ListenAddresses()}}
			for want, key := range map[error]NetworkKey{nil: secret, KeyDiffers: NewNetworkKey(), KeyMissing: {}} {
				config.NetworkKey = key
				client, _ := start(t, config)
				if absent := client.CallBootstrapPeers(t.Context()); absent.Cause != want || len(absent.Bootstrap) > 0 != (want != nil) {
					t.Errorf("CallBootstrapPeers = %+v, want the cause %v", absent, want)
				}
				isMember := want == nil
				if server.IsOutsider(client.ID()) == isMember {
					t.Errorf("%v: IsOutsider = %v", want, isMember)
				}
				if _, err := client.Open(t.Context(), server.ID(), membersOnly, OpenOptions{}); !errors.Is(err, want) {
					t.Errorf("Open = %v, want %v", err, want)
				}
				for _, proto := range append([]protocol.ID{membersOnly, relay.Protocol}, kademlia.Protocols...) {
					if got := isServed(t, client, server.ID(), proto); got != isMember {
						t.Errorf("%v: %s is served: %v", want, proto, got)
					}
				}
				if !isServed(t, client, server.ID(), forOutsiders) {
					t.Errorf("%v: the protocol for outsiders is refused", want)
				}
				if got := slices.ContainsFunc(client.host.Peerstore().Addrs(server.ID()), throughRelay.Equal); got != isMember {
					t.Errorf("%v: it has learnt the address of another member: %v", want, got)
				}
				if _, err := server.host.NewStream(t.Context(), client.ID(), kademlia.Protocols[1]); (err == nil) != isMember {
					t.Errorf("%v: the server opens a stream of the DHT: %v", want, err)
				}
			}
		})
	}
}

func TestClosedNetworkRefusesIPFS(t *testing.T) {
	t.Parallel()
	if _, err := New(t.Context(), Config{NetworkKey: NewNetworkKey(), IPFS: true}); !errors.Is(err, ErrClosedNetwork) {
		t.Errorf("New = %v, want ErrClosedNetwork", err)
	}
	n, _ := start(t, Config{NetworkKey: NewNetworkKey(), IPFSPeers: nobody(t), Listen: loopback(0), NoMulticast: true})
	if err := n.UseIPFS(t.Context()); !errors.Is(err, ErrClosedNetwork) {
		t.Errorf("UseIPFS = %v, want ErrClosedNetwork", err)
	}
}
