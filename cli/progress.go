package cli

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"os"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/p2pshare/p2pshare/cli/control/api"

	"github.com/p2pshare/p2pshare/share"
	"golang.org/x/term"
)

// barInterval is the minimum time between two updates of a progress bar. If stderr is not a terminal,
// progress is printed as lines: one per phase, and then at most one per lineInterval.
const (
	barInterval  = 100 * time.Millisecond
	lineInterval = 5 * time.Second
)

// progress is not safe for concurrent use.
type progress struct {
	app   *app
	width func() int // returns the width of the terminal; nil if stderr is not a terminal
	drawn bool       // a progress bar is on the terminal
	bytes bool       // stdout receives the downloaded bytes, so no JSON may be printed there

	phase share.Phase // phase of the last output
	shown time.Time
}

func (a *app) newProgress() *progress {
	p := &progress{app: a}
	if !a.json && !a.quiet {
		p.width = terminalWidth(a.io.Err, a.io.Env("TERM"))
	}
	return p
}

// terminalWidth returns a function that returns the current width of w, or nil if w is not a terminal that
// can redraw a line.
func terminalWidth(w io.Writer, termType string) func() int {
	f, ok := w.(*os.File)
	if !ok || termType == "dumb" || !term.IsTerminal(int(f.Fd())) {
		return nil
	}
	return func() int {
		width, _, err := term.GetSize(int(f.Fd()))
		if err != nil || width <= 0 {
			return 80
		}
		return width
	}
}

// terminalHeight returns the number of rows of w, at least screenRows, or 0 if w is not a terminal.
func terminalHeight(w any) int {
	if !isTerminal(w) {
		return 0
	}
	_, height, _ := term.GetSize(int(w.(*os.File).Fd())) // 0 if it is unknown
	return max(height, screenRows)
}

func (p *progress) printEvent(e api.Event) {
	if p.app.quiet {
		return
	}
	if p.app.json {
		if !p.bytes {
			p.app.emitJSON(e)
		}
		return
	}
	switch e := e.(type) {
	case *api.Progress:
		p.showProgress(e, time.Now())
	case *api.Source:
		p.printLine(sourceLine(e))
	case *api.Note:
		p.printLine(noteLine(e.Message))
	case *api.Warning:
		p.printLine("warning: " + e.Message)
	}
}

func (p *progress) showProgress(e *api.Progress, now time.Time) {
	interval := lineInterval
	if p.width != nil {
		interval = barInterval
	}
	if e.Phase == p.phase && now.Sub(p.shown) < interval {
		return
	}
	p.phase, p.shown = e.Phase, now
	if p.width == nil {
		fmt.Fprintln(p.app.io.Err, plainProgressLine(e))
		return
	}
	// Overwrite the line and then erase the rest of it, which avoids flicker.
	fmt.Fprintf(p.app.io.Err, "\r%s\x1b[K", progressBarLine(e, p.width()))
	p.drawn = true
}

// printLine prints one line on stderr, above the bar if there is one.
func (p *progress) printLine(text string) {
	p.eraseBar()
	fmt.Fprintln(p.app.io.Err, text)
}

// eraseBar removes the progress bar. Call it before printing anything else.
func (p *progress) eraseBar() {
	if p.drawn {
		fmt.Fprint(p.app.io.Err, "\r\x1b[K")
		p.drawn = false
	}
}

var phaseText = map[share.Phase]string{
	share.PhaseLocal:    "looking here",
	share.PhaseGroup:    "asking the group",
	share.PhaseLAN:      "asking the local network",
	share.PhaseDHT:      "asking the DHT",
	share.PhaseDialling: "dialling",
}

func queuedText(waits string) string {
	if waits == "" {
		return "waiting for its turn"
	}
	return "waiting for its turn: " + waits
}

// progressFields returns the parts of a progress line, the most important first.
func progressFields(e *api.Progress) []string {
	if e.Phase == share.PhaseQueued {
		return []string{queuedText(e.Waits)}
	}
	phase := string(e.Phase)
	if e.Phase == share.PhasePreparing {
		phase = cmp.Or(e.Waits, phase)
	}
	if text, ok := phaseText[e.Phase]; ok {
		parts := []string{text}
		asked := e.Done
		if e.Phase == share.PhaseDialling {
			asked = e.Asked
		}
		if asked > 0 {
			parts = append(parts, plural(int(asked), "peer")+" asked")
		}
		if e.Sources > 0 {
			parts = append(parts, plural(e.Sources, "provider")+" found")
		}
		return parts
	}
	parts := []string{phase}
	switch {
	case e.Total > 0:
		parts = append(parts, fmt.Sprintf("%3d %%", percentDone(e.Done, e.Total)), sizeText(e.Done)+" of "+sizeText(e.Total))
	case e.Done > 0:
		parts = append(parts, sizeText(e.Done))
	}
	if e.Phase == share.PhaseWaiting {
		return parts
	}
	if e.Rate > 0 {
		parts = append(parts, sizeText(e.Rate)+"/s")
	}
	if e.ETA > 0 {
		parts = append(parts, spanText(math.Ceil(e.ETA))+" left")
	}
	if e.Sources > 0 {
		parts = append(parts, sourceCountText(e))
	}
	if e.Files > 0 {
		parts = append(parts, plural(int(e.Files), "file"))
	}
	return parts
}

// percentDone returns the progress in percent. It rounds down, so 100 means complete.
func percentDone(done, total int64) int64 {
	if done >= total {
		return 100
	}
	return int64(float64(done) / float64(total) * 100)
}

// plainProgressLine formats progress as a line for a pipe or a file.
func plainProgressLine(e *api.Progress) string { return strings.Join(progressFields(e), "  ") }

const barMin, barMax = 10, 30

// progressBarLine formats progress for a terminal of this width. The line never wraps, because a wrapped line can't
// be redrawn.
func progressBarLine(e *api.Progress, width int) string {
	parts := progressFields(e)
	width-- // some terminals wrap if the last column is used
	line := parts[0]
	for _, part := range parts[1:] {
		if utf8.RuneCountInString(line)+2+len(part) > width {
			break
		}
		line += "  " + part
	}
	if utf8.RuneCountInString(line) > width {
		return string([]rune(line)[:max(width, 0)])
	}
	if room := min(width-utf8.RuneCountInString(line)-4, barMax); e.Total > 0 && room >= barMin {
		full := int(percentDone(e.Done, e.Total)) * room / 100
		line += "  [" + strings.Repeat("#", full) + strings.Repeat("-", room-full) + "]"
	}
	return line
}
