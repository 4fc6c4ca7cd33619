package search

import (
	"context"
	"os"

	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/lookup/resolve"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
)

// askGroups compares the query with the names of all pins, and with the entries of the pinned directories that this peer stores.
func (s *search) askGroups(ctx context.Context) {
	if s.searcher.Groups == nil {
		return
	}
	listing, cancel := patience.WithTimeout(ctx, resolve.GroupsMax)
	defer cancel()
	var dirs []report.Indexed
	err := s.searcher.Groups(listing, func(names.Name, int64) bool { return true }, func(pin report.Indexed) {
		if s.matcher.Match(pin.Name, pin.Size) {
			s.addGroupHit(pin)
		}
		switch {
		case seal.IsPinName(string(pin.Name)):
			s.recordUnsearchedPin("the encrypted pins of @" + pin.Group)
		case pin.Kind == names.KindDir:
			dirs = append(dirs, pin)
		}
	})
	if err != nil {
		s.trail.Note("groups", func(e *report.Tried) { e.Error = report.ErrorText(err) })
		s.recordUnsearchedPin("a group whose pins could not all be listed")
	}
	for _, pin := range dirs {
		if s.scanPin(ctx, pin) != nil {
			s.recordUnsearchedPin(wordForPin(pin.Group, pin.Name))
		}
	}
}

func wordForPin(group string, name names.Name) string { return "@" + group + "/" + string(name) }

// scanPin records the matching entries of a pinned directory. It fails if this peer does not have the listing.
func (s *search) scanPin(ctx context.Context, pin report.Indexed) error {
	listing, err := s.openPinnedListing(pin.ID)
	if err != nil {
		return err
	}
	defer listing.Close()
	sc := &scanner{Scan: Scan{Query: s.query, MayGet: mayGetAll}, matcher: s.matcher}
	err = sc.scanListing(ctx, catalog.Record{Share: report.Share{Name: pin.Name}}, listing)
	for _, dir := range sc.Dirs {
		s.addEntries(s.searcher.Node.ID(), whereGroup+pin.Group, "", wire.DirOf(pin.ID, pin.Name, false, dir.Entries))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isOwnCut = s.isOwnCut || sc.HasMore
	return err
}

// openPinnedListing also looks among the shares, because a share may serve as the replica.
func (s *search) openPinnedListing(id content.ID) (*os.File, error) {
	if listing, err := openListing(s.searcher.Listings, id); err == nil {
		return listing, nil
	}
	return s.searcher.OpenReplica(id)
}

func (s *search) recordUnsearchedPin(what string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unsearchedPins[names.Escape(what)] = true
}
