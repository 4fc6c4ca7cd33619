package catalog

import (
	"bytes"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// decodeSimpleRecord decodes the record of a single file that was added without options. Most records are of this
// kind, and json.Unmarshal takes several times as long for them. ok is false if v differs in any way from what
// json.Marshal writes for such a record.
func decodeSimpleRecord(v []byte) (r Record, ok bool) {
	p := plainJSON{rest: v}
	name := p.readString(`{"name":"`)
	id := p.readString(`","id":"`)
	r.Size = p.readNumber(`","kind":"file","size":`, ',')
	path := p.readString(`,"files":1,"path":"`)
	added := p.readString(`","state":"shared","scope":{},"added":"`)
	p.skip(`"`)
	if bytes.HasPrefix(p.rest, []byte(`,"area"`)) {
		r.Area.Networks = string(p.readString(`,"area":{"networks":"`))
		p.skip(`"}`)
		p.failed = p.failed || r.Area.IsZero()
	}
	if bytes.HasPrefix(p.rest, []byte(`,"mtime"`)) {
		r.Mtime = p.readNumber(`,"mtime":`, ',')
	}
	envelope := p.readUpTo(`,"stage":"live","envelope":`, '}')
	r.Seq = p.readNumber(`},"own":true,"seq":`, ',')
	expires := p.readString(`,"expires":"`)
	r.Since = p.readNumber(`","since":`, '}')
	if p.failed || len(p.rest) != 1 {
		return Record{}, false
	}
	r.Envelope = new(node.Envelope)
	if r.ID.UnmarshalText(id) != nil || r.Added.UnmarshalText(added) != nil || r.Expires.UnmarshalText(expires) != nil ||
		r.Envelope.UnmarshalJSON(envelope[:len(envelope)+1]) != nil {
		return Record{}, false
	}
	r.Name, r.Path = names.Name(name), string(path)
	r.Kind = names.KindFile
	r.Files = 1
	r.State = report.StateShared
	r.Stage = StageLive
	r.Own = true
	return r, true
}

// plainJSON splits JSON without white space.
type plainJSON struct {
	rest   []byte
	failed bool
}

// skip skips text, which must come next.
func (p *plainJSON) skip(text string) {
	rest, found := bytes.CutPrefix(p.rest, []byte(text))
	p.rest, p.failed = rest, p.failed || !found
}

// readUpTo skips prefix, which must come next. It returns the text between prefix and the next occurrence of the byte end.
func (p *plainJSON) readUpTo(prefix string, end byte) []byte {
	rest, found := bytes.CutPrefix(p.rest, []byte(prefix))
	n := bytes.IndexByte(rest, end)
	if !found || n < 0 {
		p.failed = true
		p.rest = nil
		return nil
	}
	p.rest = rest[n:]
	return rest[:n]
}

// readString returns the content of a string. It fails if the string has escapes or is invalid.
func (p *plainJSON) readString(prefix string) []byte {
	s := p.readUpTo(prefix, '"')
	p.failed = p.failed || !utf8.Valid(s) || slices.ContainsFunc(s, func(b byte) bool { return b < ' ' || b == '\\' })
	return s
}

func (p *plainJSON) readNumber(prefix string, end byte) int64 {
	digits := string(p.readUpTo(prefix, end))
	n, err := strconv.ParseInt(digits, 10, 64)
	p.failed = p.failed || err != nil || strconv.FormatInt(n, 10) != digits // JSON allows neither +5 nor 05
	return n
}
