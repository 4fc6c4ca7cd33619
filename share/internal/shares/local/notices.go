package local

import (
	"context"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/limit"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	noticesQueuedMax  = 1024    // for one observer
	noticedMax        = 100_000 // beyond this number of changed shares, some are reported again
	doubtedMax        = 16
	doubtedRest       = 250 * time.Millisecond // limits the work that the requests of other peers can cause
	doubtedRestFactor = 10                     // after a large directory, the rest is so many times as long as the work
)

// notices tells the user once about each change of a share's state.
type notices struct {
	doubted chan catalog.Key // shares that another peer has asked for in vain

	mu        sync.Mutex
	noticed   map[catalog.Key]condition  // guarded by mu: the shares that have changed since they were added
	observers map[chan report.Share]bool // guarded by mu
}

type condition struct {
	state    report.State
	problems int64
}

func newNotices() notices {
	return notices{doubted: make(chan catalog.Key, doubtedMax), noticed: map[catalog.Key]condition{}, observers: map[chan report.Share]bool{}}
}

// StateChanges implements Library.StateChanges of package share.
func (fl *Files) StateChanges(ctx context.Context) <-chan report.Share {
	n := &fl.notices
	changes := make(chan report.Share, noticesQueuedMax)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.observers[changes] = true
	context.AfterFunc(ctx, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.observers, changes)
		close(changes)
	})
	return changes
}

// ReportEnd tells the observers why a share was removed from the catalog.
func (fl *Files) ReportEnd(r catalog.Record, why report.State) {
	r.State = why
	fl.reportIfChanged(r.Share, r)
}

// ForgetState is called when a share has a new version under the same key, so that the changes of that version are reported.
func (fl *Files) ForgetState(key catalog.Key) {
	n := &fl.notices
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.noticed, key)
}

// reportIfChanged passes s, the present state of the share r, to the observers unless they know it.
func (fl *Files) reportIfChanged(s report.Share, r catalog.Record) {
	isUsersShare := r.Own && r.Owner.IsZero() && !fl.IsTemporary(r.Path)
	if !isUsersShare {
		return
	}
	n := &fl.notices
	n.mu.Lock()
	defer n.mu.Unlock()
	last, ok := n.noticed[r.Key]
	if !ok {
		last = condition{report.StateShared, r.ProblemCount}
	}
	now := condition{s.State, s.ProblemCount}
	if now == last {
		return
	}
	limit.MakeRoom(n.noticed, noticedMax)
	n.noticed[r.Key] = now
	for observer := range n.observers {
		chans.TrySend(observer, s)
	}
}

// doubt has a share examined soon, because one of its files could not be served.
func (fl *Files) doubt(r catalog.Record) {
	if r.Own && r.Watch == nil {
		chans.TrySend(fl.notices.doubted, r.Key)
	}
}

// KeepExaminingDoubted examines the shares that other peers have asked for in vain, until ctx ends.
func (fl *Files) KeepExaminingDoubted(ctx context.Context) error {
	for {
		select {
		case key := <-fl.notices.doubted:
			began := time.Now()
			if r, ok, err := fl.Catalog.Share(key); ok && err == nil {
				fl.Examine(ctx, &r.Share, r) // after an error, the next request causes another attempt
			}
			chans.Await(ctx, time.After(max(doubtedRest, doubtedRestFactor*time.Since(began))))
		case <-ctx.Done():
			return nil
		}
	}
}
