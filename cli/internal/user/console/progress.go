package console

import (
	"fmt"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
)

const (
	// barInterval is the minimum time between two updates of a progress bar.
	barInterval = 100 * time.Millisecond
	// LineInterval is the minimum time between two lines of progress in the same phase, if stderr is not a terminal.
	LineInterval = 5 * time.Second
)

// Progress shows the progress of one request on stderr: as a bar on a terminal, otherwise as lines. With --json it prints
// the events on stdout. It is not safe for concurrent use.
type Progress struct {
	Width     func() int // returns the width of the terminal; nil if stderr is not a terminal
	Streaming bool       // stdout receives the downloaded bytes, so no JSON may be printed there

	con   *Console
	drawn bool        // a progress bar is on the terminal
	phase share.Phase // phase of the last output
	shown time.Time   // time of the last output
}

// NewProgress returns the progress for a new request. Call EraseBar when the request has ended.
func (c *Console) NewProgress() *Progress {
	p := &Progress{con: c}
	if !c.JSON && !c.Quiet {
		p.Width = TerminalWidth(c.IO.Err, c.IO.Env("TERM"))
	}
	return p
}

// PrintEvent prints the progress, a source, a note or a warning. With --json it prints every event.
func (p *Progress) PrintEvent(e api.Event) {
	if p.con.Quiet {
		return
	}
	if p.con.JSON {
		if !p.Streaming {
			p.con.EmitJSON(e)
		}
		return
	}
	switch e := e.(type) {
	case *api.Progress:
		p.showProgress(e, time.Now())
	case *api.Source:
		p.PrintLine(human.TriedSource(e, p.con.HasBriefErrors()))
	case *api.Note:
		text, isWarning := strings.CutPrefix(p.con.wordNote(e), warningMark)
		if isWarning {
			p.PrintLine(p.con.errStyle.warningLine(text))
		} else if text != "" {
			p.PrintLine(p.con.errStyle.noteLine(text))
		}
	case *api.Warning:
		p.PrintLine(p.con.errStyle.warningLine(e.Message))
	}
}

func (p *Progress) showProgress(e *api.Progress, now time.Time) {
	interval := LineInterval
	if p.Width != nil {
		interval = barInterval
	}
	if e.Phase == p.phase && now.Sub(p.shown) < interval {
		return
	}
	p.phase = e.Phase
	p.shown = now
	if p.Width == nil {
		fmt.Fprintln(p.con.IO.Err, human.ProgressLine(e))
		return
	}
	p.DrawBar(human.ProgressBar(e, p.Width()))
}

// DrawBar replaces the progress bar by a line, which must be narrower than the terminal.
func (p *Progress) DrawBar(line string) {
	fmt.Fprintf(p.con.IO.Err, "\r%s\x1b[K", line) // erasing the rest of the line last avoids flicker
	p.drawn = true
}

// PrintLine prints one line on stderr, above the bar if there is one.
func (p *Progress) PrintLine(text string) {
	p.EraseBar()
	fmt.Fprintln(p.con.IO.Err, fitTo(p.con.IO.Err, text))
}

// EraseBar removes the progress bar. Call it before printing anything else.
func (p *Progress) EraseBar() {
	if p.drawn {
		fmt.Fprint(p.con.IO.Err, "\r\x1b[K")
		p.drawn = false
	}
}
