package coord_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/p2pshare/p2pshare/coord/internal/members/ask"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
)

// lastWord is the stream of a member that answers one request, and then ends.
type lastWord struct {
	network.Stream
	conn *ask.Conn
}

func (lastWord) SetWriteDeadline(time.Time) error { return nil }

func (s lastWord) Write(line []byte) (int, error) {
	var r wire.Request
	if err := json.Unmarshal(line, &r); err != nil {
		return 0, err
	}
	s.conn.Waiting[r.Tag] <- wire.Answer{Tag: r.Tag}
	close(s.conn.Ended)
	return len(line), nil
}

func TestLastAnswerOfAMemberCounts(t *testing.T) {
	for range 50 {
		s := &lastWord{}
		s.conn = ask.NewConn(s, wire.Nonce{})
		if a, err := s.conn.Ask(t.Context(), wire.Request{}); err != nil || a.Tag != 1 {
			t.Fatalf("Ask = %+v, %v", a, err)
		}
	}
}
