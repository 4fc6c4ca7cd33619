package control

import (
	"context"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node"
)

func TestJoiningIPFSMakesThePeerConnectAgain(t *testing.T) {
	s := newConnectionServer(openOffline(t), time.Now().Add(-2*connectTime))
	if s.isConnecting() {
		t.Error("the peer is still connecting long after its start")
	}

	if err := s.joinIPFS(t.Context(), func(context.Context) error { return nil }); err != nil {
		t.Fatal(err)
	}
	if !s.isConnecting() {
		t.Error("the peer is not connecting right after it has joined")
	}

	err := s.joinIPFS(t.Context(), func(context.Context) error { return node.ErrNoDHT })
	if err != errNoDHT {
		t.Errorf("without a DHT, joinIPFS = %v, want %v", err, errNoDHT)
	}
}
