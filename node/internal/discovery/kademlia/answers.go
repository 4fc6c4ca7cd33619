package kademlia

import (
	"bufio"
	"bytes"
	"encoding/binary"

	dht "github.com/libp2p/go-libp2p-kad-dht"
	pb "github.com/libp2p/go-libp2p-kad-dht/pb"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	mh "github.com/multiformats/go-multihash"
)

// A server gives a stored record to every caller. So a key that is only for some callers is stored nowhere, not even here. This
// peer adds itself to the answers for those callers.

// AnswerLookups is documented in package node.
func (r *DHT) AnswerLookups(provides func(network.Stream, mh.Multihash) bool) {
	if r != nil {
		r.provides.Store(&provides)
	}
}

// prepareOwnAnswer runs before a request is answered.
func (r *DHT) prepareOwnAnswer(s network.Stream, request *pb.Message) {
	provides := r.provides.Load()
	if request.GetType() != pb.Message_GET_PROVIDERS || provides == nil || *provides == nil {
		return
	}

	if answer, ok := s.(*answerStream); ok && (*provides)(answer.Stream, request.GetKey()) {
		self := peer.AddrInfo{ID: r.Host.ID(), Addrs: r.dhtOf(s).FilteredAddrs()}
		answer.provider = pb.PeerInfoToPBPeer(r.Host.Network(), self)
	}
}

func (r *DHT) dhtOf(s network.Stream) *dht.IpfsDHT {
	if s.Protocol() == protocolLAN {
		return r.Dual.LAN
	}
	return r.Dual.WAN
}

// answerHost gives kad-dht an answerStream for each caller, because kad-dht has no hook for answers.
type answerHost struct{ host.Host }

func (h answerHost) SetStreamHandler(p protocol.ID, handle network.StreamHandler) {
	h.Host.SetStreamHandler(p, func(s network.Stream) { handle(&answerStream{Stream: s}) })
}

// answerStream can add a provider to the next message that is written.
type answerStream struct {
	network.Stream
	provider *pb.Message_Peer // nil: messages pass unchanged
	begun    []byte           // the part of the message that was written so far
}

func (s *answerStream) Write(b []byte) (int, error) {
	if s.provider == nil {
		return s.Stream.Write(b)
	}

	s.begun = append(s.begun, b...)
	size, prefix := binary.Uvarint(s.begun)
	if prefix <= 0 || uint64(len(s.begun)-prefix) < size {
		return len(b), nil
	}

	answer, err := readKadMessage(bufio.NewReader(bytes.NewReader(s.begun)))
	if err != nil {
		return 0, err
	}
	answer.ProviderPeers = append(answer.ProviderPeers, s.provider)
	s.provider = nil
	s.begun = nil
	return len(b), writeKadMessage(s.Stream, answer)
}
