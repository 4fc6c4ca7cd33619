package peertest

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
)

// AnnounceSilentProviders lets count new peers announce keys at an address where no machine answers. They stay connected to the
// server if stay is true, and leave otherwise. It only works within SimulateLAN.
func AnnounceSilentProviders(t *testing.T, server peer.AddrInfo, count int, stay bool, keys ...mh.Multihash) {
	t.Helper()
	c := node.Config{
		Machine:     AddMachine(t),
		Role:        node.RoleVisitor,
		Listen:      []ma.Multiaddr{},
		Announce:    []ma.Multiaddr{ma.StringCast("/ip4/192.168.1.250/tcp/4001")},
		Bootstrap:   []peer.AddrInfo{server},
		NoMulticast: true,
	}

	for range count {
		leave := announceKeys(t, c, keys)
		if stay {
			t.Cleanup(leave)
		} else {
			leave()
		}
	}
}

func announceKeys(t *testing.T, c node.Config, keys []mh.Multihash) (leave func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	n, err := node.New(ctx, c)
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	leave = func() {
		cancel()
		if err := errors.Join(<-ended, n.Close()); err != nil {
			t.Errorf("a provider leaves: %v", err)
		}
	}

	<-n.Listening()
	n.WaitDHT(ctx) // Provide fails otherwise
	for _, key := range keys {
		if sent, err := n.Provide(ctx, key, node.ReachAll); sent == 0 {
			leave()
			t.Fatalf("Provide reaches no DHT: %v", err)
		}
	}
	synctest.Wait() // servers do not confirm a record
	return leave
}
