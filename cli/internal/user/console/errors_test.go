package console

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestReport(t *testing.T) {
	c, out, err := newTestConsole()
	c.ReportError(fault.Errorf(fault.NotFound, "first").WithHint("one\ntwo"))
	c.ReportError(errors.New("second"))
	if c.ExitCode != fault.NotFound {
		t.Errorf("code = %d, want that of the first error", c.ExitCode)
	}
	if want := "p2pshare: first\nhint: one\nhint: two\np2pshare: second\n"; err.String() != want || out.Len() > 0 {
		t.Errorf("stderr = %q, stdout = %q, want %q and nothing", err, out, want)
	}
}

func TestReportJSON(t *testing.T) {
	c, out, err := newTestConsole()
	c.JSON = true
	c.ReportError(fmt.Errorf("%q: %w", "x", share.ErrExists))
	want := `{"event":"error","code":9,"reason":"refused","message":"\"x\": target exists with other content","hint":"save elsewhere with -o PATH"}` + "\n"
	if out.String() != want || !strings.HasPrefix(err.String(), "p2pshare: ") {
		t.Errorf("stdout = %s stderr = %s, want %s and the same for people", out, err, want)
	}
}

func TestScriptsGetOnlyTheFullForm(t *testing.T) {
	c, out, err := newTestConsole()
	c.JSON = true
	long := report.WithBrief(errors.New("long"), report.Sentencef("short"))
	c.ReportError(fault.Of(long).WithHint("this or that").WithBriefHint("this"))
	want := `{"event":"error","code":1,"reason":"failed","message":"long","hint":"this or that"}` + "\n"
	if out.String() != want || err.String() != "p2pshare: long\nhint: this or that\n" {
		t.Errorf("stdout = %s stderr = %s, want %s and the same texts", out, err, want)
	}
}

func TestReportShowsCandidates(t *testing.T) {
	c, _, err := newTestConsole()
	c.ReportError(&share.AmbiguousError{Name: "x\x1b", Candidates: []share.Candidate{
		{ID: content.ID{0xab}, Name: "x\x1b", Size: 2048, Publishers: []peer.ID{"p"}, Tier: 3, Reachable: true, Networks: 1},
		{ID: content.ID{0xcd}, Name: "x\x1b", Publishers: []peer.ID{"p", "q"}, Tier: 3, Networks: 2},
		{ID: content.ID{0xef}, Name: "x\x1b", Publishers: []peer.ID{"p", "q", "r"}, Tier: 3, Networks: 1, Mixed: "Latin, Greek"},
	}})
	if c.ExitCode != fault.Ambiguous {
		t.Errorf("code = %d, want %d", c.ExitCode, fault.Ambiguous)
	}
	for _, want := range []string{`  x\x1b#ab000000  2.0 KiB  stranger  2w `, "#cd000000  0 B      stranger  2 publishers ", "stranger  1 publisher (3 identities)",
		"not reachable\n", "not reachable; mixes Latin, Greek\n", "\nhint: "} {
		if !strings.Contains(err.String(), want) {
			t.Errorf("stderr lacks %q:\n%s", want, err)
		}
	}
	if strings.Contains(err.String(), "\x1b") {
		t.Errorf("stderr has a raw escape: %q", err)
	}
}
