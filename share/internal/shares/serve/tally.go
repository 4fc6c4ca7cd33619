package serve

import (
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// tally counts the bytes of one share that one stream has sent, for Config.Uploaded.
type tally struct {
	share  report.Share
	queued int64 // bytes that wait for the next write
	sent   int64
	end    func() // see crowds.beginServing
}

// talliesMax is the number of shares at which a stream reports its tallies before its end.
const talliesMax = 64

// chooseTally returns the tally for a content that was just opened. It returns nil for replicas, for the files of offers and
// synced folders, and for listings. If several shares have the content, it prefers the directory whose listing the peer has
// requested, and then a share of the file alone.
func (d *dataServer) chooseTally(id content.ID, found catalog.Holders) *tally {
	if d.server.Uploaded == nil || d.onlyLooks {
		return nil
	}
	var chosen *catalog.Record
	listed := d.server.uploads.lastListing(d.from.ID)
	for i := range found.Shares {
		switch r := &found.Shares[i]; {
		case !d.mayDownload(*r):
		case r.Stage == catalog.StageSynced || r.Owner.Kind == report.OwnerOffer:
			return nil
		case r.Kind == names.KindDir && r.ID == id:
			d.server.uploads.recordListing(d.from.ID, id)
		case r.Attrs == id || !strings.HasPrefix(found.Files[i].Path, r.Path): // it describes the directory, or an earlier version of it
		case chosen == nil || (chosen.ID != listed && (r.ID == listed || r.ID == id)):
			chosen = r
		}
	}
	if chosen == nil {
		return nil
	}
	for _, t := range d.tallies {
		if t.share.Path == chosen.Path {
			return t
		}
	}
	d.tallies = append(d.tallies, &tally{share: chosen.Share, end: d.server.crowds.beginServing(chosen.Share, d.from.ID)})
	return d.tallies[len(d.tallies)-1]
}

// listOffers returns the ID of an offer to the peer for each of its files that has the content that was just opened.
func (d *dataServer) listOffers(found catalog.Holders) (ids []string) {
	if d.server.SendsOffered == nil || d.onlyLooks || !d.isFile {
		return nil
	}
	for _, r := range found.Shares {
		if r.Owner.Kind == report.OwnerOffer && d.mayDownload(r) {
			ids = append(ids, r.Owner.ID)
		}
	}
	return ids
}

func (t *tally) countQueued(bytes int) {
	if t != nil {
		t.queued += int64(bytes)
	}
}

// countWritten records that the queued bytes were sent.
func (d *dataServer) countWritten() {
	for _, t := range d.tallies {
		t.sent += t.queued
		t.queued = 0
	}
	if len(d.tallies) >= talliesMax {
		d.reportTallies()
	}
}

// reportTallies calls Config.Uploaded, and keeps only the tally of the open content.
func (d *dataServer) reportTallies() {
	for _, t := range d.tallies {
		if t.sent > 0 {
			d.server.Uploaded(d.from.ID, t.share, t.sent, 0)
		}
		if t != d.tally {
			t.end()
		}
	}
	d.tallies = nil
	if d.tally != nil {
		d.tally.sent = 0
		d.tallies = []*tally{d.tally}
	}
}

// endTallies is called at the end of the stream.
func (d *dataServer) endTallies() {
	d.tally = nil
	d.reportTallies()
}

// recordListing records that p, which has a stream open, has requested the listing of a directory.
func (u *uploads) recordListing(p peer.ID, dir content.ID) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.byPeer[p].listing = dir
}

// recordShare records that p, which has a stream open, has requested a file of a share. t is nil if no share has the file.
func (u *uploads) recordShare(p peer.ID, t *tally) {
	u.mu.Lock()
	defer u.mu.Unlock()

	to := u.byPeer[p]
	switch {
	case t == nil || (to.hasFile && to.Share != t.share.Name):
		to.Share = ""
		to.ShareSize = 0
	case !to.hasFile:
		to.Share = t.share.Name
		to.ShareSize = t.share.Size
	}
	to.hasFile = true
}

func (u *uploads) lastListing(p peer.ID) content.ID {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.byPeer[p].listing
}
