package mainline

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	lookupMax = 8 * time.Second
	// These two count separately for the nodes with fitting IDs and for the others, so that those can't use them up.
	queriesMax  = 100
	parallelMax = 6
	// A node that has not answered after slowAfter no longer holds up a lookup. Its answer still counts.
	slowAfter = 600 * time.Millisecond
)

// found is the result of a lookup.
type found struct {
	holders   []answer       // of the nodes that should store the item
	witnesses []node         // see witness.go
	items     []item         // from all nodes
	outside   netip.AddrPort // invalid: unknown
	isStrict  bool
}

type candidate struct {
	node
	asked  time.Time
	answer *answer
}

func (c *candidate) isSlow() bool {
	return c.answer == nil && !c.asked.IsZero() && time.Since(c.asked) >= slowAfter
}

// lookup is one search for the nodes that are closest to a target. Only the goroutine of run uses its fields.
type lookup struct {
	client     *Client
	target     string
	candidates []*candidate // the closest first
	asked      map[netip.AddrPort]bool
	queries    map[bool]int // by whether the ID fits
	answered   int

	asking  sync.WaitGroup
	open    int         // number of results that have not arrived
	results chan func() // each applies one result
}

func (c *Client) lookUp(ctx context.Context, target string) (f found) {
	l := &lookup{client: c, target: target, asked: map[netip.AddrPort]bool{}, queries: map[bool]int{},
		results: make(chan func(), 2*queriesMax+len(c.cfg.Entries))}
	if c.cfg.Sockets.isOpen() {
		l.run(ctx)
	}
	var answers []answer
	for _, n := range l.candidates {
		if n.answer != nil {
			answers, f.items = append(answers, *n.answer), append(f.items, n.answer.item)
		}
	}
	if ctx.Err() == nil {
		c.completeVotes(ctx, answers)
	}
	if ctx.Err() != nil {
		return found{}
	}
	f.holders = mixHolders(chooseHolders(answers))
	f.witnesses = chooseWitnesses(answers)
	f.outside, f.isStrict = electOutsideAddr(answers)
	c.recordLookup(l.asked, answers, f.isStrict)
	return f
}

func (l *lookup) run(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, lookupMax)
	defer l.asking.Wait()
	defer cancel()
	l.addCandidates(l.client.listKnown())
	began, hasAskedEntries := time.Now(), false
	for ctx.Err() == nil {
		isSettled := l.askClosest(ctx)
		isStuck := isSettled && l.answered < closest || l.answered == 0 && time.Since(began) >= slowAfter
		if isStuck && !hasAskedEntries { // entry nodes serve millions, so they are the last resort
			hasAskedEntries = true
			l.askEntries(ctx)
		}
		if isSettled && (l.answered >= closest || l.open == 0) {
			return
		}
		select {
		case apply := <-l.results:
			l.open--
			apply()
		case <-time.After(slowAfter / 6):
		case <-ctx.Done():
		}
	}
}

// addCandidates takes one node of each IP address, so that one machine has one vote.
func (l *lookup) addCandidates(nodes []node) {
	for _, n := range nodes {
		if !slices.ContainsFunc(l.candidates, func(c *candidate) bool { return c.addr.Addr() == n.addr.Addr() }) {
			l.candidates = append(l.candidates, &candidate{node: n})
		}
	}
	slices.SortFunc(l.candidates, func(a, b *candidate) int { return cmp.Compare(a.distanceTo(l.target), b.distanceTo(l.target)) })
}

// askClosest asks those of the closest nodes that were not asked yet. It reports whether none is left to wait for.
// Nodes that may have chosen their IDs are asked too, but do not take the place of the closest ones with fitting IDs.
//
// Source: BEP 42, "Enforcement".
func (l *lookup) askClosest(ctx context.Context) (isSettled bool) {
	var fitting, others []*candidate
	for place, c := range slices.DeleteFunc(slices.Clone(l.candidates), (*candidate).isSlow) {
		if len(fitting) == closest {
			break
		}
		if c.hasFittingID() {
			fitting = append(fitting, c)
		} else if place < closest {
			others = append(others, c)
		}
	}
	return l.askGroup(ctx, fitting)+l.askGroup(ctx, others) == 0
}

func (l *lookup) askGroup(ctx context.Context, group []*candidate) (waiting int) {
	for _, c := range group {
		if c.asked.IsZero() && waiting < parallelMax && l.queries[c.hasFittingID()] < queriesMax {
			l.askCandidate(ctx, c)
		}
		if c.answer == nil && !c.asked.IsZero() {
			waiting++
		}
	}
	return waiting
}

func (l *lookup) askCandidate(ctx context.Context, c *candidate) {
	c.asked, l.asked[c.addr] = time.Now(), true
	l.queries[c.hasFittingID()]++
	l.open++
	l.asking.Go(func() {
		a, ok := l.client.ask(ctx, c.addr, "get", dict{"target": l.target})
		l.results <- func() {
			if ok {
				c.id, c.answer = a.from.id, &a // to drop it for another ID would let any node hide it, by listing it wrongly
				l.answered++
				l.addCandidates(a.nodes)
			}
		}
	})
}

func (l *lookup) askEntries(ctx context.Context) {
	for _, entry := range l.client.cfg.Entries {
		l.open++
		l.asking.Go(func() {
			nodes := l.client.askEntry(ctx, entry, l.target)
			l.results <- func() { l.addCandidates(nodes) }
		})
	}
}

// chooseHolders returns the closest nodes, and further ones until half as many have fitting IDs. So nodes that have
// chosen their places around an item can't hide it.
func chooseHolders(answers []answer) (holders []answer) {
	fitting := 0
	for _, a := range answers {
		fits := a.from.hasFittingID()
		if a.token == "" || len(holders) >= closest && (!fits || fitting >= closest/2) {
			continue
		}
		if holders = append(holders, a); fits {
			fitting++
		}
	}
	return holders
}

// mixHolders spreads the holders with fitting IDs evenly among the others, so that polls in turn soon come to one.
func mixHolders(holders []answer) (mixed []answer) {
	fitting := slices.DeleteFunc(slices.Clone(holders), func(a answer) bool { return !a.from.hasFittingID() })
	others := slices.DeleteFunc(slices.Clone(holders), func(a answer) bool { return a.from.hasFittingID() })
	for taken := 0; len(mixed) < len(holders); {
		if taken*len(holders) < (len(mixed)+1)*len(fitting) {
			mixed = append(mixed, fitting[taken])
			taken++
		} else {
			mixed = append(mixed, others[len(mixed)-taken])
		}
	}
	return mixed
}
