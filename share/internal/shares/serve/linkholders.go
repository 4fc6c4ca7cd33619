package serve

import (
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
)

// A follower asks for new versions of a directory by its name. If the directory is only for people with its link, the publisher
// therefore remembers the peers that have asked for the ID in that link, and answers them also by name.

func isFollowedByLink(r catalog.Record) bool {
	return r.Own && r.Scope.ByLink && r.Kind == names.KindDir
}

// rememberLinkHolder records the asker for each directory to which the ID in a request leads.
func (s *Server) rememberLinkHolder(q wire.MetaRequest, from access.Asker) {
	id, err := content.Parse(q.ID)
	if err != nil {
		return // the answer reports it
	}

	present, _ := s.Catalog.ByID(id) // after an error, the follower shows its link again
	changed, _ := s.Catalog.ByLinked(id)
	for _, r := range slices.Concat(present, changed) {
		if !isFollowedByLink(r) || !from.Allows(r) {
			continue
		}
		if err := s.Catalog.PutLinkHolder(r.Path, from.ID); err != nil {
			s.Log.Warn("recording a device with the link failed, so it can't follow the folder", "path", r.Path, "err", err)
		}
	}
}

// recallLinkHolder returns the asker as one that knows the ID of r, if it has shown the link of r before.
func (s *Server) recallLinkHolder(r catalog.Record, from access.Asker) access.Asker {
	if !isFollowedByLink(r) {
		return from
	}

	if hasLink, _ := s.Catalog.IsLinkHolder(r.Path, from.ID); hasLink { // after an error, the name opens nothing
		return from.ByID()
	}
	return from
}
