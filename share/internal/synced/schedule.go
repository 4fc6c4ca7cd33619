package synced

import (
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/shares/watch"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/messages"
)

// schedule says what the loop has to do next, and when. It reads no clock.
type schedule struct {
	deleteAfter time.Duration // see Config.DeleteAfter

	scope       map[string]bool // the local paths for the next scan; see watch.Tree.Take
	scanAt      time.Time       // when the whole folder is scanned again
	scanTook    time.Duration   // how long the last walk took
	wholeScans  []time.Duration // the same for the last whole ones
	polledEvery time.Duration   // 0: the system reports changes

	quietScanAt  time.Time // scanAt, if nothing but the time asks for that scan
	quietScanMax time.Time // the latest time for it

	holdsBack   bool      // some entries can't be read
	rereadAt    time.Time // when they are tried again
	rereadPause time.Duration

	applyAt    time.Time // when the index is applied again; zero: it is applied completely
	applyPause time.Duration

	awaitsRules bool // see awaitRules
}

// wholeScansKept is the number of whole scans of which the fastest decides the pause. One scan may stall, as when a disk spins up.
const wholeScansKept = 3

// rereadMax is the longest pause between two attempts to read a file.
const rereadMax = 15 * time.Second

// The system does not report a change through a memory map, or through a hard link in another directory. Only a scan of the whole
// folder finds it. The pause between these scans is quietScanFactor times as long as a scan, but at least quietScanMin.
const (
	quietScanFactor = 1000
	quietScanMin    = 10 * time.Second
)

func chooseQuietScanPause(took time.Duration) time.Duration {
	return min(max(quietScanMin, quietScanFactor*took), watch.Interval)
}

// choosePause returns the time until the next update if nothing happens. applyAt is that field, or later.
func (sc *schedule) choosePause(now time.Time, failed bool, applyAt time.Time) time.Duration {
	if failed {
		return min(max(sc.chooseRest(), sc.applyAt.Sub(now)), retryMax)
	}
	pause := min(sc.scanAt.Sub(now), messages.Heartbeat) // the system does not report that a disk was removed
	if !applyAt.IsZero() {
		pause = min(pause, applyAt.Sub(now))
	}
	if sc.hasScan() {
		pause = min(pause, sc.chooseRest(), sc.deleteAfter)
	}
	if sc.holdsBack {
		pause = min(pause, max(retryMin, sc.rereadAt.Sub(now)))
	}
	return pause
}

// chooseRest returns the pause before a scan that repeats the last one.
func (sc *schedule) chooseRest() time.Duration { return max(retryMin, restFactor*sc.scanTook) }

func (sc *schedule) scanAll() { sc.scanPath(".", false) }

func (sc *schedule) scanAllSoon(now time.Time) { sc.scanAt = now.Add(sc.chooseRest()) }

// scanPath adds a path and all below it to the next scan. written is true if a program has written to it.
func (sc *schedule) scanPath(local string, written bool) {
	if sc.scope == nil {
		sc.scope = map[string]bool{}
	}
	sc.scope[local] = sc.scope[local] || written
}

func (sc *schedule) hasScan() bool { return len(sc.scope) > 0 }

func (sc *schedule) willScan(local string) bool { return index.IsAtOrBelowAny(local, sc.scope) }

func (sc *schedule) isWholeScanDue(now time.Time) bool { return !now.Before(sc.scanAt) }

// takeScope returns the paths for a scan that begins now.
func (sc *schedule) takeScope() map[string]bool {
	scope := sc.scope
	sc.scope = nil
	return scope
}

func (sc *schedule) noteWalk(took time.Duration) { sc.scanTook = took }

// planWholeScan sets the time of the next whole scan, after a scan that may have been one. reported is true if the system reports
// all changes.
func (sc *schedule) planWholeScan(now time.Time, whole, reported bool) {
	if sc.awaitsRules {
		sc.awaitsRules = false
		defer sc.scanAllSoon(now) // in place of the time that is chosen below
	}
	if whole {
		sc.wholeScans = append(sc.wholeScans[max(0, len(sc.wholeScans)+1-wholeScansKept):], sc.scanTook)
	}
	every := pollEvery
	if len(sc.wholeScans) > 1 {
		every = max(every, restFactor*slices.Min(sc.wholeScans))
	}
	if reported {
		sc.polledEvery = 0
		if whole {
			sc.scanAt = now.Add(max(every, chooseQuietScanPause(slices.Min(sc.wholeScans))))
			sc.quietScanAt = sc.scanAt
			sc.quietScanMax = now.Add(max(every, watch.Interval))
		}
		return
	}
	sc.polledEvery = every
	if whole || sc.scanAt.Sub(now) > every {
		sc.scanAt = now.Add(every)
	}
}

// walkPerFile is about the shortest time that a scan takes for a file.
const walkPerFile = 2 * time.Microsecond

// noteNewFiles extends the pause before the next quiet scan, because these files make it longer than the last one.
func (sc *schedule) noteNewFiles(count int) {
	if sc.quietScanAt.IsZero() || !sc.scanAt.Equal(sc.quietScanAt) {
		return
	}
	more := time.Duration(count) * walkPerFile * quietScanFactor
	sc.scanAt = sc.scanAt.Add(min(more, sc.quietScanMax.Sub(sc.scanAt)))
	sc.quietScanAt = sc.scanAt
}

// awaitRules repeats the scan soon, because a file with rules is being saved.
func (sc *schedule) awaitRules(now time.Time) {
	sc.awaitsRules = true
	sc.scanAllSoon(now)
}

func (sc *schedule) noteHeld(held bool) { sc.holdsBack = held }

func (sc *schedule) isRereadDue(now time.Time) bool { return !now.Before(sc.rereadAt) }

// reread adds the entries that could not be read to the next scan, and lets the attempt after that wait longer.
func (sc *schedule) reread(now time.Time, locals []string) {
	if len(locals) == 0 {
		sc.rereadAt = time.Time{}
		sc.rereadPause = 0
		return
	}
	for _, local := range locals {
		sc.scanPath(local, false)
	}
	sc.rereadPause = min(max(2*sc.rereadPause, retryMin), rereadMax)
	sc.rereadAt = now.Add(max(sc.rereadPause, sc.chooseRest()))
}

// applyNow sets a time that has passed on any clock.
func (sc *schedule) applyNow() { sc.applyAt = time.Unix(0, 0) }

// applyAfresh is like applyNow, after an event that may let earlier failures succeed.
func (sc *schedule) applyAfresh() {
	sc.applyNow()
	sc.applyPause = 0
}

// noteApplied is called after the index was applied. The pause grows while no change succeeds.
func (sc *schedule) noteApplied(progressed bool) {
	sc.applyAt = time.Time{}
	sc.applyPause = min(max(2*sc.applyPause, retryMin), retryMax)
	if progressed {
		sc.applyPause = retryMin
	}
}

func (sc *schedule) applyAfterPause(now time.Time, atLeast time.Duration) {
	sc.applyAt = now.Add(max(sc.applyPause, atLeast))
}
