package cli

import (
	"bytes"
	"fmt"
	"io"
	"math"
	"strings"
	"time"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/share"
	"golang.org/x/text/width"
)

// stdout contains only results, as text lines or, with --json, as one object per line. stderr contains
// progress, notes and errors. With -q there is no progress, and results that only confirm an action are not
// printed. Requested data, such as a listing or an ID, is always printed. Text from other peers is escaped by
// share.Escape.

// printInfo prints a line that confirms an action.
func (a *app) printInfo(format string, args ...any) {
	if a.quiet || a.json {
		return
	}
	fmt.Fprintf(a.out, format+"\n", args...)
	a.flushUnlessMore()
}

// printResult prints the result of a command: v with --json, otherwise a line that confirms an action.
func (a *app) printResult(v any, format string, args ...any) {
	if a.json {
		a.emitJSON(v)
		return
	}
	a.printInfo(format, args...)
}

func (a *app) flushUnlessMore() {
	if !a.more {
		a.out.Flush()
	}
}

// emitJSON prints v as a JSON line and flushes it, because a program may be waiting for it.
func (a *app) emitJSON(v any) {
	a.bufferJSON(v)
	a.flushUnlessMore()
}

// bufferJSON prints v as a JSON line without flushing, for listings.
func (a *app) bufferJSON(v any) {
	line, err := jsonLine(v)
	if err != nil { // a bug in this program: one of its types can't be encoded as JSON
		panic(err)
	}
	a.bufferEncodedJSON(line)
}

// bufferEncodedJSON prints a line of JSON without flushing.
func (a *app) bufferEncodedJSON(line []byte) { a.out.Write(append(escapeInvisible(line), '\n')) }

func jsonLine(v any) ([]byte, error) {
	if e, ok := v.(api.Event); ok {
		return api.EncodeEvent(e)
	}
	return api.Encode(v)
}

// escapeInvisible writes invisible characters (C1 and bidi controls, private use) as \u escapes, so that they
// can't control a terminal. The JSON value stays the same, because such characters occur only in strings.
func escapeInvisible(line []byte) []byte {
	if bytes.IndexFunc(line, isInvisible) < 0 {
		return line
	}
	out := make([]byte, 0, len(line)+32)
	for _, r := range string(line) {
		if !isInvisible(r) {
			out = utf8.AppendRune(out, r)
			continue
		}
		for _, unit := range utf16.Encode([]rune{r}) {
			out = fmt.Appendf(out, `\u%04x`, unit)
		}
	}
	return out
}

func isInvisible(r rune) bool { return r >= 0x7f && !unicode.IsPrint(r) }

// nameText returns a name for display. A directory ends with a slash.
func nameText[S ~string](name S, kind share.Kind) string {
	if kind == share.KindDir {
		return share.Escape(string(name)) + "/"
	}
	return share.Escape(string(name))
}

func sizeText(n int64) string { return control.SizeText(n) }

func speedText(n int64, seconds float64) string {
	if seconds < 0.001 || n == 0 {
		return ""
	}
	return sizeText(int64(float64(n)/seconds)) + "/s"
}

func spanText(seconds float64) string {
	if seconds < 0.9995 {
		return fmt.Sprintf("%.0f ms", seconds*1000)
	}
	if seconds < 9.95 && seconds != math.Trunc(seconds) {
		return fmt.Sprintf("%.1f s", seconds)
	}
	d := time.Duration(math.Round(seconds)) * time.Second
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%d s", int(d.Seconds()))
	case d < time.Hour:
		return fmt.Sprintf("%d min %02d s", int(d.Minutes()), int(d.Seconds())%60)
	}
	return fmt.Sprintf("%d h %02d min", int(d.Hours()), int(d.Minutes())%60)
}

type nameWarnings struct{ listed share.Lookalikes }

func (m *nameWarnings) addNameAndGetWarning(name string) string {
	m.listed.Add(name)
	warning := mixedScriptsWarning(name)
	if like := m.listed.Like(name); like != "" {
		warning += "  (warning: " + lookalikeWarning(like) + ")"
	}
	return warning
}

// lookalikeWarning returns a warning that a name looks like another one. The warning includes the scripts of the
// other name, because the two names may look identical.
func lookalikeWarning(other string) string {
	s := "looks like " + clipToColumns(share.Escape(other), candidateNameMax)
	if scripts := share.Scripts(other); len(scripts) > 0 {
		s += " in " + strings.Join(scripts, ", ") + " letters"
	}
	return s
}

// mixedScriptsWarning returns a warning if name mixes scripts, because such a name may imitate another one.
func mixedScriptsWarning(name string) string {
	scripts := share.MixedScripts(name)
	if scripts == nil {
		return ""
	}
	return "  (warning: mixes " + strings.Join(scripts, ", ") + " letters)"
}

func plural(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// displayWidth returns the width of escaped text in terminal columns. Wide letters take two columns, and
// combining marks none. Source: UAX 11, revision 40.
func displayWidth(s string) int {
	n := 0
	for _, r := range s {
		n += runeDisplayWidth(r)
	}
	return n
}

func runeDisplayWidth(r rune) int {
	if unicode.In(r, unicode.Mn, unicode.Me) {
		return 0
	}
	if k := width.LookupRune(r).Kind(); k == width.EastAsianWide || k == width.EastAsianFullwidth {
		return 2
	}
	return 1
}

func clipToColumns(s string, columnsMax int) string {
	if displayWidth(s) <= columnsMax {
		return s
	}
	n := 1 // the ellipsis
	for i, r := range s {
		if n += runeDisplayWidth(r); n > columnsMax {
			return s[:i] + "…"
		}
	}
	return s
}

const noteColumnsMax = 60

// quotedNoteSuffix formats a publisher's note for the end of a line.
func quotedNoteSuffix(note string) string {
	if note = strings.TrimSpace(note); note == "" {
		return ""
	}
	return `: "` + clipToColumns(share.Escape(note), noteColumnsMax) + `"`
}

func localTimeText(text string) string {
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return text
	}
	return t.Local().Format(time.DateTime)
}

// resumingWriter writes a stream that may be restarted from its beginning. It skips the bytes that were
// written by earlier attempts. The caller must ensure that each attempt produces the same bytes.
type resumingWriter struct {
	w       io.Writer
	written int64 // total number of bytes written to w
	skip    int64 // number of bytes that this attempt still has to skip, because w already has them
}

func (r *resumingWriter) skipWritten() { r.skip = r.written }

func (r *resumingWriter) Write(p []byte) (int, error) {
	skipped := int(min(r.skip, int64(len(p))))
	r.skip -= int64(skipped)
	if skipped == len(p) {
		return skipped, nil
	}
	n, err := r.w.Write(p[skipped:])
	r.written += int64(n)
	return skipped + n, err
}
