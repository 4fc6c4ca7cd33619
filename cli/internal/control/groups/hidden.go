package groups

import (
	"context"
	"fmt"
	"math"
	"os"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/cli/internal/control/repeating"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// This file tells package coord which paths are repeated, and reports the pins that leave out hidden files.

// findRepetition is for a request that pins path.
func (s *Server) findRepetition(g coord.Known, req PinRequest, path string) coord.Repetition {
	switch {
	case req.isRepeated:
		return coord.RepetitionRuns
	case path != "" && s.isRepeatedPath(g, path):
		return coord.RepetitionGoesOn
	case req.Every > 0:
		return coord.RepetitionBegins
	}
	return coord.NotRepeated
}

func (s *Server) isRepeatedPath(g coord.Known, path string) bool {
	return slices.ContainsFunc(s.repeats.Jobs(), func(j repeating.Job) bool {
		return j.Group == g.ID.String() && !j.IsUnpinned && share.IsSamePlace(j.Path, path)
	})
}

// hiddenSearchMax limits the entries of a directory that status looks at. A larger directory is reported without an example.
const hiddenSearchMax = 2000

// ExamineHidden returns the findings about pins that leave out hidden files. It needs no network.
func (s *Server) ExamineHidden(ctx context.Context) (findings []api.Finding) {
	if s.pinner == nil {
		return nil
	}

	for _, g := range s.cfg.Coord.Known() {
		isReported := map[string]bool{} // a version may also have a second name
		for _, f := range s.pinner.ListWithoutHidden(g.ID) {
			if isReported[f.Path] || !s.shouldHaveHidden(g, f) {
				continue
			}
			isReported[f.Path] = true

			example, isCut, _ := share.RecordsOf(s.cfg.Library).FindHidden(ctx, f.Path, hiddenSearchMax) // the next pin reports an error
			if example != "" || isCut {
				findings = append(findings, s.reportLackOfHidden(g, f, example))
			}
		}
	}
	return findings
}

// shouldHaveHidden is false if a pin of this release would lack them as well, and its command has said so.
func (s *Server) shouldHaveHidden(g coord.Known, f coord.OwnFolder) bool {
	if sealed.IsSealed(string(f.Name)) {
		if s.cfg.Sealed == nil || !s.cfg.Sealed.LeavesOutHidden(g, f.Name) {
			return false
		}
		info, err := os.Stat(f.Path)
		return err == nil && info.IsDir()
	}

	if f.Original.HiddenRule == names.HiddenWithheld {
		return s.isRepeatedPath(g, f.Path) && s.cfg.Coord.Client(g.ID).MayEveryoneRead() // otherwise the next run includes them
	}

	shared, err := share.RecordsOf(s.cfg.Library).Find(report.Owner{}, s.cfg.Library.PathOfShare(f.Path))
	isShared := err == nil && s.cfg.Library.IsPublisherOf(shared)
	return !isShared || s.isRepeatedPath(g, f.Path)
}

func (s *Server) reportLackOfHidden(g coord.Known, f coord.OwnFolder, example string) api.Finding {
	kind := finding.PinLacksHidden
	again := "p2pshare pin " + fault.QuoteForShell(f.Path) + " --replace --hidden --group " + fault.QuoteForShell(g.Name)
	switch {
	case sealed.IsSealed(string(f.Name)):
		again += " --sealed"
	case s.cfg.Coord.Client(g.ID).MayEveryoneRead():
		kind = finding.OpenPinLacksHidden
	case f.HasHome:
		kind = finding.HomePinLacksHidden
	}

	if end := f.Pin.Expiry(); !end.IsZero() { // otherwise the command would make the pin permanent
		again += fmt.Sprintf(" --expire %.0fd", max(1, math.Ceil(time.Until(end).Hours()/24)))
	}
	if example != "" {
		example = ", such as " + share.Escape(example)
	}
	return kind.About(share.Escape(f.Path)).Report(share.Values{"path": f.Path, "example": example, "again": again})
}
