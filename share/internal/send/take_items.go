package send

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/download"
	"github.com/p2pshare/p2pshare/share/internal/send/offer"
	"github.com/p2pshare/p2pshare/share/internal/store/saving"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
)

const (
	// smallParallel is how many small files of an offer are downloaded at the same time. This is faster,
	// because the request for a small file takes longer than its transfer. Larger items are downloaded one by
	// one.
	smallParallel = 8
	smallSizeMax  = 4 << 20 // maximum size of a small file in bytes
)

func (t *offerDownload) downloadAll(ctx context.Context) error {
	small := func(item report.OfferItem) bool { return item.Kind == names.KindFile && item.Size <= smallSizeMax }
	err := t.downloadItems(ctx, smallParallel, small)
	if err == nil {
		err = t.downloadItems(ctx, 1, func(item report.OfferItem) bool { return !small(item) })
	}
	all := len(t.taken)+t.missing == len(t.items) // the sender may have ended the offer just after the last byte
	if ctx.Err() != nil && !(all && hasSenderEndedOffer(ctx)) {
		err = ctx.Err()
	}
	if err == nil && t.failed != nil && len(t.taken) > 0 {
		return t.nameGoneItem(&report.MissingError{Missing: t.missing, Of: len(t.items), First: t.failed})
	}
	return cmp.Or(err, t.nameGoneItem(t.failed), t.partial)
}

// nameGoneItem gives err a key with the name of the first missing item, if the sender no longer has that.
func (t *offerDownload) nameGoneItem(err error) error {
	if !errors.Is(t.failed, errItemGone) {
		return err
	}
	return report.WithKey(err, "offer.item_gone", report.Values{"name": names.Escape(string(t.failedName))})
}

// downloadItems downloads the items for which the given function returns true, at most parallel of them at a time.
func (t *offerDownload) downloadItems(ctx context.Context, parallel int, which func(report.OfferItem) bool) error {
	g, whole := errgroup.WithContext(ctx)
	g.SetLimit(parallel)
	for i, item := range t.items {
		if whole.Err() != nil {
			break
		}
		if !which(item) {
			continue
		}
		g.Go(func() error {
			got, err := t.downloadItem(whole, i)
			t.mu.Lock()
			defer t.mu.Unlock()
			if errors.Is(err, report.ErrPartial) { // the item does not count as missing; its Got lists the missing files
				t.partial, err = err, nil
			}
			if err != nil {
				err = fmt.Errorf("%s: %w", names.Escape(string(item.Name)), err)
				if whole.Err() != nil || (!errors.Is(err, errItemGone) && !saving.ConcernsOneFile(err)) {
					return err
				}
				t.setItemBytes(i, item.Size)
				t.missing++
				if t.failed == nil {
					t.failed = err
					t.failedName = item.Name
				}
				return nil
			}
			t.setItemBytes(i, item.Size)
			t.linkedDone += offer.SumLinkedSizes(item)
			t.countSaved(i, got)
			t.taken = append(t.taken, got)
			if t.options.Taken != nil {
				t.options.Taken(got)
			}
			return nil
		})
	}
	return g.Wait()
}

// setItemBytes records how many bytes of item i have arrived. The caller holds t.mu.
func (t *offerDownload) setItemBytes(i int, bytes int64) {
	bytes = max(t.done[i], min(bytes, t.items[i].Size))
	t.arrived += bytes - t.done[i]
	t.done[i] = bytes
}

func (t *offerDownload) arrivedBytes() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.arrived
}

// reportProgress reports the progress of the whole offer when the progress of item i changes. Once data has
// arrived, the phases of single items are not reported.
func (t *offerDownload) reportProgress(i int, p report.Progress) {
	if t.options.Progress == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if p.Phase == report.PhaseFetching {
		t.setItemBytes(i, p.Done)
		t.begun = true
	}
	if t.begun && p.Phase != report.PhaseWaiting {
		p.Phase = report.PhaseFetching
	}
	p.Total = t.total - t.linked
	p.Done = min(t.arrived-t.linkedDone, p.Total) // a disk without links gets more
	p.ETA = 0
	p.Rate = t.lately.Rate(time.Now(), t.arrived-t.linkedDone)
	if p.Rate > 0 {
		p.ETA = time.Duration(float64(p.Total-p.Done) / float64(p.Rate) * float64(time.Second))
	}
	t.options.Progress(p)
}

func (t *offerDownload) sendNote(note report.Message) {
	if send := report.NoteReceiver(t.options.NoteMessage, t.options.Note); send != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		send(note)
	}
}

var errItemGone = report.Explainf(report.ErrNotFound, "its sender no longer has it")

// downloadItem downloads item i. The list of items in an offer may be outdated. If the sender no longer has the
// item as listed, downloadItem requests the current list, and tries once more. There is no second attempt if
// t.options.Output already has data.
func (t *offerDownload) downloadItem(ctx context.Context, i int) (report.Got, error) {
	got, err := t.downloadToFreeName(ctx, i, t.items[i])
	bad, _ := errors.AsType[*report.CorruptError](err)
	outdated := errors.Is(err, report.ErrNotFound) || (bad != nil && bad.Modified)
	if t.requestCurrent == nil || !outdated || (t.options.Output != nil && got.BytesFetched > 0) {
		return got, err
	}
	items, currentErr := t.requestCurrent()
	switch {
	case currentErr != nil:
		return got, currentErr
	case len(items) != len(t.items):
		return got, err
	}
	return t.downloadToFreeName(ctx, i, items[i]) // also if the ID is the same, because the sender may have shared the file again
}

// downloadToFreeName downloads item i under its name, with a number if another file has that name.
func (t *offerDownload) downloadToFreeName(ctx context.Context, i int, item report.OfferItem) (report.Got, error) {
	if item.ID.IsZero() {
		return report.Got{}, errItemGone
	}
	o := download.Options{Dir: t.options.Dir, Target: t.options.Target, Output: t.options.Output, Force: t.options.Force, Peers: []peer.AddrInfo{{ID: t.offer.From}},
		Include: t.include[i], Progress: func(p report.Progress) { t.reportProgress(i, p) }, NoteMessage: t.sendNote, Saving: t.options.Saving}
	mayNumber := !o.Force && o.Target == "" && o.Output == nil
	for number := 1; number <= download.CopiesMax; number++ {
		if mayNumber && isTakenByOtherSize(o.Dir, item, number) {
			continue
		}
		got, err := t.Downloader.GetItem(ctx, t.describeItem(i, item, number), o)
		if !mayNumber || !errors.Is(err, report.ErrExists) {
			return got, err
		}
	}
	return report.Got{}, fmt.Errorf("%s: %w", names.Escape(string(item.Name)), report.ErrExists)
}

// describeItem returns item i as package download needs it, with this number in its name.
func (t *offerDownload) describeItem(i int, item report.OfferItem, number int) download.Item {
	described := download.Item{
		ID:         item.ID,
		Name:       item.Name,
		Kind:       item.Kind,
		Size:       item.Size,
		Attrs:      item.Attrs,
		Private:    item.Private,
		Executable: item.Executable,
		Mtime:      item.Mtime,

		Sender:       t.sender,
		Table:        t.table,
		Number:       number,
		InHome:       t.isHolder(t.offer),
		Sealed:       t.sealed[i],
		AdmitEntries: func(entries int) error { return t.Desk.AdmitEntries(t.offer, entries) },
	}
	if described.Sealed == nil { // a sealed offer comes from its holder
		described.From = t.offer.From
	}
	return described
}

// isTakenByOtherSize reports whether the name of an item with this number belongs to a file of another size.
// This check saves a request to the sender for each number that is taken.
func isTakenByOtherSize(dir string, item report.OfferItem, number int) bool {
	info, err := os.Lstat(filepath.Join(dir, disk.NumberedName(download.VisibleName(string(item.Name)), number)))
	return err == nil && item.Kind == names.KindFile && info.Mode().IsRegular() && info.Size() != item.Size
}
