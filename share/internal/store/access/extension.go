package access

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

// Only a person extends the area of a share. This file decides which shares the person is asked about, and what an answer
// changes.

// questionNames is how many shares a question names.
const questionNames = 5

// CanExtend reports whether an extension would give more people access to a share of the user. Downloads never qualify,
// because their areas are not the user's to extend.
func (s Situation) CanExtend(r catalog.Record, to report.Extension) bool {
	hasEnded := slices.Contains([]report.Standing{report.StandingHeldBack, report.StandingSuspended, report.StandingExpired, report.StandingStopped}, s.Judge(r.Share))
	switch {
	case !r.Own || r.Kept || r.Area.IsZero() || hasEnded:
		return false
	case to == report.ExtendAnywhere:
		return !r.Scope.LANOnly
	}
	return len(s.forRecord(r).networksOutside(r.Area)) > 0
}

// IsSuspended reports whether a share of the user is not served because the machine has moved.
func (s Situation) IsSuspended(r catalog.Record) bool {
	return s.forRecord(r).HasLeft(r.Area) && s.CanExtend(r, report.ExtendHere) && !s.mayResolveSoon(r.Area)
}

// mayResolveSoon reports whether the present networks may turn out to be in an area without an answer of the user.
func (s Situation) mayResolveSoon(a report.Area) bool {
	return s.awaitsRouter() || AwaitsFirstNetwork(a)
}

// AwaitsAnswer is like CanExtend, but false if the user has declined the extension.
func (s Situation) AwaitsAnswer(r catalog.Record, to report.Extension) bool {
	if !s.CanExtend(r, to) {
		return false
	}
	if to == report.ExtendAnywhere {
		return !slices.Contains(strings.Fields(r.Area.Declined), anywhereLabel)
	}
	isUnanswered := func(n node.LocalNetwork) bool { return !hasNetwork(r.Area.Declined, n) }
	return !s.mayResolveSoon(r.Area) && slices.ContainsFunc(s.forRecord(r).networksOutside(r.Area), isUnanswered)
}

// Ask returns the question about the shares that the function concerns selects.
func (s Situation) Ask(to report.Extension, shares iter.Seq2[catalog.Record, error], concerns func(catalog.Record, report.Extension) bool) (report.ReachQuestion, error) {
	q := report.ReachQuestion{To: to}
	var paths []string
	for r, err := range shares {
		if err != nil {
			return q, err
		}
		if !concerns(r, to) {
			continue
		}
		if q.Cause == "" {
			q.Cause = s.forRecord(r).findCause(r.Area, to)
		}
		if len(q.Names) < questionNames {
			q.Names = append(q.Names, r.Name)
		}
		paths = append(paths, r.Path)
	}
	slices.Sort(paths) // a new version of a watched share changes their order
	digest := sha256.Sum256(fmt.Appendf(nil, "%s %q %q", to, s.AreaHere().Networks, paths))
	q.Count, q.Token = len(paths), hex.EncodeToString(digest[:16])
	return q, nil
}

func (s Situation) findCause(a report.Area, to report.Extension) report.ReachCause {
	switch {
	case to == report.ExtendAnywhere:
		return report.CauseJoined
	case s.judgeArea(a) != report.StandingResting:
		return report.CauseSecondNetwork
	case slices.ContainsFunc(s.Networks, func(n node.LocalNetwork) bool { return mayHaveNetwork(a.Networks, n) }):
		return report.CauseUnknownRouter
	}
	return report.CauseMoved
}

// Extend returns the area of a share after its user has agreed to an extension.
func (s Situation) Extend(a report.Area, to report.Extension) report.Area {
	if to == report.ExtendAnywhere {
		return report.Area{}
	}
	a.Networks = addNetworks(a.Networks, s.Networks)
	return a
}

// Decline returns the area of a share after its user has declined an extension.
func (s Situation) Decline(r catalog.Record, to report.Extension) report.Area {
	a := r.Area
	declined := strings.Fields(a.Declined)
	if to == report.ExtendHere {
		declined = strings.Fields(addNetworks(a.Declined, s.forRecord(r).networksOutside(a)))
	} else if !slices.Contains(declined, anywhereLabel) {
		declined = append(declined, anywhereLabel)
	}
	a.Declined = strings.Join(declined[max(0, len(declined)-declinedMax):], " ")
	return a
}
