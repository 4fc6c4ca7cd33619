package links

import (
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

// heldUses records which guests are using the link of an offer now. The offer counts a use only when it is complete, so
// without this record any number of guests could share its last use. The zero value is ready.
type heldUses struct {
	mu sync.Mutex
	by map[string]*heldUse // guarded by mu: by IP address
}

type heldUse struct {
	running int       // number of transfers
	until   time.Time // the guest keeps the use until then, also without a transfer
}

// hold gives a guest a use for one more transfer, unless other guests have all that countUses returns. After the
// transfer, call release with the time for which the guest keeps the use.
func (u *heldUses) hold(guest string, countUses func() int) (release func(keep time.Duration), ok bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for other, held := range u.by {
		if held.running == 0 && !time.Now().Before(held.until) {
			delete(u.by, other)
		}
	}
	if u.by[guest] == nil {
		if len(u.by) >= countUses() {
			return nil, false
		}
		if u.by == nil {
			u.by = map[string]*heldUse{}
		}
		u.by[guest] = &heldUse{}
	}
	held := u.by[guest]
	held.running++
	return func(keep time.Duration) {
		u.mu.Lock()
		defer u.mu.Unlock()
		held.running--
		held.until = time.Now().Add(keep)
	}, true
}

// forget removes the record of a guest, after the offer has counted that use.
func (u *heldUses) forget(guest string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	delete(u.by, guest)
}

// holdUse calls heldUses.hold for a request, and answers the request if other guests have all uses.
func (l *servedLink) holdUse(w http.ResponseWriter, r *http.Request) (release func(keep time.Duration), ok bool) {
	release, ok = l.uses.hold(remoteHost(r), l.countUsesForGuests)
	if !ok {
		w.Header().Set("Retry-After", "5")
		l.respondWithNotice(w, r, http.StatusServiceUnavailable, "linkInUse", "worksIfTheyStop")
	}
	return release, ok
}

// countUsesForGuests returns how many guests may use the link at the same time.
func (l *servedLink) countUsesForGuests() int {
	offers := l.contents.Library.Offers()
	i := slices.IndexFunc(offers, func(o share.Offer) bool { return o.ID == l.offer })
	if i >= 0 && !offers[i].State.Open() {
		return 0
	}
	if i < 0 || offers[i].Uses == 0 { // no code limits this offer
		return LinkConns
	}
	o := offers[i]
	uses := o.Uses
	for _, t := range o.Takers {
		isDownloading := !o.Receive && t.Peer != "" && t.State == share.OfferAccepted
		if isDownloading {
			uses--
		}
	}
	return max(uses, o.Left)
}
