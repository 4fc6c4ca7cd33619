package wire

import (
	"bufio"
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
)

func encodeSwarmMessages(all []SwarmMessage) (b []byte) {
	for _, m := range all {
		b = m.Append(b)
	}
	return b
}

func decodeSwarmMessages(b []byte) (all []SwarmMessage) {
	in := bufio.NewReader(bytes.NewReader(b))
	for {
		batch, err := ReadSwarmMessages(in)
		if err != nil {
			return all
		}
		all = append(all, batch...)
	}
}

func TestSwarmMessagesSurviveEncodingAndDamage(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		sent := make([]SwarmMessage, 1+r.IntN(600))
		for i := range sent {
			m := SwarmMessage{Kind: SwarmKind(r.Uint32()) & 0x87, Holder: Holder(r.Uint32()), Key: GroupKey(r.Uint64())}
			if m.Kind == SwarmMeet {
				m.Peer = peer.ID("\x00\x04peer") // an identity multihash
			} else {
				m.Count = r.Uint32N(content.GroupSize + 1)
			}
			sent[i] = m
		}
		b := encodeSwarmMessages(sent)
		if !slices.Equal(decodeSwarmMessages(b), sent) {
			t.Fatalf("seed %d: the messages have changed", seed)
		}
		b[r.IntN(len(b))] = byte(r.Uint32())
		b = b[:len(b)-r.IntN(2)]
		read := decodeSwarmMessages(b)
		isOversized := slices.ContainsFunc(read, func(m SwarmMessage) bool { return m.Count > content.GroupSize })
		if isOversized || !bytes.HasPrefix(b, encodeSwarmMessages(read)) {
			t.Fatalf("seed %d: an invalid message was accepted", seed)
		}
	}
}
