package replica

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// startFetches starts the downloads in r.queue, as long as there are free slots.
func (r *Replicator) startFetches(ctx context.Context) {
	if r.Raft.Carrier.IsCatchingUp() {
		return // downloads would take most of a slow connection from the log, and follow an outdated plan
	}

	for len(r.queue) > 0 && ctx.Err() == nil {
		id := r.queue[0]
		pin, pinned := r.View.State.Pin(id)
		isComplete := r.Copies.Has(id) && !r.LacksAttrs(pin)
		if !pinned || r.active[id] != nil || isComplete {
			r.queue = r.queue[1:]
			continue
		}

		m, ok := r.Copies.beginFetch(id)
		if !ok && r.Copies.areSlotsFull() {
			return
		}
		r.queue = r.queue[1:]
		if !ok {
			continue // another group of this peer is already downloading this content
		}

		o := share.HoldOptions{
			Kind:         share.Kind(pin.Kind.String()),
			Size:         pin.Size,
			Sources:      listDownloadSources(r.Self, r.View.State, r.View.Plan, pin),
			Adopt:        r.Member.Adopts() || r.Copies.isAdoptionPending(id),
			Previous:     r.Copies.findPreviousVersion(r.View.State, id),
			InBackground: isRepair(pin),
			Overdraft:    r.Room.chooseOverdraft(id),
		}

		fetchCtx, cancel := context.WithCancel(ctx)
		r.active[id] = cancel
		r.fetches.Go(func() { r.fetchReplica(fetchCtx, pin, o, m) })
	}
}

// isDownloading reports whether the download of a pin has started, and its result was not recorded yet.
func (r *Replicator) isDownloading(id content.ID) bool { return r.active[id] != nil }

// isRepair reports whether a pin has reached another member before. Until then, the user who pinned it may be waiting.
func isRepair(pin pinset.Pin) bool {
	return slices.ContainsFunc(pin.Copies, func(member pinset.Peer) bool { return member != pin.By })
}

// findPreviousVersion returns the latest content that had one of the names of id, and of which this member has a replica. It
// returns the zero ID if there is none.
func (cs *Inventory) findPreviousVersion(state *pinset.State, id content.ID) content.ID {
	for name := range state.NamesOf(id) {
		for _, b := range state.History(name) {
			if b.ID != id && cs.Has(b.ID) {
				return b.ID
			}
		}
	}
	return content.ID{}
}

func (r *Replicator) fetchReplica(ctx context.Context, pin pinset.Pin, o share.HoldOptions, m *share.Progress) {
	ctx, cancel := r.Copies.watchProgress(ctx, &o, m)
	defer cancel()

	err := r.Copies.holdContent(ctx, pin.ID, o, r.Log)
	if err == nil && pin.Kind == pinset.KindDir {
		err = r.fetchAttrs(ctx, pin, o)
	}

	r.Copies.Refresh(pin.ID)
	r.results <- fetchResult{pin.ID, o.Overdraft, err}
}

// watchProgress makes a download record its progress in m. The returned context ends when the download stalls.
func (cs *Inventory) watchProgress(ctx context.Context, o *share.HoldOptions, m *share.Progress) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stall := time.AfterFunc(fetchStall, cancel)

	var done, checked int64
	o.Progress = func(p share.Progress) {
		if p.Done != done || p.Checked != checked { // this needs no lock, because Progress is not called concurrently
			done = p.Done
			checked = p.Checked
			stall.Reset(fetchStall)
		}
		cs.setProgress(m, p)
	}

	return ctx, func() {
		stall.Stop()
		cancel()
	}
}

// holdContent downloads a replica, unless the store has it.
func (cs *Inventory) holdContent(ctx context.Context, id content.ID, o share.HoldOptions, log *slog.Logger) error {
	if cs.Has(id) {
		return nil
	}

	start := time.Now()
	_, err := cs.Store.Hold(ctx, id, o)
	log.Debug("a replica was downloaded", "id", id, "bytes", o.Size, "took", time.Since(start), "err", err)
	cs.setPartlyDownloaded(id, err != nil)
	return err
}

type fetchResult struct {
	id        content.ID
	overdraft int64
	err       error
}

func (r *Replicator) collectFinishedFetches() {
	for {
		select {
		case f := <-r.results:
			r.recordFetchResult(f)
		default:
			return
		}
	}
}

func (r *Replicator) recordFetchResult(f fetchResult) {
	r.Copies.endFetch(f.id)
	r.active[f.id]()
	delete(r.active, f.id)

	if f.err == nil {
		r.retries.recordSuccess(f.id, time.Now())
	} else {
		r.retries.recordFailure(f.id, time.Now())
	}

	problem := classifyFetchError(f.err)
	if pin, _ := r.View.State.Pin(f.id); problem == report.ProblemDisk && r.Volunteer.hasVolunteered(f.id) {
		r.Volunteer.declinePin(pin)
	}
	if problem == report.ProblemRoom {
		problem = r.answerLackOfRoom(f)
	}
	r.Problems.setProblem(f.id, problem)
}

// answerLackOfRoom returns the problem that remains of a download that did not fit.
func (r *Replicator) answerLackOfRoom(f fetchResult) report.Problem {
	if r.Problems.Problem(f.id) == "" && r.Reviewer.copying.giveWay() {
		return ""
	}

	usage := r.Copies.Store.Usage()
	now := refusal{isDiskFull: !errors.Is(f.err, share.ErrOverQuota)}
	now.state = storeState{usage.Used, usage.Quota, r.Copies.countLent(), r.View.State.Index(), r.Room.countSpare(), r.Room.countSpareFirsts()}
	last := r.Problems.findRefusal(f.id)
	if last.state == now.state && last.isDiskFull == now.isDiskFull {
		return report.ProblemRoom
	}

	pin, _ := r.View.State.Pin(f.id)
	missing := estimateMissingBytes(f.err, pin.Size, usage)
	mayBorrow := !now.isDiskFull && missing > f.overdraft // otherwise the store grants no overdraft
	switch {
	case r.Volunteer.hasVolunteered(f.id):
		r.Volunteer.declinePin(pin)
	case r.Copies.requestRoom(missing, time.Now()):
		return ""
	case mayBorrow && r.Room.lendRoom(r.View, f.id, missing):
		delete(r.retries.tries, f.id)
		return ""
	default:
		now.taker = r.Room.findRoomTaker(missing)
	}

	r.Problems.setRefusal(f.id, now)
	return report.ProblemRoom
}

// retryWithMoreRoom forgets the refusals that are older than the last gain of room. Otherwise a user who has just made room would
// be told that there is none.
func (r *Replicator) retryWithMoreRoom() {
	isDownloading := len(r.active) > 0 // the store then does not count all parts as used
	if isDownloading || !r.Problems.HasProblem(report.ProblemRoom) {
		return
	}
	usage := r.Copies.Store.Usage()

	for _, id := range r.Problems.forgetRefusals(usage.Quota - usage.Used) {
		delete(r.retries.tries, id)
		r.Wake()
	}
}

const sourcesMax = 16

// listDownloadSources returns the peers that a download asks first: members with a verified replica, the peer that
// pinned the content, and members that download it at the same time.
func listDownloadSources(self pinset.Peer, state *pinset.State, plan *pinset.Plan, pin pinset.Pin) []peer.AddrInfo {
	var list []peer.AddrInfo
	seen := map[pinset.Peer]bool{self: true}
	add := func(p pinset.Peer, addrs []string) {
		if seen[p] || len(list) == sourcesMax {
			return
		}
		seen[p] = true
		if m, member := state.Member(p); member {
			addrs = slices.Concat(m.Addrs, addrs)
		}
		if info, err := (record.KnownMember{Peer: p, Addrs: addrs}).Info(); err == nil {
			list = append(list, info)
		}
	}

	sound := ReliableMembers(state)
	for _, reliable := range []bool{true, false} { // the second pass adds members that were offline or failed proofs, because they may have the content now
		for _, p := range pin.Copies {
			if sound[p] == reliable {
				add(p, nil)
			}
		}
		if reliable && pin.Source != nil {
			add(pin.Source.Peer, pin.Source.Addrs)
		}
	}

	if plan != nil {
		place, _ := plan.Place(pin.ID)
		for _, p := range place.Holders {
			add(p, nil)
		}
	}
	if pin.Source.HasGaps() { // a file that is carried over may be only in another member's earlier version
		for _, m := range state.Members() {
			add(m.Peer, nil)
		}
	}
	return list
}

const (
	fetchRetry = time.Second // delay of the next attempt after the first failure
	// fetchRetryMax is the longest delay before a retry. Each failure doubles the delay up to this limit. The
	// limit is low, because a repair may wait this long after its source has come back online.
	fetchRetryMax = 30 * time.Second
	// retrySpacing is the minimum time between two retries, for all content together. It applies from the
	// third attempt on. So a member is not busy with content that is not available, even if there is a lot of
	// it.
	retrySpacing = time.Second
	// retriesHastened is how many waiting downloads are retried at once after another download succeeds,
	// because the source of that download may also have their content. With two retries after each success,
	// all download slots are soon in use, and a retry that fails does not end the series.
	retriesHastened = 2
)

// retries has the content whose last download failed.
type retries struct {
	tries map[content.ID]retryState
	// lastSlot is the latest reserved retry time. The retry times of different content are retrySpacing
	// apart.
	lastSlot time.Time
}

// retryState records how many downloads of some content have failed in a row, and the earliest time of the next
// attempt.
type retryState struct {
	count int
	after time.Time
}

// listDueDownloads returns the missing content that can be downloaded now. New content comes first, followed by the
// content that has waited longest. So unavailable content does not block anything else.
func (t *retries) listDueDownloads(missing []content.ID, now time.Time) []content.ID {
	var list, again []content.ID
	for _, id := range missing {
		if x, failed := t.tries[id]; !failed {
			list = append(list, id)
		} else if !now.Before(x.after) {
			again = append(again, id)
		}
	}

	slices.SortStableFunc(again, func(a, b content.ID) int { return t.tries[a].after.Compare(t.tries[b].after) })
	return append(list, again...)
}

// recordFailure records that a download of id has failed, and schedules the next attempt. After the first failure,
// this attempt is one second later. Attempts after further failures are at least retrySpacing apart, even for
// different content.
func (t *retries) recordFailure(id content.ID, now time.Time) {
	x := t.tries[id]
	pause := min(fetchRetry<<min(x.count, 10), fetchRetryMax)
	x.count++
	x.after = now.Add(pause)
	t.tries[id] = x
	if x.count == 1 {
		return
	}

	t.lastSlot = laterTime(t.lastSlot, now).Add(retrySpacing)
	if last := now.Add(time.Duration(len(t.tries)) * retrySpacing); t.lastSlot.After(last) {
		t.lastSlot = last // limit the delay, because some of the reserved times are for content that is no longer needed
	}
	x.after = laterTime(x.after, t.lastSlot)
	t.tries[id] = x
}

func laterTime(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// recordSuccess forgets the failed attempts for content that is now downloaded. If attempts had failed, some
// other failed downloads are retried now, because their source may also be online again.
func (t *retries) recordSuccess(id content.ID, now time.Time) {
	if _, failed := t.tries[id]; !failed {
		return
	}
	delete(t.tries, id)

	for range retriesHastened {
		next, found := content.ID{}, false
		for id, x := range t.tries {
			if x.after.After(now) && (!found || x.after.Before(t.tries[next].after)) {
				next, found = id, true
			}
		}
		if !found {
			return
		}

		x := t.tries[next]
		x.after = now
		t.tries[next] = x
	}
}
