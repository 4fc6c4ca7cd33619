package mainline

import (
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func answerLikeMicroTorrent(_ node, query, message dict) {
	if query["q"] != "find_node" {
		delete(message, "ip")
	}
}

func TestNewOutsideAddressIsNoticedAlthoughAnswersLackIt(t *testing.T) {
	for _, telling := range []byte{0, 3} { // of ten nodes
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			w.alter = func(from node, query, message dict) {
				if from.addr.Addr().As4()[1]%10 >= telling {
					answerLikeMicroTorrent(from, query, message)
				}
			}
			host := w.addHome(1, "")
			host.attend(t.Context(), true, "")
			time.Sleep(10 * time.Second)
			w.mu.Lock()
			host.outside = netip.MustParseAddrPort("45.9.9.9:5")
			w.mu.Unlock()
			time.Sleep(10 * time.Second)
			if got := slices.Compact(w.listHostCards()); !slices.Equal(got, []string{"[/ip4/45.9.9.9/udp/5/quic-v1]"}) {
				t.Errorf("if %d of ten nodes name the address, the cards have %q", telling, got)
			}
		})
	}
}

func TestOneNodeCannotCauseANewCard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		writes := 0
		lies := uint16(0)
		var liar node
		w.alter = func(from node, query, message dict) {
			if query["q"] == "put" {
				liar = from
				writes++
			}
			if from == liar {
				lies++
				message["ip"] = encodeAddr(netip.AddrPortFrom(from.addr.Addr(), lies))
			}
		}
		w.addHome(1, "").attend(t.Context(), true, "")
		time.Sleep(time.Minute)
		w.mu.Lock()
		defer w.mu.Unlock()
		if writes != closest {
			t.Errorf("%d writes, want %d", writes, closest)
		}
	})
}
