package watch

import (
	"sync"

	"github.com/p2pshare/p2pshare/share/content"
)

const (
	// lineageMax limits the remembered edits, which take about 100 bytes each. Beyond it, an arbitrary one is forgotten.
	lineageMax = 100_000
	// generationsMax is how many edits of one file are traced back. They may form a circle.
	generationsMax = 100
)

// Lineage remembers the edits that have kept the time of a file, so that followers can tell them from damage. It is not stored, because
// a forgotten edit only makes a follower keep a version. The zero value is ready, and safe for concurrent use.
type Lineage struct {
	mu     sync.Mutex
	before map[content.ID]content.ID // guarded by mu
}

// RecordEdit records that a program has turned one content into another.
func (l *Lineage) RecordEdit(was, now content.ID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.before == nil {
		l.before = map[content.ID]content.ID{}
	}
	for id := range l.before {
		if len(l.before) < lineageMax {
			break
		}
		delete(l.before, id)
	}
	l.before[now] = was
}

// IsEdit reports whether recorded edits alone lead from one content to the other.
func (l *Lineage) IsEdit(was, now content.ID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for range generationsMax {
		before, isKnown := l.before[now]
		if !isKnown || before == was {
			return isKnown
		}
		now = before
	}
	return false
}
