package search

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// No index lists the files inside shared directories. So a search asks each neighbor and each contact to scan its shares,
// whether or not an index names that peer. These requests are not part of the budget.

const (
	// nearMax is how many neighbors one search asks outside its budget. Contacts are all asked, and do not count.
	nearMax = 64
	// listedMax is how many shares of a peer that can't scan are compared here, newest first.
	listedMax = 500
	// namedMax is how many peers or pins a message names.
	namedMax = 3
)

// A gap is the reason why the shares of a peer were not all searched.
type gap int

const (
	gapNotAsked gap = iota + 1
	gapOffline
	gapEarlier
	gapBusy
	gapUnfinished
)

// askAllNeighbors asks each neighbor that is heard before s.listening ends, in a goroutine of g.
func (s *search) askAllNeighbors(ctx context.Context, g *sync.WaitGroup) {
	s.searcher.Node.Greet()
	for all := range s.searcher.Node.WatchNeighbors(s.listening) {
		for _, n := range all {
			if s.markAsked(n.ID) {
				s.askNeighborOutsideBudget(ctx, peer.AddrInfo{ID: n.ID, Addrs: n.Addrs}, g)
			}
		}
	}
}

// askNeighborOutsideBudget asks p in a goroutine of g. The caller has marked p as asked.
func (s *search) askNeighborOutsideBudget(ctx context.Context, p peer.AddrInfo, g *sync.WaitGroup) {
	switch {
	case s.searcher.Book.Blocked(p.ID, content.ID{}):
	case s.trust.Petname(p.ID) == "" && s.nearStrangers.Add(1) > nearMax:
		s.recordGap(p.ID, gapNotAsked)
	default:
		g.Go(func() { s.askNear(ctx, p, whereLAN) })
	}
}

// askContacts asks each contact that can be reached, in a goroutine of g.
func (s *search) askContacts(ctx context.Context, g *sync.WaitGroup) {
	for _, contact := range s.trust.Friends {
		if !s.searcher.Book.Blocked(contact.Peer, content.ID{}) {
			g.Go(func() { s.askContact(ctx, peer.AddrInfo{ID: contact.Peer}) })
		}
	}
}

// askContact marks p as asked only when it is connected, because another source may still find an address that works.
func (s *search) askContact(ctx context.Context, p peer.AddrInfo) {
	dialling, cancel := patience.WithTimeout(ctx, manifest.AskMax)
	defer cancel()
	if s.searcher.Node.Connect(dialling, p) != nil {
		s.recordMissed(p.ID, gapOffline)
		return
	}
	where := whereContact
	if _, isNeighbor := s.findNeighbor(p.ID); isNeighbor {
		where = whereLAN
	}
	if s.markAsked(p.ID) {
		s.askNear(ctx, p, where)
	}
}

func (s *search) askNear(ctx context.Context, p peer.AddrInfo, where string) {
	s.nearMessages.Add(1)
	if where == whereLAN {
		s.trail.Found(p, report.FoundLAN)
	}
	s.dialAndAsk(ctx, p, where, func(bool) {})
}

func (s *search) findNeighbor(p peer.ID) (node.Neighbor, bool) {
	all := s.searcher.Node.Neighbors()
	if i := slices.IndexFunc(all, func(n node.Neighbor) bool { return n.ID == p }); i >= 0 {
		return all[i], true
	}
	return node.Neighbor{}, false
}

// isNear reports whether a peer is asked to scan its shares. Strangers from the DHT are not.
func (s *search) isNear(p peer.ID, where string) bool {
	if where != whereDHT || s.trust.Petname(p) != "" {
		return true
	}
	_, isNeighbor := s.findNeighbor(p)
	return isNeighbor
}

// takeScan records the entries and the gap in the answer of a peer that was asked to scan. It returns further shares that
// match, and whether there were entries.
func (s *search) takeScan(ctx context.Context, p peer.AddrInfo, where string, manifests []report.Manifest, end wire.MetaAnswer) (more []report.Manifest, hasEntries bool) {
	switch end.Inside {
	case "":
		return s.matchListed(ctx, p), false
	case wire.InsideAll:
	case wire.InsideBusy:
		s.recordGap(p.ID, gapBusy)
	default:
		s.recordGap(p.ID, gapUnfinished)
	}
	for _, dir := range end.Dirs {
		i := slices.IndexFunc(manifests, func(m report.Manifest) bool {
			return m.ID == dir.ID && string(m.Name) == dir.Name && m.Kind == names.KindDir
		})
		if i >= 0 && s.addEntries(p.ID, where, manifests[i].Publisher, dir) {
			hasEntries = true
		}
	}
	return nil, hasEntries
}

// matchListed returns the matching shares in the list of a peer that can't scan.
func (s *search) matchListed(ctx context.Context, p peer.AddrInfo) (found []report.Manifest) {
	shared, err := s.searcher.SharesOf(ctx, p, listedMax)
	mayHaveDirs := err != nil || shared.More
	for _, one := range shared.First {
		mayHaveDirs = mayHaveDirs || one.Kind == names.KindDir
		if s.matcher.Match(one.Name, one.Size) {
			found = append(found, report.Manifest{Name: one.Name, ID: one.ID, Kind: one.Kind, Size: one.Size, LinkedSize: one.LinkedSize, Publisher: one.Publisher, Note: one.Note, Watched: one.Watched})
		}
	}
	if mayHaveDirs {
		s.recordGap(p.ID, gapEarlier)
	}
	return found
}

// addEntries makes a result of each matching entry. No signature covers the entries, so they count as claims of the holder,
// until a download reads the listing.
func (s *search) addEntries(holder peer.ID, where string, publisher peer.ID, dir wire.Dir) (hasAdded bool) {
	if s.searcher.Book.Blocked(publisher, dir.ID) {
		return false
	}
	tier := s.trust.Tier(holder)
	if where == whereLocal {
		tier = report.TierBook
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, claimed := range dir.Entries {
		e := claimed.AsListed()
		if !matchesEntry(s.matcher, s.query, names.Name(dir.Name), e) || s.searcher.Book.Blocked("", e.ID) {
			continue
		}
		name := baseName(string(e.Path))
		h := report.Hit{ID: e.ID, Name: name, Kind: e.Kind, Size: e.Size, Words: append([]string{}, s.query.Words...), Publishers: []peer.ID{holder},
			Networks: 1, Tier: tier, Where: []string{where}, Reachable: true, Verified: where == whereLocal,
			Mixed:  strings.Join(names.MixedScripts(string(name)), ", "),
			Inside: &report.HitPlace{Folder: names.Name(dir.Name), FolderID: dir.ID, Path: e.Path, Device: holder}}
		if e.Kind == names.KindDir {
			h.Size = -1
		}
		if group, isPinned := strings.CutPrefix(where, whereGroup); isPinned {
			h.Tier = report.TierGroups
			h.Publishers = []peer.ID{}
			h.Inside.What = wordForPin(group, h.Inside.Folder) + "/" + string(e.Path)
		} else {
			h.Inside.What = s.searcher.WordFor(*h.Inside, publisher == holder && !dir.HasNamesake, s.trust)
		}
		i := slices.IndexFunc(s.entries, h.IsSameEntry)
		switch {
		case i >= 0:
			h = s.mergeEntries(s.entries[i], h)
			s.entries[i] = h
		case len(s.entries) == hitsMax:
			s.full = true
			return hasAdded
		default:
			s.entries = append(s.entries, h)
		}
		hasAdded = true
		if s.options.Found != nil {
			s.options.Found(h)
		}
	}
	return hasAdded
}

// mergeEntries adds the only holder of later to h. It copies the lists of h, because options.Found may have kept them.
func (s *search) mergeEntries(h, later report.Hit) report.Hit {
	if len(later.Publishers) > 0 && len(h.Publishers) < hitPublishersMax {
		h.Publishers = appendIfNew(slices.Clone(h.Publishers), later.Publishers[0])
	}
	h.Where = appendIfNew(slices.Clone(h.Where), later.Where[0])
	networks := map[netip.Prefix]bool{}
	for _, p := range h.Publishers {
		networks[node.NetworkOf(s.searcher.Node.AddrOf(p))] = true
	}
	h.Networks = len(networks)
	h.Tier = min(h.Tier, later.Tier)
	h.Verified = h.Verified || later.Verified
	return h
}

// rankedEntries returns the results inside directories. Those of this peer come last, because its user has them already.
func (s *search) rankedEntries() []report.Hit {
	s.mu.Lock()
	defer s.mu.Unlock()
	rank := func(h report.Hit) int {
		if h.Verified {
			return report.TierStrangers + 1
		}
		return h.Tier
	}
	return slices.SortedFunc(slices.Values(s.entries), func(a, b report.Hit) int {
		return cmp.Or(rank(a)-rank(b), cmp.Compare(a.Inside.What, b.Inside.What))
	})
}

// recordGap records what a peer did not search, after it was marked as asked.
func (s *search) recordGap(p peer.ID, why gap) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.gaps[p] = why
}

// recordMissed records why a peer was not asked. That counts only if no other source leads to it.
func (s *search) recordMissed(p peer.ID, why gap) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.missed[p] = why
}

// describeGaps returns a sentence and its key for each kind of gap. The caller holds s.mu.
func (s *search) describeGaps() (described []report.Gap) {
	gaps := maps.Clone(s.gaps)
	for p, reason := range s.missed {
		if !s.asked[p] {
			gaps[p] = reason
		}
	}
	for _, kind := range []struct {
		gap              gap
		key, front, back string
	}{
		{gapNotAsked, "search.not_asked", "too many devices to ask, so ", " had no turn"},
		{gapOffline, "search.offline", "", " could not be reached"},
		{gapEarlier, "search.earlier", "an earlier version runs on ", ", which does not look inside folders"},
		{gapBusy, "search.busy", "the folders of ", " were not searched: too busy, try again"},
		{gapUnfinished, "search.unfinished", "only a part of the folders of ", " could be searched"},
	} {
		var who []string
		for p, reason := range gaps {
			if reason == kind.gap {
				who = append(who, s.namePeer(p))
			}
		}
		if len(who) > 0 {
			described = append(described, report.Gap{Key: kind.key, Text: kind.front + joinNames(who, "other device") + kind.back})
		}
	}
	if len(s.unsearchedPins) > 0 {
		pins := joinNames(slices.Collect(maps.Keys(s.unsearchedPins)), "other pin")
		described = append(described, report.Gap{Key: "search.pins", Text: "this device could not look inside " + pins})
	}
	if s.left > 0 {
		text := report.Count(s.left, "device") + " or more with possible matches were not asked"
		described = append(described, report.Gap{Key: "search.not_asked", Text: text})
	}
	return described
}

// namePeer puts the name that a device gives itself in quotes, so that it can't pass for a contact.
func (s *search) namePeer(p peer.ID) string {
	n, _ := s.findNeighbor(p) // without an alias if p is no neighbor
	switch {
	case p == s.searcher.Node.ID():
		return "this device"
	case s.trust.Petname(p) != "" || n.Alias == "":
		return s.trust.Who(p)
	}
	return `"` + names.Escape(n.Alias) + `"`
}

func joinNames(who []string, other string) string {
	slices.Sort(who)
	if len(who) <= namedMax {
		return strings.Join(who, ", ")
	}
	return strings.Join(who[:namedMax], ", ") + " and " + report.Count(len(who)-namedMax, other)
}
