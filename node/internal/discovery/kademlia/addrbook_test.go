package kademlia

import (
	"crypto/rand"
	"fmt"
	"testing"
	"time"

	"github.com/ipfs/go-datastore"
	dssync "github.com/ipfs/go-datastore/sync"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/host/peerstore/pstoremem"
	ma "github.com/multiformats/go-multiaddr"
)

func newPeerID(t *testing.T) peer.ID {
	t.Helper()
	_, public, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	id, err := peer.IDFromPublicKey(public)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

func localAddr(port int) []ma.Multiaddr {
	return []ma.Multiaddr{ma.StringCast(fmt.Sprintf("/ip4/127.0.0.1/tcp/%d", port))}
}

func TestAddrBookForgetsWhatHasExpired(t *testing.T) {
	ctx := t.Context()
	now := time.Now()
	store := dssync.MutexWrap(datastore.NewMapDatastore())
	fresh := peer.AddrInfo{ID: newPeerID(t), Addrs: localAddr(1)}
	old := peer.AddrInfo{ID: newPeerID(t), Addrs: localAddr(2)}
	b := newAddrBook(store)
	if err := b.putUnlessRecent(ctx, old, now.Add(-providerAddrAge)); err != nil {
		t.Fatal(err)
	}
	if err := b.putUnlessRecent(ctx, fresh, now.Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}
	broken := datastore.NewKey(newPeerID(t).String())
	if err := store.Put(ctx, broken, []byte("short")); err != nil {
		t.Fatal(err)
	}
	into := pstoremem.NewAddrBook()
	defer into.Close()
	if err := newAddrBook(store).loadAndPrune(ctx, into, now); err != nil {
		t.Fatal(err)
	}
	if got := into.Addrs(fresh.ID); len(got) != 1 || !got[0].Equal(fresh.Addrs[0]) {
		t.Errorf("addresses of a fresh entry = %v, want %v", got, fresh.Addrs)
	}
	if got := into.Addrs(old.ID); len(got) != 0 {
		t.Errorf("addresses of an expired entry = %v, want none", got)
	}
	for _, k := range []datastore.Key{broken, datastore.NewKey(old.ID.String())} {
		if has, _ := store.Has(ctx, k); has {
			t.Errorf("entry %s was left in the store", k)
		}
	}
}

func TestAddrBookKeepsFewAddressesOfOnePeer(t *testing.T) {
	many := peer.AddrInfo{ID: newPeerID(t)}
	for i := range 100 {
		many.Addrs = append(many.Addrs, localAddr(i+1)...)
	}
	store := dssync.MutexWrap(datastore.NewMapDatastore())
	if err := newAddrBook(store).putUnlessRecent(t.Context(), many, time.Now()); err != nil {
		t.Fatal(err)
	}
	v, err := store.Get(t.Context(), datastore.NewKey(many.ID.String()))
	if err != nil {
		t.Fatal(err)
	}
	if addrs, _, err := decodeAddrs(v); err != nil || len(addrs) != addrsMax {
		t.Errorf("kept %d addresses, %v, want %d", len(addrs), err, addrsMax)
	}
}

func FuzzDecodeAddrs(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x00\x65\x00\x00\x00\x00\x08" + string(ma.StringCast("/ip4/127.0.0.1/tcp/1").Bytes())))
	f.Fuzz(func(_ *testing.T, value []byte) { decodeAddrs(value) })
}
