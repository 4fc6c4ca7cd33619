package fetch

import (
	"context"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// If several downloads of this peer want the same content, only the first one asks other peers. The others
// copy from its file, and one of them takes over if it fails. The first download may also
// make no progress for days, because its sources are offline or nobody reads its output. Then a waiting download that
// has its own sources downloads independently.

// copyTimeout is how long to wait for a transfer without progress. The timeout is long because a chunk group from
// a peer with the upload limit LimitMin takes 48 s.
const copyTimeout = time.Minute

// joinOrRegisterTransfer returns the Transfer of another download of the same content, from which f can copy.
// The caller must release the Transfer. The result is nil if there is none, and f must then download from the
// sources. In that case a readable sink is registered as f.live, so that other downloads can copy from f.
func (f *Fetch) joinOrRegisterTransfer(ctx context.Context) (follow *Transfer) {
	if f.Sources.engine == nil {
		return nil
	}
	ts := &f.Sources.engine.Transfers
	ts.mu.Lock()
	defer ts.mu.Unlock()
	for _, t := range append(ts.listSaved(f.ID), ts.byID[f.ID]) {
		if t != nil && t != f.abandoned && f.joinTransfer(t) {
			return t
		}
	}
	if _, ok := f.Sink.(ReadableSink); !ok {
		return nil
	}
	f.live = &Transfer{ID: f.ID, Seeding: f.Seeding, Entry: f.Entry, sources: f.Sources, get: ctx}
	ts.byID[f.ID] = f.live
	if f.Seeding != nil {
		f.live.scope = f.Seeding.Scope
		f.Seeding.running[f.ID] = f.live
	}
	return nil
}

// joinTransfer makes f a user of t, unless t has no data that f still needs, or f must not use it.
func (f *Fetch) joinTransfer(t *Transfer) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	isExhausted := t.OnDemand && f.Have != nil
	if isExhausted || (t.isRestricted() && !f.mayCopyRestricted(t)) {
		return false
	}
	t.users++
	return true
}

// mayCopyRestricted reports whether the copy of f stays within the audience of t. A device of a synced folder must not get a
// private download by adding its ID to the folder.
func (f *Fetch) mayCopyRestricted(t *Transfer) bool {
	if f.Seeding != nil && f.Seeding.Purpose == ForSync {
		return t.Seeding != nil && t.Seeding.Purpose == ForSync && t.Seeding.Folder == f.Seeding.Folder
	}
	return !f.Sources.forOthers.Load()
}

// isRestricted reports whether access to the content of t is restricted. The caller holds t.mu.
func (t *Transfer) isRestricted() bool {
	if t.sources != nil {
		return t.sources.scoped.Load()
	}
	return t.scope == nil || t.scope.To != "" || t.scope.LANOnly
}

// offerGroupsToDownloads lets other downloads of this peer copy the chunk groups in the sink.
func (f *Fetch) offerGroupsToDownloads() error {
	if f.live == nil {
		return nil
	}
	file, err := f.Sink.(ReadableSink).Reopen()
	if err != nil {
		return err
	}
	f.live.Begin(f.Size, f.Outboard, file, f.Have.Clone())
	return nil
}

// endTransfer ends f.live, the Transfer from which others read. After a successful download with a Seeding, it leaves that
// to StopServing.
func (f *Fetch) endTransfer(err error) {
	if err != nil || f.Seeding == nil {
		f.StopServing()
	}
}

// StopServing must follow Run if f has a Seeding. Add the file to that first, so that it is served without a gap.
func (f *Fetch) StopServing() {
	if f.live != nil {
		f.Sources.engine.Transfers.End(f.live)
		f.live = nil
	}
}

// copyFromDownload copies the content from t, another download of this peer. It returns false if the missing chunk
// groups must come from other peers, because t ended early, made no progress, or another program has changed
// the file of t. After such a change, no other download copies from t either.
func (f *Fetch) copyFromDownload(ctx context.Context, t *Transfer) (copiedAll bool, err error) {
	f.Meter.Phase(report.PhaseFetching)
	buf := disk.GroupBuffers.Get().(*[content.GroupSize]byte)
	defer disk.GroupBuffers.Put(buf)
	for {
		t.mu.Lock()
		begun, over, changed := t.file != nil, t.ended, t.changed.Next()
		t.mu.Unlock()
		if begun {
			if err := f.prepareSinkFromTransfer(t); err != nil {
				return false, err
			}
			complete := t.IsComplete()
			if err := f.copyGroupsFrom(ctx, t, buf); err != nil {
				return false, err
			}
			if f.Have.Count() == f.Have.Len() {
				return true, nil
			}
			if t.OnDemand { // t only downloads the chunk groups that a reader needs, so request the other chunk groups from the sources
				return false, nil
			}
			if complete {
				f.Sources.engine.Transfers.forgetTransfer(t)
				return false, nil
			}
		}
		if over {
			return false, nil
		}
		select {
		case <-changed:
		case <-time.After(copyTimeout):
			if f.Sources.hasSourceBesides("") && !t.isPreparing(begun) {
				f.abandoned = t
				return false, nil
			}
		case <-ctx.Done():
			return false, ctx.Err()
		}
	}
}

// isPreparing reports whether the download of t is still checking existing data.
func (t *Transfer) isPreparing(begun bool) bool {
	return !begun && t.sources != nil && t.sources.Meter.Still() < copyTimeout
}

// prepareSinkFromTransfer copies the verified size and outboard of the transfer t to f, and prepares the sink of f.
func (f *Fetch) prepareSinkFromTransfer(t *Transfer) error {
	if f.Have != nil {
		return nil
	}
	if f.Size >= 0 && f.Size != t.size {
		return report.ErrSizeInListing
	}
	if err := f.checkSizeLimits(t.size); err != nil {
		return err
	}
	f.Size, f.Outboard = t.size, t.outboard
	return f.prepareSink()
}

// copyGroupsFrom copies the chunk groups that t has and f lacks, in order. If f.Window is set, copyGroupsFrom stops at
// the first group that neither t nor f has.
func (f *Fetch) copyGroupsFrom(ctx context.Context, t *Transfer, buf *[content.GroupSize]byte) error {
	for i := t.nextGroupNotIn(0, f.Have); i < f.Have.Len() && ctx.Err() == nil; i = t.nextGroupNotIn(i+1, f.Have) {
		if f.Window > 0 && i != f.Have.NextClear(0) {
			return nil
		}
		data, err := t.Read(i, buf)
		if err != nil {
			continue // copying this group failed, so it is downloaded later
		}
		if err := f.Sink.Write(i, data); err != nil {
			return err
		}
		f.Have.Set(i)
		f.Sources.CountReceived(f.Sources.engine.local(false), int64(len(data)))
		f.Meter.Add(int64(len(data)))
	}
	return ctx.Err()
}
