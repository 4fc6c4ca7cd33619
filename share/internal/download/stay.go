package download

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/limit"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

// A peer with node.RoleVisitor ends with its download. If the sharer has left, it may then take the only copy of some chunk groups away.
// So it keeps seeding until the others have reported their end, or another peer says that it serves the whole share. Their silence
// means nothing, because the network may be away for a moment.

const (
	// A download stays at most as long as it has taken, or stayMin if that is longer.
	stayMin = time.Minute
	// idleMax is how long a stay goes on when nobody needs it. A peer that it does not know may be about to download from it.
	idleMax = time.Second
	// endsMax is the number of peers whose last reports are remembered. One swarm has far fewer.
	endsMax = 4096
	// answerMax is how long a peer may take to say that it stays. A sharer waits some seconds if it may be leaving.
	answerMax = 4 * time.Second
)

// stay is a finished download that keeps seeding.
type stay struct {
	share   wire.ShareRef
	isNamed func(wire.ShareRef, peer.ID) bool // whether a peer means the same share
	last    wire.Progress
	swarm   []peer.ID
	others  []peer.ID // those of the swarm that may still be downloading; guarded by stays.mu
	began   time.Time // the download
	seeding *fetch.Seeding
	until   time.Time

	// offeredUntil is set once no other stay has taken over. Only then can others rely on this one, so no two leave it to each other.
	offeredUntil atomic.Pointer[time.Time]
}

type stays struct {
	mu   sync.Mutex // guards the fields below
	list []*stay
	ends map[reportedEnd]time.Time
}

// reportedEnd names a download of another peer that has sent its last report.
type reportedEnd struct {
	by    peer.ID
	share wire.ShareRef
}

// RecordEnd records that a peer has ended its download of a share, so that no stay waits for it.
func (dl *Downloader) RecordEnd(share wire.ShareRef, by peer.ID) {
	all := &dl.stays
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.ends == nil {
		all.ends = map[reportedEnd]time.Time{}
	}
	limit.MakeRoom(all.ends, endsMax) // a stay then lasts its whole time
	all.ends[reportedEnd{by, share}] = time.Now()
}

// isAwaitingOthers reports whether a peer that s stays for has not reported its end.
func (all *stays) isAwaitingOthers(s *stay) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	for end, at := range all.ends {
		if i := slices.Index(s.others, end.by); i >= 0 && !at.Before(s.began) && s.isNamed(end.share, end.by) {
			s.others = slices.Delete(s.others, i, i+1)
		}
	}
	return len(s.others) > 0
}

// listOpen forgets those that have run out of time.
func (all *stays) listOpen() []*stay {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.list = slices.DeleteFunc(all.list, func(s *stay) bool { return time.Now().After(s.until) })
	return slices.Clone(all.list)
}

func (all *stays) add(s *stay) {
	time.AfterFunc(time.Until(s.until), s.seeding.End)
	all.listOpen()

	all.mu.Lock()
	defer all.mu.Unlock()
	all.list = append(all.list, s)
}

func (all *stays) end(s *stay) {
	s.seeding.End()

	all.mu.Lock()
	defer all.mu.Unlock()
	all.list = slices.DeleteFunc(all.list, func(other *stay) bool { return other == s })
}

// stayIfNeeded ends the seeding of a download that has succeeded, unless its swarm may need it.
func (d *Download) stayIfNeeded(last wire.Progress, took time.Duration) {
	swarm := d.sources.ListSwarm()
	if !d.isVisitor() || len(swarm) == 0 || d.share.IsPin {
		d.seeding.End()
		return
	}

	id := d.candidate.ID
	name := OpenManifest(d.candidate).Name
	d.stays.add(&stay{
		share:   d.share,
		isNamed: func(ref wire.ShareRef, by peer.ID) bool { return ref.Proves(by, id, name) },
		last:    last,
		swarm:   swarm,
		others:  d.sources.ListUnfinished(),
		began:   time.Now().Add(-took),
		seeding: d.seeding,
		until:   time.Now().Add(limitStay(took)),
	})
}

func limitStay(took time.Duration) time.Duration { return max(took, stayMin) }

// MayStay reports whether a finished download is still seeding.
func (dl *Downloader) MayStay() bool { return len(dl.stays.listOpen()) > 0 }

// StaysFor reports whether another download of the same swarm may leave, because a whole copy here stays long enough.
func (dl *Downloader) StaysFor(share wire.ShareRef, asker peer.ID) bool {
	return slices.ContainsFunc(dl.stays.listOpen(), func(s *stay) bool {
		until := s.offeredUntil.Load()
		isReliable := until != nil && time.Until(*until) > stayMin/2 && s.last.End == wire.EndedWithAll
		return isReliable && slices.Contains(s.swarm, asker) && s.isNamed(share, asker)
	})
}

// StayForSwarms returns when no finished download is needed any more, or ctx ends. countUploads returns the number of peers that
// download from this one. explain is called once for each download that does stay, with the time at which it ends at the latest.
// The result is true if that time has ended a stay.
func (dl *Downloader) StayForSwarms(ctx context.Context, countUploads func() int64, explain func(until time.Time)) (wasCutShort bool) {
	for _, s := range dl.stays.listOpen() {
		limited, cancel := context.WithDeadline(ctx, s.until)
		dl.stayWhileNeeded(limited, s, countUploads, explain)
		wasCutShort = wasCutShort || errors.Is(limited.Err(), context.DeadlineExceeded)
		cancel()
		dl.stays.end(s)
	}
	return wasCutShort
}

func (dl *Downloader) stayWhileNeeded(ctx context.Context, s *stay, countUploads func() int64, explain func(time.Time)) {
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, end := context.WithCancel(ctx)
	defer end()
	until, _ := ctx.Deadline()

	isNeeded := func() bool { return dl.stays.isAwaitingOthers(s) || countUploads() > 0 }
	watching.Go(func() {
		defer end()
		awaitIdle(ctx, isNeeded)
	})

	if dl.findReplacement(ctx, s, wire.StaysOn, wire.StaysBriefly) {
		return
	}
	s.offeredUntil.Store(&until)

	for isExplained := false; ctx.Err() == nil; {
		if !isExplained && isNeeded() {
			isExplained = true
			explain(until)
		}
		if chans.Await(ctx, time.After(wire.ProgressEvery)) == nil && dl.findReplacement(ctx, s, wire.StaysOn) {
			return
		}
	}
}

// awaitIdle returns when nobody has needed this peer for idleMax.
func awaitIdle(ctx context.Context, isNeeded func() bool) {
	neededAt := time.Now()
	for tick := time.Tick(idleMax / 10); time.Since(neededAt) < idleMax && chans.Await(ctx, tick) == nil; {
		if isNeeded() {
			neededAt = time.Now()
		}
	}
}

// findReplacement reports whether a peer of the swarm gives one of these answers.
func (dl *Downloader) findReplacement(ctx context.Context, s *stay, answers ...wire.Stay) bool {
	ctx, cancel := context.WithTimeout(ctx, answerMax)
	defer cancel()
	return dl.Engine.AskWhoStays(ctx, s.swarm, s.share, s.last, func(answer wire.Stay) bool { return slices.Contains(answers, answer) })
}
