package mainline

import (
	"encoding/hex"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
)

// The first example of BEP 42.
func TestFittingID(t *testing.T) {
	id, _ := hex.DecodeString("5fbfbff10c5d6a4ec8a88e4c6ab4c28b95eee401")
	for addr, want := range map[string]bool{"124.31.75.21:1": true, "124.31.75.22:1": false} {
		if got := (node{string(id), netip.MustParseAddrPort(addr)}).hasFittingID(); got != want {
			t.Errorf("at %s: %t, want %t", addr, got, want)
		}
	}
}

func TestDamagedMessagesAreDropped(t *testing.T) {
	for _, text := range []string{"", "d", "dee", "d1:ae", "di1ei1ee", "d1:a9:be", "d1:a-1:e", "d1:aiee", "d1:ai99999999999999999999ee",
		"d1:allllllleeeeeeee", "d1:a1500:" + strings.Repeat("x", 1500) + "e"} {
		if got := decodeDict([]byte(text)); got != nil {
			t.Errorf("%.40q decodes to %v", text, got)
		}
	}
}

func FuzzDecoder(f *testing.F) {
	id := strings.Repeat("x", idLen)
	random := rand.New(rand.NewPCG(1, 1))
	card := Card{AddrInfo: peer.AddrInfo{ID: "\x00\x01a", Addrs: []ma.Multiaddr{ma.StringCast("/ip4/44.0.0.1/tcp/1")}}, nonce: "1234"}
	valid := encode(nil, dict{"y": "r", "ip": "abcdef", "r": dict{"id": id, "nodes": id + "abcdef"}, "v": boardVersion, "c": []any{card.encode()}})
	for range 500 {
		changed := slices.Clone(valid)
		changed[random.IntN(len(valid))] = "dlie019:-\x00\n\xff"[random.IntN(12)]
		f.Add(changed)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		message := decodeDict(b)
		if again := decodeDict(encode(nil, message)); message != nil && !reflect.DeepEqual(again, message) {
			t.Errorf("%v became %v", message, again)
		}
		a, _ := parseAnswer(message, netip.AddrPort{})
		if slices.ContainsFunc(a.nodes, func(n node) bool { return !mayContact(n.addr) }) || len(parseCards(message)) > cardsMax {
			t.Errorf("%q passes a limit", b)
		}
	})
}
