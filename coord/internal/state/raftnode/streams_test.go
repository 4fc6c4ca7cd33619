package raftnode

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	mocknet "github.com/libp2p/go-libp2p/p2p/net/mock"
)

func TestRaftAnswersAreBounded(t *testing.T) {
	net, err := mocknet.FullMeshLinked(2)
	if err != nil {
		t.Fatal(err)
	}
	defer net.Close()
	self, hostile := net.Hosts()[0], net.Hosts()[1]
	hostile.SetStreamHandler("/raft", func(s network.Stream) {
		_, err := s.Write([]byte{0xdb, 0xff, 0xff, 0xff, 0xff}) // announces a text of 4 GiB
		for err == nil {
			_, err = s.Write(make([]byte, 64<<10))
		}
		s.Reset()
	})
	streams := NewStreams(self.ID(), RPCTimeout, slog.New(slog.DiscardHandler), func(ctx context.Context, to peer.ID) (network.Stream, error) {
		return self.NewStream(ctx, to, "/raft")
	})
	defer streams.Close()
	c, err := streams.Dial(raft.ServerAddress(hostile.ID().String()), 10*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	var n int64
	for err == nil {
		var got int
		got, err = c.Read(make([]byte, 32<<10))
		n += int64(got)
	}
	if !errors.Is(err, errAnswersTooLong) || n > answersMax {
		t.Errorf("%d bytes were read, then %v", n, err)
	}
}
