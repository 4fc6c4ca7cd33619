package search

import (
	"bytes"
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/lookup/resolve"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// hit is a result, with the details that are needed to rank and probe it.
type hit struct {
	report.Hit

	holders  []peer.AddrInfo
	networks []netip.Prefix
	names    []spelling
	noteTier int                // how much the publisher of Note is trusted; see Tier
	isLoose  bool               // the name has only the beginning of a word, or other accents
	failed   bool               // no holder that was asked serves the content
	current  bool               // the publisher itself reports the content, or the content is on this machine
	versions []publishedVersion // the publishers' names for the content, with the sequence numbers of their manifests
}

type spelling struct {
	name     names.Name
	networks []netip.Prefix
}

const (
	hitPublishersMax = 16
	// hitPublishersOfOne is how many publishers of one content are accepted from a single peer.
	hitPublishersOfOne = 4
	// hitNamesMax is how many names of one content are kept.
	hitNamesMax = 8
	// hitHoldersMax is how many peers are kept as sources of one content.
	hitHoldersMax = 16
	// hitsMax is how many results one search keeps.
	hitsMax = 2000
)

type peerReport struct {
	manifest report.Manifest
	by       peer.AddrInfo
	network  netip.Prefix
	where    string
	tier     int
}

func (h *hit) addReport(t peerReport) {
	m := t.manifest
	h.Kind = cmp.Or(h.Kind, m.Kind)
	h.Size = report.SizeWithLinks(m.Size, m.LinkedSize)
	h.Tier = min(h.Tier, t.tier)
	if m.Note != "" && (h.Note == "" || t.tier < h.noteTier) {
		h.Note = m.Note
		h.noteTier = t.tier
	}
	if h.Watched == nil || (m.Watched != nil && *m.Watched) {
		h.Watched = m.Watched
	}
	if len(h.Publishers) < hitPublishersMax {
		h.Publishers = appendIfNew(h.Publishers, m.Publisher)
	}
	h.Where = appendIfNew(h.Where, t.where)
	if !slices.ContainsFunc(h.holders, func(p peer.AddrInfo) bool { return p.ID == t.by.ID }) && len(h.holders) < hitHoldersMax {
		h.holders = append(h.holders, t.by)
	}
	h.networks = appendIfNew(h.networks, t.network)
	h.Networks = len(h.networks)
	h.Reachable = h.Reachable || !h.failed
	h.voteForName(m.Name, t.network)
}

func appendIfNew[E comparable](list []E, e E) []E {
	if slices.Contains(list, e) {
		return list
	}
	return append(list, e)
}

// voteForName records that a peer in the given network uses the name n, and sets h.Name to the most common name.
func (h *hit) voteForName(n names.Name, network netip.Prefix) {
	i := slices.IndexFunc(h.names, func(s spelling) bool { return s.name == n })
	if i < 0 {
		if len(h.names) == hitNamesMax {
			return
		}
		i = len(h.names)
		h.names = append(h.names, spelling{name: n})
	}
	h.names[i].networks = appendIfNew(h.names[i].networks, network)
	h.Name = slices.MaxFunc(h.names, func(a, b spelling) int { return len(a.networks) - len(b.networks) }).name
	h.Mixed = strings.Join(names.MixedScripts(string(h.Name)), ", ")
}

// rankHits sorts the best results first: by trust, then reachable ones first, then local ones first, then
// by the number of networks that report them. Among equal results, each network gets one place before any
// network gets a second one, so that 500 results from one publisher do not fill the first 500 places. Within
// this order, exact matches and names with fewer words come first, and then names are sorted alphabetically.
func rankHits(hits []hit) {
	words := map[content.ID]int{}
	for _, h := range hits {
		words[h.ID] = len(names.WordsOf(h.Name.Lookup()))
	}
	like := func(a, b hit) int {
		return cmp.Or(cmp.Compare(a.Tier, b.Tier), resolve.CompareTrueFirst(a.Reachable, b.Reachable),
			resolve.CompareTrueFirst(a.Verified, b.Verified), cmp.Compare(b.Networks, a.Networks))
	}
	near := func(a, b hit) int {
		return cmp.Or(resolve.CompareTrueFirst(!a.isLoose, !b.isLoose), cmp.Compare(words[a.ID], words[b.ID]),
			cmp.Compare(a.Name.Lookup(), b.Name.Lookup()), bytes.Compare(a.ID[:], b.ID[:]))
	}
	slices.SortFunc(hits, func(a, b hit) int { return cmp.Or(like(a, b), near(a, b)) })
	for start := 0; start < len(hits); {
		end := start + 1
		for end < len(hits) && like(hits[start], hits[end]) == 0 {
			end++
		}
		interleaveHitsByNetwork(hits[start:end])
		start = end
	}
}

// interleaveHitsByNetwork sorts hits so that the networks take turns: first the best hit from each network, then
// the second best, and so on.
func interleaveHitsByNetwork(hits []hit) {
	before := map[netip.Prefix]int{}
	turn := make(map[content.ID]int, len(hits))
	for _, h := range hits {
		t := 0
		for _, n := range h.networks {
			t = max(t, before[n])
			before[n]++
		}
		turn[h.ID] = t
	}
	slices.SortStableFunc(hits, func(a, b hit) int { return turn[a.ID] - turn[b.ID] })
}

func (h *hit) clone() hit {
	c := *h
	c.Words, c.Publishers, c.Where = slices.Clone(h.Words), slices.Clone(h.Publishers), slices.Clone(h.Where)
	c.holders, c.networks = slices.Clone(h.holders), slices.Clone(h.networks)
	c.names = nil
	c.versions = nil
	return c
}

// Values of Hit.Where.
const (
	whereLocal   = "local"
	whereGroup   = "group "
	whereLAN     = "lan"
	whereDHT     = "dht"
	wherePeer    = "peer"
	whereContact = "contact"
)
