package share

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/store/activity"
	"github.com/p2pshare/p2pshare/share/report"
)

// ActivityFile is the name of the activity list in Config.Dir.
const ActivityFile = activity.FileName

// Activity returns the newest rows of the activity list, the newest first: what this peer has sent, received, uploaded and
// synced. A limit of 0 returns all rows. It also works without Run.
//
// The list keeps 2,000 uploads and unanswered offers, and 2,000 other transfers, or fewer if they take more than 2 MiB. The rows of
// synced folders come from the folders' own histories. Replicas, and the data that Readers download, have no rows.
func (l *Library) Activity(ctx context.Context, limit int) ([]Activity, error) {
	return runUntilClose(ctx, l, func(ctx context.Context) ([]Activity, error) {
		rows, err := l.activity.Rows()
		if err != nil {
			return nil, err
		}
		for _, f := range l.Syncing() {
			if history, err := l.SyncHistory(f.Dir); err == nil { // the user may have just stopped syncing the folder
				rows = append(rows, l.activity.SummarizeSteps(history)...)
			}
		}
		slices.SortStableFunc(rows, func(a, b Activity) int { return b.Time.Compare(a.Time) })
		l.addPeerNames(rows)
		if limit > 0 {
			rows = rows[:min(limit, len(rows))]
		}
		l.markGoneItems(ctx, rows)
		return rows, nil
	})
}

// CheckActivity returns an error if the activity list can't be read. If the file is only damaged, CheckActivity renames it to
// ActivityFile + ".damaged-TIME", keeps the intact rows, and returns nil.
func (l *Library) CheckActivity() error {
	_, err := returnResultIfOpen(l, l.activity.Rows)
	return err
}

// ActivityRevision returns a number that increases when the activity list may have changed.
func (l *Library) ActivityRevision() int64 {
	return l.activity.Revision() + l.syncChanges.count(l.SyncingChanged())
}

// changeCounter counts the changes that a method such as Library.SyncingChanged signals. It is safe for concurrent use.
type changeCounter struct {
	mu      sync.Mutex // guards the fields below
	last    <-chan struct{}
	changes int64
}

// count returns a number that has increased if next is not the channel of the last call.
func (c *changeCounter) count(next <-chan struct{}) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if next != c.last {
		c.last = next
		c.changes++
	}
	return c.changes
}

// ClearActivity empties the activity list, and erases the messages of ended offers, except received ones that may be unread.
// It also forgets the results of searches, and the crowds that have ended. It changes neither files nor the histories of synced folders.
func (l *Library) ClearActivity() error {
	return callIfOpen(l, func() error {
		l.words.ForgetShown()
		l.server.ForgetCrowds()
		return errors.Join(l.activity.Clear(), l.offers.EraseEndedTexts())
	})
}

// RemoveActivity removes the row with this ID from the activity list, and erases the message of its offer if that has ended.
func (l *Library) RemoveActivity(id string) error {
	return callIfOpen(l, func() error {
		row, err := l.activity.Remove(id)
		if err != nil || row.Text == "" {
			return err
		}
		return l.offers.EraseText(row.Offer, row.Text)
	})
}

// SwitchActivity starts or stops adding rows to the activity list, until Close; see Config.NoActivity.
func (l *Library) SwitchActivity(on bool) error {
	return callIfOpen(l, func() error { return l.activity.Switch(on) })
}

// RecordsActivity reports whether rows are added to the activity list.
func (l *Library) RecordsActivity() bool { return l.activity.IsOn() }

// RecordBrowserDownload adds to the activity list that the caller has sent bytes of s to the browser at an IP address. It uses
// the fields Name, Kind, Size and Path of s. For an offer, call OfferLoaded instead.
func (l *Library) RecordBrowserDownload(address string, s Share, bytes int64) {
	l.activity.Add(activity.DescribeUpload("", address, s, bytes))
}

func (l *Library) recordActivity(a Activity) {
	a.Alias = cmp.Or(a.Alias, l.findNeighborAlias(a.Peer))
	l.activity.Put(a)
}

// recordUpload implements serve.Config.Uploaded.
func (l *Library) recordUpload(to peer.ID, s report.Share, bytes, fromOthers int64) {
	a := activity.DescribeUpload(to, "", s, bytes)
	a.FromOthers = fromOthers
	l.addUploadRow(a, s)
}

// recordEndOfUpload implements serve.Config.DownloadEnded.
func (l *Library) recordEndOfUpload(to peer.ID, s report.Share, hasAll bool) {
	l.addUploadRow(activity.DescribeEndOfUpload(to, s, hasAll), s)
}

func (l *Library) addUploadRow(a Activity, s report.Share) {
	if l.isSealedData(s.Path) || (l.cfg.IsPinnedWith != nil && l.cfg.IsPinnedWith(a.Peer, s.ID)) {
		return
	}
	a.Alias = l.findNeighborAlias(a.Peer)
	l.activity.Add(a)
}

func (l *Library) isSealedData(path string) bool {
	return strings.HasPrefix(path, filepath.Join(l.dir, "sealed"))
}

func (l *Library) findNeighborAlias(p peer.ID) string {
	for _, n := range l.node.Neighbors() {
		if n.ID == p {
			return n.Alias
		}
	}
	return ""
}

// addPeerNames adds the current petnames. Downloads do not transmit aliases, so a row without one gets that of the newest
// other row of its peer.
func (l *Library) addPeerNames(rows []Activity) {
	aliases := map[peer.ID]string{}
	for _, a := range rows {
		aliases[a.Peer] = cmp.Or(aliases[a.Peer], a.Alias)
	}
	trust, _ := l.book.View() // without the trust book, the rows have no petnames
	for i, a := range rows {
		if a.Peer != "" {
			rows[i].Petname = trust.Petname(a.Peer)
			rows[i].Alias = cmp.Or(a.Alias, aliases[a.Peer])
		}
	}
}

// goneCheckMax is how long Activity waits for the disks of the listed files.
const goneCheckMax = 2 * time.Second

// markGoneItems sets ActivityItem.Gone and Changed, unless a disk does not respond. Only one check runs at a time, so that such
// a disk blocks only one goroutine.
func (l *Library) markGoneItems(ctx context.Context, rows []Activity) {
	ctx, cancel := context.WithTimeout(ctx, goneCheckMax)
	defer cancel()
	byPath := map[string][]*ActivityItem{}
	for _, a := range rows {
		for i, item := range a.Items {
			byPath[item.Path] = append(byPath[item.Path], &a.Items[i])
		}
	}
	delete(byPath, "")
	if chans.Send(ctx, l.checkingGone, struct{}{}) != nil {
		return
	}
	result := make(chan map[string]fs.FileInfo, 1)
	go func() {
		found := map[string]fs.FileInfo{} // nil: nothing is at the path
		for path := range byPath {
			if info, err := os.Stat(path); err == nil || errors.Is(err, fs.ErrNotExist) {
				found[path] = info
			}
		}
		<-l.checkingGone
		result <- found
	}()
	select {
	case found := <-result:
		for path, info := range found {
			for _, item := range byPath[path] {
				item.Gone = info == nil || info.IsDir() != (item.Kind == KindDir)
				item.Changed = !item.Gone && activity.HasChanged(*item, info)
			}
		}
	case <-ctx.Done():
	}
}
