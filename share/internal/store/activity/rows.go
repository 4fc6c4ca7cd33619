package activity

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// makeID returns the ID of the row that all transfers with the same parts belong to. It does not reveal the parts.
func makeID(action report.ActivityAction, parts ...string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %q", action, parts))
	return fmt.Sprintf("%x", sum[:12])
}

func formatDay(t time.Time) string { return t.Local().Format(time.DateOnly) }

const reasonCancelled = "cancelled"

// reasons has the values of Activity.Reason. The texts of errors are not stored, because they may contain links.
var reasons = []struct {
	err  error
	word string
}{
	{report.ErrNoSpace, "no_space"}, {report.ErrExists, "exists"}, {fs.ErrPermission, "no_permission"}, {report.ErrCorrupt, "integrity"},
	{report.ErrSenderStopped, reasonCancelled},
	{report.ErrUnreachable, "unreachable"}, {report.ErrNotFound, "not_found"}, {report.ErrRefused, "refused"}, {context.DeadlineExceeded, "timeout"},
}

// newRow returns the row of a transfer to this peer that has ended with err.
func newRow(action report.ActivityAction, err error, idParts ...string) report.Activity {
	a := report.Activity{ID: makeID(action, idParts...), Action: action, Outcome: report.OutcomeFailed, Count: 1}
	switch {
	case err == nil:
		a.Outcome = report.OutcomeDone
	case errors.Is(err, report.ErrPartial):
		a.Outcome = report.OutcomePartial
	case errors.Is(err, context.Canceled):
		a.Outcome = report.OutcomeStopped
	}
	if missing := (*report.MissingError)(nil); errors.As(err, &missing) {
		err = missing.First
	}
	if bad, ok := errors.AsType[*report.CorruptError](err); ok && bad.Modified { // nothing was damaged
		err = report.ErrNotFound
	}
	for _, r := range reasons {
		if errors.Is(err, r.err) {
			a.Reason = cmp.Or(a.Reason, r.word)
		}
	}
	if a.Reason == "" {
		a.Cause = describeCause(err)
	}
	return a
}

// describeCause returns the innermost text of err if that is a constant, and otherwise "".
func describeCause(err error) string {
	for _, known := range []error{report.ErrNotMounted, report.ErrModified, report.ErrChanged, report.ErrOversize, report.ErrUnasked,
		names.ErrBadListing, names.ErrBadName, io.ErrUnexpectedEOF, io.ErrClosedPipe} {
		if errors.Is(err, known) {
			return known.Error()
		}
	}
	if errno := syscall.Errno(0); errors.As(err, &errno) {
		return errno.Error()
	}
	return ""
}

func describeSaved(got report.Got) report.ActivityItem {
	item := report.ActivityItem{Name: string(got.Name), Kind: got.Kind, Path: got.Path}
	if item.Name == "" && got.Path != "" {
		item.Name = filepath.Base(got.Path)
	}
	if got.Kind == names.KindFile && got.Path != "" {
		item.Size = &got.Size
		item.Modified = readModTime(got.Path)
	}
	return item
}

// readModTime returns the zero time after an error, and for a year that JSON can't store.
func readModTime(path string) time.Time {
	info, err := os.Stat(path)
	if err != nil || info.ModTime().Year() < 1 || info.ModTime().Year() >= 9999 {
		return time.Time{}
	}
	return info.ModTime().UTC()
}

// coarsestTime is the step to which FAT rounds the times of files.
const coarsestTime = 2 * time.Second

// HasChanged reports whether the file at the path of an item differs from the one that was saved there.
func HasChanged(item report.ActivityItem, now fs.FileInfo) bool {
	hasOtherSize := item.Size != nil && *item.Size != now.Size()
	hasOtherTime := !item.Modified.IsZero() && now.ModTime().Sub(item.Modified).Abs() > coarsestTime
	return hasOtherSize || hasOtherTime
}

// DescribeDownload returns the row of a download. All attempts of one day have the same row. In a batch, all attempts
// have the same row, on any day and in any place.
func DescribeDownload(o report.GetOptions, got report.Got, err error) report.Activity {
	a := newRow(report.ActivityDownload, err, got.ID.Hex(), string(got.Name), o.Dir, o.Target, string(o.Path), formatDay(time.Now()))
	if o.Batch.ID != "" {
		a.ID = makeID(a.Action, o.Batch.ID, got.ID.Hex(), string(cmp.Or(o.Name, got.Name)))
		a.Batch = o.Batch
	}

	a.Items = []report.ActivityItem{describeSaved(got)}
	a.Size = got.Size
	a.Gaps = got.Gaps.Shorten()
	if err != nil && a.Outcome != report.OutcomePartial {
		a.Items[0] = report.ActivityItem{Name: a.Items[0].Name, Kind: got.Kind, Target: got.Path} // another file may be at that path
	}
	remote := slices.DeleteFunc(slices.Clone(got.Sources), func(s report.SourceStat) bool { return s.Via == report.ViaLocal })
	if len(remote) == 0 { // the bytes were on this disk, but may have come from another device a moment ago
		return a
	}
	a.Peer = remote[0].Peer
	a.Others = len(remote) - 1
	if mirror, err := url.Parse(remote[0].Mirror); err == nil {
		a.Mirror = mirror.Hostname() // the rest of the URL may be secret
	}
	return a
}

// DescribeFollowed returns the row of an update of a followed directory. Each day has one row for complete updates, and one for
// the others.
func DescribeFollowed(f report.Followed, err error) report.Activity {
	a := newRow(report.ActivityFollow, err, f.Dir, formatDay(time.Now()), fmt.Sprint(err == nil))
	a.Items = []report.ActivityItem{{Name: string(f.Name), Kind: names.KindDir, Path: f.Dir}}
	a.Peer = f.Publisher
	a.Group = f.Group
	a.Size = f.Size
	return a
}

// DescribeReceived returns the row of an accepted offer, of which the items in saved were downloaded.
func DescribeReceived(o report.Offer, saved []report.Got, err error) report.Activity {
	if o.Count == 0 {
		err = nil // the message has arrived with the offer
	}
	a := newRow(report.ActivityReceive, err, string(o.From), o.ID, o.Text) // a sender that uses an ID again must not replace its earlier message
	a.Offer = o.ID
	a.Tally = o.Tally
	if a.Tally.IsPartial() {
		a.Outcome = report.OutcomePartial
	}
	a.Alias = o.Alias
	a.Text = o.Text
	a.Count = max(o.Count, len(saved))
	if !o.Sealed { // otherwise From has only stored the files
		a.Peer = o.From
	}
	for _, got := range saved {
		a.Items = append(a.Items, describeSaved(got))
		a.Size += got.Size
	}
	slices.SortFunc(a.Items, func(x, y report.ActivityItem) int { return cmp.Compare(x.Name, y.Name) })
	if err == nil {
		a.Picked = o.Picked
		return a
	}
	a.Size = o.Size
	if len(saved) > 0 {
		a.Outcome = report.OutcomePartial
	}
	for _, item := range o.Items {
		if !slices.ContainsFunc(saved, func(got report.Got) bool { return got.Name == item.Name }) {
			a.Items = append(a.Items, report.ActivityItem{Name: string(item.Name), Kind: item.Kind})
		}
	}
	return a
}

var offerOutcomes = map[report.OfferState]report.ActivityOutcome{
	report.OfferDelivered: report.OutcomeDone, report.OfferDeclined: report.OutcomeDeclined, report.OfferExpired: report.OutcomeExpired,
	report.OfferLocked: report.OutcomeLocked, report.OfferEnded: report.OutcomeStopped, report.OfferLeft: report.OutcomeLeft,
}

// DescribeMissed returns the row of an offer to this peer that has ended before it was accepted.
func DescribeMissed(o report.Offer) report.Activity {
	a := DescribeReceived(o, nil, context.Canceled)
	a.Outcome = offerOutcomes[o.State]
	if o.State == report.OfferEnded {
		a.Reason = reasonCancelled
	}
	if o.State == report.OfferExpired && o.Expires.Before(time.Now()) { // this peer may have been off
		a.Time = o.Expires
	}
	return a
}

// isUnasked reports whether strangers can cause any number of such rows: uploads, and offers that the user has not answered.
func isUnasked(a report.Activity) bool {
	wasTakenBack := a.Outcome == report.OutcomeStopped && a.Reason == reasonCancelled
	isUnanswered := a.Action == report.ActivityReceive && (a.Outcome == report.OutcomeExpired || wasTakenBack)
	return a.Action == report.ActivityUpload || isUnanswered
}

// DescribeSent returns the row for one receiver of an offer. The arguments are those of offer.Config.Settled.
func DescribeSent(o report.Offer, paths []string, to report.OfferTaker) report.Activity {
	a := report.Activity{Action: report.ActivitySend, Outcome: offerOutcomes[to.State], Time: to.At, Peer: to.Peer, Alias: to.Alias,
		Offer: o.ID, Count: o.Count, Size: o.Size, Text: o.Text, Picked: to.Picked, Tally: to.Tally}
	switch {
	case to.State == report.OfferLeft: // no receiver has files yet
	case to.Picked.Count > 0: // these files have arrived, however the offer ends
		a.Outcome = report.OutcomeDone
	case to.MayHaveAll():
		a.Outcome = report.OutcomeUnconfirmed
	case to.Tally.IsPartial():
		a.Outcome = report.OutcomePartial
	case to.Cancelled, to.State.Open():
		a.Outcome = report.OutcomeStopped
	}
	if to.Peer == "" {
		a.Alias = ""
		a.Browser = to.Alias
	}
	a.ID = makeID(a.Action, o.ID, string(a.Peer), a.Browser)
	if o.Sealed {
		a.ID, paths = makeID(a.Action, o.ID), nil // the paths are those of temporary encrypted files
	}
	for i, item := range o.Items {
		a.Items = append(a.Items, report.ActivityItem{Name: string(item.Name), Kind: item.Kind})
		if len(paths) == o.Count {
			a.Items[i].Path = paths[i]
		}
	}
	return a
}

// DescribeUpload returns a row for List.Add, for bytes of a share that were sent either to a peer or to a browser.
func DescribeUpload(to peer.ID, browser string, s report.Share, bytes int64) report.Activity {
	a := newRow(report.ActivityUpload, nil, string(to), browser, s.Path, string(s.Name), formatDay(time.Now()))
	a.Items = []report.ActivityItem{{Name: string(s.Name), Kind: s.Kind, Path: s.Path}}
	a.Peer = to
	a.Browser = browser
	a.Size = max(0, s.Size)
	a.Bytes = bytes
	a.Outcome = guessOutcome(a)
	return a
}

// DescribeEndOfUpload returns a row for List.Add, for a peer's report that its download has ended.
func DescribeEndOfUpload(to peer.ID, s report.Share, hasAll bool) report.Activity {
	a := DescribeUpload(to, "", s, 0)
	a.Outcome = report.OutcomePartial
	if hasAll {
		a.Outcome = report.OutcomeDone
	}
	return a
}

// guessOutcome judges an upload by its bytes. Those say nothing about a peer, which may have the rest from elsewhere.
func guessOutcome(upload report.Activity) report.ActivityOutcome {
	if upload.Peer == "" && upload.Bytes < upload.Size {
		return report.OutcomePartial
	}
	return report.OutcomeUnconfirmed
}

// DescribeBrowserFile returns a row for List.Add, for a file that a browser has sent. The files of one browser, directory and hour
// have one row for each outcome.
func DescribeBrowserFile(browser, path string, size int64, err error) report.Activity {
	a := newRow(report.ActivityReceive, err)
	a.ID = makeID(a.Action, browser, filepath.Dir(path), time.Now().Format("2006-01-02 15"), string(a.Outcome), a.Reason)
	a.Browser = browser
	a.Items = []report.ActivityItem{{Name: filepath.Base(path), Kind: names.KindFile}}
	if err == nil {
		a.Items[0].Path = path
		a.Items[0].Size = &size
		a.Size = size
		a.Items[0].Modified = readModTime(path)
	}
	return a
}
