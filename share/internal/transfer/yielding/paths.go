package yielding

import (
	"maps"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
)

// Paths has the windows of all receivers. Its zero value is ready for use, and safe for concurrent use.
type Paths struct {
	mu    sync.Mutex
	byKey map[pathKey]*path // guarded by mu
}

type pathKey struct {
	to           peer.ID
	via          node.Via
	run          uint32 // the receiver's clock begins anew with each of its runs
	inBackground bool
}

// path is the way to one receiver. Its streams divide one window, so that their delays do not add up.
type path struct {
	began time.Time // the zero of the sender's clock

	streams  int       // guarded by Paths.mu
	lastUsed time.Time // guarded by Paths.mu

	mu      sync.Mutex
	window  *Window // guarded by mu
	writers int     // guarded by mu: number of streams that have data to write
}

// An unused path is kept for idleMax, because the next files of a folder need not measure it again.
const (
	idleMax  = 10 * time.Second
	pathsMax = 1024 // above that, no unused one is kept
)

func (ps *Paths) enter(key pathKey) *path {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(ps.byKey, func(_ pathKey, p *path) bool {
		return p.streams == 0 && (now.Sub(p.lastUsed) > idleMax || len(ps.byKey) > pathsMax)
	})
	if ps.byKey == nil {
		ps.byKey = map[pathKey]*path{}
	}
	if ps.byKey[key] == nil {
		ps.byKey[key] = &path{began: now, window: NewWindow(now, key.inBackground)}
	}
	ps.byKey[key].streams++
	return ps.byKey[key]
}

func (ps *Paths) leave(p *path) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	p.streams--
	p.lastUsed = time.Now()
}

// IsYielding reports whether an upload to a peer yields to other traffic.
func (ps *Paths) IsYielding(to peer.ID) bool {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for key, p := range ps.byKey {
		if key.to == to && p.streams > 0 && p.isYielding() {
			return true
		}
	}
	return false
}

func (p *path) isYielding() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.window.IsYielding()
}

func (p *path) record(s Sample) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.window.Record(s)
}

func (p *path) addWriters(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.writers += n
}

// divideWindow returns the part of one writer, and the second result of Window.Size.
func (p *path) divideWindow() (bytes int64, drain time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	bytes, drain = p.window.Size(time.Now())
	return max(bytes/int64(p.writers), pieceMin), drain
}
