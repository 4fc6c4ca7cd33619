package metrics

import (
	"context"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
)

const (
	// findingsWait is how long a scrape waits for new findings before it reports the last ones. Prometheus waits 10 seconds.
	findingsWait = 3 * time.Second
	// A list is reused for reuseFactor times as long as it took to make, and at least for reuseMin. That limits the work,
	// although a scrape needs no token.
	reuseFactor = 20
	reuseMin    = 5 * time.Second
)

// Findings keeps the list of findings for scrapes. It examines the peer only when a scrape needs a new list.
type Findings struct {
	examine func(context.Context) []api.Finding
	coord   *coord.Coord  // may be nil
	wanted  chan struct{} // has an element from the creation of pending until Run begins the work

	mu      sync.Mutex // guards the fields below
	counts  map[findingLabels]int
	made    time.Time // of counts; before the first list, the start of the peer
	expires time.Time
	pending chan struct{} // closed when the requested list is stored; nil: none is requested
}

// findingLabels leaves out the subject and the texts of a finding, because they name files.
type findingLabels struct{ check, key, state, group string }

// NewFindings returns a Findings that is empty until Run is called. c may be nil.
func NewFindings(examine func(context.Context) []api.Finding, c *coord.Coord) *Findings {
	return &Findings{examine: examine, coord: c, wanted: make(chan struct{}, 1), made: time.Now()}
}

// Run makes the lists that scrapes request, and returns nil when ctx ends.
func (f *Findings) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-f.wanted:
			f.renewList(ctx)
		}
	}
}

func (f *Findings) renewList(ctx context.Context) {
	start := time.Now()
	counts := map[findingLabels]int{}
	for _, one := range f.examine(ctx) {
		counts[findingLabels{one.Check, one.Key, string(one.State), f.findGroupName(one)}]++
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if ctx.Err() == nil { // otherwise checks were cut short
		f.counts = counts
		f.made = time.Now()
	}
	f.expires = time.Now().Add(max(reuseMin, reuseFactor*time.Since(start)))
	close(f.pending)
	f.pending = nil
}

// findGroupName returns "" unless the subject of a finding is a group.
func (f *Findings) findGroupName(one api.Finding) string {
	if one.Check != finding.AreaGroup || f.coord == nil {
		return ""
	}
	for _, g := range f.coord.Known() {
		if share.Escape(g.Name) == one.Subject {
			return g.Name
		}
	}
	return ""
}

func (f *Findings) collect(gauge func(string, string, float64, ...string)) {
	if pending := f.requestIfExpired(); pending != nil {
		select {
		case <-pending:
		case <-time.After(findingsWait):
		}
	}
	f.mu.Lock()
	counts := f.counts
	made := f.made
	f.mu.Unlock()
	for l, n := range counts {
		gauge("findings", "Findings of p2pshare status; state is ok, warn or fail.", float64(n),
			"check", l.check, "key", l.key, "state", l.state, "group", l.group)
	}
	gauge("findings_age_seconds", "Time since the findings were made.", time.Since(made).Seconds())
}

// requestIfExpired returns f.pending.
func (f *Findings) requestIfExpired() <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.pending == nil && time.Now().After(f.expires) {
		f.pending = make(chan struct{})
		f.wanted <- struct{}{}
	}
	return f.pending
}
