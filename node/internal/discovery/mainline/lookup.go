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

// candidate is a node that a lookup has heard of.
type candidate struct {
	node
	asked  time.Time // zero: not yet
	answer *answer   // nil: none has arrived
}

func (c *candidate) isAwaited() bool { return c.answer == nil && !c.asked.IsZero() }

func (c *candidate) isSlow() bool { return c.isAwaited() && time.Since(c.asked) >= slowAfter }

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

// lookUp finds the nodes that are closest to target, and the items that they store. It finds nothing if ctx ends first.
func (c *Client) lookUp(ctx context.Context, target string) found {
	l := &lookup{
		client:  c,
		target:  target,
		asked:   map[netip.AddrPort]bool{},
		queries: map[bool]int{},
		results: make(chan func(), 2*queriesMax+len(c.cfg.Entries)), // room for all results, so that no query blocks
	}
	if c.cfg.Sockets.isOpen() {
		l.run(ctx)
	}

	answers, items := l.collectAnswers()
	if ctx.Err() == nil {
		c.completeVotes(ctx, answers)
	}
	if ctx.Err() != nil {
		return found{}
	}

	f := found{
		holders:   mixHolders(chooseHolders(answers)),
		witnesses: chooseWitnesses(answers),
		items:     items,
	}
	f.outside, f.isStrict = electOutsideAddr(answers)

	c.recordLookup(l.asked, answers, f.isStrict)
	return f
}

// run asks ever closer nodes, until the closest ones have answered, no node is left to ask, or lookupMax has passed.
func (l *lookup) run(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, lookupMax)
	defer l.asking.Wait()
	defer cancel()

	l.addCandidates(l.client.listKnown())
	began := time.Now()
	hasAskedEntries := false

	for ctx.Err() == nil {
		isSettled := l.askClosest(ctx)

		hasFoundTooFew := isSettled && l.answered < closest
		hasHeardNothing := l.answered == 0 && time.Since(began) >= slowAfter
		isStuck := hasFoundTooFew || hasHeardNothing
		if isStuck && !hasAskedEntries { // entry nodes serve millions, so they are the last resort
			hasAskedEntries = true
			l.askEntries(ctx)
		}

		if isSettled && (l.answered >= closest || l.open == 0) {
			return
		}
		l.applyNextResult(ctx)
	}
}

// applyNextResult waits only briefly for a result, because a node may become slow meanwhile, and another must be asked.
func (l *lookup) applyNextResult(ctx context.Context) {
	select {
	case apply := <-l.results:
		l.open--
		apply()
	case <-time.After(slowAfter / 6):
	case <-ctx.Done():
	}
}

// collectAnswers returns the answers and their items, those of the closest nodes first.
func (l *lookup) collectAnswers() (answers []answer, items []item) {
	for _, c := range l.candidates {
		if c.answer != nil {
			answers = append(answers, *c.answer)
			items = append(items, c.answer.item)
		}
	}
	return answers, items
}

// addCandidates takes one node of each IP address, so that one machine has one vote.
func (l *lookup) addCandidates(nodes []node) {
	for _, n := range nodes {
		hasSameIP := func(c *candidate) bool { return c.addr.Addr() == n.addr.Addr() }
		if !slices.ContainsFunc(l.candidates, hasSameIP) {
			l.candidates = append(l.candidates, &candidate{node: n})
		}
	}

	slices.SortFunc(l.candidates, func(a, b *candidate) int {
		return cmp.Compare(a.distanceTo(l.target), b.distanceTo(l.target))
	})
}

// askClosest asks those of the closest nodes that were not asked yet. It reports whether none is left to wait for.
// Nodes that may have chosen their IDs are asked too, but do not take the place of the closest ones with fitting IDs.
//
// Source: BEP 42, "Enforcement".
func (l *lookup) askClosest(ctx context.Context) (isSettled bool) {
	timely := slices.DeleteFunc(slices.Clone(l.candidates), (*candidate).isSlow)

	var fitting, others []*candidate
	for place, c := range timely {
		if len(fitting) == closest {
			break
		}
		if c.hasFittingID() {
			fitting = append(fitting, c)
		} else if place < closest {
			others = append(others, c)
		}
	}

	waiting := l.askGroup(ctx, fitting)
	waiting += l.askGroup(ctx, others)
	return waiting == 0
}

// askGroup asks the new candidates of a group, as far as the limits allow. It returns how many answers are awaited.
func (l *lookup) askGroup(ctx context.Context, group []*candidate) (waiting int) {
	for _, c := range group {
		if c.asked.IsZero() && waiting < parallelMax && l.hasQueriesLeftFor(c) {
			l.askCandidate(ctx, c)
		}
		if c.isAwaited() {
			waiting++
		}
	}
	return waiting
}

func (l *lookup) hasQueriesLeftFor(c *candidate) bool {
	return l.queries[c.hasFittingID()] < queriesMax
}

func (l *lookup) askCandidate(ctx context.Context, c *candidate) {
	c.asked = time.Now()
	l.asked[c.addr] = true
	l.queries[c.hasFittingID()]++

	l.open++
	l.asking.Go(func() {
		a, ok := l.client.ask(ctx, c.addr, "get", dict{"target": l.target})
		l.results <- func() {
			if ok {
				l.recordAnswer(c, a)
			}
		}
	})
}

// recordAnswer accepts an answer even if it has another ID than expected. Otherwise any node could hide c by listing it wrongly.
func (l *lookup) recordAnswer(c *candidate, a answer) {
	c.id = a.from.id
	c.answer = &a
	l.answered++
	l.addCandidates(a.nodes)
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
		isNeeded := len(holders) < closest || (fits && fitting < closest/2)
		if a.token == "" || !isNeeded {
			continue
		}

		holders = append(holders, a)
		if fits {
			fitting++
		}
	}
	return holders
}

// mixHolders spreads the holders with fitting IDs evenly among the others, so that polls in turn soon come to one.
func mixHolders(holders []answer) (mixed []answer) {
	var fitting, others []answer
	for _, a := range holders {
		if a.from.hasFittingID() {
			fitting = append(fitting, a)
		} else {
			others = append(others, a)
		}
	}

	fittingTaken := 0
	for place := range holders {
		// Among the first place+1 holders, the fitting ones should have the same share as among all.
		isFittingDue := fittingTaken*len(holders) < (place+1)*len(fitting)
		if isFittingDue {
			mixed = append(mixed, fitting[fittingTaken])
			fittingTaken++
		} else {
			mixed = append(mixed, others[place-fittingTaken])
		}
	}
	return mixed
}
