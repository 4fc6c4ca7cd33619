package integration

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
)

// valueWatcher notes the keys of the values that a DHT server gets.
type valueWatcher struct {
	manifest.Validator
	keys sync.Map
}

func (w *valueWatcher) Validate(key string, value []byte) error {
	w.keys.Store(key, true)
	return w.Validator.Validate(key, value)
}

func TestNewBootstrapPeerGetsTheRecordsOfAllNames(t *testing.T) {
	testset.Long(t, "needs more shares than are announced immediately")
	t.Parallel()
	const shares = 270
	listen := []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/0")}
	startHelper := func() (*node.Node, *valueWatcher) {
		w := new(valueWatcher)
		n, err := node.New(t.Context(), node.Config{Role: node.RoleHelper, Listen: listen, NoMulticast: true, Values: map[string]node.ValueValidator{manifest.Namespace: w}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { n.Close() })
		if err := n.Listen(); err != nil {
			t.Fatal(err)
		}
		go n.Run(t.Context()) // Close waits for it
		<-n.Listening()
		return n, w
	}
	old, _ := startHelper()
	listen = old.Addrs()
	ann, _ := librarytest.Start(t, node.Config{Bootstrap: []peer.AddrInfo{old.AddrInfo()}})
	librarytest.AwaitDHT(t, ann)
	for i := range shares {
		librarytest.Add(t, ann.Lib, ann.Write(t, fmt.Sprint(i), fmt.Append(nil, i)), share.AddOptions{})
	}
	old.Close()
	_, got := startHelper()
	deadline := time.Now().Add(time.Minute)
	for i := range shares {
		key := manifest.Key(ann.ID(), names.Name(fmt.Sprint(i)).Digest())
		for _, ok := got.keys.Load(key); !ok; _, ok = got.keys.Load(key) {
			if time.Now().After(deadline) {
				t.Fatalf("the new bootstrap peer does not get the record of share %d", i)
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
}
