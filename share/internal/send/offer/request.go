package offer

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// request asks others for files. It has a code like an offer, but the peers that know the code are the
// senders. After a peer has proved the code, its offers are accepted automatically and saved in the directory
// of the request, within the limits of the request. Such a peer may be a web page that can't be dialled, so
// the downloads use the connection that it has opened.
//
// The senders are in Offer.Takers. A sender has the state accepted until it has sent everything, and then the state delivered. It
// has the state declined if it has reported that it sends nothing.
type request struct{ codedOffer }

const (
	// requestItemsMax is how many files and directories one request accepts in all, because even empty files
	// take space on the disk.
	requestItemsMax = 100_000
	// requestEntriesMax is how many files and directories these directories have in all.
	requestEntriesMax = 1_000_000
	// requestEach is how many offers of one sender may be open for a request at a time.
	requestEach = 8
)

// applyReceiverState lets another peer use the code if t reports a final state before it has sent anything. This
// also happens if a user has mistaken the code for that of an offer.
func (r request) applyReceiverState(t *report.OfferTaker, state report.OfferState) report.OfferState {
	sends := slices.ContainsFunc(r.desk.store.Inbox, func(o *inboxOffer) bool { return o.Request == r.ID && o.From == t.Peer })
	if !state.Open() && !sends && t.State == report.OfferAccepted {
		t.State = report.OfferDeclined
		if !r.hasExpired() {
			r.Left++
		}
	}
	return ""
}

// findOpenFileRequest returns the open request for which p may send files. If p has lost its slot there, it gets the slot back;
// see keepOrRegainSlot. The caller holds d.mu.
func (d *Desk) findOpenFileRequest(p peer.ID) (_ request, ok bool) {
	for _, s := range slices.Backward(d.store.Sent) {
		if r, ok := s.asKind().(request); ok && r.State.Open() && r.keepOrRegainSlot(p) && r.hasAdmitted(p) {
			return r, true
		}
	}
	return request{}, false
}

// isPageOfEndedRequest locks d.mu, and reports whether c is from a web page that was opened for a request which has ended.
// Unlike a device, such a page has no other reason to make offers. The page may still ask about its earlier offer h.
func (d *Desk) isPageOfEndedRequest(c network.Conn, h *head) bool {
	if _, err := c.RemoteMultiaddr().ValueForProtocol(ma.P_WEBRTC_DIRECT); err != nil || h == nil {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	p := c.RemotePeer()
	if _, isOpen := d.findOpenFileRequest(p); isOpen || d.store.findInInbox(h.ID, p) != nil {
		return false
	}
	return slices.ContainsFunc(d.store.Sent, func(s *sentOffer) bool { return s.Receive && !s.State.Open() && s.findReceiver(p) != nil })
}

// listOpenOffers returns the offers of p that are open for a request. The other kinds have none.
func (s *sentOffer) listOpenOffers(p peer.ID) (open []*inboxOffer) {
	for _, t := range s.desk.store.Inbox {
		if t.Request == s.ID && t.From == p && t.State.Open() {
			open = append(open, t)
		}
	}
	return open
}

// awaitsFilesOf reports whether p has open offers for a request. They do not count if p is offline, and their downloads have failed.
func (s *sentOffer) awaitsFilesOf(p peer.ID) bool {
	return slices.ContainsFunc(s.listOpenOffers(p), func(t *inboxOffer) bool { return t.Problem == "" || s.desk.cfg.Node.Connected(p) })
}

// declineOffersOf is for a sender that loses its slot. Otherwise its offers would arrive when it returns.
func (s *sentOffer) declineOffersOf(p peer.ID) {
	for _, t := range s.listOpenOffers(p) {
		t.State = report.OfferDeclined
	}
}

// countBytesLeftToReceive returns how many more bytes a request accepts.
func (s *sentOffer) countBytesLeftToReceive() int64 {
	if s.Max == 0 {
		return math.MaxInt64 - s.Size
	}
	return max(0, s.Max-s.Size)
}

// acceptOffer accepts o, or returns the reason why the request does not accept it.
func (r request) acceptOffer(o *report.Offer) (refusal string) {
	switch fault := refuseHiddenNames(o.Items); {
	case len(r.listOpenOffers(o.From)) >= requestEach:
		return "too many offers at a time: wait until the others have arrived"
	case o.Size > r.countBytesLeftToReceive():
		return fmt.Sprintf("the receiver accepts only %d bytes more", r.countBytesLeftToReceive())
	case r.Count+o.Count > requestItemsMax:
		return fmt.Sprintf("the receiver accepts only %d files more: put them into a folder", requestItemsMax-r.Count)
	case fault != "":
		return fault
	}
	o.State = report.OfferAccepted
	o.Dir = r.Dir
	o.Request = r.ID
	r.Count += o.Count
	t := r.findReceiver(o.From)
	t.State, t.At, t.Alias = report.OfferAccepted, makeTimestamp(), cmp.Or(names.Escape(o.Alias), t.Alias)
	return ""
}

// refuseHiddenNames returns an error text if the name of an item begins with a dot. The user does not see the names
// before the files are saved, and other programs read files such as .profile.
func refuseHiddenNames(items []report.OfferItem) (refusal string) {
	for _, item := range items {
		if strings.HasPrefix(string(item.Name), ".") {
			return fmt.Sprintf("%s: names that begin with a dot are not accepted", names.Escape(string(item.Name)))
		}
	}
	return ""
}

// Admit checks the items of an offer before they are downloaded. It returns an error if the offer was accepted
// for a request, and the items exceed the limits of the request. The caller must call end after the download,
// with the number of bytes that have arrived.
func (d *Desk) Admit(o report.Offer, items []report.OfferItem) (end func(arrived int64), err error) {
	if o.Request == "" {
		return func(int64) {}, nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	t := d.store.findInInbox(o.ID, o.From)
	r := d.store.findSentOffer(o.Request)
	if t == nil || t.State != report.OfferAccepted {
		return nil, errNoOffer
	}
	room := t.Size // the request has been forgotten
	if r != nil {
		room = r.countBytesLeftToReceive() + t.Used
	}
	size := int64(0)
	for _, item := range items {
		size += item.Size
		if size < 0 || size > room {
			return nil, report.Explainf(report.ErrRefused, "its files have more than the %d bytes that are accepted", room)
		}
	}
	if r != nil {
		r.Entries -= t.Entries
	}
	t.Entries = 0 // a resumed download counts only once
	switch fault := refuseHiddenNames(items); {
	case len(items) > max(t.Count, len(t.Only)): // each picked path that the sender has lost is an item
		return nil, report.Explainf(report.ErrRefused, "it has %d files, and %d were accepted", len(items), t.Count)
	case fault != "":
		return nil, report.Explainf(report.ErrRefused, "%s", fault)
	case r == nil:
		return func(int64) {}, nil
	}
	use := func(bytes int64) {
		r.Size += bytes - t.Used
		t.Used = bytes
		d.saveOffers()
	}
	use(size)
	r.arriving++
	return func(arrived int64) {
		d.mu.Lock()
		defer d.mu.Unlock()
		r.arriving--
		use(min(arrived, size))
	}, nil
}

// AdmitEntries checks the number of files and directories in a directory of an offer that Admit has accepted, before
// they are created.
func (d *Desk) AdmitEntries(o report.Offer, entries int) error {
	if o.Request == "" {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	t := d.store.findInInbox(o.ID, o.From)
	r := d.store.findSentOffer(o.Request)
	if t == nil {
		return errNoOffer
	}
	if r == nil { // the request has been forgotten
		r = new(sentOffer)
	}
	if entries > requestEntriesMax-max(r.Entries, t.Entries) {
		return report.Explainf(report.ErrRefused, "it has %d files and folders, and only %d more are accepted", entries, requestEntriesMax-max(r.Entries, t.Entries))
	}
	r.Entries += entries
	t.Entries += entries
	d.saveOffers()
	return nil
}

// recordOfferArrival records that an offer of p for a request has arrived. It returns the state in which the request
// ends if all senders have sent everything.
func (s *sentOffer) recordOfferArrival(p peer.ID) (end report.OfferState) {
	if !s.State.Open() {
		return ""
	}
	if t := s.findReceiver(p); t != nil && len(s.listOpenOffers(p)) == 0 {
		t.State = report.OfferDelivered
		t.At = makeTimestamp()
	}
	if s.Left > 0 || s.hasUnfinishedReceiver() {
		return ""
	}
	return report.OfferDelivered
}

// ReportFullDisk tells the sender of an offer for a request why its files do not arrive. Such a sender may be a web page, which has
// no other way to learn it.
func (d *Desk) ReportFullDisk(ctx context.Context, o report.Offer) {
	if o.Request == "" {
		return
	}

	stop := d.newStateReport(o.ID, report.OfferWaiting)
	stop.NoSpace = true
	d.notifyPeer(ctx, o.From, stop)
}

// Refuse reports to the peer that made the request or offer r that this peer declines it.
func (d *Desk) Refuse(ctx context.Context, r report.Offer) {
	d.notifyPeer(ctx, r.From, d.newStateReport(r.ID, report.OfferDeclined))
}
