package lead

import (
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node/kit/limit"
	"github.com/p2pshare/p2pshare/share/content"
)

// Members report to the leader how their replicas differ from the group's state, and repeat the report until
// the state is correct. Repeating a report has no effect. Members without differences send empty reports as
// heartbeats. The leader commits reported changes at most once a second. Without changes it commits nothing,
// so an idle group does not write.
const (
	// copiesPendingMax is how many reported changes of one member's replicas can wait until they are
	// committed. The member reports further changes again later.
	copiesPendingMax = 16 << 10
	proposalsMax     = 8 // maximum number of commands from reports that are proposed at the same time
	// reportLag is how long a member may need to adopt the right reporting interval, after it has joined or
	// the grace time has changed.
	reportLag = 6 * time.Second
	// suspectMax is the longest silence before a member is suspected to be offline. The limit is shorter if
	// the group's grace time is short.
	suspectMax = 90 * time.Second
)

// firstReportTimeout returns the time limit for the first report to a new leader. Members send it immediately.
func firstReportTimeout(grace time.Duration) time.Duration {
	return min(suspicionTimeout(grace), reportLag)
}

func suspicionTimeout(grace time.Duration) time.Duration {
	return min(suspectMax, max(grace/3, 800*time.Millisecond))
}

// reportTracker records when the members last reported, and which reported changes are not committed yet. A new
// leader begins without this data.
type reportTracker struct {
	awake awakeClock

	mu          sync.Mutex
	term        uint64                     // guarded by mu: Raft term in which the other fields were set
	heard       map[pinset.Peer]time.Time  // guarded by mu: time of the last report
	awaited     map[pinset.Peer]time.Time  // guarded by mu: since when the leader has waited for a member's first report
	membersSeen bool                       // guarded by mu: the maps heard and awaited include all members at the start of the term, so any other member has just joined
	grace       time.Duration              // guarded by mu: the group's grace time (see pinset.State.Grace) at the last call of timeSinceLastReport
	changed     time.Time                  // guarded by mu: when the grace time last became shorter
	streams     limit.Counter[pinset.Peer] // guarded by mu: number of open streams, which can be from earlier terms
	lost        map[pinset.Peer]bool       // guarded by mu: members whose last stream was closed, and that have not reported since then
	// pending has the reported changes and results of proofs that are not committed yet, by member.
	pending   map[pinset.Peer]copyChanges // guarded by mu
	committed time.Time                   // guarded by mu: time of the last commit
}

// endTerm removes the members' reports when this member no longer leads.
func (r *reportTracker) endTerm() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.heard = nil
	r.awaited = nil
	r.lost = nil
	r.pending = nil
}

type copyChange byte

type copyChanges map[content.ID]copyChange

const (
	stored   copyChange = iota + 1 // reported by the member
	gone                           // reported by the member
	proven                         // result of a proof
	unproven                       // result of a proof
)

// beginTerm removes the data of earlier terms.
func (r *reportTracker) beginTerm(term uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.term == term && r.heard != nil {
		return
	}
	r.term = term
	r.awaited = map[pinset.Peer]time.Time{}
	r.membersSeen = false
	r.grace = 0
	r.heard = map[pinset.Peer]time.Time{}
	r.lost = map[pinset.Peer]bool{}
	r.pending = map[pinset.Peer]copyChanges{}
}

// CountStream counts an open stream of a member until end is called. When its last stream ends, the member is
// suspected to be offline.
func (l *Leader) CountStream(p pinset.Peer) (end func()) {
	r := &l.reports
	r.mu.Lock()
	defer r.mu.Unlock()
	r.streams.Add(p)
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if _, reported := r.heard[p]; r.streams.Leave(p) && reported {
			r.lost[p] = true
		}
	}
}

// markMembersSeen records that all members at the start of the term are known. A member that appears later
// has just joined.
func (r *reportTracker) markMembersSeen() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.membersSeen = r.awaited != nil
}

// timeSinceLastReport returns the time since a member's last report, and whether the member is suspected to be offline.
// Before the first report, the time counts from the first call for this member. A member gets reportLag more
// time after joining, and after the grace time has become shorter, because it must first learn how often to report.
func (r *reportTracker) timeSinceLastReport(p pinset.Peer, grace time.Duration) (silent time.Duration, suspect bool) {
	now := r.awake.awakeTime()
	r.mu.Lock()
	defer r.mu.Unlock()
	if grace < r.grace {
		r.changed = now
	}
	r.grace = grace
	at, reported := r.heard[p]
	suspectAt := suspicionTimeout(grace)
	if !reported {
		suspectAt = firstReportTimeout(grace)
		at, reported = r.awaited[p]
		if !reported {
			at = now
			if r.membersSeen {
				at = now.Add(reportLag)
			}
			if r.awaited != nil {
				r.awaited[p] = at
			}
		}
	}
	if settled := r.changed.Add(reportLag); at.Before(settled) {
		at = settled
	}
	silent = max(0, now.Sub(at))
	return silent, r.lost[p] || silent >= suspectAt
}

// reportedRecently reports whether a member is certainly online. A replica may be deleted only if enough
// members that are certainly online have another one.
func (r *reportTracker) reportedRecently(p pinset.Peer, grace time.Duration) bool {
	now := r.awake.awakeTime()
	r.mu.Lock()
	defer r.mu.Unlock()
	at, reported := r.heard[p]
	return reported && !r.lost[p] && now.Sub(at) < suspicionTimeout(grace)
}

// storeReport stores a member's report. It drops changes beyond copiesPendingMax.
func (r *reportTracker) storeReport(p pinset.Peer, changes reportChanges) {
	now := r.awake.awakeTime()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.heard == nil {
		return // this member does not lead
	}
	r.heard[p] = now
	delete(r.lost, p)
	for _, id := range changes.stored {
		r.addChangeLocked(p, id, stored)
	}
	for _, id := range changes.gone {
		r.addChangeLocked(p, id, gone)
	}
}

func (r *reportTracker) addChange(p pinset.Peer, id content.ID, c copyChange) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.addChangeLocked(p, id, c)
}

// hasReported reports whether a member has sent a report in this term.
func (r *reportTracker) hasReported(p pinset.Peer) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.heard[p].IsZero()
}

// addChangeLocked records the newest change of p's replica of some content. It replaces an earlier change that is not
// committed yet. A report of p does not replace the result of a proof, with one exception: p reports that a
// proven replica is gone. If p has too many changes, addChangeLocked ignores this one. The caller holds r.mu.
func (r *reportTracker) addChangeLocked(p pinset.Peer, id content.ID, c copyChange) {
	if r.pending == nil {
		return // this member does not lead
	}
	if r.pending[p] == nil {
		r.pending[p] = copyChanges{}
	}
	was := r.pending[p][id]
	if (was == unproven && c == gone) || (was >= proven && c == stored) || len(r.pending[p]) >= copiesPendingMax {
		return
	}
	r.pending[p][id] = c
}

// takeDueChanges returns and removes the changes to commit, at most once every CommitEvery.
func (r *reportTracker) takeDueChanges(now time.Time) map[pinset.Peer]copyChanges {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.pending) == 0 || now.Sub(r.committed) < wire.CommitEvery {
		return nil
	}
	list := r.pending
	r.pending = map[pinset.Peer]copyChanges{}
	r.committed = now
	return list
}

func (r *reportTracker) isCommitDue(now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.pending) > 0 && now.Sub(r.committed) >= wire.CommitEvery
}

// MemberReports is what the leader knows about members from their reports. It is empty if this member does not
// lead.
type MemberReports struct {
	Silent  map[pinset.Peer]bool // members with an overdue report
	Unknown map[pinset.Peer]bool // members that are not in Silent, but have not reported in this term yet
}

func (l *Leader) MemberReports(n *raftnode.Node, s *pinset.State) (h MemberReports) {
	if !n.Leads() {
		return h
	}
	h = MemberReports{map[pinset.Peer]bool{}, map[pinset.Peer]bool{}}
	for _, x := range s.Members() {
		_, suspect := l.reports.timeSinceLastReport(x.Peer, s.Grace())
		h.Silent[x.Peer], h.Unknown[x.Peer] = suspect, !suspect && !l.reports.hasReported(x.Peer)
	}
	return h
}
