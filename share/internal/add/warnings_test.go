package add

import (
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// newTestWarner returns a warner that appends its warnings to lines.
func newTestWarner(lines *[]string) *warner {
	return &warner{progress: report.NewMeter(nil, report.PhaseHashing), sendText: func(line string) { *lines = append(*lines, line) }}
}

func TestSecondRunRepeatsNoWarning(t *testing.T) {
	var lines []string
	first := newTestWarner(&lines)
	first.remembers = true
	first.warnf("", "one")

	second := newTestWarner(&lines)
	second.warned = first.warned
	second.warnf("", "one")
	second.warnf("", "two")

	if want := []string{"one", "two"}; !slices.Equal(lines, want) {
		t.Errorf("warnings = %q, want %q", lines, want)
	}
}

func TestSilentWarnerListsProblemsExceptCircles(t *testing.T) {
	var w warner
	w.reportProblem(report.Problem{Path: "loop", Why: disk.Circle})
	w.reportProblem(report.Problem{Path: "locked", Why: "permission denied"})

	if w.problems.Count != 1 || w.problems.First[0].Path != "locked" {
		t.Errorf("problems = %v, want only locked", w.problems.First)
	}
}
