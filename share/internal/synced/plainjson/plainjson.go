// Package plainjson writes and reads the most common lines of journals and messages several times as fast as encoding/json. It
// writes the same bytes as that package. It reads only those bytes, and the caller gives every other line to encoding/json.
//
// The caller names the fields in their order; see AppendVersion and Reader.ReadVersion in version.go.
package plainjson

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"io/fs"
	"math"
	"strconv"
	"unicode/utf8"

	"github.com/p2pshare/p2pshare/share/content"
)

// idStart is the text before the digits of a content ID.
const idStart = `"b3:`

// AppendName appends the name of a field to an open object.
func AppendName(b []byte, name string) []byte {
	if b[len(b)-1] != '{' {
		b = append(b, ',')
	}
	return append(append(append(b, '"'), name...), '"', ':')
}

// AppendText appends a field, unless its value is empty.
func AppendText(b []byte, name, text string) []byte {
	if text == "" {
		return b
	}
	b = AppendName(b, name)
	for _, c := range []byte(text) {
		if c < ' ' || c > '~' || c == '"' || c == '\\' || c == '<' || c == '>' || c == '&' {
			quoted, _ := json.Marshal(text) // every string can be encoded
			return append(b, quoted...)
		}
	}
	return append(append(append(b, '"'), text...), '"')
}

// AppendID appends a field, unless its value is zero.
func AppendID(b []byte, name string, id content.ID) []byte {
	if id.IsZero() {
		return b
	}
	return append(hex.AppendEncode(append(AppendName(b, name), idStart...), id[:]), '"')
}

// AppendInt appends a field, unless its value is zero.
func AppendInt(b []byte, name string, n int64) []byte {
	if n == 0 {
		return b
	}
	return strconv.AppendInt(AppendName(b, name), n, 10)
}

// AppendBool appends a field, unless its value is false.
func AppendBool(b []byte, name string, is bool) []byte {
	if !is {
		return b
	}
	return append(AppendName(b, name), "true"...)
}

// Reader reads one line. A method that takes the name of a field returns the zero value if that field is not the next one. After
// unexpected bytes, all results are meaningless, and IsDone returns false.
type Reader struct {
	line   []byte
	at     int
	failed bool
}

// NewReader returns a Reader for a line without its line break.
func NewReader(line []byte) Reader { return Reader{line: line} }

// IsDone reports whether the whole line was read, and was as expected.
func (r *Reader) IsDone() bool { return !r.failed && r.at == len(r.line) }

func (r *Reader) skip(text string) bool {
	if rest := r.line[r.at:]; len(rest) < len(text) || string(rest[:len(text)]) != text {
		return false
	}
	r.at += len(text)
	return true
}

// Expect consumes a text, which must come next.
func (r *Reader) Expect(text string) { r.failed = r.failed || !r.skip(text) }

// SkipName consumes the name of a field in an open object, and reports whether it has come next.
func (r *Reader) SkipName(name string) bool {
	start := r.at
	if !r.failed && (r.line[r.at-1] == '{' || r.skip(",")) && r.skip(`"`) && r.skip(name) && r.skip(`":`) {
		return true
	}
	r.at = start
	return false
}

// ReadText returns a part of the line. It does not accept escapes.
func (r *Reader) ReadText(name string) []byte {
	if !r.SkipName(name) {
		return nil
	}
	r.Expect(`"`)
	text, _, _ := bytes.Cut(r.line[r.at:], []byte(`"`))
	r.at += len(text)
	r.Expect(`"`)
	for _, c := range text {
		r.failed = r.failed || c < ' ' || c == '\\'
	}
	r.failed = r.failed || !utf8.Valid(text)
	return text
}

// ReadID returns a content ID.
func (r *Reader) ReadID(name string) (id content.ID) {
	if !r.SkipName(name) {
		return id
	}
	r.Expect(idStart)
	if len(r.line)-r.at < 2*len(id) {
		r.failed = true
		return id
	}
	digits := r.line[r.at : r.at+2*len(id)]
	var canonical [2 * len(id)]byte // with lower-case digits
	_, err := hex.Decode(id[:], digits)
	hex.Encode(canonical[:], id[:])
	r.at += len(digits)
	r.failed = r.failed || err != nil || !bytes.Equal(canonical[:], digits)
	r.Expect(`"`)
	return id
}

// ReadUint returns a number without a sign.
func (r *Reader) ReadUint(name string) uint64 {
	if !r.SkipName(name) {
		return 0
	}
	return r.readDigits(math.MaxUint64)
}

// ReadInt returns a number that may have a sign.
func (r *Reader) ReadInt(name string) int64 {
	switch {
	case !r.SkipName(name):
		return 0
	case r.skip("-"):
		return -int64(r.readDigits(-math.MinInt64))
	}
	return int64(r.readDigits(math.MaxInt64))
}

// ReadMode returns a number that fits the mode of a file.
func (r *Reader) ReadMode(name string) fs.FileMode {
	if !r.SkipName(name) {
		return 0
	}
	return fs.FileMode(r.readDigits(math.MaxUint32))
}

func (r *Reader) readDigits(limit uint64) (n uint64) {
	start := r.at
	for ; r.at < len(r.line) && r.line[r.at]-'0' <= 9; r.at++ {
		digit := uint64(r.line[r.at] - '0')
		r.failed = r.failed || n > (limit-digit)/10
		n = 10*n + digit
	}
	r.failed = r.failed || r.at == start || (r.line[start] == '0' && r.at > start+1)
	return n
}

// ReadBool does not accept the value false.
func (r *Reader) ReadBool(name string) bool {
	if !r.SkipName(name) {
		return false
	}
	r.Expect("true")
	return true
}
