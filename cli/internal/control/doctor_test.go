package control

import (
	"os"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/cli/internal/control/health"
	"github.com/p2pshare/p2pshare/share"
)

func TestDoctorReportsAShareWhoseFileIsMissing(t *testing.T) {
	cfg := openOffline(t)
	path := writeTestFile(t, "notes.txt")
	must(cfg.Library.Add(t.Context(), path, share.AddOptions{}))(t)
	reach := newTestReachChecker(cfg)
	d := newDoctor(cfg, reach.health, newGroupServer(cfg), reach)
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}

	var visited []share.Name
	var problems int64
	findings := d.listFindings(t.Context(), health.Local, func(sh share.Share) { visited = append(visited, sh.Name) })
	for _, f := range findings {
		problems += finding.CountShareProblems(f)
	}

	if problems != 1 || !slices.Equal(visited, []share.Name{"notes.txt"}) {
		t.Errorf("got %+v after visiting %q, want one problem with notes.txt", findings, visited)
	}
}
