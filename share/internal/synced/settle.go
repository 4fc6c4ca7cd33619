package synced

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/chans"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/members"
	"github.com/p2pshare/p2pshare/share/internal/synced/messages"
	"github.com/p2pshare/p2pshare/share/internal/synced/problems"
	"github.com/p2pshare/p2pshare/share/report"
)

// A folder is at rest if it has done all that it can do: it is up to date, waits or asks. To settle a folder, a device comes to
// rest itself, and then asks each device that is online to do the same (messages.OpSettle).

const (
	settleEvery = 100 * time.Millisecond // how often a folder that settles is checked
	// meetMax is how long a device waits for the first other one, which may be started at about the same time.
	meetMax = 10 * time.Second
	// restMax is how long a folder without work waits for a dial, or for the news that a device has announced.
	restMax = dialMax + catchUpMax
	// quietMax is how long it waits for files that have just been written; see package inuse.
	quietMax = 15 * time.Second
	// settleRoundsMax limits how often the devices are asked, because files may keep changing.
	settleRoundsMax = 5
	// stallMax is how long a device of a release without messages.OpSettle may lack changes while nothing is uploaded.
	stallMax = time.Minute
	// farewellMax is how long the other devices get to learn the result.
	farewellMax = 2 * time.Second
)

// standing is what a device has said about itself.
type standing struct {
	known               index.Known
	behind, waits, asks bool
}

// isSameAs reports whether the device has the same changes as one with these stamps.
func (s standing) isSameAs(own index.Known) bool {
	return !s.behind && s.known.Covers(own) && own.Covers(s.known)
}

// settlement is one call of Syncer.Settle.
type settlement struct {
	*folder
	since     time.Time
	countSent func() int64

	askedWith map[peer.ID]index.Known // the stamps that this device had when it last asked each one
	answers   map[peer.ID]standing
}

// Settle brings the folder at dir and the devices that are online to the same state, as far as they can get. In the result, the
// devices count as online that have answered after since, even if they have gone again. countSent returns the bytes that this peer
// has uploaded.
func (s *Syncer) Settle(ctx context.Context, dir string, since time.Time, countSent func() int64) (report.Synced, error) {
	f, err := s.findByDir(dir)
	if err != nil {
		return report.Synced{}, err
	}
	if f.checkRunning() != nil {
		return f.describeFolder(), nil
	}
	st := &settlement{folder: f, since: since, countSent: countSent, askedWith: map[peer.ID]index.Known{}, answers: map[peer.ID]standing{}}
	return st.run(ctx)
}

func (st *settlement) run(ctx context.Context) (report.Synced, error) {
	if err := st.rescan(ctx); err != nil {
		return report.Synced{}, err
	}
	for p := range st.exchange.getMembers().ByPeer {
		st.exchange.signalDeviceSeen(p, "") // dials it now, or tests its connection
	}
	meetUntil := time.Now().Add(meetMax)
	for round := 0; ; round++ {
		rested, err := st.awaitRest(ctx, func() bool { return st.hasHeardAll(meetUntil) })
		if err != nil {
			return rested, err
		}
		own := st.cloneKnown()
		devices := st.selectUnsettled(own)
		if len(devices) == 0 || round == settleRoundsMax {
			result := st.addStandings(rested, own)
			st.awaitFarewell(ctx)
			return result, nil
		}
		for _, p := range devices {
			st.askToSettle(ctx, p, own)
		}
	}
}

// rescan enters all changes on the disk, and tries again what has failed.
func (f *folder) rescan(ctx context.Context) error {
	return f.awaitUpdate(ctx, &task{scan: ".", run: func(e Editor) error {
		e.u.schedule.applyAfresh()
		e.u.downloads.forgetFailures()
		return nil
	}})
}

// awaitUpdate returns when an update with this task has ended. The state of the folder shows if that has failed.
func (f *folder) awaitUpdate(ctx context.Context, t *task) error {
	err := Handle{Syncer: f.syncer, Dir: f.dir, f: f}.runInLoop(ctx, t)
	if errors.Is(err, report.ErrNotSynced) {
		return err
	}
	return ctx.Err()
}

// awaitRest waits until the folder is at rest, and isReady holds or has not done so for restMax. isReady is called with mu held.
func (f *folder) awaitRest(ctx context.Context, isReady func() bool) (report.Synced, error) {
	began := time.Now()
	workedAt, confirmed := began, false
	for {
		var ready bool
		f.store.withLock(func() { ready = isReady() })
		s := f.describeWithUnscanned()
		isAboutToSend := time.Since(began) < quietMax && slices.ContainsFunc(s.Problems, isBeingWritten)
		switch {
		case s.State == report.FollowUpdating || isAboutToSend:
			workedAt, confirmed = time.Now(), false
		case !ready && time.Since(workedAt) < restMax:
			confirmed = false
		case confirmed:
			return s, nil
		default: // a folder that waits says so until its next update has ended, even if that has new work
			if err := f.awaitUpdate(ctx, &task{run: func(Editor) error { return nil }}); err != nil {
				return s, err
			}
			confirmed = true
			continue
		}
		if _, err := f.syncer.findByDir(f.dir); err != nil {
			return s, err
		}
		if err := chans.Await(ctx, time.After(settleEvery)); err != nil {
			return s, err
		}
	}
}

func isBeingWritten(p report.Problem) bool { return problems.HasCause(p, report.ErrModified) }

// hasMerged reports whether the index has these stamps, or can't get them because updates fail. The caller holds mu.
func (f *folder) hasMerged(known index.Known) bool {
	isFailing := !f.board.settled && f.board.status.Err != nil && f.board.status.Err != errNoAnswer
	return isFailing || f.store.state != nil && f.store.state.Known.Covers(known)
}

func (f *folder) cloneKnown() (known index.Known) {
	f.store.withLock(func() {
		if f.store.state != nil {
			known = maps.Clone(f.store.state.Known)
		}
	})
	return known
}

// hasHeardAll reports whether each device was dialled, and the news of those that are online are merged. The caller holds mu.
func (st *settlement) hasHeardAll(meetUntil time.Time) bool {
	metAny := len(st.exchange.devices) == 0
	for p, d := range st.exchange.devices {
		met := d.pulledAt.After(st.since)
		metAny = metAny || met || d.online || d.paused
		switch {
		case d.online && !(st.hasMerged(d.known) && st.hasMerged(st.answers[p].known)):
			return false
		case !met && d.isConnecting():
			return false
		}
	}
	return metAny || time.Now().After(meetUntil)
}

// selectUnsettled returns the online devices that were not asked yet, or may lack changes that have arrived since.
func (st *settlement) selectUnsettled(own index.Known) (devices []peer.ID) {
	for _, d := range st.exchange.listOnline() {
		before, asked := st.askedWith[d.ID]
		if !asked || !before.Covers(own) && !st.answers[d.ID].isSameAs(own) {
			devices = append(devices, d.ID)
		}
	}
	return devices
}

// askToSettle waits until a device is at rest, and records its answer if it gives one.
func (st *settlement) askToSettle(ctx context.Context, p peer.ID, own index.Known) {
	st.askedWith[p] = own
	answer, err := st.exchange.inquire(ctx, p, members.CanSettle, messages.Summary{Op: messages.OpSettle}, index.News{Known: own}, 0)
	switch {
	case err == nil:
		st.answers[p] = standing{answer.IndexNews.Known, answer.Behind, answer.Waits, answer.Asks}
	case errors.Is(err, messages.ErrOutdated):
		st.watchEarlierRelease(ctx, p, own)
	}
}

// watchEarlierRelease is askToSettle for a device that only says whether it is behind, and not whether it still works.
func (st *settlement) watchEarlierRelease(ctx context.Context, p peer.ID, own index.Known) {
	sent, sentAt := st.countSent(), time.Now()
	for time.Since(sentAt) < stallMax {
		var last standing
		var online bool
		st.store.withLock(func() {
			if d := st.exchange.devices[p]; d != nil {
				last, online = d.getStanding(), d.online
			}
		})
		st.answers[p] = last
		hasAll := !last.behind && last.known.Covers(own)
		if hasAll || last.asks || !online {
			return
		}
		if chans.Await(ctx, time.After(settleEvery)) != nil {
			return
		}
		if now := st.countSent(); now != sent {
			sent, sentAt = now, time.Now()
		}
	}
}

// getStanding returns what the device has said in its answer to the last pull.
func (d *device) getStanding() standing { return standing{d.known, d.behind, d.waits, d.asks} }

// addStandings returns s with what the devices have said during this settlement.
func (st *settlement) addStandings(s report.Synced, own index.Known) report.Synced {
	st.store.mu.Lock()
	defer st.store.mu.Unlock()
	for i := range s.Devices {
		shown := &s.Devices[i]
		last, met := st.answers[shown.Peer]
		d := st.exchange.devices[shown.Peer]
		hasPulled := d != nil && d.pulledAt.After(st.since)
		if hasPulled && (!met || !last.isSameAs(own)) {
			last, met = d.getStanding(), true
		}
		shown.Online, shown.Current, shown.Connecting = met, met && last.isSameAs(own), false
		shown.Waits, shown.Asks = last.waits, last.asks
	}
	return s
}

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

// settleForDevice answers messages.OpSettle of a device that has these stamps.
func (x *exchange) settleForDevice(ctx context.Context, p peer.ID, known index.Known, answer *messages.Message) error {
	f, err := x.syncer.findByDir(x.dir)
	if err != nil || f.checkRunning() != nil {
		return messages.ErrBusy
	}
	if err := f.rescan(ctx); err != nil {
		return err
	}
	s, err := f.awaitRest(ctx, func() bool {
		d := x.devices[p]
		return d == nil || d.online && f.hasMerged(known) // files are only downloaded from devices that are online
	})
	answer.IndexNews.Known = f.cloneKnown()
	answer.Waits, answer.Asks = s.Held > 0, s.State == report.FollowAsking
	answer.Behind = s.Missing > 0 || s.State == report.FollowWaiting && !answer.Waits
	return err
}
