package replica

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"slices"
	"sync"

	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// Problems owns the reasons why replicas could not be downloaded or repaired. Its methods are safe for concurrent use.
type Problems struct {
	mu       sync.Mutex
	problems map[content.ID]report.Problem // guarded by mu: why the last download failed
	refusals map[content.ID]refusal        // guarded by mu: for the downloads with ProblemRoom
}

func newProblems() *Problems {
	return &Problems{problems: map[content.ID]report.Problem{}, refusals: map[content.ID]refusal{}}
}

// A refusal says why a download has no room.
type refusal struct {
	isDiskFull bool // as opposed to the quota
	taker      report.RoomTaker
	state      storeState // at the time of the refusal
}

// storeState has all that can end a refusal. To measure the versions again for each retry would take seconds in a large store.
type storeState struct {
	used, quota, lent int64
	index             uint64
	spare, firsts     int // numbers of spare replicas, and of those among them that no pin displaces
}

func classifyFetchError(err error) report.Problem {
	var file *fs.PathError
	var link *os.LinkError
	switch {
	case err == nil:
		return ""
	case errors.Is(err, share.ErrNoSpace), errors.Is(err, share.ErrOverQuota):
		return report.ProblemRoom
	case errors.Is(err, share.ErrNotMounted), errors.As(err, &file), errors.As(err, &link):
		return report.ProblemDisk
	case errors.Is(err, share.ErrNotFound), errors.Is(err, share.ErrUnreachable), errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return report.ProblemSource
	}
	return report.ProblemFailed
}

func (ps *Problems) setProblem(id content.ID, p report.Problem) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if p == "" {
		delete(ps.problems, id)
	} else {
		ps.problems[id] = p
	}
}

// Problem returns why the last download or repair of a replica has failed, or "".
func (ps *Problems) Problem(id content.ID) report.Problem {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return ps.problems[id]
}

// HasProblem reports whether any replica is missing for this reason.
func (ps *Problems) HasProblem(p report.Problem) bool {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for _, x := range ps.problems {
		if x == p {
			return true
		}
	}
	return false
}

// isAnyUntried reports whether one of the missing replicas is being downloaded, or is about to be, and has not failed before.
func (ps *Problems) isAnyUntried(missing []content.ID) bool {
	return slices.ContainsFunc(missing, func(id content.ID) bool { return ps.Problem(id) == "" })
}

// forgetUnplanned also drops the refusals of downloads that no longer lack room.
func (ps *Problems) forgetUnplanned(planned map[content.ID]bool) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	maps.DeleteFunc(ps.problems, func(id content.ID, _ report.Problem) bool { return !planned[id] })
	maps.DeleteFunc(ps.refusals, func(id content.ID, _ refusal) bool { return ps.problems[id] != report.ProblemRoom })
}

// findRefusal returns the zero value if the download was not refused.
func (ps *Problems) findRefusal(id content.ID) refusal {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return ps.refusals[id]
}

func (ps *Problems) setRefusal(id content.ID, x refusal) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.refusals[id] = x
}

// forgetRefusals drops the refusals that were made with less free quota, and their problems. It returns their contents.
func (ps *Problems) forgetRefusals(freeBytes int64) (ids []content.ID) {
	ps.mu.Lock()
	defer ps.mu.Unlock()

	for id, last := range ps.refusals {
		if freeBytes > last.state.quota-last.state.used {
			delete(ps.refusals, id)
			delete(ps.problems, id)
			ids = append(ids, id)
		}
	}
	return ids
}

// addRefusalTo sets the reason of the last refusal in x, if x lacks room.
func (ps *Problems) addRefusalTo(x *report.Holding, id content.ID) {
	if x.Problem != report.ProblemRoom {
		return
	}

	last := ps.findRefusal(id)
	x.DiskFull = x.DiskFull || last.isDiskFull
	x.RoomTakenBy = last.taker
}
