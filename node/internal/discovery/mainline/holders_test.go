package mainline

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
)

// hostSlowly runs a host that reads its board seldom, and returns how often it has called Posted.
func (h *home) hostSlowly(addrs func() []ma.Multiaddr) (posted *atomic.Int32) {
	posted = new(atomic.Int32)
	go h.Meet(h.t.Context(), Meeting{Secret: []byte("secret"), Self: h.self, IsHost: true, Only: "absent",
		Addrs: addrs, IsConnected: func(peer.ID) bool { return false }, Posted: func() { posted.Add(1) }})
	return posted
}

func listNoAddrs() []ma.Multiaddr { return nil }

// listHostCards returns the addresses on the host's card, at each node that has one.
func (w *world) listHostCards() (addrs []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, stored := range w.items {
		cards, _ := newBoard([]byte("secret")).open(item{field[int64](stored, "seq"), field[string](stored, "v"), field[string](stored, "sig")})
		addrs = append(addrs, fmt.Sprint(cards[0].Addrs))
	}
	return addrs
}

func TestLostCardIsWrittenAgain(t *testing.T) {
	for loss, within := range map[time.Duration]time.Duration{2 * time.Second: 4 * time.Second, time.Minute: 6 * time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			began := time.Now()
			w.loses = func(query dict) bool { return query["q"] == "put" && time.Since(began) < loss }
			posted := w.addHome(1, "").hostSlowly(listNoAddrs)
			time.Sleep(loss)
			if posted.Load() != 0 {
				t.Error("the card counts as posted, although no node has it")
			}
			time.Sleep(within)
			if cards := w.listHostCards(); len(cards) != closest || posted.Load() != 1 {
				t.Errorf("after a loss of %v, %d nodes have the card, and it was reported %d times", loss, len(cards), posted.Load())
			}
		})
	}
}

func TestCardReturnsToNodesThatHaveForgottenIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.addHome(1, "").hostSlowly(listNoAddrs)
		time.Sleep(time.Minute)
		w.mu.Lock()
		clear(w.items)
		w.mu.Unlock()
		time.Sleep((closest + 1) * pollLater)
		if cards := w.listHostCards(); len(cards) != closest {
			t.Errorf("%d nodes have the card, want %d", len(cards), closest)
		}
	})
}

func TestCardFollowsTheAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		var current atomic.Value
		current.Store([]ma.Multiaddr{})
		w.addHome(1, "").hostSlowly(func() []ma.Multiaddr { return current.Load().([]ma.Multiaddr) })
		outside := []ma.Multiaddr{ma.StringCast("/ip4/45.0.0.1/udp/4001/quic-v1")}
		for _, addrs := range [][]ma.Multiaddr{
			{},
			{ma.StringCast("/ip4/45.0.0.1/tcp/7"), ma.StringCast("/ip6/2a0e::1/udp/7/quic-v1")},
			{ma.StringCast("/ip6/2a0e::2/udp/7/quic-v1")},
			{},
		} {
			current.Store(addrs)
			time.Sleep(pollLater + time.Second)
			if got, want := slices.Compact(w.listHostCards()), fmt.Sprint(slices.Concat(outside, addrs)); !slices.Equal(got, []string{want}) {
				t.Errorf("the cards have %q, want %q", got, want)
			}
		}
	})
}

func TestWaitingStaysCheapIfThingsGoWrong(t *testing.T) {
	listRandomAddr := func() []ma.Multiaddr {
		return []ma.Multiaddr{ma.StringCast(fmt.Sprint("/ip4/45.0.0.1/tcp/", rand.N(1<<16)))}
	}
	for name, c := range map[string]struct {
		addrs func() []ma.Multiaddr
		loses func(query dict) bool
		alter func(from node, query, message dict)
	}{
		"an address changes all the time":  {addrs: listRandomAddr},
		"nodes refuse all writes":          {addrs: listNoAddrs, loses: func(query dict) bool { return query["q"] == "put" }},
		"answers lack the outside address": {addrs: listNoAddrs, alter: answerLikeMicroTorrent},
	} {
		synctest.Test(t, func(t *testing.T) {
			const hours, boardHours = 2, 26
			w := newWorld(t)
			w.loses = c.loses
			w.alter = c.alter
			h := w.addHome(1, "")
			h.hostSlowly(c.addrs)
			time.Sleep(hours * time.Hour)
			if bytes := h.bytes.Load() * boardHours / hours; bytes > 10e6 {
				t.Errorf("%s: %d bytes a day", name, bytes)
			}
		})
	}
}
