package sealing

import (
	"io"
	"testing"

	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestLinkToAParentIsNoProblem(t *testing.T) {
	sharetest.NeedLinks(t)
	dir := t.TempDir()
	sharetest.WriteLinked(t, dir, "bin/x=1 bin/X11>. only/top>..")

	var tally report.Tally
	_, problems, err := Seal(t.Context(), dir, Selection{Tally: &tally}, io.Discard, nil)
	if err != nil {
		t.Fatal(err)
	}
	if problems.Count > 0 || tally.Of != tally.Files {
		t.Errorf("problems = %v, tally = %+v; want nothing left out", problems.First, tally)
	}
}
