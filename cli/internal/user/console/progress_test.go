package console

import (
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/share"
)

var fetching = api.NewProgress(share.Progress{Phase: share.PhaseFetching, Done: 512 << 20, Total: 1288490189,
	Rate: 580 << 20, ETA: 1300 * time.Millisecond, Sources: 3})

func TestBarIsRateLimitedAndRemoved(t *testing.T) {
	var err strings.Builder
	p := &Progress{con: &Console{IO: IO{Err: &err}}, Width: func() int { return 80 }}
	now := time.Unix(1, 0)
	for range 1000 { // one second of events
		p.showProgress(fetching, now)
		now = now.Add(time.Millisecond)
	}
	if got := strings.Count(err.String(), "\r"); got > 10 {
		t.Errorf("drawn %d times in a second, want at most 10", got)
	}
	p.showProgress(api.NewProgress(share.Progress{Phase: share.PhaseWriting}), now)
	if !strings.Contains(err.String(), "writing") {
		t.Error("a change of phase is not shown at once")
	}
	p.EraseBar()
	if !strings.HasSuffix(err.String(), "\r\x1b[K") {
		t.Errorf("output ends in %q, want the line erased", err.String()[len(err.String())-10:])
	}
	drawn := err.Len()
	p.EraseBar()
	if err.Len() != drawn {
		t.Error("end erases twice")
	}
}

func TestPipeGetsALineForEachPhase(t *testing.T) {
	var err strings.Builder
	p := &Progress{con: &Console{IO: IO{Err: &err}}}
	now := time.Unix(1, 0)
	for range 12 { // twelve seconds
		p.showProgress(fetching, now)
		now = now.Add(time.Second)
	}
	p.showProgress(api.NewProgress(share.Progress{Phase: share.PhaseWriting}), now)
	if got := strings.Count(err.String(), "\n"); got != 4 { // at 0, 5 and 10 s, and for the new phase
		t.Errorf("%d lines, want 4:\n%s", got, err.String())
	}
	if strings.ContainsAny(err.String(), "\r\x1b") {
		t.Errorf("control characters in a pipe: %q", err.String())
	}
}

func TestQuietAndJSONProgress(t *testing.T) {
	for _, quiet := range []bool{false, true} {
		c, out, err := newTestConsole()
		c.JSON = true
		c.Quiet = quiet
		show := c.NewProgress()
		show.PrintEvent(fetching)
		show.PrintEvent(&api.Note{Message: "n"})
		show.EraseBar()
		want := 2
		if quiet {
			want = 0
		}
		if got := strings.Count(out.String(), "\n"); got != want || err.Len() > 0 {
			t.Errorf("quiet %v: %d lines on stdout, %d bytes on stderr, want %d and 0", quiet, got, err.Len(), want)
		}
	}
}
