package console

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/limit"
)

const (
	// foldEvery is the minimum interval between equal lines. Without it, a daemon would log the same failed
	// connection a thousand times an hour.
	foldEvery = 5 * time.Minute
	// foldVariants is how many different lines with the same message are remembered during foldEvery. Any
	// further lines with that message count as equal.
	foldVariants = 20
	// foldInfoAfter is how often an info line is logged before its repetitions are suppressed, because some
	// events repeat normally: a neighbor may leave and return several times.
	foldInfoAfter = 10
	// foldMax limits the number of remembered lines.
	foldMax = 1000
)

// foldingHandler is a slog.Handler that logs equal lines only once per foldEvery. The next log call after
// that interval also logs the last repetition and the number of repetitions. Lines are equal if they differ
// only in numbers. Debug lines are never folded, and info lines only after the first ten.
type foldingHandler struct {
	slog.Handler
	attrs string // attributes and groups added by WithAttrs and WithGroup
	lines *foldedLines
}

func newRepeatFoldingHandler(h slog.Handler) slog.Handler {
	return &foldingHandler{h, "", &foldedLines{byKey: map[string]*foldedLine{}}}
}

// foldedLines is shared by a handler and the handlers derived from it.
type foldedLines struct {
	mu       sync.Mutex             // guards the fields below
	byKey    map[string]*foldedLine // remembered lines by their key; see logLineWithoutNumbers
	variants limit.Counter[string]  // number of remembered lines per message
}

// foldedLine is a line that was logged, with its repetitions.
type foldedLine struct {
	by          *foldingHandler
	message     string
	first       time.Time
	repeats     int // number of repetitions, logged or not
	skipped     int // number of repetitions that were not logged
	lastSkipped slog.Record
}

func (f *foldingHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	var b strings.Builder
	for _, a := range attrs {
		writeFoldingKey(&b, a)
	}
	return &foldingHandler{f.Handler.WithAttrs(attrs), f.attrs + b.String(), f.lines}
}

func (f *foldingHandler) WithGroup(name string) slog.Handler {
	return &foldingHandler{f.Handler.WithGroup(name), f.attrs + " " + name, f.lines}
}

func (f *foldingHandler) Handle(ctx context.Context, r slog.Record) error {
	if r.Level < slog.LevelInfo {
		return f.Handler.Handle(ctx, r)
	}
	over, now := f.lines.countLine(f, r)
	for _, x := range over {
		x.lastSkipped.AddAttrs(slog.Int("times", x.skipped))
		if err := x.by.Handler.Handle(ctx, x.lastSkipped); err != nil {
			return err
		}
	}
	if !now {
		return nil
	}
	return f.Handler.Handle(ctx, r)
}

// countLine counts a line. toSummarize has the earlier lines that are forgotten now and whose skipped repetitions must still
// be logged. logNow tells whether to log this line itself.
func (l *foldedLines) countLine(by *foldingHandler, r slog.Record) (toSummarize []foldedLine, logNow bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, x := range l.byKey {
		if r.Time.Sub(x.first) < foldEvery && len(l.byKey) < foldMax {
			continue
		}
		if x.skipped > 0 {
			toSummarize = append(toSummarize, *x)
		}
		delete(l.byKey, key)
		l.variants.Leave(x.message)
	}
	key := by.attrs + logLineWithoutNumbers(r)
	if l.byKey[key] == nil && l.variants[r.Message] >= foldVariants {
		key = r.Message // all further lines with this message share one key
	}
	if x := l.byKey[key]; x != nil {
		x.repeats++
		if r.Level < slog.LevelWarn && x.repeats < foldInfoAfter {
			return toSummarize, true
		}
		x.skipped, x.lastSkipped = x.skipped+1, r.Clone()
		return toSummarize, false
	}
	l.byKey[key] = &foldedLine{by: by, message: r.Message, first: r.Time}
	l.variants.Add(r.Message)
	return toSummarize, true
}

// logLineWithoutNumbers returns the text of a log record without its numbers.
func logLineWithoutNumbers(r slog.Record) string {
	var b strings.Builder
	b.WriteString(r.Level.String() + " " + r.Message)
	r.Attrs(func(a slog.Attr) bool {
		writeFoldingKey(&b, a)
		return true
	})
	return b.String()
}

func writeFoldingKey(b *strings.Builder, a slog.Attr) {
	b.WriteString(" " + a.Key + "=")
	v := a.Value.Resolve()
	switch v.Kind() {
	case slog.KindInt64, slog.KindUint64, slog.KindFloat64, slog.KindDuration, slog.KindTime:
		return
	}
	number := false
	for _, c := range v.String() {
		digit := c >= '0' && c <= '9'
		if !digit {
			b.WriteRune(c)
		} else if !number {
			b.WriteByte('#')
		}
		number = digit
	}
}
