package download

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/offer"
	"github.com/p2pshare/p2pshare/share/internal/saving"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
)

// offerDownload is the state of one call of DownloadOffer.
type offerDownload struct {
	*Downloader
	offer   report.Offer
	options report.TakeOptions
	sender  string // name of the sender in messages
	items   []report.OfferItem
	sealed  map[int]*SealedItem // for a sealed offer: the encrypted file of each item, by its index
	picked  map[int]pickedPart  // for picked items, by their index
	// isTotalFixed is true if tally.Of does not come from items, because they are picked or sealed.
	isTotalFixed bool
	// requestCurrent requests the items from the sender, once. It is set only if the offer itself lists the
	// items, because that list may be outdated.
	requestCurrent func() ([]report.OfferItem, error)

	mu      sync.Mutex // guards the fields below; held while the functions in the options are called
	done    []int64    // downloaded bytes of each item
	arrived int64      // downloaded bytes of all items
	total   int64
	lately  report.Window
	begun   bool // true after the first data of any item
	taken   []Got
	tally   report.Tally
	missing int   // number of items that can't be downloaded
	failed  error // the error of the first missing item
	partial error // the ErrPartial of a directory in which files are missing
}

// DownloadOffer downloads all items of an offer; see share.Library.Take. The tally is zero if it fails before it has saved a file.
func (dl *Downloader) DownloadOffer(ctx context.Context, o report.Offer, options report.TakeOptions) ([]Got, report.Tally, error) {
	alias := o.Alias
	if o.Sealed { // it is not the name of the peer that sends the files
		alias = ""
	}
	options.Dir = cmp.Or(options.Dir, o.Dir)
	o.Tally = report.Tally{} // forget an earlier attempt
	t := &offerDownload{Downloader: dl, offer: o, options: options, sender: dl.Book.DisplayName(o.From, alias)}
	stopMeeting := dl.Offers.KeepMeetingSender(ctx, o)
	defer stopMeeting()
	err := t.downloadOffer(ctx)
	if err != nil && ctx.Err() == nil { // the offer stays accepted, and Inbox shows why the download failed
		dl.Offers.RecordResult(t.offer, report.OfferAccepted, failureReason(err))
	}
	return t.taken, t.offer.Tally, err
}

// failureReason returns the reason why an offer could not be downloaded. The text is part of the offer, and
// clients try again when the offer changes. So similar errors must give the same text.
func failureReason(err error) string {
	switch {
	case errors.Is(err, report.ErrNoSpace):
		return "no space left"
	case errors.Is(err, report.ErrUnreachable) || errors.Is(err, report.ErrNotFound):
		return "its sender can't be reached now"
	}
	return names.Escape(err.Error())
}

func (t *offerDownload) downloadOffer(ctx context.Context) error {
	o := t.offer
	t.items = offer.ListedItems(o)
	listed := t.items != nil
	if err := t.prepareItems(ctx); err != nil {
		return err
	}
	release, err := t.Offers.Admit(o, t.items)
	if err != nil {
		t.Offers.Decline(context.WithoutCancel(ctx), o.ID) // the sender breaks its promise, so don't try again
		return err
	}
	t.done = make([]int64, len(t.items))
	for _, item := range t.items {
		t.total += item.Size
	}
	following, leave := t.Offers.WatchEnd(ctx, o)
	if listed {
		t.requestCurrent = sync.OnceValues(func() ([]report.OfferItem, error) { return t.requestItems(following, func(int64) {}) })
	}
	err = t.downloadAll(following)
	release(t.arrivedBytes())
	if err == nil && t.isHolder(o) {
		err = t.markSealedOfferStored()
	}
	complete := err == nil // otherwise the code still works for the missing files
	if complete || t.tally.Files > 0 {
		t.reportTally(complete)
	}
	if complete && !hasSenderEndedOffer(following) {
		t.Offers.ReportArrival(ctx, t.offer)
	}
	if ended := leave(complete, t.offer.Tally); !complete {
		return t.explainInterruption(err, ended)
	}
	return t.Offers.RecordResult(t.offer, report.OfferDelivered, "")
}

// reportTally makes the counted files the outcome of the offer, and passes it to the caller.
func (t *offerDownload) reportTally(complete bool) {
	t.tally.Of = max(t.tally.Of, t.tally.Files)
	t.offer.Tally = t.tally
	if t.options.Counted != nil {
		t.options.Counted(t.tally)
	}
	if !t.tally.IsPartial() {
		return
	}
	warning := "warning: received only " + t.tally.String()
	if complete && t.picked == nil {
		warning += "; the sender could not include the rest"
	}
	t.sendNote(report.Message{Text: warning})
}

// countSaved adds the downloaded item i to the tally. The caller holds t.mu.
func (t *offerDownload) countSaved(i int, got Got) {
	if t.picked[i].isRepeated {
		return
	}
	t.tally.Files += max(0, got.Files)
	if !t.isTotalFixed { // the listing is exact, while the sender may not have counted the files
		t.tally.Of += got.Files + got.ProblemCount - offer.CountFiles(t.items[i]).Files
	}
}

// prepareItems requests t.items if the offer does not list them, and checks that the options fit them.
func (t *offerDownload) prepareItems(ctx context.Context) (err error) {
	if t.items == nil {
		t.items, err = t.requestItems(ctx, func(hashed int64) {
			if t.options.Progress != nil {
				t.options.Progress(report.Progress{Phase: report.PhasePreparing, Done: hashed, Total: t.offer.Size, Waits: t.sender + " is still reading the files"})
			}
		})
	}
	t.tally.Of = offer.CountFiles(t.items...).Of
	if err == nil && t.isHolder(t.offer) {
		err = t.Offers.AdmitStored(t.offer.ID, t.items)
	} else if err == nil && t.offer.Sealed {
		err = t.unsealItems()
	} else if only := t.Offers.PickedPaths(t.offer); err == nil && only != nil {
		err = t.pickItems(ctx, only)
	}
	switch {
	case err != nil:
		return err
	case t.options.Output != nil && (len(t.items) != 1 || t.items[0].Kind != names.KindFile):
		return fmt.Errorf("only an offer of one file can be written to one stream: %w", report.ErrRefused)
	case t.options.Target != "" && len(t.items) != 1:
		return fmt.Errorf("%d things can't be saved as one: %w", len(t.items), report.ErrRefused)
	}
	return nil
}

func (t *offerDownload) requestItems(ctx context.Context, hashed func(bytes int64)) ([]report.OfferItem, error) {
	items, err := t.Offers.RequestItems(ctx, t.offer, hashed)
	if errors.Is(err, offer.ErrEnded) {
		err = &lostError{t.sender + " stopped sending", report.ErrSenderStopped}
	}
	return items, err
}

// unsealItems replaces the encrypted files in t.items by the items that they contain.
func (t *offerDownload) unsealItems() error {
	note, err := t.Offers.SealedNote(t.offer)
	if err != nil {
		return err
	}
	if len(note.Heads) != len(t.items) {
		return &report.CorruptError{Peer: t.offer.From, Reason: "it has other files than those that were sealed"}
	}
	t.items, t.sealed = slices.Clone(t.items), map[int]*SealedItem{}
	for i, h := range note.Heads {
		t.sealed[i] = &SealedItem{t.items[i].ID, h}
		if t.items[i].ID.IsZero() { // the file no longer exists
			h.ID = content.ID{}
		}
		t.items[i] = report.OfferItem{Name: h.Name, Kind: h.Kind, Size: h.Size, ID: h.ID}
	}
	t.tally.Of = max(note.Files, offer.CountFiles(t.items...).Of)
	t.isTotalFixed = note.Files > 0
	return nil
}

// markSealedOfferStored records that this peer, the holder of a sealed offer, has all its files.
func (t *offerDownload) markSealedOfferStored() error {
	var paths []string
	for _, item := range t.items { // the receivers expect the order of the offer
		i := slices.IndexFunc(t.taken, func(f Got) bool { return f.Name == item.Name })
		if i < 0 {
			return fmt.Errorf("%s: %w", names.Escape(string(item.Name)), report.ErrNotFound)
		}
		paths = append(paths, t.taken[i].Path)
	}
	return t.Offers.MarkStored(t.offer.ID, paths)
}

// hasSenderEndedOffer reports whether the sender has ended the offer, for a context of Desk.WatchEnd.
func hasSenderEndedOffer(following context.Context) bool {
	return errors.Is(context.Cause(following), offer.ErrEnded)
}

const (
	// smallParallel is how many small files of an offer are downloaded at the same time. This is faster,
	// because the request for a small file takes longer than its transfer. Larger items are downloaded one by
	// one.
	smallParallel = 8
	smallSizeMax  = 4 << 20 // maximum size of a small file in bytes
)

// lostError is ErrSenderStopped or ErrUnreachable with the name of the sender and the progress.
type lostError struct {
	text string
	why  error
}

func (e *lostError) Error() string { return e.text }

func (e *lostError) Unwrap() error { return e.why }

// explainInterruption returns the error of a download that ended early with err. If the sender has ended the offer or
// can't be reached any more, the error says so, with the progress.
func (t *offerDownload) explainInterruption(err error, senderEnded bool) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	text, why := "%s stopped sending at %d %%", report.ErrSenderStopped
	if !senderEnded {
		if t.arrived == 0 || !errors.Is(err, report.ErrUnreachable) {
			return err
		}
		text, why = "%s can't be reached any more, and sent %d %%", report.ErrUnreachable
	}
	text = fmt.Sprintf(text, t.sender, 100*t.arrived/max(t.total, 1))
	if t.options.Output == nil {
		text += ": what arrived is kept"
	}
	return &lostError{text, why}
}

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
		return &report.MissingError{Missing: t.missing, Of: len(t.items), First: t.failed}
	}
	return cmp.Or(err, t.failed, t.partial)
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
				if whole.Err() != nil || !errors.Is(err, errItemGone) && !saving.ConcernsOneFile(err) {
					return err
				}
				t.setItemBytes(i, item.Size)
				if t.missing++; t.failed == nil {
					t.failed = err
				}
				return nil
			}
			t.setItemBytes(i, item.Size)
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
	p.Done, p.Total, p.ETA = t.arrived, t.total, 0
	if p.Rate = t.lately.Rate(time.Now(), t.arrived); p.Rate > 0 {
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

var errItemGone = fmt.Errorf("its sender no longer has it: %w", report.ErrNotFound)

// downloadItem downloads item i. The list of items in an offer may be outdated. If the sender no longer has the
// item as listed, downloadItem requests the current list, and tries once more. There is no second attempt if
// t.options.Output already has data.
func (t *offerDownload) downloadItem(ctx context.Context, i int) (Got, error) {
	got, err := t.downloadToFreeName(ctx, i, t.items[i])
	bad, _ := errors.AsType[*report.CorruptError](err)
	outdated := errors.Is(err, report.ErrNotFound) || bad != nil && bad.Modified
	if t.requestCurrent == nil || !outdated || t.options.Output != nil && got.BytesFetched > 0 {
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
func (t *offerDownload) downloadToFreeName(ctx context.Context, i int, item report.OfferItem) (Got, error) {
	if item.ID.IsZero() {
		return Got{}, errItemGone
	}
	o := Options{Dir: t.options.Dir, Target: t.options.Target, Output: t.options.Output, Force: t.options.Force, Peers: []peer.AddrInfo{{ID: t.offer.From}},
		Path: t.picked[i].subdir, Progress: func(p report.Progress) { t.reportProgress(i, p) }, NoteMessage: t.sendNote}
	mayNumber := !o.Force && o.Target == "" && o.Output == nil
	for number := 1; number <= copiesMax; number++ {
		if mayNumber && isTakenByOtherSize(o.Dir, item, number) {
			continue
		}
		got, err := t.GetItem(ctx, Item{OfferItem: item, Offer: t.offer, Sender: t.sender, Number: number, Sealed: t.sealed[i], picked: t.picked[i]}, o)
		if !mayNumber || !errors.Is(err, report.ErrExists) {
			return got, err
		}
	}
	return Got{}, fmt.Errorf("%s: %w", names.Escape(string(item.Name)), report.ErrExists)
}

// isTakenByOtherSize reports whether the name of an item with this number belongs to a file of another size.
// This check saves a request to the sender for each number that is taken.
func isTakenByOtherSize(dir string, item report.OfferItem, number int) bool {
	info, err := os.Lstat(filepath.Join(dir, disk.NumberedName(VisibleName(string(item.Name)), number)))
	return err == nil && item.Kind == names.KindFile && info.Mode().IsRegular() && info.Size() != item.Size
}
