package serve

import (
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
)

// swarmTally counts the bytes of a share that one peer of its swarm has got from the others. They are only that peer's word, so
// they are never added to the bytes that were sent. It is not safe for concurrent use. The methods of nil do nothing.
type swarmTally struct {
	server *Server
	peer   peer.ID
	share  report.Share
	bytes  int64

	endServing func() // see crowds.beginServing
}

// beginSwarmTally keeps the upload to a peer running until the caller calls end. It returns nil for pins and synced folders,
// whose peers confirm what they have.
func (s *Server) beginSwarmTally(share wire.ShareRef, from access.Asker) *swarmTally {
	r, ok := s.Access.FindNamedShare(share, from)
	if !ok {
		return nil
	}
	s.uploads.beginStream(from.ID, from.Via)
	return &swarmTally{server: s, peer: from.ID, share: r.Share, endServing: s.crowds.beginServing(r.Share, from.ID)}
}

// countFromHolders counts further bytes, up to the size of the share.
func (t *swarmTally) countFromHolders(bytes int64) {
	if t == nil {
		return
	}
	bytes = min(bytes, t.share.Size-t.bytes)
	if bytes <= 0 {
		return
	}
	t.bytes += bytes
	t.server.uploads.countFromOthers(t.peer, t.share.ID, bytes)
	t.server.Files.RenewLoans(t.peer, t.share.ID) // the peer may request nothing here for a long time
}

func (t *swarmTally) end() {
	if t == nil {
		return
	}
	if t.bytes > 0 && t.server.Uploaded != nil {
		t.server.Uploaded(t.peer, t.share, 0, t.bytes)
	}
	t.server.uploads.endStream(t.peer)
	t.endServing()
}
