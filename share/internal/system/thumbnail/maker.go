package thumbnail

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"golang.org/x/time/rate"
)

const (
	// WaitMax is the timeout for one thumbnail, including the wait for its turn.
	WaitMax = 20 * time.Second
	// workersMax is how many pictures are decoded at the same time. It limits the memory.
	workersMax = 2
	// cacheMax is the size of the cache in bytes, and entryCost what an entry takes besides its thumbnail.
	cacheMax  = 32 << 20
	entryCost = 512
	// A Budget begins with budgetMax milliseconds of work, and regains budgetRate of them each second.
	budgetMax  = 60_000
	budgetRate = 500
)

// Maker makes thumbnails, and caches them. The cache is in memory, so that no trace of a deleted photo stays on the
// disk. A Maker is safe for concurrent use.
type Maker struct {
	workers chan struct{}

	mu     sync.Mutex
	cache  map[any][]byte // guarded by mu; a nil value: the file has no thumbnail
	cached int            // guarded by mu: size of the cache in bytes
}

func NewMaker() *Maker {
	return &Maker{workers: make(chan struct{}, workersMax), cache: map[any][]byte{}}
}

// Budget limits the work for one kind of askers to half of a processor core, in the long run.
type Budget struct{ milliseconds *rate.Limiter }

func NewBudget() Budget { return Budget{rate.NewLimiter(budgetRate, budgetMax)} }

func (b Budget) chargeSince(start time.Time) {
	b.milliseconds.ReserveN(time.Now(), int(min(time.Since(start).Milliseconds(), budgetMax)))
}

// File is an open file that may be a picture.
type File struct {
	io.Reader
	Size int64
	Key  any // a comparable value that changes with the file's content
}

// Make returns the thumbnail of f, which the caller must not change. The error matches ErrNone if f is damaged, too large, or
// not a picture. After other errors, a later call may succeed.
func (m *Maker) Make(ctx context.Context, f File, b Budget) ([]byte, error) {
	if small, known := m.lookUp(f.Key); small != nil {
		return small, nil
	} else if known {
		return nil, ErrNone
	}
	ctx, cancel := context.WithTimeout(ctx, WaitMax)
	defer cancel()
	if err := b.milliseconds.Wait(ctx); err != nil {
		return nil, err
	}
	if err := chans.Send(ctx, m.workers, struct{}{}); err != nil {
		return nil, err
	}
	defer func() { <-m.workers }()
	defer b.chargeSince(time.Now())
	small, err := renderThumbnail(ctx, f, f.Size)
	if err == nil || errors.Is(err, ErrNone) {
		m.remember(f.Key, small)
	}
	return small, err
}

func (m *Maker) lookUp(key any) (small []byte, known bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	small, known = m.cache[key]
	return small, known
}

// remember makes room by removing random entries. That also works for a folder that is larger than the cache.
func (m *Maker) remember(key any, small []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, known := m.cache[key]; known {
		return
	}
	m.cached += entryCost + len(small)
	for other, old := range m.cache {
		if m.cached <= cacheMax {
			break
		}
		delete(m.cache, other)
		m.cached -= entryCost + len(old)
	}
	m.cache[key] = small
}
