package resolve

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/report"
)

// claim is a publisher's manifest for the requested name, and the peers that reported it.
type claim struct {
	manifest report.Manifest
	envelope node.Envelope
	holders  []peer.AddrInfo // the peers that reported the manifest, and therefore have the content
	via      node.Via        // kind of connection to the first of these peers
	networks []netip.Prefix  // networks of these peers
	itself   bool            // the publisher itself is one of these peers
	scope    *report.Scope   // who may download the content, combined from all reports; nil: unknown
}

// recordClaim stores the manifest c.manifest and the peers that reported it. It returns false if it ignores c,
// for example because the publisher is blocked or has published a newer manifest.
func (s *search) recordClaim(c claim) (accepted bool) {
	m := c.manifest
	if s.resolver.Book.Blocked(m.Publisher, m.ID) {
		return false
	}
	s.trail.Signed(c.envelope)
	last, ok, err := s.resolver.Catalog.LastVersion(m.Publisher, m.Name)
	if err != nil {
		s.resolver.Log.Warn("looking up earlier downloads failed", "err", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.holders == nil && s.answered[m.Publisher] {
		return false // c is a DHT record, which is ignored once its publisher has answered
	}
	if m.Seq < s.withdrawn[m.Publisher] && !c.itself {
		return false // the publisher has withdrawn this manifest, so accept it only from the publisher itself
	}
	if s.prefix != "" && c.itself && strings.HasPrefix(m.ID.Hex(), s.prefix) {
		s.selected[m.Publisher] = c
	}
	if ok && m.Seq < last.Seq && m.ID != last.ID {
		s.outdated[m.Publisher]++
		return false
	}
	if own := s.itself[m.Publisher]; c.itself && (len(own) == 0 || m.Seq > own[0].manifest.Seq) {
		s.itself[m.Publisher] = []claim{c}
	} else if c.itself && m.Seq == own[0].manifest.Seq {
		s.itself[m.Publisher] = append(own, c)
	}
	known := s.newest[m.Publisher]
	same := slices.IndexFunc(known, func(k claim) bool { return k.manifest.ID == m.ID })
	switch {
	case len(known) == 0:
		s.newest[m.Publisher] = []claim{c}
	case m.Seq > known[0].manifest.Seq:
		if same >= 0 {
			c.mergeHolders(known[same])
		} else {
			s.replaced[m.Publisher] = known[0].manifest
		}
		s.newest[m.Publisher] = []claim{c}
	case same >= 0:
		known[same].mergeHolders(c)
	case m.Seq == known[0].manifest.Seq:
		s.newest[m.Publisher] = append(known, c) // the publisher signed two contents with the same sequence number, so both count
	default:
		if m.Seq > s.replaced[m.Publisher].Seq {
			s.replaced[m.Publisher] = m
		}
		return false
	}
	return true
}

// currentClaims returns the newest manifests of each publisher. If the request has a prefix, an older one counts in their place
// as long as the publisher itself offers it, because two of its shares may have one name. The caller holds s.mu.
func (s *search) currentClaims() map[peer.ID][]claim {
	current := maps.Clone(s.newest)
	for publisher, c := range s.selected {
		if !slices.ContainsFunc(current[publisher], func(k claim) bool { return strings.HasPrefix(k.manifest.ID.Hex(), s.prefix) }) {
			current[publisher] = []claim{c}
		}
	}
	return current
}

func (c *claim) mergeHolders(other claim) {
	if len(c.holders) == 0 {
		c.via = other.via
	}
	for _, h := range other.holders {
		if !slices.ContainsFunc(c.holders, func(p peer.AddrInfo) bool { return p.ID == h.ID }) {
			c.holders = append(c.holders, h)
		}
	}
	for _, n := range other.networks {
		if !slices.Contains(c.networks, n) {
			c.networks = append(c.networks, n)
		}
	}
	c.itself = c.itself || other.itself
	c.scope = report.Both(c.scope, other.scope)
}

// ClaimsMax is how many manifests for one name are accepted from one peer. A peer sends one manifest for each
// publisher that uses the name. Thousands of them would be an attack, and no user chooses among thousands of
// candidates.
const ClaimsMax = 16

// limitClaims returns at most ClaimsMax of the manifests from one peer. It prefers manifests of known
// publishers, then those whose content ID begins with the requested prefix.
func (s *search) limitClaims(claims []claim) []claim {
	claims = s.dropOldVersions(claims)
	if len(claims) <= ClaimsMax {
		return claims
	}
	rank := func(c claim) int {
		switch {
		case slices.Contains(s.known, c.manifest.Publisher):
			return 0
		case strings.HasPrefix(c.manifest.ID.Hex(), s.prefix):
			return 1
		}
		return 2
	}
	slices.SortStableFunc(claims, func(a, b claim) int { return rank(a) - rank(b) })
	s.mu.Lock()
	s.report.Partial = true
	s.mu.Unlock()
	return claims[:ClaimsMax]
}

// dropOldVersions returns the claims that can matter: the last two of each publisher, and those with the requested prefix.
func (s *search) dropOldVersions(claims []claim) []claim {
	return slices.DeleteFunc(slices.Clone(claims), func(c claim) bool {
		newer := 0
		for _, other := range claims {
			if other.manifest.Publisher == c.manifest.Publisher && other.manifest.Seq > c.manifest.Seq {
				newer++
			}
		}
		isRequested := s.prefix != "" && strings.HasPrefix(c.manifest.ID.Hex(), s.prefix)
		return newer >= 2 && !isRequested
	})
}
