package replica

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/seal"
)

// Fetcher downloads the replicas of pins. It owns their queue, the running downloads and the retries. Only LacksAttrs may be
// called outside of the Replicator's loop.
type Fetcher struct {
	self              pinset.Peer
	copies            *Inventory
	member            Member
	log               *slog.Logger
	problems          *Problems
	volunteer         *Volunteer
	room              *Room
	isCatchingUp      func() bool // reports whether this member is still receiving the log
	cancelVersionCopy func() bool // see versionCopies.giveWay
	wakeLoop          signal

	queue   []content.ID // content to download now
	active  map[content.ID]context.CancelFunc
	retries retries
	attrs   knownAttrs

	fetches sync.WaitGroup
	results chan fetchResult // capacity FetchesMax, enough for all downloads whose result was not processed yet
}

func newFetcher(c Config, problems *Problems, volunteer *Volunteer, room *Room, cancelVersionCopy func() bool, wakeLoop signal) *Fetcher {
	return &Fetcher{
		self:              c.Self,
		copies:            c.Copies,
		member:            c.Member,
		log:               c.Log,
		problems:          problems,
		volunteer:         volunteer,
		room:              room,
		isCatchingUp:      func() bool { return c.Raft.Carrier.IsCatchingUp() },
		cancelVersionCopy: cancelVersionCopy,
		wakeLoop:          wakeLoop,
		active:            map[content.ID]context.CancelFunc{},
		retries:           retries{tries: map[content.ID]retryState{}},
		attrs:             knownAttrs{stored: map[content.ID][]content.ID{}},
		results:           make(chan fetchResult, FetchesMax),
	}
}

// queueDueDownloads replaces the queue with those of the incomplete replicas that do not wait for a retry.
func (fe *Fetcher) queueDueDownloads(incomplete []content.ID, now time.Time) {
	fe.queue = fe.retries.listDueDownloads(incomplete, now)
}

func (fe *Fetcher) hasQueue() bool { return len(fe.queue) > 0 }

// startFetches starts the downloads in fe.queue, as long as there are free slots.
func (fe *Fetcher) startFetches(ctx context.Context, view View) {
	if fe.isCatchingUp() {
		return // downloads would take most of a slow connection from the log, and follow an outdated plan
	}

	for len(fe.queue) > 0 && ctx.Err() == nil {
		id := fe.queue[0]
		pin, pinned := view.State.Pin(id)
		isComplete := fe.copies.Has(id) && !fe.LacksAttrs(pin)
		if !pinned || fe.active[id] != nil || isComplete {
			fe.queue = fe.queue[1:]
			continue
		}

		m, ok := fe.copies.beginFetch(id)
		if !ok && fe.copies.areSlotsFull() {
			return
		}
		fe.queue = fe.queue[1:]
		if !ok {
			continue // another group of this peer is already downloading this content
		}

		o := share.HoldOptions{
			Kind:         share.Kind(pin.Kind.String()),
			Size:         pin.Size,
			Sources:      listDownloadSources(fe.self, view.State, view.Plan, pin),
			Adopt:        fe.member.Adopts() || fe.copies.isAdoptionPending(id),
			Previous:     fe.copies.findPreviousVersion(view.State, id),
			InBackground: isRepair(pin),
			Overdraft:    fe.room.chooseOverdraft(id),
		}

		fetchCtx, cancel := context.WithCancel(ctx)
		fe.active[id] = cancel
		fe.fetches.Go(func() { fe.fetchReplica(fetchCtx, pin, o, m) })
	}
}

// isDownloading reports whether the download of a pin has started, and its result was not recorded yet.
func (fe *Fetcher) isDownloading(id content.ID) bool { return fe.active[id] != nil }

func (fe *Fetcher) cancelUnplannedDownloads(d storeDiff, withoutAttrs []content.ID) {
	isUnwanted := func(id content.ID) bool { return !d.planned[id] && !slices.Contains(withoutAttrs, id) }
	for id, cancel := range fe.active {
		if isUnwanted(id) {
			cancel()
		}
	}
	maps.DeleteFunc(fe.retries.tries, func(id content.ID, _ retryState) bool { return isUnwanted(id) })

	fe.problems.forgetUnplanned(d.planned)
}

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

func (fe *Fetcher) fetchReplica(ctx context.Context, pin pinset.Pin, o share.HoldOptions, m *share.Progress) {
	ctx, cancel := fe.copies.watchProgress(ctx, &o, m)
	defer cancel()

	err := fe.copies.holdContent(ctx, pin.ID, o, fe.log)
	if err == nil && pin.Kind == pinset.KindDir {
		err = fe.fetchAttrs(ctx, pin, o)
	}

	fe.copies.Refresh(pin.ID)
	fe.results <- fetchResult{pin.ID, o.Overdraft, err}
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

// awaitFetches waits for all downloads, and records their results.
func (fe *Fetcher) awaitFetches(view View) {
	fe.fetches.Wait()
	fe.collectFinishedFetches(view)
}

func (fe *Fetcher) collectFinishedFetches(view View) {
	for {
		select {
		case f := <-fe.results:
			fe.recordFetchResult(view, f)
		default:
			return
		}
	}
}

func (fe *Fetcher) recordFetchResult(view View, f fetchResult) {
	fe.copies.endFetch(f.id)
	fe.active[f.id]()
	delete(fe.active, f.id)

	if f.err == nil {
		fe.retries.recordSuccess(f.id, time.Now())
	} else {
		fe.retries.recordFailure(f.id, time.Now())
	}

	problem := classifyFetchError(f.err)
	if pin, _ := view.State.Pin(f.id); problem == report.ProblemDisk && fe.volunteer.hasVolunteered(f.id) {
		fe.volunteer.declinePin(pin)
	}
	if problem == report.ProblemRoom {
		problem = fe.answerLackOfRoom(view, f)
	}
	fe.problems.setProblem(f.id, problem)
}

// answerLackOfRoom returns the problem that remains of a download that did not fit.
func (fe *Fetcher) answerLackOfRoom(view View, f fetchResult) report.Problem {
	if fe.problems.Problem(f.id) == "" && fe.cancelVersionCopy() {
		return ""
	}

	usage := fe.copies.Store.Usage()
	now := refusal{isDiskFull: !errors.Is(f.err, share.ErrOverQuota)}
	now.state = storeState{usage.Used, usage.Quota, fe.copies.countLent(), view.State.Index(), fe.room.countSpare(), fe.room.countSpareFirsts()}
	last := fe.problems.findRefusal(f.id)
	if last.state == now.state && last.isDiskFull == now.isDiskFull {
		return report.ProblemRoom
	}

	pin, _ := view.State.Pin(f.id)
	missing := estimateMissingBytes(f.err, pin.Size, usage)
	mayBorrow := !now.isDiskFull && missing > f.overdraft // otherwise the store grants no overdraft
	switch {
	case fe.volunteer.hasVolunteered(f.id):
		fe.volunteer.declinePin(pin)
	case fe.copies.requestRoom(missing, time.Now()):
		return ""
	case mayBorrow && fe.room.lendRoom(view, f.id, missing):
		delete(fe.retries.tries, f.id)
		return ""
	default:
		now.taker = fe.room.findRoomTaker(missing)
	}

	fe.problems.setRefusal(f.id, now)
	return report.ProblemRoom
}

// retryWithMoreRoom forgets the refusals that are older than the last gain of room. Otherwise a user who has just made room would
// be told that there is none.
func (fe *Fetcher) retryWithMoreRoom() {
	isDownloading := len(fe.active) > 0 // the store then does not count all parts as used
	if isDownloading || !fe.problems.HasProblem(report.ProblemRoom) {
		return
	}
	usage := fe.copies.Store.Usage()

	for _, id := range fe.problems.forgetRefusals(usage.Quota - usage.Used) {
		delete(fe.retries.tries, id)
		fe.wakeLoop.send()
	}
}

// judgePartialDownload keeps the files of a directory that was replaced during its download, because the new version needs most of
// them. Otherwise a folder that changes faster than it is copied would never be complete.
func (fe *Fetcher) judgePartialDownload(view View, id content.ID) verdict {
	was, known := view.State.Removed(id)
	if !known || was.Kind != pinset.KindDir {
		return goesNow
	}
	current, _ := view.State.Resolve(share.Name(was.Name).Lookup())
	place, _ := view.Plan.Place(current.ID)
	isAwaited := (slices.Contains(place.Holders, fe.self) || fe.volunteer.CanStandIn(view.Plan, current.ID)) && !fe.copies.Has(current.ID)
	if isAwaited && fe.problems.Problem(current.ID) != report.ProblemRoom {
		return stays
	}
	return goesNow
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
	if pin.Source.HasGaps() || isSealed(state, pin.ID) { // a pack, or a file that is carried over, may be only in another member's earlier version
		for _, m := range state.Members() {
			add(m.Peer, nil)
		}
	}
	return list
}

func isSealed(state *pinset.State, id content.ID) bool {
	for name := range state.NamesOf(id) {
		if seal.IsPinName(name) {
			return true
		}
	}
	return false
}
