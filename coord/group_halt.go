package coord

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftlog"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/share"
)

// If this peer has a problem with one group, it stops taking part in that group only. Other groups and shares
// continue, and the group itself continues if enough members remain. The member retries every haltPause if
// the disk is full or read-only, or if permissions are missing. If the log has a command of a newer version,
// the member waits for an update of this program.
//
// So it does after an I/O error. It then acknowledges nothing until it has read its log from the disk again. A slow write is no
// problem of this kind: it waits, while the other voters replace a leader.
var (
	// ErrHalted is returned while this member is stopped because of a problem. The member continues
	// automatically when the problem is solved.
	ErrHalted = errors.New("this member has stopped taking part in the group")
	// ErrNoRoom is returned when this peer's disk has no space for the log of a group.
	ErrNoRoom = errors.New("this device's disk has no room for the log of the group")
)

// haltPause is the time after which a member that has stopped tries to continue.
const haltPause = 5 * time.Second

func (g *Group) haltOnError(err error) {
	why := fmt.Errorf("%w: %w", ErrHalted, err)
	switch {
	case raftlog.IsFull(err):
		why = fmt.Errorf("%w: %w (%w)", ErrHalted, ErrNoRoom, err)
	case errors.Is(err, pinset.ErrUnknownCommand):
		why = fmt.Errorf("%w: a newer p2pshare is needed: %w", ErrHalted, err)
	case errors.Is(err, ErrDiverged):
		g.writeDivergedMarker(err)
	}
	if before := g.stopError(); before == nil || before.Error() != why.Error() {
		g.log.Error("this member has stopped", "err", err)
	}
	g.setStopError(why)
}

// awaitRetryAfterHalt keeps the member stopped. It returns nil when it is time to retry, or when ctx has ended.
func (g *Group) awaitRetryAfterHalt(ctx context.Context, why error) error {
	if errors.Is(why, pinset.ErrUnknownCommand) || errors.Is(why, pinset.ErrBadCommand) || errors.Is(why, ErrDiverged) {
		return g.stayStopped(ctx, why)
	}
	pause, cancel := context.WithTimeout(ctx, haltPause)
	defer cancel()
	return g.stayStopped(pause, why)
}

// errDirMissing means that the directory of a group has vanished while the peer was running.
var errDirMissing = errors.New("its files are missing: check that the disk with the data directory is connected")

// rereadGroupFile replaces what the member remembers by what is on the disk. Raft must never start from memory: below the empty
// mount point of a missing disk it would make a new log, and vote with that. The caller holds g.writing.
func (g *Group) rereadGroupFile() error {
	if _, err := os.Stat(g.dir); errors.Is(err, fs.ErrNotExist) {
		return errDirMissing
	}
	f, _, err := record.Read(g.dir, g.id)
	if errors.Is(err, syscall.EIO) { // a start takes that for damage, but it may pass
		return fmt.Errorf("read the files of the group: %w", syscall.EIO)
	}
	if err != nil {
		return err
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	g.file = f
	return nil
}

// diskFullState decides when a leader with a full disk hands over leadership, because another member may have
// space. If all disks are full, leadership must not move constantly. So the leader waits for a second refused
// write, some seconds after the first, and limits how often it hands over.
type diskFullState struct {
	mu           sync.Mutex
	since        time.Time // guarded by mu: time of the first refused write
	handedOverAt time.Time // guarded by mu: time of the last attempt to hand over leadership
}

const (
	handOverAfter = 3 * time.Second  // time between the first write refused because of a full disk and the handover of leadership
	handOverAgain = 30 * time.Second // time between two attempts to hand over leadership
)

// shouldTransferLeadership records a refused write, and reports whether to hand over leadership.
func (f *diskFullState) shouldTransferLeadership(now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if now.Sub(f.since) > handOverAgain {
		f.since = now
	}
	if now.Sub(f.since) < handOverAfter || now.Sub(f.handedOverAt) < handOverAgain {
		return false
	}
	f.handedOverAt = now
	return true
}

// A temporary problem is logged when it has lasted for problemLogAfter, then every problemLogAgain, and when
// it is over. So a router that is off for a week causes one line per hour.
const (
	problemLogAfter = 10 * time.Second
	problemLogAgain = time.Hour
)

// diskCheckEvery is the time between two checks for a full disk. A check calls stat for each parent directory
// of the replicas.
const diskCheckEvery = problemLogAfter / 2

type problemLog struct {
	leaderless, full problem
	diskChecked      time.Time
	diskFull         bool                     // result of the last check
	silent           map[pinset.Peer]*problem // for each other member: how long it has not answered; nil if this member does not lead
}

type problem struct {
	since, loggedAt time.Time // since is zero while there is no problem; loggedAt is zero until the problem is logged
}

// recordState records whether there is a problem now. The results say whether the caller should log the
// beginning or the end of the problem, and how long the problem has lasted.
func (t *problem) recordState(hasProblem bool, now time.Time) (logBegin, logEnd bool, lasted time.Duration) {
	if !hasProblem {
		logEnd = !t.loggedAt.IsZero()
		lasted = now.Sub(t.since)
		*t = problem{}
		return false, logEnd, lasted
	}
	if t.since.IsZero() {
		t.since = now
	}
	lasted = now.Sub(t.since)
	if lasted < problemLogAfter || (!t.loggedAt.IsZero() && now.Sub(t.loggedAt) < problemLogAgain) {
		return false, false, lasted
	}
	t.loggedAt = now
	return true, false, lasted
}

// logProblems logs when a lasting problem begins or ends: a missing leader, a full disk or a silent member.
func (g *Group) logProblems(n *raftnode.Node, w *problemLog, noSpaceForGroupFile bool) {
	now := time.Now()
	tell := func(t *problem, wrong bool, begins, ends string, args ...any) {
		begun, over, lasted := t.recordState(wrong, now)
		args = append(args, "took", lasted.Round(time.Second))
		if begun {
			g.log.Warn(begins, args...)
		}
		if over {
			g.log.Info(ends, args...)
		}
	}
	tell(&w.leaderless, n.Leader() == "", "the group has no leader: too few of its voters reach one another", "the group has a leader again")
	if now.Sub(w.diskChecked) >= diskCheckEvery {
		w.diskFull = g.c.isDiskFull()
		w.diskChecked = now
	}
	tell(&w.full, noSpaceForGroupFile || w.diskFull, "the disk is full: copies and the group's log wait for space", "the disk has space again")
	if !n.Leads() {
		w.silent = nil
		return
	}
	if w.silent == nil {
		w.silent = map[pinset.Peer]*problem{}
	}
	over := silenceMax
	members := map[pinset.Peer]bool{}
	for _, s := range n.Servers() {
		if s.ID == g.c.selfPeer() {
			continue
		}
		members[s.ID] = true
		if w.silent[s.ID] == nil {
			w.silent[s.ID] = &problem{}
		}
		tell(w.silent[s.ID], now.Sub(n.LastAcked(s.ID)) > over, "a member does not answer", "a member answers again", "peer", s.ID)
	}
	maps.DeleteFunc(w.silent, func(p pinset.Peer, _ *problem) bool { return !members[p] })
}

type loggedRefusal struct {
	why Refusal
	at  time.Time
}

// shouldLogRefusal reports whether to log a refusal by a peer. It returns false if the same refusal was
// logged less than problemLogAgain ago, because a peer can refuse several requests per second.
func (g *Group) shouldLogRefusal(e *RefusedError, now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if last, told := g.refusals[e.Peer]; told && last.why == e.Why && now.Sub(last.at) < problemLogAgain {
		return false
	}
	if g.refusals == nil || len(g.refusals) > greetedMax {
		g.refusals = map[peer.ID]loggedRefusal{}
	}
	g.refusals[e.Peer] = loggedRefusal{e.Why, now}
	return true
}

func (c *Coord) isDiskFull() bool {
	if c.copies == nil {
		return false
	}
	full := func(free int64) bool { return free >= 0 && free < replica.DiskLeast }
	return full(c.copies.Store.Usage().Free) || full(share.FreeSpace(c.config.Dir)) // replicas and data can be on different disks
}
