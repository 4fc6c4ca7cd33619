package offer

import (
	"context"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// The outcome of a transfer is one report.Tally. The sender counts the files when it makes the offer, and each list of the items
// accounts for all of them. The receiver counts the files that it saves, and reports the result. Both sides store that value.

// filesMax is the largest number of files that another peer may report, so that sums can't overflow.
const filesMax = 1 << 40

func isFileCount(n int64) bool { return n >= 0 && n <= filesMax }

func isValidTally(t report.Tally) bool {
	return isFileCount(t.Files) && isFileCount(t.Of) && t.Of > 0 && t.Files <= t.Of
}

// CountFiles returns how many files of the items can be downloaded.
func CountFiles(items ...report.OfferItem) (t report.Tally) {
	for _, item := range items {
		files := item.Files
		leftOut := item.LeftOut
		switch {
		case lacksID(item):
			files = 0
			leftOut = max(1, leftOut)
		case item.Kind == names.KindFile, IsUncounted(item):
			files = 1
		}
		t.Files += files
		t.Of += files + leftOut
	}
	return t
}

// IsUncounted reports whether an item is a directory from an earlier release, which does not send the number of its files.
func IsUncounted(item report.OfferItem) bool {
	return item.Kind == names.KindDir && item.Files == 0 && item.Size > 0
}

// fixFileCounts records how many files the user means to send. The items are hashed.
func (s *sentOffer) fixFileCounts(items []report.OfferItem) {
	s.Tally = CountFiles(items...)
	s.FileCounts = make([]int64, len(items))
	for i, item := range items {
		s.FileCounts[i] = CountFiles(item).Of
	}
}

// listItems locks desk.mu, and returns the items as they are on the disk now. Files that an item has lost count as left out.
func (s *sentOffer) listItems(ctx context.Context) ([]report.OfferItem, error) {
	now := s.snapshotOffer()
	items, err := now.describeItems(ctx)
	if err != nil || now.Sealed {
		return items, err
	}
	if len(now.FileCounts) == len(items) { // an offer of an earlier release has no counts
		for i, item := range items {
			items[i].LeftOut = max(0, now.FileCounts[i]-CountFiles(item).Files)
		}
	}
	tally := CountFiles(items...)
	s.desk.mu.Lock()
	defer s.desk.mu.Unlock()
	if s.isOpen() && s.Tally != tally {
		s.Tally = tally
		s.desk.saveOffers()
	}
	return items, nil
}

// listSummary describes the last list of the items that one receiver got.
type listSummary struct {
	size      int64
	tally     report.Tally
	lacksItem bool // a whole item can't be sent, so the code must keep working
}

// putList locks desk.mu, and records what was listed for p.
func (s *sentOffer) putList(p peer.ID, list listSummary) {
	s.desk.mu.Lock()
	defer s.desk.mu.Unlock()
	if s.listed == nil {
		s.listed = map[peer.ID]listSummary{}
	}
	s.listed[p] = list
}

// recordDescription locks desk.mu, and records the items in h if p needs no further list; see ListedItems.
func (s *sentOffer) recordDescription(p peer.ID, h *head) {
	if !slices.ContainsFunc(h.Items, lacksID) {
		s.putList(p, listSummary{size: h.Size, tally: CountFiles(h.Items...)})
	}
}

// summarizeListOf returns what was listed for p. If p has requested no list since this peer started, it describes the offer.
func (s *sentOffer) summarizeListOf(p peer.ID) listSummary {
	if list, ok := s.listed[p]; ok {
		return list
	}
	return listSummary{size: s.Size, tally: s.Tally}
}

// judgeReport returns the outcome for the receiver t after its report m. Browsers may send no tally.
func (s *sentOffer) judgeReport(t report.OfferTaker, m message) report.Tally {
	listed := s.summarizeListOf(t.Peer).tally
	picked := int64(m.Picked.Count)
	switch {
	case s.Sealed: // the holder knows only encrypted files
		return s.Tally
	case t.State == report.OfferDelivered && m.State != report.OfferDelivered: // a late report
		return t.Tally
	case isValidTally(m.Tally):
		return m.Tally
	case picked > 0 && m.Browsing:
		return report.Tally{Files: min(picked, listed.Of), Of: listed.Of}
	case picked > 0: // the count is not one of files
		return report.Tally{}
	case m.State == report.OfferDelivered:
		return listed
	}
	return t.Tally
}

// hasSavedFiles reports whether a receiver is known to have some of the files, however the offer ends.
func hasSavedFiles(t report.OfferTaker) bool { return t.Tally.Files > 0 || t.Picked.Count > 0 }

// discloseTally returns what the receiver of o reports. The holder of a sealed offer must not learn the number of files.
func discloseTally(o report.Offer, t report.Tally) report.Tally {
	if o.Sealed {
		return report.Tally{}
	}
	return t
}
