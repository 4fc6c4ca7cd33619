package search

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// providersMax is how many providers of one key are considered, because anyone can announce many false
	// providers for a word. Those that a DHT server is connected to are counted separately.
	providersMax = 512
	// earlyOthersMax is how many providers that no server is connected to are asked during the lookups. They may have left, and
	// must not use up the budget before a later answer names a connected one.
	earlyOthersMax = 4
	// othersEvery says that in every fourth turn it does not matter whether a provider is connected, because a server may lie about it.
	othersEvery = 4
)

// neighborKeys returns the keys of the words that neighbors are asked for: the rarest word of each set that
// keyWordSets returns.
func (s *search) neighborKeys() (keys []multihash.Multihash) {
	for _, words := range s.keyWordSets() {
		keys = append(keys, names.WordKey(words[0]))
	}
	return keys
}

// keyWordSets returns the sets of words from Query.KeyWords. Each set begins with the word that is the rarest
// in this peer's catalog.
func (s *search) keyWordSets() [][]string {
	alternatives := s.query.KeyWords()
	for i, words := range alternatives {
		counts, err := s.searcher.Catalog.CountWords(words)
		if err != nil { // continue, because only the order of the words depends on the counts
			s.searcher.Log.Warn("counting words failed", "err", err)
		}
		alternatives[i] = names.Rarest(words, func(w string) int { return counts[w] })
	}
	return alternatives
}

// The DHTs are asked for the rarest words of a search, and also for pairs of words if there are two or more.
const (
	lookupWordsMax  = 3
	lookupPairWords = 2 // how many single words are looked up in addition to pairs, which are more specific
	// closestFirst is how many peers of each DHT are asked for the providers of a key. They are the peers
	// closest to the key. Each of them should know all providers, but one may lie or may have been offline.
	closestFirst  = 3
	closestOthers = 2 // like closestFirst, but for a single word of a search that also looks up pairs of words; lower, because pairs are more specific
)

type searchKey struct {
	key     multihash.Multihash
	pair    bool
	closest int // how many peers of each DHT are asked
}

func searchKeys(alternatives [][]string) (keys []searchKey) {
	if len(alternatives) > 1 {
		for _, words := range alternatives[:min(len(alternatives), lookupWordsMax)] {
			keys = append(keys, searchKey{key: names.WordKey(words[0]), closest: closestFirst})
		}
		return keys
	}
	words := alternatives[0]
	count := lookupWordsMax
	for _, p := range names.QueryPairs(words) {
		keys = append(keys, searchKey{key: p.Key(), pair: true, closest: closestFirst})
		count = lookupPairWords
	}
	for _, w := range words[:min(len(words), count)] {
		k := searchKey{key: names.WordKey(w), closest: closestFirst}
		if len(words) > 1 {
			k.closest = closestOthers
		}
		keys = append(keys, k)
	}
	return keys
}

// askDHT looks up the keys of the words in the DHTs, and sends the query to the peers that it finds. Peers
// that are found for all keys probably have a match. One of them in each network is asked during the lookups,
// and the other peers after all lookups.
func (s *search) askDHT(ctx context.Context, g *sync.WaitGroup) {
	defer s.budget.releaseLookupBudget()
	if !s.searcher.Node.WaitDHT(ctx) {
		return
	}
	s.meter.Begin(report.PhaseDHT, 0)
	s.mu.Lock()
	s.report.DHTPeers = s.searcher.Node.DHTPeers()
	s.report.DHT = true
	s.mu.Unlock()
	alternatives := s.keyWordSets()
	keys := searchKeys(alternatives)
	p := newProviders(keys, len(alternatives) > 1)
	var lookups sync.WaitGroup
	for _, k := range keys {
		lookups.Go(func() { s.findAndAskProviders(ctx, k, p, g) })
	}
	lookups.Wait()
	s.budget.releaseLookupBudget()
	s.trail.Note("DHT", func(*report.Tried) {})
	s.mu.Lock()
	s.waiting = p.unaskedProviders()
	s.mu.Unlock()
	for range manifest.AskParallel {
		g.Go(func() { s.askWaitingProviders(ctx) })
	}
}

// provider is a peer that the DHTs name for at least one key.
type provider struct {
	peer.AddrInfo
	pairs, words int  // number of word pairs, and of single words, for whose keys the DHTs name the peer
	taken        bool // the query was already sent to the peer during the lookups
	isConnected  bool // a DHT server is connected to it
}

// providers are the peers that the DHTs name. They are guarded by search.mu.
type providers struct {
	pairs, words int // how many pairs of words, and how many single words, a peer must provide so that it probably has a match; single words count only if pairs is 0
	at           map[peer.ID]*provider
	order        []*provider // all providers in at
	earlyOthers  int         // see earlyOthersMax
}

func newProviders(keys []searchKey, alternatives bool) *providers {
	p := providers{at: map[peer.ID]*provider{}}
	for _, k := range keys {
		if k.pair {
			p.pairs++
		} else {
			p.words++
		}
	}
	if alternatives {
		p.words = 1
	}
	return &p
}

// recordProvider records that a DHT has reported a peer as a provider of one of the keys.
func (p *providers) recordProvider(a peer.AddrInfo, pair bool) {
	k := p.at[a.ID]
	if k == nil {
		k = &provider{AddrInfo: a}
		p.at[a.ID] = k
		p.order = append(p.order, k)
	}
	if pair {
		k.pairs++
	} else {
		k.words++
	}
}

// isLikelyMatch reports whether k probably has a match. If pairs of words are looked up, single words are ignored,
// because pairs are more specific.
func (p *providers) isLikelyMatch(k *provider) bool {
	if p.pairs > 0 {
		return k.pairs == p.pairs
	}
	return k.words >= p.words
}

// The DHTs list some peers for only a part of the query's words. At most OthersMax of these peers are asked.
// They may still have a match, because a node with very many names does not announce its most common words,
// and records can get lost.
const OthersMax = 8

// unaskedProviders returns the providers that were not asked yet: first those that were found under a pair of words,
// then those that were found under every single word, and finally at most OthersMax that were found only
// under some of the words.
func (p *providers) unaskedProviders() (rest []*provider) {
	slices.SortStableFunc(p.order, func(a, b *provider) int { return cmp.Or(b.pairs-a.pairs, b.words-a.words, compareConnected(a, b)) })
	others := 0
	for _, k := range p.order {
		if k.pairs == 0 && k.words < p.words {
			others++
		}
		if !k.taken && others <= OthersMax {
			rest = append(rest, k)
		}
	}
	return rest
}

// compareConnected sorts connected providers first.
func compareConnected(a, b *provider) int {
	switch {
	case a.isConnected == b.isConnected:
		return 0
	case a.isConnected:
		return -1
	}
	return 1
}

// keyProviders are the providers of one key. They are guarded by search.mu.
type keyProviders struct {
	searchKey
	recorded          map[peer.ID]bool
	connected, others int // for providersMax
	isCut             bool
}

// findAndAskProviders looks up the providers of one key, and records them in all. It asks some at once, in goroutines of g.
func (s *search) findAndAskProviders(ctx context.Context, key searchKey, all *providers, g *sync.WaitGroup) {
	ofKey := &keyProviders{searchKey: key, recorded: map[peer.ID]bool{}}
	take := func(p peer.AddrInfo, isConnected bool) {
		isNew, isDue := s.admitProvider(p, isConnected, ofKey, all)
		if isNew {
			s.trail.Note("DHT", func(e *report.Tried) { e.Count++ })
			s.trail.Found(p, report.FoundDHT)
			s.meter.Sources(s.countFoundPeer(p.ID))
		}
		if isDue {
			g.Go(func() { s.askReservedPeer(ctx, p, whereDHT) })
		}
	}

	lookup := node.WithQueryWatcher(ctx, func(q node.DHTQuery) {
		for _, p := range q.Connected[:min(len(q.Connected), providersMax/closestFirst)] { // each server has its part
			if p.ID != s.searcher.Node.ID() {
				take(p, true)
			}
		}
	})
	for p := range s.searcher.Node.FindProvidersWithin(lookup, key.key, key.closest, s.budget.reserveLookupMessage) {
		take(p, s.searcher.Node.Connected(p.ID))
	}
}

// admitProvider records a provider of one key. isDue is true if the caller must ask it at once, because it probably has a match and
// is the first one of its network.
func (s *search) admitProvider(p peer.AddrInfo, isConnected bool, key *keyProviders, all *providers) (isNew, isDue bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	isNew = !key.recorded[p.ID]
	if isNew && !key.admit(isConnected) {
		if !key.isCut {
			s.left++
		}
		key.isCut = true
		return false, false
	}
	if isNew {
		key.recorded[p.ID] = true
		all.recordProvider(p, key.pair)
	}

	k := all.at[p.ID]
	k.isConnected = k.isConnected || isConnected
	isWorthAsking := all.isLikelyMatch(k) && !s.asked[p.ID] && s.networks[claimedNetwork(p)] == 0
	hasTurn := k.isConnected || all.earlyOthers < earlyOthersMax
	if !isWorthAsking || !hasTurn || !s.budget.reservePeerQuery() {
		return isNew, false
	}

	if !k.isConnected {
		all.earlyOthers++
	}
	k.taken = true
	s.asked[p.ID] = true
	s.networks[claimedNetwork(p)]++
	return isNew, true
}

// admit counts a provider, and reports whether it is within providersMax.
func (k *keyProviders) admit(isConnected bool) bool {
	if isConnected {
		k.connected++
		return k.connected <= providersMax
	}
	k.others++
	return k.others <= providersMax
}

func (s *search) askWaitingProviders(ctx context.Context) {
	for p, ok := s.takeWaitingProvider(); ok; p, ok = s.takeWaitingProvider() {
		switch {
		case !s.markAsked(p.ID):
		case !s.budget.awaitAndReservePeerQuery(ctx):
			s.countSkippedPeer()
		default:
			s.askReservedPeer(ctx, p, whereDHT)
		}
	}
}

func claimedNetwork(p peer.AddrInfo) netip.Prefix {
	for _, a := range p.Addrs {
		if n := node.NetworkOf(a); n.IsValid() {
			return n
		}
	}
	return netip.Prefix{}
}

// takeWaitingProvider removes and returns a waiting provider from the network in which the fewest providers were
// asked. Connected providers come first.
func (s *search) takeWaitingProvider() (peer.AddrInfo, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.waiting) == 0 {
		return peer.AddrInfo{}, false
	}

	s.turns++
	p := slices.MinFunc(s.waiting, func(a, b *provider) int {
		byNetwork := s.networks[claimedNetwork(a.AddrInfo)] - s.networks[claimedNetwork(b.AddrInfo)]
		if s.turns%othersEvery == 0 {
			return byNetwork
		}
		return cmp.Or(compareConnected(a, b), byNetwork)
	})
	s.waiting = slices.DeleteFunc(s.waiting, func(other *provider) bool { return other == p })
	s.networks[claimedNetwork(p.AddrInfo)]++
	return p.AddrInfo, true
}
