package kademlia

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"slices"
	"testing"

	pb "github.com/libp2p/go-libp2p-kad-dht/pb"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"google.golang.org/protobuf/proto"
)

func FuzzKadMessage(f *testing.F) {
	good, err := proto.Marshal(pb.NewMessage(pb.Message_GET_PROVIDERS, []byte("key"), 0))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(append(binary.AppendUvarint(nil, uint64(len(good))), good...))
	f.Add(binary.AppendUvarint(nil, 1<<40))
	f.Add(append(binary.AppendUvarint(nil, lookupAnswerMax), 1, 2, 3))
	f.Add(slices.Repeat([]byte{0xff}, 20))
	f.Fuzz(func(t *testing.T, data []byte) {
		m, err := readKadMessage(bufio.NewReader(bytes.NewReader(data)))
		if err != nil {
			return
		}
		for _, p := range append(addrInfos(m.GetProviderPeers()), addrInfos(m.GetCloserPeers())...) {
			for _, a := range publicAddrs(p.Addrs) {
				if at, ok := netaddr.IPOf(a); !ok || !netaddr.IsPublic(at) {
					t.Fatalf("%s counts as public", a)
				}
			}
		}
	})
}
