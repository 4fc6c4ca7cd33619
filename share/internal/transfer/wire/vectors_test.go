package wire_test

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/strictjson"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/compression"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// The files in cli/manual/vectors have examples for cli/manual/protocols.md, for authors of other
// implementations. These tests write them, or compare them with the current output of the code, and check
// that our decoders accept the valid ones and refuse the others.

// refused is an example that must be refused.
type refused struct {
	Text string `json:"text,omitempty"`
	Hex  string `json:"hex,omitempty"` // for data that is not UTF-8
	Why  string `json:"why"`
}

func (r refused) bytes(t *testing.T) []byte {
	t.Helper()
	b, err := hex.DecodeString(r.Hex)
	if err != nil {
		t.Fatal(err)
	}
	return append(b, r.Text...)
}

func TestVectorsOfStrictJSON(t *testing.T) {
	t.Parallel()
	type known struct {
		V    int64  `json:"v"`
		Name string `json:"name"`
		List []struct {
			V int64 `json:"v"`
		} `json:"list"`
	}
	deep := func(n int) string { return strings.Repeat("[", n) + strings.Repeat("]", n) }
	vectors := struct {
		About string    `json:"about"`
		Good  []string  `json:"good"`
		Bad   []refused `json:"bad"`
	}{
		About: `Strict JSON, for a message whose known fields are v, an integer, name, a text, and list, objects with a v.`,
		Good: []string{
			`{}`, ` {"v" : 1} ` + "\r\n", `{"v":-9223372036854775808}`, `{"v":9223372036854775807}`, `{"v":null}`,
			`{"name":"\ud83d\ude00"}`, `{"name":"\u0000"}`, `{"\u0076":1}`, `{"later":1.5e300}`, `{"later":{"V":1}}`,
			`{"list":[{"v":1},{"v":2}]}`, `{"v":1,"later":` + deep(15) + `}`,
		},
		Bad: []refused{
			{Text: ``, Why: "nothing"},
			{Text: `{"v":1}{}`, Why: "something follows the value"},
			{Text: `{"v":1,}`, Why: "no JSON"},
			{Text: `{'v':1}`, Why: "no JSON"},
			{Text: `{"v":01}`, Why: "no JSON"},
			{Text: `{"v":NaN}`, Why: "no JSON"},
			{Hex: hex.EncodeToString([]byte("\ufeff{}")), Why: "a byte order mark"},
			{Hex: hex.EncodeToString([]byte("{\"name\":\"\xff\"}")), Why: "not UTF-8"},
			{Hex: hex.EncodeToString([]byte("{\"name\":\"\xed\xa0\x80\"}")), Why: "half of a surrogate pair is not UTF-8"},
			{Text: `{"name":"\ud83d"}`, Why: "half of a surrogate pair"},
			{Text: `{"name":"\ude00\ud83d"}`, Why: "halves of surrogate pairs"},
			{Text: `{"v":1,"v":1}`, Why: "a key twice"},
			{Text: `{"v":1,"\u0076":2}`, Why: "a key twice, once it is unescaped"},
			{Text: `{"later":1,"Later":2}`, Why: "two keys that differ only in case"},
			{Text: `{"later":{"k":1,"\u212a":2}}`, Why: "two keys that differ only in case: k and the Kelvin sign"},
			{Text: `{"V":1}`, Why: "a known key in another case"},
			{Text: `{"list":[{"V":1}]}`, Why: "a known key in another case"},
			{Text: `{"v":1.0}`, Why: "an integer with a fraction"},
			{Text: `{"v":1e3}`, Why: "an integer with an exponent"},
			{Text: `{"v":9223372036854775808}`, Why: "an integer above 2^63-1"},
			{Text: `{"v":"1"}`, Why: "a text for an integer"},
			{Text: `{"name":1}`, Why: "an integer for a text"},
			{Text: deep(17), Why: "more than 16 arrays and objects inside each other"},
		},
	}
	sharetest.Vectors(t, "strict-json.json", vectors)
	for _, text := range vectors.Good {
		if err := strictjson.Decode([]byte(text), &known{}); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
	for _, bad := range vectors.Bad {
		if err := strictjson.Decode(bad.bytes(t), &known{}); err == nil {
			t.Errorf("%+v is taken", bad)
		}
	}
}

// counted returns the content of the examples in hash-tree.json.
func counted(size int) []byte {
	b := make([]byte, size)
	for i := range b {
		b[i] = byte(i % 251)
	}
	return b
}

func outboardOf(data []byte) *content.Outboard {
	o := content.NewOutboard(int64(len(data)))
	for i := range o.Groups() {
		o.SetGroup(i, data[i*content.GroupSize:][:content.GroupLen(o.Size(), i)])
	}
	return o
}

func hexOf(values []content.CV) (texts []string) {
	for _, v := range values {
		texts = append(texts, hex.EncodeToString(v[:]))
	}
	return texts
}

func TestVectorsOfTheHashTree(t *testing.T) {
	t.Parallel()
	type tree struct {
		Size     int64    `json:"size"`
		ID       string   `json:"id"`
		CID      string   `json:"cid"`
		Key      string   `json:"key"`
		Outboard []string `json:"outboard"`
	}
	type segments struct {
		Size     int64    `json:"size"`
		ID       string   `json:"id"`
		Segments []string `json:"segments"`
	}
	vectors := struct {
		About         string   `json:"about"`
		Contents      []tree   `json:"contents"`
		AboutSegments string   `json:"about_segments"`
		Segments      segments `json:"segments"`
	}{
		About: "Byte i of each content is i mod 251. The outboard has the chaining values of its chunk groups.",
		AboutSegments: "A content above 1 GiB, of which only chaining values are made up: that of group i is i as 8 bytes, " +
			"big-endian, and 24 zero bytes. The segments are level 1 of its outboard.",
	}
	for _, size := range []int{0, 1, 1024, 1025, 262144, 262145, 524288, 524289, 1048576, 1835008, 2097155} {
		o := outboardOf(counted(size))
		var values []content.CV
		for i := range o.Groups() {
			values = append(values, o.CV(i))
		}
		vectors.Contents = append(vectors.Contents, tree{int64(size), o.ID().String(), o.ID().CID(), hex.EncodeToString(o.ID().Multihash()), hexOf(values)})
	}
	o := content.NewOutboard((2*content.SegmentGroups + 3) * content.GroupSize)
	for i := range o.Groups() {
		var made content.CV
		binary.BigEndian.PutUint64(made[:], uint64(i))
		o.Set(i, made)
	}
	vectors.Segments = segments{o.Size(), o.ID().String(), hexOf(o.Segments())}
	sharetest.Vectors(t, "hash-tree.json", vectors)
	if err := content.VerifySegments(o.ID(), o.Size(), o.Segments()); err != nil {
		t.Error(err)
	}
}

// frame is one frame of data.json.
type frame struct {
	What string `json:"what"`
	Hex  string `json:"hex"`
}

func frameOf(what string, kind wire.FrameType, tag uint32, parts ...[]byte) frame {
	payload := bytes.Join(parts, nil)
	return frame{what, hex.EncodeToString(append(wire.AppendHeader(nil, kind, tag, len(payload)), payload...))}
}

// decodeFrame lets our decoders read a frame, as a request or as an answer.
func decodeFrame(t *testing.T, f string, answers bool) error {
	t.Helper()
	b, err := hex.DecodeString(f)
	if err != nil {
		t.Fatal(err)
	}
	most := wire.RequestMax
	if answers {
		most = wire.AnswerMax
	}
	h, payload, err := wire.ReadFrame(bytes.NewReader(b), make([]byte, most))
	if err != nil {
		return err
	}
	if answers {
		_, err = wire.DecodeDataAnswer(h.Kind, payload)
	} else {
		_, err = wire.DecodeDataRequest(h.Kind, payload)
	}
	return err
}

// compressedGroupHex is the first chunk group of counted, as the program zstd compresses it.
const compressedGroupHex = "28b52ffda0000004002c0800b40f000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f20212223" +
	"2425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f404142434445464748494a4b4c4d4e4f505152535455" +
	"565758595a5b5c5d5e5f606162636465666768696a6b6c6d6e6f707172737475767778797a7b7c7d7e7f8081828384858687" +
	"88898a8b8c8d8e8f909192939495969798999a9b9c9d9e9fa0a1a2a3a4a5a6a7a8a9aaabacadaeafb0b1b2b3b4b5b6b7b8b9" +
	"babbbcbdbebfc0c1c2c3c4c5c6c7c8c9cacbcccdcecfd0d1d2d3d4d5d6d7d8d9dadbdcdddedfe0e1e2e3e4e5e6e7e8e9eaeb" +
	"ecedeeeff0f1f2f3f4f5f6f7f8f9fa01007b817f7f6ea44d000008320100fcff391002"

func TestVectorsOfData(t *testing.T) {
	t.Parallel()
	data := counted(content.GroupSize + 5)
	o := outboardOf(data)
	id := o.ID()
	ask := func(what string, tag uint32, q wire.DataRequest) frame {
		q.ID = id
		return frame{what, hex.EncodeToString(q.Append(nil, tag))}
	}
	number := func(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }
	count := func(n uint32) []byte { return binary.BigEndian.AppendUint32(nil, n) }
	compressedGroup := refused{Hex: compressedGroupHex}.bytes(t)
	if group, err := new(compression.Decoder).Expand(compressedGroup); !bytes.Equal(group, data[:content.GroupSize]) {
		t.Errorf("the compressed group expands to other bytes: %v", err)
	}
	vectors := struct {
		About       string  `json:"about"`
		Requests    []frame `json:"requests"`
		Answers     []frame `json:"answers"`
		BadRequests []frame `json:"bad_requests"`
		BadAnswers  []frame `json:"bad_answers"`

		CompressedRequests []frame `json:"requests_with_compression"`
		CompressedAnswers  []frame `json:"answers_with_compression"`
	}{
		About: "Frames of /p2pshare/data/1 about the content of 262149 bytes of which byte i is i mod 251. The first three answers are those to the first three requests. A bad frame ends the stream.",
		Requests: []frame{
			ask("info", 1, wire.DataRequest{Kind: wire.FrameInfo}),
			ask("outboard, level 0, 2 values from 0 on", 2, wire.DataRequest{Kind: wire.FrameOutboard, Count: 2}),
			ask("span, 1 chunk group from 1 on", 3, wire.DataRequest{Kind: wire.FrameSpan, First: 1, Count: 1}),
			ask("cancel tag 3", 3, wire.DataRequest{Kind: wire.FrameCancel}),
			ask("span, to be given on", 4294967295, wire.DataRequest{Kind: wire.FrameSpan, First: 1, Count: 1, PassedOn: true}),
		},
		Answers: []frame{
			frameOf("size 262149", wire.FrameSize, 1, number(262149)),
			frameOf("2 chaining values from 0 on, the last", wire.FrameLast, 2, number(0), o.Bytes()),
			frameOf("chunk group 1, the last", wire.FrameLast, 3, number(1), data[content.GroupSize:]),
			frameOf("not held here", wire.FrameError, 4, []byte{byte(wire.CodeNotHeld)}, []byte("not held here")),
			frameOf("busy", wire.FrameError, 5, []byte{byte(wire.CodeBusy)}, []byte("busy: ask again in 4 s")),
			frameOf("an error of a later version", wire.FrameError, 6, []byte{99}),
		},
		BadRequests: []frame{
			frameOf("an unknown type", 0x05, 1, id[:]),
			frameOf("an ID that is too short", wire.FrameInfo, 1, id[:31]),
			frameOf("a span of nothing", wire.FrameSpan, 1, id[:], number(0), count(0)),
			frameOf("a span of 65 chunk groups", wire.FrameSpan, 1, id[:], number(0), count(65)),
			frameOf("an outboard of 65,537 values", wire.FrameOutboard, 1, id[:], []byte{0}, number(0), count(65537)),
			frameOf("an outboard of level 2", wire.FrameOutboard, 1, id[:], []byte{2}, number(0), count(1)),
			frameOf("a chunk group beyond 1 PiB", wire.FrameSpan, 1, id[:], number(1<<32+1), count(1)),
			frameOf("a cancel with a payload", wire.FrameCancel, 1, id[:]),
			frameOf("a span that may be compressed, without a rate", wire.FrameSpan|wire.FrameCompressed, 1, id[:], number(0), count(1)),
			frameOf("too much", wire.FrameInfo, 1, make([]byte, 49)),
		},
		BadAnswers: []frame{
			frameOf("an unknown type", 0x85, 1),
			frameOf("a compressed size", wire.FrameSize|wire.FrameCompressed, 1, number(1)),
			frameOf("a request", wire.FrameInfo, 1, id[:]),
			frameOf("a size of 7 bytes", wire.FrameSize, 1, number(1)[1:]),
			frameOf("more than 1 PiB", wire.FrameSize, 1, number(1<<50+1)),
			frameOf("data without an index", wire.FrameData, 1, number(1)[1:]),
			frameOf("an error without a code", wire.FrameError, 1),
			frameOf("an error with a text of 201 bytes", wire.FrameError, 1, make([]byte, 202)),
			{"more than a chunk group, in its header", hex.EncodeToString(wire.AppendHeader(nil, wire.FrameData, 1, 8+content.GroupSize+1))},
		},
		CompressedRequests: []frame{
			ask("span that may be compressed, at 2,500,000 bytes per second", 7, wire.DataRequest{Kind: wire.FrameSpan, Count: 1, Compress: true, LineRate: 2_500_000}),
		},
		CompressedAnswers: []frame{
			frameOf("chunk group 0, compressed, the last", wire.FrameLast|wire.FrameCompressed, 7, number(0), compressedGroup),
		},
	}
	sharetest.Vectors(t, "data.json", vectors)
	for _, c := range []struct {
		frames       []frame
		answers, bad bool
	}{
		{vectors.Requests, false, false}, {vectors.Answers, true, false}, {vectors.BadRequests, false, true}, {vectors.BadAnswers, true, true},
		{vectors.CompressedRequests, false, false}, {vectors.CompressedAnswers, true, false},
	} {
		for _, f := range c.frames {
			if err := decodeFrame(t, f.Hex, c.answers); (err != nil) != c.bad {
				t.Errorf("%s: %v, want it refused: %t", f.What, err, c.bad)
			}
		}
	}
}
