package pinning

import (
	"maps"
	"slices"

	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
)

// Members copy the user's live files. So the device that has pinned them looks after the pin until it has copies.

// Duty is what that device has to do next.
type Duty string

const (
	Watch      Duty = "watch"       // nothing yet
	CheckFiles Duty = "check_files" // a member can't copy the files; if they have changed, pin their new state
	LetGo      Duty = "let_go"      // the user's files are not needed any more
)

// JudgeDuty decides for a pin of the device self. A change alone is no reason for a new version, because the members may have
// that file already. isAdopted is true if the replica of self consists of the user's files.
func JudgeDuty(p report.Pin, holdings map[report.Peer]report.Holding, self report.Peer, isAdopted bool) Duty {
	isOther := func(member report.Peer) bool { return member != self }
	hasFailed := func(member report.Peer) bool {
		problem := holdings[member].Problem
		return problem == report.ProblemSource || problem == report.ProblemFailed
	}
	owners := listReplicaOwners(p)
	hasStableCopy := slices.ContainsFunc(owners, isOther) || (len(owners) > 0 && !isAdopted)
	switch {
	case hasStableCopy || p.HasPlannedReplicas():
		return LetGo
	case slices.ContainsFunc(slices.Concat(p.Holders, replica.ListVolunteers(p, holdings)), hasFailed):
		return CheckFiles
	}
	return Watch
}

// HasCopyElsewhere reports whether a device other than self is online and has a replica.
func HasCopyElsewhere(p report.Pin, self report.Peer) bool {
	return slices.ContainsFunc(p.Copies, func(member report.Peer) bool { return member != self })
}

const (
	restlessAfter = 2  // a file that has changed before so many renewals counts as busy in the next one
	renewalsMax   = 20 // each one adds a version to the group's log
)

// Renewals records how often the new state of a pin's files was pinned. The zero value has none.
type Renewals struct {
	count   int
	changes map[share.Path]int // a single file has the empty path
}

// ResumeRenewals returns the renewals of a record that was made with these results of ListRestless.
func ResumeRenewals(restless []share.Path) Renewals {
	r := Renewals{changes: map[share.Path]int{}}
	for _, path := range restless {
		r.changes[path] = restlessAfter
	}
	return r
}

// After returns the renewals after one more, in which these files have changed.
func (r Renewals) After(changed []share.Path) Renewals {
	changes := map[share.Path]int{}
	maps.Copy(changes, r.changes)
	for _, path := range changed {
		changes[path]++
	}
	return Renewals{r.count + 1, changes}
}

// Forgive returns renewals in which no file counts as busy.
func (r Renewals) Forgive() Renewals { return Renewals{count: r.count} }

// IsHopeless reports whether to give up.
func (r Renewals) IsHopeless() bool { return r.count >= renewalsMax }

// ListRestless returns the files that count as busy in the next renewal, sorted.
func (r Renewals) ListRestless() (paths []share.Path) {
	for path, n := range r.changes {
		if n >= restlessAfter {
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	return paths
}
