package links

import (
	"context"
	"encoding/json"
	"path/filepath"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"golang.org/x/sync/errgroup"
)

// OfferLinksName is a file with a JSON object: the URLs of the links that outlast a restart, by the IDs of their offers.
const OfferLinksName = "offer-links.json"

const offerLinksMax = LinksMax << 10 // bytes

// KeepOfferLink stores the link of an offer for ReopenKeptLinks, and forgets those that have ended.
func (s *Server) KeepOfferLink(id string) {
	url := s.OfOffer(id)
	if url == "" {
		return
	}
	s.keeping.Lock()
	defer s.keeping.Unlock()
	kept := map[string]string{id: url}
	for other, url := range s.loadKeptLinks() {
		if s.OfOffer(other) == url {
			kept[other] = url
		}
	}
	data, _ := json.Marshal(kept) // strings always encode
	if err := osfile.WriteFile(filepath.Join(s.Cfg.Home, OfferLinksName), data); err != nil {
		s.Cfg.Log.Warn("saving a link failed", "err", err)
	}
}

func (s *Server) loadKeptLinks() map[string]string {
	kept, err := osfile.LoadJSON[map[string]string](filepath.Join(s.Cfg.Home, OfferLinksName), offerLinksMax)
	if err != nil {
		s.Cfg.Log.Warn("reading the saved links failed", "err", err)
	}
	return kept
}

// ReopenKeptLinks serves the stored links of the open offers again, in goroutines of g until ctx ends. It never
// chooses another address, because this machine may be on a network of strangers now.
func (s *Server) ReopenKeptLinks(ctx context.Context, g *errgroup.Group) {
	kept := s.loadKeptLinks()
	for _, o := range s.Cfg.Contents.Library.Offers() {
		if !o.State.Open() || kept[o.ID] == "" {
			continue
		}
		if _, err := s.ReopenLink(ctx, g, o, kept[o.ID]); err != nil {
			s.Cfg.Log.Warn("reopening a link failed", "err", err)
		}
	}
}
