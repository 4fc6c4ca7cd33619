package node

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/internal/self/home"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	testset.SpeedUp()
	goleak.VerifyTestMain(m,
		// Ends by itself within a second of the store's close.
		goleak.IgnoreAnyFunction("github.com/syndtr/goleveldb/leveldb.(*DB).mpoolDrain"),
	)
}

// start runs a node on loopback until the test ends or stop is called.
func start(t *testing.T, c Config) (n *Node, stop func()) {
	t.Helper()
	if c.Listen == nil {
		c.Listen = []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/0")}
	}
	c.NoMulticast = true
	n, err := New(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	return n, run(t, n)
}

func run(t *testing.T, n *Node) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	select {
	case <-n.Listening():
	case err := <-ended:
		cancel()
		t.Fatalf("Run: %v", err)
	}
	stopped := false
	stop = func() {
		if stopped {
			return
		}
		stopped = true
		cancel()
		if err := errors.Join(<-ended, n.Close()); err != nil {
			t.Errorf("stop: %v", err)
		}
	}
	t.Cleanup(stop)
	return stop
}

func key(t *testing.T, s string) mh.Multihash {
	t.Helper()
	k, err := mh.Sum([]byte(s), mh.SHA2_256, -1)
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func providers(t *testing.T, n *Node, k mh.Multihash) []peer.AddrInfo {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if !n.WaitDHT(ctx) {
		t.Fatal("the peer did not enter the DHT")
	}
	var found []peer.AddrInfo
	for p := range n.FindProviders(ctx, k) {
		found = append(found, p)
	}
	return found
}

// awaitProviders asks again until somebody is named: a provider record has no answer, and on a busy machine
// the question overtakes it.
func awaitProviders(t *testing.T, n *Node, k mh.Multihash) []peer.AddrInfo {
	t.Helper()
	for deadline := time.Now().Add(20 * time.Second); time.Now().Before(deadline); {
		if found := providers(t, n, k); len(found) > 0 {
			return found
		}
	}
	return nil
}

// awaitRecord waits until a helper has the record of a provider. Others can't tell: the provider answers for
// itself.
func awaitRecord(t *testing.T, helper *Node, k mh.Multihash) {
	t.Helper()
	for deadline := time.Now().Add(20 * time.Second); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		if found, err := helper.dht.Dual.LAN.ProviderStore().GetProviders(t.Context(), k); err != nil {
			t.Fatal(err)
		} else if len(found) > 0 {
			return
		}
	}
	t.Fatal("the provider's record has not come to the helper")
}

func mustProvide(t *testing.T, n *Node, k mh.Multihash) {
	t.Helper()
	if !n.WaitDHT(t.Context()) {
		t.Fatal("the peer did not enter the DHT")
	}
	if sent, err := n.Provide(t.Context(), k, ReachAll); sent != 1 || err != nil {
		t.Fatalf("Provide = %d, %v, want 1 DHT", sent, err)
	}
}

func TestProviderIsFoundOnALoopbackNetwork(t *testing.T) {
	helper, _ := start(t, Config{Role: RoleHelper})
	boot := []peer.AddrInfo{helper.AddrInfo()}
	provider, _ := start(t, Config{Bootstrap: boot})
	visitor, _ := start(t, Config{Bootstrap: boot, Role: RoleVisitor})
	k := key(t, "talk.mp4")
	mustProvide(t, provider, k)
	found := awaitProviders(t, visitor, k)
	if len(found) != 1 || found[0].ID != provider.ID() {
		t.Fatalf("FindProviders = %v, want %s", found, provider.ID())
	}
	if err := visitor.Connect(t.Context(), found[0]); err != nil {
		t.Errorf("Connect(%v): %v", found[0], err)
	}
	if got := providers(t, visitor, key(t, "nothing")); len(got) != 0 {
		t.Errorf("FindProviders of a key nobody has = %v", got)
	}
}

// port returns a TCP port of 127.0.0.1 that was free a moment ago.
func port(t *testing.T) int {
	t.Helper()
	p, err := pickFreePort()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func loopback(port int) []ma.Multiaddr {
	return []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/" + strconv.Itoa(port))}
}

func TestRecordsAndAddressesSurviveAHelpersRestart(t *testing.T) {
	config := Config{Role: RoleHelper, Dir: t.TempDir(), Listen: loopback(port(t))}
	helper, stopHelper := start(t, config)
	boot := []peer.AddrInfo{helper.AddrInfo()}
	provider, stopProvider := start(t, Config{Bootstrap: boot})
	k := key(t, "talk.mp4")
	mustProvide(t, provider, k)
	want := provider.AddrInfo()
	awaitRecord(t, helper, k)
	stopProvider() // it can't come by and say where it is
	stopHelper()
	start(t, config)

	visitor, _ := start(t, Config{Bootstrap: boot, Role: RoleVisitor})
	found := awaitProviders(t, visitor, k)
	if len(found) != 1 || found[0].ID != want.ID || len(found[0].Addrs) == 0 || !found[0].Addrs[0].Equal(want.Addrs[0]) {
		t.Errorf("FindProviders after the restart = %v, want %v", found, want)
	}
}

func TestPeerReentersWhenItsHelperReturns(t *testing.T) {
	config := Config{Role: RoleHelper, Dir: t.TempDir(), Listen: loopback(port(t))}
	helper, stopHelper := start(t, config)
	p, _ := start(t, Config{Bootstrap: []peer.AddrInfo{helper.AddrInfo()}})
	if !p.WaitDHT(t.Context()) {
		t.Fatal("the peer did not enter the DHT")
	}
	<-p.Changed()
	stopHelper()
	eventually(t, "the peer notices that it is alone", func() bool { return p.DHTPeers() == 0 })
	for range 20 { // each search must try again, because others may be back within a second
		if !p.WaitDHT(t.Context()) {
			t.Fatal("a peer that has lost its DHT counts as one without a DHT")
		}
	}
	for len(p.Changed()) > 0 {
		<-p.Changed()
	}
	start(t, config)
	eventually(t, "the peer is back", func() bool { return p.DHTPeers() == 1 })
	<-p.Changed() // what is shared is to be announced again
}

// TestAReplacedKeyOfABootstrapPeer is a helper that was installed anew at its old address: who was told of
// the old one enters through it, and so does who was connected to that.
func TestAReplacedKeyOfABootstrapPeer(t *testing.T) {
	at := loopback(port(t))
	old, stopOld := start(t, Config{Role: RoleHelper, Listen: at})
	boot := []peer.AddrInfo{{ID: old.ID(), Addrs: at}}
	staying, _ := start(t, Config{Bootstrap: boot})
	if !staying.WaitDHT(t.Context()) {
		t.Fatal("the peer did not enter the DHT")
	}
	stopOld()
	start(t, Config{Role: RoleHelper, Listen: at})
	eventually(t, "the peer that stayed is back", func() bool { return staying.DHTPeers() == 1 })
	visitor, _ := start(t, Config{Role: RoleVisitor, Bootstrap: boot})
	if !visitor.WaitDHT(t.Context()) {
		t.Error("a peer that was told the old key does not enter the DHT")
	}
}

// eventually asks for a condition that nothing signals until it holds.
func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	deadline := time.After(20 * time.Second)
	tick := time.NewTicker(2 * time.Millisecond)
	defer tick.Stop()
	for !condition() {
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatalf("waited in vain until %s", what)
		}
	}
}

func TestNobodyWaitsForANetworkWithoutPeers(t *testing.T) {
	dead := peer.AddrInfo{ID: mustPeerID(t), Addrs: loopback(port(t))}
	for name, c := range map[string]Config{
		"no bootstrap peer":   {},
		"a dead one":          {Bootstrap: []peer.AddrInfo{dead}},
		"no DHT":              {NoDHT: true},
		"no network whatever": {Offline: true},
	} {
		t.Run(name, func(t *testing.T) {
			n, _ := start(t, c)
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			if n.WaitDHT(ctx) || ctx.Err() != nil {
				t.Errorf("WaitDHT did not see at once that there is nobody (ctx: %v)", ctx.Err())
			}
			for p := range n.FindProviders(ctx, key(t, "x")) {
				t.Errorf("FindProviders yields %v", p)
			}
			if sent, err := n.Provide(ctx, key(t, "x"), ReachAll); sent != 0 || err != nil {
				t.Errorf("Provide = %d, %v, want 0 and no error", sent, err)
			}
		})
	}
}

func TestResetProvidingCancelledAtOnceLetsTheNodeClose(t *testing.T) {
	for range 20 {
		n, stop := start(t, Config{Dir: t.TempDir()})
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := n.ResetProviding(ctx, func(yield func(mh.Multihash) bool) { yield(key(t, "a")) }); err != nil {
			t.Fatal(err)
		}
		stop()
	}
}

func mustPeerID(t *testing.T) peer.ID {
	t.Helper()
	n, err := New(t.Context(), Config{Offline: true})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	return n.ID()
}

func TestNewLeavesNothingBehindWhenItFails(t *testing.T) {
	dir := t.TempDir()
	first, err := New(t.Context(), Config{Dir: dir, Offline: true})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := New(t.Context(), Config{Dir: dir, Offline: true}); !errors.Is(err, home.ErrLocked) {
		t.Fatalf("second New on one home = %v, want ErrHomeLocked", err)
	}
	if err := errors.Join(first.Close(), first.Close()); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, "identity.key")
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, whole[:20], 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := New(t.Context(), Config{Dir: dir, Offline: true}); err == nil || !strings.Contains(err.Error(), path) {
		t.Fatalf("New with a corrupt key = %v, want an error that names %s", err, path)
	}
	if left, _ := os.ReadFile(path); !bytes.Equal(left, whole[:20]) {
		t.Error("the corrupt key was replaced")
	}
	if err := os.WriteFile(path, whole, 0o600); err != nil {
		t.Fatal(err)
	}
	n, err := New(t.Context(), Config{Dir: dir, Offline: true})
	if err != nil {
		t.Fatalf("New after the key was mended = %v: was the lock left behind?", err)
	}
	n.Close()
}

const echo = "/test/echo/1"

// TestAPeerThatWasAloneAnnouncesWhenOthersCome has others enter the DHT by a peer that has no bootstrap peer
// itself.
func TestAPeerThatWasAloneAnnouncesWhenOthersCome(t *testing.T) {
	t.Parallel()
	first, _ := start(t, Config{})
	changed := func(why string) {
		t.Helper()
		select {
		case <-first.Changed():
		case <-time.After(20 * time.Second):
			t.Fatalf("%s, and nothing is announced again", why)
		}
	}
	changed("it has addresses now")
	start(t, Config{Bootstrap: []peer.AddrInfo{first.AddrInfo()}})
	changed("another peer has come")
}
