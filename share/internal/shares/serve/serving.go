package serve

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// servingEvery is the interval between two reports of one download.
	servingEvery = time.Second
	// servingIdle is the time without a byte after which a download counts as ended.
	servingIdle = 3 * time.Second
	// servingMax is how many downloads are reported at a time, including those that wait for a slow
	// Config.Serving. Further downloads are served but not reported.
	servingMax = 10_000
)

// servingReports has the reports for Config.Serving. The server only updates counters, so that it never waits
// for Config.Serving. If that function is slow, the next report includes what was sent meanwhile.
type servingReports struct {
	fn func(report.Serving)

	mu   sync.Mutex
	open map[servingKey]*servingReport // guarded by mu
	news chan struct{}                 // wakes the method run when a download has begun or ended; capacity 1
}

type servingKey struct {
	peer peer.ID
	id   content.ID
}

type servingReport struct {
	report.Serving
	last time.Time // when the last bytes were sent
	told int64     // value of Bytes in the last report
	left bool      // the peer has closed its streams
}

// newServingReports returns nil if fn is nil. countSent and markPeerGone then do nothing.
func newServingReports(fn func(report.Serving)) *servingReports {
	if fn == nil {
		return nil
	}
	return &servingReports{fn: fn, open: map[servingKey]*servingReport{}, news: make(chan struct{}, 1)}
}

func (t *servingReports) countSent(p peer.ID, via node.Via, id content.ID, bytes int) {
	if t == nil {
		return
	}
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.open[servingKey{p, id}]
	if s == nil {
		if len(t.open) >= servingMax {
			return
		}
		s = &servingReport{Serving: report.Serving{Peer: p, Via: via, ID: id, Began: now}}
		t.open[servingKey{p, id}] = s
		t.wakeReporter()
	}
	s.Bytes += int64(bytes)
	s.last = now
	s.left = false
}

// markPeerGone records that a peer has closed its last stream.
func (t *servingReports) markPeerGone(p peer.ID) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for key, s := range t.open {
		if key.peer == p {
			s.left = true
		}
	}
	t.wakeReporter()
}

// wakeReporter makes run() report immediately. The caller holds mu.
func (t *servingReports) wakeReporter() {
	chans.TrySend(t.news, struct{}{}) // if it fails, a signal is already waiting
}

// run reports the downloads by other peers until ctx ends. Then it reports that all of them have ended.
func (t *servingReports) run(ctx context.Context, l *Server) error {
	tick := time.Tick(servingEvery)
	for {
		select {
		case <-t.news:
		case <-tick:
		case <-ctx.Done():
			t.reportChangedDownloads(l, func(*servingReport) bool { return true })
			return nil
		}
		t.reportChangedDownloads(l, func(s *servingReport) bool { return s.left || time.Since(s.last) >= servingIdle })
	}
}

// reportChangedDownloads calls Config.Serving for each download that has changed. ended() reports whether a download
// has ended.
func (t *servingReports) reportChangedDownloads(l *Server, ended func(*servingReport) bool) {
	t.mu.Lock()
	var changed []report.Serving
	for key, s := range t.open {
		if ended(s) {
			s.Ended = s.last
			delete(t.open, key)
		} else if s.told == s.Bytes {
			continue
		}
		s.told = s.Bytes
		changed = append(changed, s.Serving)
	}
	t.mu.Unlock()
	slices.SortFunc(changed, func(a, b report.Serving) int { return a.Began.Compare(b.Began) })
	called := map[content.ID]names.Name{}
	for _, s := range changed {
		if _, known := called[s.ID]; !known {
			called[s.ID], _ = l.Catalog.NameOf(s.ID)
		}
		s.Name = called[s.ID]
		t.callAndLogPanic(l, s)
	}
}

// callAndLogPanic calls Config.Serving. If this function panics, callAndLogPanic only logs the panic, like net/http
// does for its handlers.
func (t *servingReports) callAndLogPanic(l *Server, s report.Serving) {
	defer func() {
		if r := recover(); r != nil {
			l.Log.Error("Config.Serving panics", "err", fmt.Sprint(r), "peer", s.Peer, "id", s.ID)
		}
	}()
	t.fn(s)
}
