package node

import (
	"errors"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/internal/discovery/ipfs"
	"github.com/p2pshare/p2pshare/node/internal/discovery/ipfstest"
)

func TestPeersMeetInIPFS(t *testing.T) {
	t.Parallel()
	servers := ipfstest.Servers(t, 6)
	entries := []peer.AddrInfo{ipfstest.AddrInfo(servers[0]), ipfstest.AddrInfo(servers[1])}
	ann, _ := start(t, Config{Dir: t.TempDir(), IPFS: true, IPFSPeers: entries})
	k, other := key(t, "talk.mp4"), key(t, "a word")
	if err := ann.KeepProvidingIPFS(k); err != nil {
		t.Fatal(err)
	}
	if err := ann.KeepProviding(other); err != nil {
		t.Fatal(err)
	}
	for _, s := range servers {
		ipfstest.AwaitRecord(t, s, ipfs.Key(k))
	}
	bob, _ := start(t, Config{Role: RoleVisitor, IPFS: true, IPFSPeers: entries})
	found := providers(t, bob, k)
	if len(found) != 1 || found[0].ID != ann.ID() {
		t.Fatalf("FindProviders = %v, want %s", found, ann.ID())
	}
	carol, _ := start(t, Config{Role: RoleVisitor, IPFS: true, IPFSPeers: entries})
	if err := carol.Connect(t.Context(), peer.AddrInfo{ID: ann.ID()}); err != nil {
		t.Errorf("Connect to a peer whose address only the IPFS DHT knows: %v", err)
	}
	for _, s := range servers {
		for _, plain := range []mh.Multihash{k, other, ipfs.Key(other)} {
			if found, err := s.ProviderStore().GetProviders(t.Context(), plain); err != nil || len(found) > 0 {
				t.Errorf("a server has %d providers of %s (%v), want none: neither plain keys nor those of words belong there", len(found), plain, err)
			}
		}
		if s.RoutingTable().Find(ann.ID()) != "" {
			t.Error("a server takes this peer, which is a client, for another server")
		}
	}
	if slices.Contains(ann.host.Mux().Protocols(), ipfs.Protocol) {
		t.Errorf("it serves %s, want a client", ipfs.Protocol)
	}
}

func TestRunningPeersJoinIPFS(t *testing.T) {
	t.Parallel()
	servers := ipfstest.Servers(t, 5)
	entries := []peer.AddrInfo{ipfstest.AddrInfo(servers[0])}
	ann, _ := start(t, Config{Dir: t.TempDir(), IPFSPeers: entries})
	bob, _ := start(t, Config{Role: RoleVisitor, IPFSPeers: entries})
	if conns := len(ann.Conns()) + len(bob.Conns()); conns > 0 {
		t.Errorf("%d connections before the peers may join, want none", conns)
	}
	for _, n := range []*Node{ann, bob, ann} {
		if err := n.UseIPFS(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	k := key(t, "talk.mp4")
	if err := ann.KeepProvidingIPFS(k); err != nil {
		t.Fatal(err)
	}
	ipfstest.AwaitRecord(t, servers[0], ipfs.Key(k))
	if found := providers(t, bob, k); len(found) != 1 || found[0].ID != ann.ID() {
		t.Errorf("FindProviders = %v, want %s", found, ann.ID())
	}
	offline, _ := start(t, Config{NoDHT: true})
	if err := offline.UseIPFS(t.Context()); !errors.Is(err, ErrNoDHT) {
		t.Errorf("UseIPFS of a peer without a DHT = %v, want ErrNoDHT", err)
	}
}
