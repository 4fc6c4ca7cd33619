package jobs

import (
	"net/http"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share"
)

// listCrowds answers GET /crowds.
func (s *Server) listCrowds(*http.Request) ([]share.Crowd, error) { return s.cfg.Library.Crowds() }

// addCrowds gives each upload the crowd of a share that its peer downloads.
func addCrowds(transfers []*Transfer, crowds []share.Crowd) {
	byPeer := map[peer.ID]*share.Crowd{}
	for i, c := range crowds {
		for _, p := range c.Downloaders {
			byPeer[p] = &crowds[i]
		}
	}
	for _, t := range transfers {
		if t.Direction == DirectionUp {
			t.Crowd = byPeer[t.Peer]
		}
	}
}
