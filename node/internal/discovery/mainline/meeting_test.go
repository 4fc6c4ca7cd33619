package mainline

import (
	"cmp"
	"context"
	"crypto/sha1"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// world is a simulated DHT. The tests in cli/tests/e2e use real nodes.
type world struct {
	t     *testing.T
	nodes []node

	mu     sync.Mutex
	items  map[string]dict // by node and target
	silent map[netip.AddrPort]bool
	// These two may be nil, and are called with mu held.
	loses func(query dict) bool
	alter func(from node, query, message dict)
}

func newWorld(t *testing.T) *world {
	w := &world{t: t, items: map[string]dict{}, silent: map[netip.AddrPort]bool{}}
	for i := range byte(60) {
		id := sha1.Sum([]byte{i})
		w.nodes = append(w.nodes, node{string(id[:]), netip.AddrPortFrom(netip.AddrFrom4([4]byte{44, i, 0, 1}), 6881)})
		w.silent[w.nodes[i].addr] = i >= 40
	}
	return w
}

// home is the socket of one client.
type home struct {
	*world
	*Client
	key     crypto.PrivKey
	self    peer.ID
	deliver func(dict, netip.AddrPort)
	bytes   atomic.Int64
	met     chan Card
	outside netip.AddrPort // guarded by world.mu
	depth   int            // routers in a row; 0: the outermost one is silent
	knocks  []int          // guarded by world.mu: their TTLs
}

func (w *world) addHome(number int, dir string) *home {
	h := &home{world: w, outside: netip.MustParseAddrPort(fmt.Sprintf("45.0.0.%d:4001", number)), met: make(chan Card, 1000)}
	h.key, _, _ = crypto.GenerateEd25519Key(nil)
	h.self, _ = peer.IDFromPrivateKey(h.key)
	h.Client = New(Config{Sockets: h, Entries: []string{w.nodes[0].addr.String()}, Dir: dir, Moved: func() <-chan struct{} { return nil }})
	return h
}

const headersLen = 28

func (h *home) isOpen() bool                           { return true }
func (h *home) deliverTo(f func(dict, netip.AddrPort)) { h.deliver = f }
func (h *home) beginTurn(netip.AddrPort)               {}

func (h *home) knock(_ netip.AddrPort, ttl int) {
	h.world.mu.Lock()
	defer h.world.mu.Unlock()
	h.bytes.Add(headersLen + 1)
	h.knocks = append(h.knocks, ttl)
}

func (h *home) reaches(closed netip.AddrPort, ttl int) bool {
	h.world.mu.Lock()
	defer h.world.mu.Unlock()
	return closed.Addr() == h.outside.Addr() && h.depth > 0 && ttl >= h.depth
}

func (h *home) send(b []byte, to netip.AddrPort) {
	h.world.mu.Lock()
	defer h.world.mu.Unlock()
	query := decodeDict(b)
	h.bytes.Add(int64(headersLen + len(b)))
	if !mayContact(to) || query["ro"] != int64(1) {
		h.t.Errorf("sent %q to %s", b, to)
	}
	if h.silent[to] || (h.loses != nil && h.loses(query)) {
		return
	}
	asked := h.nodes[to.Addr().As4()[1]]
	r := h.respond(asked, field[dict](query, "a"))
	message := dict{"t": query["t"], "y": "r", "ip": encodeAddr(h.outside), "r": r}
	if h.alter != nil {
		h.alter(asked, query, message)
	}
	h.bytes.Add(int64(headersLen + len(encode(nil, message))))
	time.AfterFunc(80*time.Millisecond, func() {
		h.deliver(message, to)
		h.deliver(message, to) // a replay
	})
}

func (w *world) respond(n node, args dict) dict {
	seq := field[int64](args, "seq")
	target := field[string](args, "target")
	if key := field[string](args, "k"); key != "" {
		if at := n.id + (board{public: []byte(key)}).target(); seq > field[int64](w.items[at], "seq") {
			w.items[at] = args
		}
		return dict{"id": n.id}
	}
	near := slices.SortedFunc(slices.Values(w.nodes), func(a, b node) int { return cmp.Compare(a.distanceTo(target), b.distanceTo(target)) })
	r := dict{}
	if stored := w.items[n.id+target]; field[int64](stored, "seq") > seq {
		r = maps.Clone(stored)
	}
	printer := node{target, netip.MustParseAddrPort("192.168.1.2:631")}
	r["id"], r["token"], r["nodes"] = n.id, "token", encodeNodes(append(near[:2*closest], printer)[1:])
	return r
}

// attend runs a meeting in which no dial succeeds.
func (h *home) attend(ctx context.Context, isHost bool, only peer.ID) {
	go h.Meet(ctx, Meeting{Secret: []byte("secret"), Self: h.self, IsHost: isHost, Only: only, EagerFor: time.Minute,
		Addrs:       func() []ma.Multiaddr { return []ma.Multiaddr{ma.StringCast("/ip4/10.0.0.1/tcp/1")} },
		IsConnected: func(peer.ID) bool { return false },
		Reach:       func(_ context.Context, c Card) { h.met <- c }})
}

func (h *home) listMet() (addrs []string) {
	for len(h.met) > 0 {
		addrs = append(addrs, fmt.Sprint((<-h.met).Addrs))
	}
	return slices.Compact(slices.Sorted(slices.Values(addrs)))
}

func TestHostDialsAllGuestsThatComeAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		host := w.addHome(1, "")
		host.attend(t.Context(), true, "")
		time.Sleep(5 * time.Second)
		for i := range 3 {
			w.addHome(2+i, "").attend(t.Context(), false, "")
			time.Sleep(time.Millisecond)
		}
		time.Sleep(hostTurn)
		if met := host.listMet(); len(met) != 3 || met[0] != "[/ip4/45.0.0.2/udp/4001/quic-v1]" {
			t.Errorf("the host has dialled %q, want the public addresses of three guests", met)
		}
	})
}

func TestMeetingNoticesANewOutsideAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		host, guest := w.addHome(1, ""), w.addHome(2, "")
		host.attend(t.Context(), true, guest.self)
		guest.attend(t.Context(), false, host.self)
		time.Sleep(10 * time.Minute)
		w.mu.Lock()
		guest.outside = netip.MustParseAddrPort("45.9.9.9:5")
		w.mu.Unlock()
		time.Sleep(time.Minute)
		if met := host.listMet(); !slices.Contains(met, "[/ip4/45.9.9.9/udp/5/quic-v1]") {
			t.Errorf("the host has dialled only %q", met)
		}
	})
}

func TestWaitingCostsLessThanTenMegabytesADay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		hours := int64(testset.Count(2, 24, 24))
		host, guest := w.addHome(1, ""), w.addHome(2, "")
		go host.Run(t.Context())
		go guest.Run(t.Context())
		host.attend(t.Context(), true, guest.self)
		guest.attend(t.Context(), false, host.self)
		time.Sleep(time.Duration(hours) * time.Hour)
		const boardHours = 26 // see ListDays
		for _, h := range []*home{host, guest} {
			bytes := h.bytes.Load() * boardHours / hours
			t.Log(bytes, "bytes a day")
			if bytes > 10e6 {
				t.Fail()
			}
		}
	})
}

func TestRememberedNodesReplaceSilentEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		dir := t.TempDir()
		countNodes := func(dir string) int {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			h := w.addHome(1, dir)
			h.Run(ctx)
			return h.Status().Nodes
		}
		countNodes(dir)
		w.silent[w.nodes[0].addr] = true
		if known, fresh := countNodes(dir), countNodes(""); known < closest || fresh != 0 {
			t.Errorf("%d nodes answer a client that was online before, and %d a new one", known, fresh)
		}
	})
}

func TestStatusNoticesALostLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		h := w.addHome(1, "")
		h.lookUp(t.Context(), h.id)
		for _, isCut := range []bool{false, true} {
			for addr := range w.silent {
				w.silent[addr] = isCut
			}
			h.Test(t.Context())
			if (h.Status().Nodes == 0) != isCut {
				t.Errorf("the line is cut: %t; status: %+v", isCut, h.Status())
			}
		}
	})
}

func TestLateGuestFindsNoHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		hosting, end := context.WithTimeout(t.Context(), time.Minute)
		defer end()
		w.addHome(1, "").attend(hosting, true, "")
		time.Sleep(2 * time.Minute)
		guest := w.addHome(2, "")
		guest.attend(t.Context(), false, "")
		time.Sleep(time.Minute)
		if met := guest.listMet(); met != nil {
			t.Errorf("the guest has dialled %q", met)
		}
	})
}

func TestOnlyTheNewestGenuineItemCounts(t *testing.T) {
	card := Card{AddrInfo: peer.AddrInfo{ID: newWorld(t).addHome(1, "").self}, IsStrict: true, nonce: "1234", echo: "5678"}
	for i := range 20 {
		card.Addrs = append(card.Addrs, ma.StringCast(fmt.Sprint("/ip6/2a00::1/tcp/", i+1)))
	}
	a := attendee{board: newBoard([]byte("secret"))}
	full := a.board.seal(slices.Repeat([]Card{card}, cardsMax), 2)
	raised := a.board.seal(nil, 1)
	raised.seq = 3
	a.read(full, a.board.seal(nil, 1), raised, newBoard([]byte("other")).seal(nil, 4), item{seq: 5})
	if a.item.seq != 2 || len(a.cards) != cardsMax || len(full.value) > 900 {
		t.Errorf("read %d cards of item %d, which has %d bytes", len(a.cards), a.item.seq, len(full.value))
	}
}

func TestPairSecretBelongsToOnePairAndDay(t *testing.T) {
	w := newWorld(t)
	ann := w.addHome(1, "")
	bob := w.addHome(2, "")
	eve := w.addHome(3, "")
	secret := func(own, other *home, day string) string {
		s, err := PairSecret(own.key, other.self, day)
		if err != nil {
			t.Fatal(err)
		}
		return string(s)
	}
	if s := secret(ann, bob, "1"); s != secret(bob, ann, "1") || s == secret(eve, bob, "1") || s == secret(ann, bob, "2") {
		t.Error("want the same secret for both sides, and another one for another peer or day")
	}
}
