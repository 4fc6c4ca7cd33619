package health

import (
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/share"
)

// namesMax is how many shares a finding names.
const namesMax = 3

// Shares collects the problems of shares, which the caller reads only once. The zero value is empty.
type Shares struct {
	single                        []api.Finding // each is about one share
	missing, modified, incomplete tally
}

// tally counts the problems of one kind.
type tally struct {
	problems int64
	names    []string // of the first shares that have them
}

// Add examines a share. watch says why this peer can't follow all its changes; its text is empty if there is no such problem.
func (s *Shares) Add(sh share.Share, standing share.Standing, watch finding.Cause) {
	if sh.Download { // the user may do anything with it
		return
	}
	name := share.Escape(string(sh.Name))
	atPath := share.Values{"path": sh.Path}
	if len(sh.Problems) > 0 && sh.Problems[0].IsDamagedListing() {
		s.single = append(s.single, finding.DamagedListing.About(name).Because(finding.Cause{Text: sh.Problems[0].Why}).Report(atPath))
		return
	}
	if standing == share.StandingSuspended {
		s.single = append(s.single, finding.ShareSuspended.About(name).Report(share.Values{"n": int64(1), "path": sh.Path, "other": share.Escape(sh.SuspendedBy)}))
		return
	}
	if !sh.Owner.IsZero() || isHalted(standing) { // an offer, a link or a pin has a state of its own
		return
	}
	s.incomplete.add(name, sh.ProblemCount)
	switch {
	case watch.Text != "":
		s.single = append(s.single, finding.WatchFails.About(name).Because(watch).Report(atPath))
	case sh.State == share.StateMissing:
		s.missing.add(name, 1)
	case sh.State == share.StateModified:
		s.modified.add(name, 1)
	}
}

// isHalted reports whether a share would not be served even if its files were intact.
func isHalted(s share.Standing) bool {
	return s == share.StandingStopped || s == share.StandingExpired || s == share.StandingHeldBack
}

// Findings returns the findings for the shares that were added.
func (s *Shares) Findings() []api.Finding {
	return slices.Concat(s.single, s.missing.report(finding.SharesMissing), s.modified.report(finding.SharesModified),
		s.incomplete.report(finding.SharedFilesLeftOut))
}

func (t *tally) add(name string, problems int64) {
	t.problems += problems
	switch {
	case problems == 0:
	case len(t.names) < namesMax:
		t.names = append(t.names, name)
	case len(t.names) == namesMax:
		t.names = append(t.names, "…")
	}
}

func (t *tally) report(kind finding.Kind) []api.Finding {
	if t.problems == 0 {
		return nil
	}
	return []api.Finding{kind.Report(share.Values{"n": t.problems, "names": strings.Join(t.names, ", ")})}
}
