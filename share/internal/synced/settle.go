package synced

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/messages"
	"github.com/p2pshare/p2pshare/share/report"
)

// A settlement covers the changes that exist when it begins. This device scans once, and asks each device that is online to do
// the same (messages.OpSettle). It then applies their changes, and waits until they have each other's (messages.OpApply).
// settle_here.go has the steps on one device.

const (
	settleEvery = 100 * time.Millisecond // how often a folder that settles is checked
	// meetMax is how long a device waits for the first other one, which may be started at about the same time.
	meetMax = 10 * time.Second
	// restMax is how long a folder waits for a dial, or for the news that a device has announced.
	restMax = dialMax + catchUpMax
	// farewellMax is how long the other devices get to learn the result.
	farewellMax = 2 * time.Second
)

// standing is what a device has said about itself.
type standing struct {
	known               index.Known
	behind, waits, asks bool
}

// hasAll reports whether the device has the changes with these stamps on its disk.
func (s standing) hasAll(stamps index.Known) bool { return !s.behind && s.known.Covers(stamps) }

// reply is the result of asking a device. Its stamps are nil if the device has said nothing.
type reply struct {
	standing
	answered bool        // false: the device has not answered messages.OpSettle
	scanned  index.Known // the stamps in its first answer, which this device must get
}

// settlement is one call of Syncer.Settle.
type settlement struct {
	*folder
	since   time.Time
	replies map[peer.ID]reply
}

// Settle exchanges the changes that the folder at dir has now, here and on the devices that are online. In the result, the
// devices count as online that have answered after since, even if they have gone again.
func (s *Syncer) Settle(ctx context.Context, dir string, since time.Time) (report.Synced, error) {
	f, err := s.findByDir(dir)
	if err != nil {
		return report.Synced{}, err
	}
	if f.checkRunning() != nil {
		return f.describeFolder(), nil
	}
	st := &settlement{folder: f, since: since, replies: map[peer.ID]reply{}}
	return st.run(ctx)
}

func (st *settlement) run(ctx context.Context) (s report.Synced, err error) {
	if err := st.meetDevices(ctx); err != nil {
		return s, err
	}
	if err := st.awaitRestOfIndex(ctx); err != nil {
		return s, err
	}
	stamps := st.collectStamps()
	held, err := st.scanAfterRules(ctx, stamps)
	if err != nil {
		return s, err
	}
	stamps.AddAll(st.cloneKnown())

	st.askAllToScan(ctx)
	for _, r := range st.replies {
		stamps.AddAll(r.known)
	}

	applied, err := st.applyChanges(ctx, stamps, listUnsaved)
	if err != nil {
		return s, err
	}
	st.askAllToApply(ctx, applied.known)
	st.confirmReplies()
	sole, isSoleKnown := st.exchange.checkSelectiveDevices(ctx, map[peer.ID]selection{})

	s = st.describeSettled(held, applied)
	s.Unconfirmed = st.exchange.needsConfirmationOf(applied.known)
	if isSoleKnown { // otherwise a device has not answered, and s keeps the last count
		s.OnlyHere = sole.onlyHere
		s.OnlyHerePaths = sole.onlyHerePaths
	}
	st.addStandings(&s, applied.known)
	st.awaitFarewell(ctx)
	return s, ctx.Err()
}

// scanAfterRules enters the changes of this device. They may wait for an ignore file among those with these stamps, so it applies
// those files first. It does not wait for other files, because the scan would find all that is changed meanwhile.
func (f *folder) scanAfterRules(ctx context.Context, stamps index.Known) (held *report.Problems, err error) {
	if _, err := f.applyChanges(ctx, stamps, listUnsavedRules); err != nil {
		return held, err
	}
	return f.enterPresentChanges(ctx)
}

// meetDevices waits until it is known which devices are online.
func (st *settlement) meetDevices(ctx context.Context) error {
	if err := st.awaitIndex(ctx); err != nil { // no device is asked before the state is loaded
		return err
	}
	for p := range st.exchange.getMembers().ByPeer {
		st.exchange.signalDeviceSeen(p, "") // dials it now, or tests its connection
	}
	meetUntil := time.Now().Add(meetMax)
	return st.awaitDevices(ctx, func() bool { return st.hasDialledAll(meetUntil) })
}

// awaitIndex waits until the state is loaded. A device that joins also waits for the first index, as long as another device
// answers. That one may have to read all of its files first.
func (f *folder) awaitIndex(ctx context.Context) error {
	for {
		if err := f.inspectLoop(ctx, "", nil); err != nil {
			return err
		}
		var lacksIndex bool
		f.store.withLock(func() { lacksIndex = f.store.record.Joining && !f.exchange.heard && f.exchange.mayDeviceAnswerSoon() })
		if !lacksIndex || f.describeFolder().State != report.FollowUpdating {
			return nil
		}
		if err := chans.Await(ctx, time.After(settleEvery)); err != nil {
			return err
		}
	}
}

// awaitRestOfIndex waits while this device has an early index, and a device that may have the rest answers.
func (f *folder) awaitRestOfIndex(ctx context.Context) error {
	var isEarly bool
	f.store.withLock(func() { isEarly = f.exchange.awaitsRest() })
	if !isEarly {
		return nil
	}

	return f.awaitLoop(ctx, func(*loop) (done bool) {
		f.store.withLock(func() { done = !f.exchange.awaitsRest() || !f.exchange.mayRestArriveSoon() })
		return done
	})
}

// awaitDevices waits until isReady holds, but at most for restMax. isReady is called with mu held.
func (f *folder) awaitDevices(ctx context.Context, isReady func() bool) error {
	for began := time.Now(); time.Since(began) < restMax; {
		var ready bool
		f.store.withLock(func() { ready = isReady() })
		if ready || chans.Await(ctx, time.After(settleEvery)) != nil {
			break
		}
	}
	return ctx.Err()
}

// hasDialledAll reports whether no further device is expected. The caller holds mu.
func (st *settlement) hasDialledAll(meetUntil time.Time) bool {
	metAny := len(st.exchange.devices) == 0
	for _, d := range st.exchange.devices {
		met := d.pulledAt.After(st.since)
		if !met && d.isConnecting() {
			return false
		}
		metAny = metAny || met || d.online || d.paused
	}
	return metAny || time.Now().After(meetUntil)
}

// collectStamps returns the stamps that the online devices have reported.
func (st *settlement) collectStamps() index.Known {
	st.store.mu.Lock()
	defer st.store.mu.Unlock()
	all := index.Known{}
	for _, d := range st.exchange.devices {
		if d.online {
			all.AddAll(d.known)
		}
	}
	return all
}

// askAllToScan asks each device once, including those that come online meanwhile.
func (st *settlement) askAllToScan(ctx context.Context) {
	wasAsked := func(d peer.AddrInfo) bool {
		_, asked := st.replies[d.ID]
		return asked
	}
	for {
		devices := slices.DeleteFunc(st.exchange.listOnline(), wasAsked)
		if len(devices) == 0 {
			return
		}
		for i, r := range st.askEach(ctx, devices, messages.OpSettle, st.cloneKnown()) {
			st.replies[devices[i].ID] = r
		}
	}
}

// askAllToApply waits for the devices that lacked some of these stamps in their replies.
func (st *settlement) askAllToApply(ctx context.Context, stamps index.Known) {
	devices := slices.DeleteFunc(st.exchange.listOnline(), func(d peer.AddrInfo) bool { return st.replies[d.ID].hasAll(stamps) })
	for i, later := range st.askEach(ctx, devices, messages.OpApply, stamps) {
		if later.known == nil {
			continue
		}
		r := st.replies[devices[i].ID]
		r.known = later.known
		r.behind = later.behind
		r.asks = later.asks
		r.waits = r.waits || (later.waits && !r.answered)
		st.replies[devices[i].ID] = r
	}
}

// askEach asks the devices at the same time.
func (st *settlement) askEach(ctx context.Context, devices []peer.AddrInfo, op string, stamps index.Known) []reply {
	replies := make([]reply, len(devices))
	var asking sync.WaitGroup
	for i, d := range devices {
		asking.Go(func() { replies[i] = st.sendRequest(ctx, d.ID, op, stamps) })
	}
	asking.Wait()
	return replies
}

func (st *settlement) sendRequest(ctx context.Context, p peer.ID, op string, stamps index.Known) reply {
	answer, err := st.exchange.inquire(ctx, p, messages.Summary{Op: op}, index.News{Known: stamps}, 0)
	if err != nil {
		return reply{} // the result names the device
	}
	return reply{standing{answer.IndexNews.Known, answer.Behind, answer.Waits, answer.Asks}, true, answer.IndexNews.Known}
}

// confirmReplies records what the devices have applied, because this peer may stop before its next pull.
func (st *settlement) confirmReplies() {
	defer st.exchange.storeUnsavedContacts()
	st.store.mu.Lock()
	defer st.store.mu.Unlock()
	for p, r := range st.replies {
		if d := st.exchange.devices[p]; d != nil && !r.behind {
			st.exchange.confirmChanges(d, r.known)
		}
	}
}

// addStandings adds what the devices have said during this settlement about the changes with these stamps.
func (st *settlement) addStandings(s *report.Synced, stamps index.Known) {
	st.store.mu.Lock()
	defer st.store.mu.Unlock()
	for i := range s.Devices {
		shown := &s.Devices[i]
		r := st.replies[shown.Peer]
		d := st.exchange.devices[shown.Peer]
		if d == nil {
			continue // it was removed a moment ago
		}
		met := r.answered || r.known != nil
		if d.pulledAt.After(st.since) && !(met && r.hasAll(stamps)) {
			r.standing = d.getStanding()
			met = true
		}
		hasScanned := r.answered || d.scannedAt.After(st.since)
		shown.Online = met
		shown.Connecting = false
		shown.Lacks = !met && d.lacksChanges(stamps)
		shown.Unchecked = met && !hasScanned
		shown.Current = met && r.hasAll(stamps) && stamps.Covers(r.scanned)
		shown.Waits = r.waits
		shown.Asks = r.asks
	}
}

func (f *folder) cloneKnown() (known index.Known) {
	f.store.withLock(func() {
		if f.store.state != nil {
			known = maps.Clone(f.store.state.Known)
		}
	})
	return known
}

// getStanding returns what the device has said in its answer to the last pull.
func (d *device) getStanding() standing { return standing{d.known, d.behind, d.waits, d.asks} }

// awaitFarewell waits until the online devices have learned the progress of this one, which may stop afterwards. They may be
// settling too, and could not tell otherwise that all is the same.
func (st *settlement) awaitFarewell(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, farewellMax)
	defer cancel()
	for !st.exchange.haveAllLearnedProgress() {
		st.board.news.Ring() // only the next pull proves that an answer has arrived
		if chans.Await(ctx, time.After(settleEvery/5)) != nil {
			return
		}
	}
}

func (x *exchange) haveAllLearnedProgress() bool {
	x.store.mu.Lock()
	defer x.store.mu.Unlock()
	now := x.board.measureProgress()
	for _, d := range x.devices {
		if d.online && d.learned != now {
			return false
		}
	}
	return true
}

// settleForDevice answers messages.OpSettle and messages.OpApply.
func (x *exchange) settleForDevice(ctx context.Context, p peer.ID, request messages.Message, answer *messages.Message) error {
	f, err := x.syncer.findByDir(x.dir)
	if err != nil || f.checkRunning() != nil {
		return messages.ErrBusy
	}
	isOnline := func() bool { return x.devices[p] == nil || x.devices[p].online }
	if err := f.awaitDevices(ctx, isOnline); err != nil { // files are only downloaded from devices that are online
		return err
	}
	if err := f.awaitRestOfIndex(ctx); err != nil {
		return err
	}

	stamps := index.Known{}
	stamps.AddAll(request.IndexNews.Known)
	held := new(report.Problems)
	if request.Op == messages.OpSettle {
		x.noteScanOf(p)
		held, err = f.scanAfterRules(ctx, stamps)
		if err != nil {
			return err
		}
		stamps.AddAll(f.cloneKnown())
	}

	applied, err := f.applyChanges(ctx, stamps, listUnsaved)
	s := f.describeSettled(held, applied)
	answer.IndexNews.Known = applied.known
	answer.Waits = s.Held > 0
	answer.Asks = s.State == report.FollowAsking
	answer.Behind = applied.reason != nil || (s.State == report.FollowWaiting && !answer.Waits)
	return err
}

func (x *exchange) noteScanOf(p peer.ID) {
	x.store.mu.Lock()
	defer x.store.mu.Unlock()
	if d := x.devices[p]; d != nil {
		d.scannedAt = time.Now()
	}
}
