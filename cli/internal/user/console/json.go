package console

import (
	"bytes"
	"fmt"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
)

// EmitJSON prints v as a JSON line and flushes it, because a program may be waiting for it.
func (c *Console) EmitJSON(v any) {
	c.BufferJSON(v)
	c.FlushUnlessMore()
}

// BufferJSON prints v as a JSON line without flushing, for listings.
func (c *Console) BufferJSON(v any) {
	line, err := jsonLine(v)
	if err != nil { // a bug in this program: one of its types can't be encoded as JSON
		panic(err)
	}
	c.BufferEncodedJSON(line)
}

// BufferEncodedJSON prints a line of JSON without flushing.
func (c *Console) BufferEncodedJSON(line []byte) { c.Out.Write(append(escapeInvisible(line), '\n')) }

func jsonLine(v any) ([]byte, error) {
	if e, ok := v.(api.Event); ok {
		return api.EncodeEvent(withoutBriefForm(e))
	}
	return api.Encode(v)
}

// withoutBriefForm leaves out the fields that only a terminal needs.
func withoutBriefForm(e api.Event) api.Event {
	switch e := e.(type) {
	case *api.Note:
		full := *e
		full.Parts = nil
		return &full
	case *fault.Error:
		full := *e
		full.Parts = nil
		full.BriefHint = ""
		return &full
	}
	return e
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
