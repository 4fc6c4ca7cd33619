package fetch

import (
	"context"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
)

// A single connection is not enough for many small files. The libp2p connection of two distant peers usually
// runs over QUIC. If its packets are delayed or lost while it starts, it stays slow for many seconds. So small
// files also come over the bulk connections.

// isDisconnected reports whether r has no connection. Then the next request opens one, which may take seconds.
func (r *Remote) isDisconnected() bool { return r.controlLane().isBroken() }

// requestSmallFiles requests several files of one chunk group each, in a single write for each connection. If a
// connection is lost, its missing files fail with errRetired, and can be requested again.
//
// The returned function cancels the requests. Once it has returned, answer is not called any more.
func (r *Remote) requestSmallFiles(ctx context.Context, files []*SmallFile, answer smallAnswer) (cancel func()) {
	if err := r.requestWithFailover(ctx, r.controlLane, (*lane).streamError); err != nil { // no connection is left, and none can be opened
		for _, f := range files {
			answer(f, nil, err)
		}
		return func() {}
	}
	passedOn := r.willBeReshared()
	var cancels []func()
	for l, assigned := range r.spreadOverLanes(files) {
		cancels = append(cancels, l.requestSmallFiles(assigned, passedOn, func(f *SmallFile, data []byte, err error) {
			if err == nil {
				r.countBytesAndAddLanes(ctx, f.Entry.ID, int64(len(data)))
			} else if l.isConnectionError(err) {
				r.dropBrokenLane(l)
				err = errRetired
			}
			answer(f, data, err)
		}))
	}
	return func() {
		for _, cancel := range cancels {
			cancel()
		}
	}
}

// spreadOverLanes assigns files to the bulk connections, or to the main connection if there are none. Each gets about
// the same amount of pending data.
func (r *Remote) spreadOverLanes(files []*SmallFile) map[*lane][]*SmallFile {
	r.mu.Lock()
	lanes := slices.Clone(r.bulk)
	if len(lanes) == 0 {
		lanes = []*lane{r.main}
	}
	r.mu.Unlock()
	pending := make([]int64, len(lanes))
	for i, l := range lanes {
		pending[i] = l.pendingBytes.Load()
	}
	assigned := map[*lane][]*SmallFile{}
	for _, f := range files {
		least := slices.Index(pending, slices.Min(pending))
		pending[least] += f.Entry.Size
		assigned[lanes[least]] = append(assigned[lanes[least]], f)
	}
	return assigned
}

// ExpectBytes opens bulk connections to all sources, also to those that are added later, if the download is large
// enough. Call it with the number of bytes that will be requested, as soon as that is known. It does not wait.
func (ss *SourceSet) ExpectBytes(ctx context.Context, bytes int64) {
	ss.mu.Lock()
	ss.expected = max(ss.expected, bytes)
	live := slices.Clone(ss.live)
	ss.mu.Unlock()
	for _, s := range live {
		if r, ok := s.(*Remote); ok {
			r.openBulkConnsIfLarge(ctx, bytes)
		}
	}
}

func (r *Remote) openBulkConnsIfLarge(ctx context.Context, bytes int64) {
	if bytes >= r.bulkThreshold() {
		r.OpenBulkConns(ctx, content.ID{})
	}
}
