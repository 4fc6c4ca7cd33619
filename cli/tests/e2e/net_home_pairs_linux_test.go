package e2e

import (
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

var (
	pairTries   = flag.Int("tries", 20, "of TestPairsOfHomes with TESTS=soak: tries for each row of its table")
	triesAtOnce = flag.Int("tries-at-once", 10, "of TestPairsOfHomes with TESTS=soak: tries that run side by side")
)

// homeKind is a kind of home network.
type homeKind struct {
	name string
	lab.Access
}

var (
	ordinaryHome = homeKind{"ordinary", lab.Access{}}
	trackingHome = homeKind{"tracking", lab.Access{Router: lab.Router{Refuses: true}}}
	doubleHome   = homeKind{"two routers", lab.Access{Router: lab.Router{Refuses: true}, InnerRouter: true}}
	strictHome   = homeKind{"strict", lab.Access{Router: lab.Router{Mapping: lab.Symmetric}}}
	strictHome6  = homeKind{"strict with IPv6", lab.Access{Router: lab.Router{Mapping: lab.Symmetric}, IPv6: true}}

	homeKinds = []homeKind{ordinaryHome, trackingHome, doubleHome, strictHome, strictHome6}
	// shortPairs are the pairs of the long set.
	shortPairs = []homePair{{trackingHome, doubleHome}, {ordinaryHome, strictHome}, {strictHome6, strictHome6}, {strictHome, strictHome}}
	// homeDistances are the numbers of routers between two homes, which the tries take in turn. A low TTL that ends on the
	// way to another town may reach a customer of the same provider.
	homeDistances = []int{8, 3, 12}
)

// measuredTryMax is when the soak set gives up a try.
const measuredTryMax = 40 * time.Second

func (k homeKind) isStrict() bool { return k.Router.Mapping == lab.Symmetric }

// TestPairsOfHomes sends a small file with a code between each two kinds of homes, without a relay. Each try has new routers
// and data directories. The soak set prints a table and checks the goals. The long set checks only how four pairs end.
func TestPairsOfHomes(t *testing.T) {
	lab.ParallelIfShort(t)
	m := lab.NewNetwork(t).StartMainline()
	places := make(chan struct{}, *triesAtOnce)
	var table pairTable
	var running sync.WaitGroup // not t.Parallel, which allows only one try for each processor
	for _, pair := range listHomePairs() {
		running.Go(func() {
			t.Run(pair.String(), func(t *testing.T) {
				if testset.Soak() {
					table.add(pair, pair.measure(t, m, places))
				} else {
					pair.checkEnd(t, m)
				}
			})
		})
	}
	running.Wait()
	if testset.Soak() {
		table.report(t)
	}
}

type homePair struct{ sender, receiver homeKind }

func listHomePairs() (pairs []homePair) {
	for _, sender := range homeKinds {
		for _, receiver := range homeKinds {
			pairs = append(pairs, homePair{sender, receiver})
		}
	}
	return pairs
}

func (p homePair) String() string { return p.sender.name + " to " + p.receiver.name }

func (p homePair) has(k homeKind) bool { return p.sender == k || p.receiver == k }

func (p homePair) needsGuessing() bool { return p.sender.isStrict() != p.receiver.isStrict() }

func (p homePair) hasNoWay() bool {
	shareIPv6 := p.sender.IPv6 && p.receiver.IPv6
	return p.sender.isStrict() && p.receiver.isStrict() && !shareIPv6
}

// hasOwnRow reports whether the table has a row for this direction alone.
func (p homePair) hasOwnRow() bool {
	return p.sender == p.receiver || (p.has(ordinaryHome) && p.has(strictHome))
}

// pairGoal is how soon, and in how many of 20 tries, a pair must end well. The zero value demands nothing.
type pairGoal struct {
	within time.Duration
	of20   int
}

func (p homePair) goal() pairGoal {
	switch {
	case p.hasNoWay():
		return pairGoal{15 * time.Second, 20}
	case !p.needsGuessing():
		return pairGoal{10 * time.Second, 19}
	case p.has(ordinaryHome):
		return pairGoal{30 * time.Second, 18}
	}
	return pairGoal{}
}

// checkEnd checks that the file arrives, or that both screens say why it can't.
func (p homePair) checkEnd(t *testing.T, m *lab.Mainline) {
	if !slices.Contains(shortPairs, p) {
		testset.SoakOnly(t, "the long set has four pairs")
	}
	tries := 1
	if p.needsGuessing() {
		tries = 3 // all guesses of one try may miss
	}
	for range tries {
		if p.timeOfGoodEnd(p.try(t, m, homeDistances[0], lab.CommandMax)) > 0 {
			return
		}
	}
	t.Error("no try has ended as it should")
}

// measure runs the tries of a pair. Each one takes a place in the channel while it runs.
func (p homePair) measure(t *testing.T, m *lab.Mainline, places chan struct{}) (results []tryResult) {
	tries := *pairTries
	if !p.hasOwnRow() {
		tries = (tries + 1) / 2
	}
	results = make([]tryResult, tries)
	var running sync.WaitGroup
	for i := range tries {
		places <- struct{}{}
		running.Go(func() {
			defer func() { <-places }()
			t.Run(fmt.Sprint(i+1), func(t *testing.T) {
				results[i] = p.try(t, m, homeDistances[i%len(homeDistances)], measuredTryMax)
				results[i].hasRun = true
			})
		})
	}
	running.Wait()
	return slices.DeleteFunc(results, func(r tryResult) bool { return !r.hasRun })
}

// tryResult has the times since the start of get. They are 0 for what has not happened.
type tryResult struct {
	hasRun                            bool // false: -run has left it out, or the laboratory has failed
	arrived, senderTold, receiverTold time.Duration
}

// bothTold returns when the second screen has named the cause, or 0.
func (r tryResult) bothTold() time.Duration {
	if r.senderTold == 0 || r.receiverTold == 0 {
		return 0
	}
	return max(r.senderTold, r.receiverTold)
}

// timeOfGoodEnd returns when the file has arrived, or when a pair without a way was told so. It returns 0 for other ends.
func (p homePair) timeOfGoodEnd(r tryResult) time.Duration {
	if p.hasNoWay() {
		return r.bothTold()
	}
	return r.arrived
}

// settingUpTry lets the tries begin one after the other. Each computes for a second at first, so tries that begin together
// would measure how long they wait for a processor.
var settingUpTry sync.Mutex

// try starts get as soon as send has printed the code, and watches both.
func (p homePair) try(t *testing.T, m *lab.Mainline, distance int, atMost time.Duration) tryResult {
	endSetUp := sync.OnceFunc(settingUpTry.Unlock)
	settingUpTry.Lock()
	defer endSetUp()
	m = m.Within(t)
	p.sender.Distance = distance
	p.receiver.Distance = distance
	ann, _ := m.SettleWith(p.sender.Access, "--internet")
	bob, _ := m.SettleWith(p.receiver.Access, "--internet")
	send, code := sendPhotoFar(t, ann)
	endSetUp()
	get := bob.Start(t, "get", code)
	r, screens := p.watch(send, get, atMost)
	if r.arrived > 0 {
		lab.CheckSameFile(t, filepath.Join(ann.Dir, "photo.jpg"), filepath.Join(bob.Dir, "photo.jpg"))
	}
	if p.timeOfGoodEnd(r) == 0 {
		t.Logf("the screens:\n%s%s%s", screens, send.Stderr, get.Stderr)
	}
	t.Logf("%s, %d routers apart: arrived %s, sender told %s, receiver told %s",
		p, distance, formatSeconds(r.arrived), formatSeconds(r.senderTold), formatSeconds(r.receiverTold))
	return r
}

// watch reads the events of both commands until the try is decided.
func (p homePair) watch(send, get *lab.Process, atMost time.Duration) (r tryResult, screens string) {
	giveUp := time.After(atMost)
	sendEvents, getEvents := send.Events, get.Events
	note := func(command string, shown any, told *time.Duration) {
		since := time.Since(get.Started)
		screens += fmt.Sprintf("%s %s: %v\n", formatSeconds(since), command, shown)
		if *told == 0 && p.isCause(fmt.Sprint(shown)) {
			*told = since
		}
	}
	hasGivenUp := func() bool { return getEvents == nil && r.senderTold > 0 }
	for p.timeOfGoodEnd(r) == 0 && !hasGivenUp() {
		select {
		case e, ok := <-sendEvents:
			if ok {
				note("send", e, &r.senderTold)
			} else {
				sendEvents = nil
			}
		case e, ok := <-getEvents:
			switch {
			case !ok:
				getEvents = nil
				get.Cmd.Wait() // for the rest of stderr
				note("get has ended", get.Stderr, &r.receiverTold)
			case lab.OfKind("done")(e):
				r.arrived = time.Since(get.Started)
			default:
				note("get", e, &r.receiverTold)
			}
		case <-giveUp:
			return r, screens
		}
	}
	return r, screens
}

// isCause reports whether a text names the strict networks as the cause of a failed meeting.
func (p homePair) isCause(text string) bool {
	text = strings.ToLower(text)
	if p.hasNoWay() && !strings.Contains(text, "both networks") {
		return false
	}
	return strings.Contains(text, "too strict")
}

// pairTable collects the results of the soak set. The zero value is ready.
type pairTable struct {
	mu      sync.Mutex
	results map[homePair][]tryResult // guarded by mu
}

func (pt *pairTable) add(p homePair, results []tryResult) {
	pt.mu.Lock()
	defer pt.mu.Unlock()
	if pt.results == nil {
		pt.results = map[homePair][]tryResult{}
	}
	pt.results[p] = results
}

// report prints the table in Markdown, and fails the test for each row that misses its goal.
func (pt *pairTable) report(t *testing.T) {
	table := "| homes | tries | arrived | both told why not | median | worst | goal | within its time |\n|---|---|---|---|---|---|---|---|\n"
	for _, p := range listHomePairs() {
		name, results := pt.takeRow(p)
		if len(results) > 0 {
			table += p.judgeRow(t, name, results)
		}
	}
	fmt.Print(table)
}

// takeRow removes the results of the row to which a pair belongs, and returns them.
func (pt *pairTable) takeRow(p homePair) (name string, results []tryResult) {
	pt.mu.Lock()
	defer pt.mu.Unlock()
	name = p.String()
	results = pt.results[p]
	delete(pt.results, p)
	if p.hasOwnRow() {
		return name, results
	}
	back := homePair{p.receiver, p.sender}
	results = append(results, pt.results[back]...)
	delete(pt.results, back)
	return p.sender.name + " and " + p.receiver.name, results
}

// judgeRow checks the goal of a row, and returns its line. The times are those of the tries that have ended well.
func (p homePair) judgeRow(t *testing.T, name string, results []tryResult) string {
	goal := p.goal()
	var times []time.Duration
	var arrived, told, inTime int
	for _, r := range results {
		if r.arrived > 0 {
			arrived++
		} else if r.bothTold() > 0 {
			told++
		}
		if took := p.timeOfGoodEnd(r); took > 0 {
			times = append(times, took)
			if took <= goal.within {
				inTime++
			}
		}
	}
	var median, worst time.Duration
	if len(times) > 0 {
		slices.Sort(times)
		median = times[len(times)/2]
		worst = times[len(times)-1]
	}
	line := fmt.Sprintf("| %s | %d | %d | %d | %s | %s |", name, len(results), arrived, told, formatSeconds(median), formatSeconds(worst))
	if goal == (pairGoal{}) {
		return line + " - | - |\n"
	}
	if 20*inTime < goal.of20*len(results) {
		t.Errorf("%s: %d of %d tries have ended well within %v, want %d of 20", name, inTime, len(results), goal.within, goal.of20)
	}
	return line + fmt.Sprintf(" %d of 20 in %.0f s | %d |\n", goal.of20, goal.within.Seconds(), inTime)
}

func formatSeconds(d time.Duration) string {
	if d == 0 {
		return "-"
	}
	return fmt.Sprintf("%.1f s", d.Seconds())
}
