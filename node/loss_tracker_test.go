package node

import (
	"context"
	"errors"
	"io"
	"os"
	"testing"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
)

func TestGoodbyeExplainsTheErrorsOfOnePeer(t *testing.T) {
	var losses lossTracker
	losses.goodbyes.record("bob")

	for _, row := range []struct {
		peer peer.ID
		err  error
		want Loss
	}{
		{"bob", network.ErrReset, ErrGoodbye},
		{"bob", io.EOF, ""},
		{"bob", context.Canceled, ""},
		{"cem", network.ErrReset, ErrBroken},
		{"cem", os.ErrDeadlineExceeded, ErrSilent},
	} {
		err := losses.markStreamLoss(row.peer, row.err)
		if LossOf(err) != row.want || !errors.Is(err, row.err) {
			t.Errorf("%q of %s has the loss %q, want %q", row.err, string(row.peer), LossOf(err), row.want)
		}
	}
}

func TestWatchedStreamUsesItsConnectionAndReportsAReset(t *testing.T) {
	ann, bob := connectedHosts(t, echo)
	var used network.Conn
	losses := &lossTracker{noteUse: func(c network.Conn) { used = c }}

	s, err := losses.watchOpened(ann.NewStream(t.Context(), bob.ID(), echo))
	if err != nil {
		t.Fatal(err)
	}
	if used != s.Conn() {
		t.Errorf("the connection in use is %v, want %v", used, s.Conn())
	}

	s.Reset()
	if _, err := s.Read(make([]byte, 1)); LossOf(err) != ErrBroken {
		t.Errorf("Read after a reset = %v with the loss %q, want ErrBroken", err, LossOf(err))
	}
}
