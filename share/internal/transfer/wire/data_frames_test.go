package wire

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// encodeAnswer is the inverse of DecodeDataAnswer.
func encodeAnswer(a DataAnswer, tag uint32) []byte {
	var p []byte
	switch a.Kind {
	case FrameSize:
		p = binary.BigEndian.AppendUint64(p, uint64(a.Size))
	case FrameData, FrameLast:
		p = append(binary.BigEndian.AppendUint64(p, uint64(a.Index)), a.Data...)
	case FrameError:
		p = append(append(p, byte(a.Code)), a.Text...)
	}
	return append(AppendHeader(nil, a.Kind, tag, len(p)), p...)
}

var frameNames = map[FrameType]string{
	FrameInfo: "info", FrameOutboard: "outboard", FrameSpan: "span", FrameCancel: "cancel",
	FrameSize: "size", FrameData: "data", FrameLast: "last", FrameError: "error",
}

// describeFrame returns the description of a frame in the format of testdata/wire.txt.
func describeFrame(frame []byte) (string, error) {
	r := bytes.NewReader(frame)
	h, err := ReadHeader(r, AnswerMax)
	if err != nil {
		return "", err
	}
	p, _ := io.ReadAll(r)
	if len(p) != h.Length {
		return "", fmt.Errorf("%d bytes of payload, and the header says %d", len(p), h.Length)
	}
	fields := []string{frameNames[h.Kind], fmt.Sprintf("tag=%d", h.Tag)}
	add := func(format string, args ...any) { fields = append(fields, fmt.Sprintf(format, args...)) }
	if h.Kind < 0x80 {
		q, err := DecodeDataRequest(h.Kind, p)
		if err != nil {
			return "", err
		}
		if q.PassedOn {
			fields[0] = frameNames[q.Kind]
			add("passed-on=1")
		}
		if q.Kind != FrameCancel {
			add("id=%s", q.ID.Hex())
		}
		if q.Kind == FrameOutboard {
			add("level=%d", q.Level)
		}
		if q.Kind == FrameOutboard || q.Kind == FrameSpan {
			add("first=%d", q.First)
			add("count=%d", q.Count)
		}
		return strings.Join(fields, " "), nil
	}
	a, err := DecodeDataAnswer(h.Kind, p)
	if err != nil {
		return "", err
	}
	switch a.Kind {
	case FrameSize:
		add("size=%d", a.Size)
	case FrameData, FrameLast:
		add("index=%d", a.Index)
		add("bytes=%x", a.Data)
	case FrameError:
		add("code=%d", a.Code)
		add("text=%s", a.Text)
	}
	return strings.Join(fields, " "), nil
}

// encodeDescribed returns the frame for a line of testdata/wire.txt.
func encodeDescribed(t *testing.T, line string) []byte {
	t.Helper()
	line, text, _ := strings.Cut(line, " text=")
	words := strings.Fields(line)
	fields := map[string]string{"text": text}
	for _, w := range words[1:] {
		k, v, _ := strings.Cut(w, "=")
		fields[k] = v
	}
	number := func(name string) int64 {
		n, err := strconv.ParseInt(fields[name], 10, 64)
		if err != nil && fields[name] != "" {
			t.Fatalf("%s: %v", line, err)
		}
		return n
	}
	raw := func(name string) []byte {
		b, err := hex.DecodeString(fields[name])
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		return b
	}
	tag := uint32(number("tag"))
	for kind, name := range frameNames {
		switch {
		case name != words[0]:
			continue
		case kind < 0x80:
			q := DataRequest{Kind: kind, Level: byte(number("level")), First: number("first"), Count: number("count"), PassedOn: number("passed-on") == 1}
			copy(q.ID[:], raw("id"))
			return q.Append(nil, tag)
		default:
			return encodeAnswer(DataAnswer{
				Kind: kind, Size: number("size"), Index: number("index"), Data: raw("bytes"),
				Code: ErrorCode(number("code")), Text: fields["text"],
			}, tag)
		}
	}
	t.Fatalf("%s: no such frame", line)
	return nil
}

func TestFrameVectors(t *testing.T) {
	const file = "testdata/wire.txt"
	id := content.Root([]byte("p2pshare"))
	groups := int64(content.SizeMax / content.GroupSize)
	var b strings.Builder
	b.WriteString(`# Frames of /p2pshare/data/1, each described on one line and written out in
# hexadecimal on the next: type(1) tag(4) length(4) payload, integers big-endian.
# In a description numbers are decimal, id and bytes hexadecimal, and text is the
# rest of the line.
`)
	add := func(frame []byte) {
		line, err := describeFrame(frame)
		if err != nil {
			t.Fatalf("%x: %v", frame, err)
		}
		fmt.Fprintf(&b, "\n%s\n%x\n", line, frame)
	}
	add(DataRequest{Kind: FrameInfo, ID: id}.Append(nil, 0))
	add(DataRequest{Kind: FrameInfo, ID: id}.Append(nil, 1<<32-1))
	add(DataRequest{Kind: FrameOutboard, ID: id, Level: 0, First: 0, Count: 1}.Append(nil, 1))
	add(DataRequest{Kind: FrameOutboard, ID: id, Level: 1, First: 4096, Count: OutboardCountMax}.Append(nil, 258))
	add(DataRequest{Kind: FrameSpan, ID: id, First: 0, Count: 1}.Append(nil, 3))
	add(DataRequest{Kind: FrameSpan, ID: id, First: groups, Count: SpanCountMax}.Append(nil, 4))
	add(DataRequest{Kind: FrameCancel}.Append(nil, 4))
	add(DataRequest{Kind: FrameInfo, ID: id, PassedOn: true}.Append(nil, 5))
	add(DataRequest{Kind: FrameOutboard, ID: id, Count: 1, PassedOn: true}.Append(nil, 6))
	add(DataRequest{Kind: FrameSpan, ID: id, Count: 1, PassedOn: true}.Append(nil, 7))
	add(encodeAnswer(DataAnswer{Kind: FrameSize, Size: 0}, 0))
	add(encodeAnswer(DataAnswer{Kind: FrameSize, Size: content.SizeMax}, 1))
	add(encodeAnswer(DataAnswer{Kind: FrameData, Index: 7, Data: []byte("a group's bytes")}, 3))
	add(encodeAnswer(DataAnswer{Kind: FrameLast, Index: 8, Data: []byte{0, 255}}, 3))
	add(encodeAnswer(DataAnswer{Kind: FrameLast, Index: 0}, 3)) // the only group of empty content
	for code, text := range []string{"", "not held here", "modified since it was shared", "refused", "busy", "malformed", "cancelled", "can't be read"} {
		if code > 0 {
			add(encodeAnswer(DataAnswer{Kind: FrameError, Code: ErrorCode(code), Text: text}, uint32(code)))
		}
	}
	add(encodeAnswer(DataAnswer{Kind: FrameError, Code: CodeRefused}, 9))
	if *sharetest.Update {
		if err := os.WriteFile(file, []byte(b.String()), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), b.String()); diff != "" {
		t.Errorf("%s made anew differs (-file +made):\n%s", file, diff)
	}

	// Now read the file as another implementation would do.
	seen := map[string]bool{}
	described := ""
	for line := range strings.Lines(string(want)) {
		line = strings.TrimSuffix(line, "\n")
		switch {
		case line == "" || strings.HasPrefix(line, "#"):
		case described == "":
			described = line
		default:
			frame, err := hex.DecodeString(line)
			if err != nil {
				t.Fatal(err)
			}
			if got, err := describeFrame(frame); err != nil || got != described {
				t.Errorf("%s decodes to %q, %v, want %q", line, got, err, described)
			}
			if got := encodeDescribed(t, described); !bytes.Equal(got, frame) {
				t.Errorf("%s encodes to %x, want %s", described, got, line)
			}
			seen[strings.Fields(described)[0]] = true
			described = ""
		}
	}
	for _, name := range frameNames {
		if !seen[name] {
			t.Errorf("%s has no %s frame", file, name)
		}
	}
}

func TestDecodeRequestRefuses(t *testing.T) {
	id := content.Root(nil)
	ranged := func(first, count uint64) []byte {
		b := binary.BigEndian.AppendUint64(bytes.Clone(id[:]), first)
		return binary.BigEndian.AppendUint32(b, uint32(count))
	}
	leveled := func(level byte, first, count uint64) []byte {
		r := ranged(first, count)
		return append(append(bytes.Clone(r[:32]), level), r[32:]...)
	}
	groups := uint64(content.SizeMax / content.GroupSize)
	for _, tt := range []struct {
		what    string
		kind    FrameType
		payload []byte
	}{
		{"type 0", 0, nil},
		{"type 5", 5, id[:]},
		{"an answer's type", FrameData, append(make([]byte, 8), 1)},
		{"info without ID", FrameInfo, nil},
		{"info with 31 bytes", FrameInfo, id[:31]},
		{"info with 33 bytes", FrameInfo, append(id[:], 0)},
		{"cancel with a payload", FrameCancel, []byte{0}},
		{"cancel that is passed on", FrameCancel | framePassedOn, nil},
		{"span without range", FrameSpan, id[:]},
		{"span with a level", FrameSpan, leveled(0, 0, 1)},
		{"span of none", FrameSpan, ranged(0, 0)},
		{"span of 65", FrameSpan, ranged(0, SpanCountMax+1)},
		{"span of 2^32-1", FrameSpan, ranged(0, 1<<32-1)},
		{"span beyond any content", FrameSpan, ranged(groups+1, 1)},
		{"span from 2^64-1", FrameSpan, ranged(1<<64-1, 1)},
		{"span from 2^63", FrameSpan, ranged(1<<63, 1)},
		{"outboard without level", FrameOutboard, ranged(0, 1)},
		{"outboard of level 2", FrameOutboard, leveled(2, 0, 1)},
		{"outboard of level 255", FrameOutboard, leveled(255, 0, 1)},
		{"outboard of none", FrameOutboard, leveled(0, 0, 0)},
		{"outboard of 65,537", FrameOutboard, leveled(0, 0, OutboardCountMax+1)},
		{"outboard beyond any content", FrameOutboard, leveled(1, groups+1, 1)},
	} {
		if q, err := DecodeDataRequest(tt.kind, tt.payload); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: decodeRequest = %+v, %v, want errMalformed", tt.what, q, err)
		}
	}
}

func TestDecodeAnswerRefuses(t *testing.T) {
	u64 := func(v uint64) []byte { return binary.BigEndian.AppendUint64(nil, v) }
	groups := uint64(content.SizeMax / content.GroupSize)
	for _, tt := range []struct {
		what    string
		kind    FrameType
		payload []byte
	}{
		{"type 0x80", 0x80, nil},
		{"type 0x85", 0x85, u64(0)},
		{"a request's type", FrameInfo, make([]byte, 32)},
		{"size of 7 bytes", FrameSize, make([]byte, 7)},
		{"size of 9 bytes", FrameSize, make([]byte, 9)},
		{"size above the largest", FrameSize, u64(content.SizeMax + 1)},
		{"negative size", FrameSize, u64(1<<64 - 1)},
		{"data of 7 bytes", FrameData, make([]byte, 7)},
		{"last of nothing", FrameLast, nil},
		{"data beyond any content", FrameData, u64(groups + 1)},
		{"negative index", FrameLast, u64(1 << 63)},
		{"error without code", FrameError, nil},
		{"error of 201 bytes", FrameError, make([]byte, 2+ErrorTextMax)},
	} {
		if a, err := DecodeDataAnswer(tt.kind, tt.payload); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: decodeAnswer = %+v, %v, want errMalformed", tt.what, a, err)
		}
	}
}

func TestReadHeaderBoundsTheLength(t *testing.T) {
	for _, tt := range []struct {
		header []byte
		max    int
		want   error
	}{
		{AppendHeader(nil, FrameSpan, 1, RequestMax), RequestMax, nil},
		{AppendHeader(nil, FrameSpan, 1, RequestMax+1), RequestMax, ErrMalformed},
		{AppendHeader(nil, FrameData, 1, AnswerMax), AnswerMax, nil},
		{AppendHeader(nil, FrameData, 1, AnswerMax+1), AnswerMax, ErrMalformed},
		{[]byte{1, 0, 0, 0, 0, 255, 255, 255, 255}, AnswerMax, ErrMalformed},
		{nil, RequestMax, io.EOF},
		{AppendHeader(nil, FrameSpan, 1, 0)[:8], RequestMax, io.ErrUnexpectedEOF},
	} {
		h, err := ReadHeader(iotest.OneByteReader(bytes.NewReader(tt.header)), tt.max)
		if !errors.Is(err, tt.want) {
			t.Errorf("readHeader(%x, %d) = %+v, %v, want error %v", tt.header, tt.max, h, err, tt.want)
		}
	}
}

func TestReadLineLimits(t *testing.T) {
	long := strings.Repeat("x", MetaLineMax)
	for _, tt := range []struct {
		what, in string
		want     []string
		err      error // expected final error; nil: any except io.EOF
	}{
		{"nothing", "", nil, io.EOF},
		{"one line", "a\n", []string{"a"}, io.EOF},
		{"empty lines", "\n\n", []string{"", ""}, io.EOF},
		{"carriage returns stay", "a\r\nb\n", []string{"a\r", "b"}, io.EOF},
		{"NUL stays", "a\x00b\n", []string{"a\x00b"}, io.EOF},
		{"cut short", "a\nb", []string{"a"}, io.ErrUnexpectedEOF},
		{"the longest", long + "\n" + long + "\nb\n", []string{long, long, "b"}, io.EOF},
		{"one byte more", "a\n" + long + "x\n", []string{"a"}, nil},
		{"endless", long + long + long, nil, nil},
	} {
		for _, wrap := range []func(io.Reader) io.Reader{func(r io.Reader) io.Reader { return r }, iotest.HalfReader, iotest.DataErrReader} {
			r := NewLineReader(wrap(strings.NewReader(tt.in)))
			var got []string
			var err error
			for {
				var line []byte
				line, err = ReadLine(r)
				if err != nil {
					break
				}
				got = append(got, string(line))
			}
			if !cmp.Equal(got, tt.want) {
				t.Errorf("%s: read %d lines, want %d", tt.what, len(got), len(tt.want))
			}
			if (tt.err != nil && err != tt.err) || (tt.err == nil && errors.Is(err, io.EOF)) {
				t.Errorf("%s: ended with %v, want %v", tt.what, err, tt.err)
			}
		}
	}
}

func TestReadLinePassesOnTheReadersError(t *testing.T) {
	r := NewLineReader(io.MultiReader(strings.NewReader("half a li"), iotest.ErrReader(os.ErrDeadlineExceeded)))
	if line, err := ReadLine(r); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("readLine = %q, %v, want the deadline", line, err)
	}
}

func TestMetaLinesRefused(t *testing.T) {
	for _, line := range []string{
		``, `x`, `[]`, `"name"`, `null{}`, `{"op":"name","op":"id"}`, `{"OP":"name"}`, `{"op":1}`,
		`{"op":"name"}{}`, "{\"op\":\"\xff\"}", `{"op":"name","key":["1220"]}`, strings.Repeat(`{"a":`, 20) + "1" + strings.Repeat("}", 20),
	} {
		if q, err := DecodeMetaRequest([]byte(line)); err == nil {
			t.Errorf("decodeMetaRequest(%q) = %+v, want an error", line, q)
		}
	}
	for _, line := range []string{``, `[]`, `{"end":1}`, `{"end":true,"END":false}`, `{"error":{}}`, `{"manifest":{"a":1,"a":2}}`} {
		if a, err := DecodeMetaAnswer([]byte(line)); err == nil {
			t.Errorf("decodeMetaAnswer(%q) = %+v, want an error", line, a)
		}
	}
	if q, err := DecodeMetaRequest([]byte(`{"op":"future","key":"k","more":[1,{"deep":null}]}`)); err != nil || q.Op != "future" {
		t.Errorf("a request with unknown fields = %+v, %v, want it read", q, err)
	}
}

func FuzzDecodeRequest(f *testing.F) {
	id := content.Root(nil)
	for _, q := range []DataRequest{
		{Kind: FrameInfo, ID: id}, {Kind: FrameCancel},
		{Kind: FrameOutboard, ID: id, Level: 1, First: 3, Count: 9}, {Kind: FrameSpan, ID: id, First: 1 << 40, Count: 64},
	} {
		f.Add(q.Append(nil, 77))
	}
	f.Add(append(DataRequest{Kind: FrameSpan, ID: id, Count: 1}.Append(nil, 1), DataRequest{Kind: FrameCancel}.Append(nil, 1)...))
	f.Fuzz(func(t *testing.T, stream []byte) {
		r := bytes.NewReader(stream)
		for {
			start := len(stream) - r.Len()
			h, err := ReadHeader(r, RequestMax)
			if err != nil {
				return
			}
			payload := make([]byte, h.Length)
			if _, err := io.ReadFull(r, payload); err != nil {
				return
			}
			q, err := DecodeDataRequest(h.Kind, payload)
			if err != nil {
				if !errors.Is(err, ErrMalformed) {
					t.Fatalf("%x: %v, want errMalformed", payload, err)
				}
				return
			}
			frame := stream[start : len(stream)-r.Len()]
			if again := q.Append(nil, h.Tag); !bytes.Equal(again, frame) {
				t.Fatalf("%x was accepted, and encodes to %x", frame, again)
			}
			if q.First < 0 || q.Count < 0 || q.Count > OutboardCountMax || q.First+q.Count < q.First || q.Level > 1 {
				t.Fatalf("%x was accepted as %+v", frame, q)
			}
		}
	})
}

func FuzzDecodeAnswer(f *testing.F) {
	for _, a := range []DataAnswer{
		{Kind: FrameSize, Size: 1 << 40}, {Kind: FrameData, Index: 1, Data: []byte("abc")},
		{Kind: FrameLast}, {Kind: FrameError, Code: CodeBusy, Text: "busy"},
	} {
		f.Add(encodeAnswer(a, 3))
	}
	f.Fuzz(func(t *testing.T, stream []byte) {
		r := bytes.NewReader(stream)
		for {
			start := len(stream) - r.Len()
			h, err := ReadHeader(r, AnswerMax)
			if err != nil || h.Length > r.Len() {
				return
			}
			payload := make([]byte, h.Length)
			io.ReadFull(r, payload)
			a, err := DecodeDataAnswer(h.Kind, payload)
			if err != nil {
				if !errors.Is(err, ErrMalformed) {
					t.Fatalf("%x: %v, want errMalformed", payload, err)
				}
				return
			}
			frame := stream[start : len(stream)-r.Len()]
			if again := encodeAnswer(a, h.Tag); !bytes.Equal(again, frame) {
				t.Fatalf("%x was accepted, and encodes to %x", frame, again)
			}
			if a.Size < 0 || a.Size > content.SizeMax || a.Index < 0 || len(a.Data) > content.GroupSize || len(a.Text) > ErrorTextMax {
				t.Fatalf("%x was accepted as %+v", frame, a)
			}
		}
	})
}
