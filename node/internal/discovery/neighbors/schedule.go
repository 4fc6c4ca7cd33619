package neighbors

import (
	"math/rand/v2"
	"time"
)

const (
	// hereEvery is the time between two announcements, plus or minus a tenth. Shorter intervals would keep
	// the radios of mobile devices awake. Neighbors tolerate two lost announcements in a row.
	hereEvery = 30 * time.Second
	// hereSoon is the delay before a change of the provided keys is announced, so that further changes are
	// announced with it. hereGap is the minimum time between two such announcements.
	hereSoon = 200 * time.Millisecond
	hereGap  = 5 * time.Second
)

// helloAt lists the times at which a peer sends its hellos, counted from the first hello. Peers that don't
// know the sender yet answer a hello. There are several hellos because datagrams get lost.
var helloAt = []time.Duration{0, 300 * time.Millisecond, time.Second}

// schedule decides when a peer sends announcements to its local networks: first some hellos, and then regular
// announcements that it is still online. It has no clock and sends nothing itself.
type schedule struct {
	stays  bool      // the peer also sends regular announcements, and not only hellos
	due    time.Time // when the next announcement is sent; zero: never
	sent   time.Time
	hellos int // how many hellos of the current burst were sent
}

// newSchedule returns the schedule of a peer that has just started. If the argument stays is false, the peer
// sends no regular announcements, and the schedule is empty until startHellos is called.
func newSchedule(stays bool, now time.Time) *schedule {
	a := &schedule{stays: stays, sent: now, hellos: len(helloAt)}
	if stays {
		a.startHellos(now)
	}
	return a
}

// startHellos schedules a new series of hellos, which begins immediately; see helloAt.
func (a *schedule) startHellos(now time.Time) {
	a.hellos = 0
	a.due = now
}

// announceSoon plans an announcement after a change of the keys that this peer provides. If an announcement is
// already due earlier, its time does not change, so that continuous changes can't delay it forever.
func (a *schedule) announceSoon(now time.Time) {
	if !a.stays || a.hellos < len(helloAt) {
		return // this peer announces nothing, or a hello that is due also announces the change
	}
	if at := now.Add(max(hereSoon, hereGap-now.Sub(a.sent))); at.Before(a.due) {
		a.due = at
	}
}

// takeDuePresence returns the type of the announcement that is due, and plans the one after it.
func (a *schedule) takeDuePresence(now time.Time) presenceType {
	what := presenceHere
	if a.hellos < len(helloAt) {
		what = presenceHello
		a.hellos++
	}
	a.sent = now
	a.due = time.Time{}
	switch {
	case a.hellos < len(helloAt):
		a.due = now.Add(helloAt[a.hellos] - helloAt[a.hellos-1])
	case a.stays:
		a.due = now.Add(hereEvery*9/10 + rand.N(hereEvery/5))
	}
	return what
}
