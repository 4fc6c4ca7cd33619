package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
)

// The values of FrameType are part of the protocol.
type FrameType byte

const (
	FrameInfo     FrameType = 0x01
	FrameOutboard FrameType = 0x02
	FrameSpan     FrameType = 0x03
	FrameCancel   FrameType = 0x04

	// framePassedOn is added to the type of a request with DataRequest.PassedOn set.
	framePassedOn FrameType = 0x10
	// FrameCompressed is added to FrameSpan if DataRequest.Compress is set, and to FrameData and FrameLast if their
	// data is compressed.
	FrameCompressed FrameType = 0x20

	FrameSize  FrameType = 0x81
	FrameData  FrameType = 0x82
	FrameLast  FrameType = 0x83
	FrameError FrameType = 0x84
)

// Limits of the data protocol.
const (
	HeaderLen        = 9
	RequestMax       = 32 + 8 + 4 + 4         // payload of the largest request
	AnswerMax        = 8 + content.GroupSize  // payload of the largest answer
	OutboardCountMax = 1 << 16                // chaining values per request
	SpanCountMax     = 64                     // chunk groups per request
	OutboardPerFrame = content.GroupSize / 32 // chaining values per frame
	RequestsOpenMax  = 256                    // unanswered requests per stream
	ErrorTextMax     = 200
)

// ErrorCode is the reason why a request failed. The numbers are part of the protocol.
type ErrorCode byte

const (
	CodeNotHeld   ErrorCode = 1
	CodeModified  ErrorCode = 2
	CodeRefused   ErrorCode = 3
	CodeBusy      ErrorCode = 4
	CodeMalformed ErrorCode = 5
	CodeCancelled ErrorCode = 6
	CodeInternal  ErrorCode = 7
	// CodeRestricted means that the client may download the content but not share it; see
	// DataRequest.PassedOn.
	CodeRestricted ErrorCode = 8
)

var (
	// ErrMalformed: the other peer violates the protocol. The caller must reset the stream.
	ErrMalformed = errors.New("malformed frame")
	// ErrLineTooLong is returned by ReadLine.
	ErrLineTooLong = fmt.Errorf("line is longer than %d bytes", MetaLineMax)
)

// Header is the beginning of each frame. Length is the length of the payload.
type Header struct {
	Kind   FrameType
	Tag    uint32
	Length int
}

// ReadHeader reads a frame's header. It fails if the payload is longer than max.
func ReadHeader(r io.Reader, max int) (Header, error) {
	var b [HeaderLen]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return Header{}, err
	}
	n := binary.BigEndian.Uint32(b[5:])
	if n > uint32(max) {
		return Header{}, fmt.Errorf("%w: payload of %d bytes, at most %d are allowed", ErrMalformed, n, max)
	}
	return Header{Kind: FrameType(b[0]), Tag: binary.BigEndian.Uint32(b[1:]), Length: int(n)}, nil
}

// ReadFrame reads a frame whose payload fits into buf. The returned payload is part of buf.
func ReadFrame(r io.Reader, buf []byte) (h Header, payload []byte, err error) {
	h, err = ReadHeader(r, len(buf))
	if err != nil {
		return h, nil, err
	}
	payload = buf[:h.Length]
	_, err = io.ReadFull(r, payload)
	return h, payload, err
}

// AppendHeader appends the header of a frame to b. The parameter length is the size of the frame's payload in
// bytes.
func AppendHeader(b []byte, kind FrameType, tag uint32, length int) []byte {
	b = append(b, byte(kind))
	b = binary.BigEndian.AppendUint32(b, tag)
	return binary.BigEndian.AppendUint32(b, uint32(length))
}

// DataRequest is a request of the data protocol, without the tag that identifies it.
type DataRequest struct {
	Kind  FrameType
	ID    content.ID
	Level byte
	First int64
	Count int64
	// PassedOn means that the client will share the content with others, so it does not want restricted
	// content. Only peers that support PassedOnProtocol understand it.
	PassedOn bool
	// Compress allows compressed answers to a FrameSpan. Only peers that support CompressionProtocol understand it.
	Compress bool
	// LineRate is the speed of the connection, as a compression.Rate. It is only sent with Compress.
	LineRate uint32
	// Bundle allows the last chunk group to come in a FrameBundle. It is only sent with Compress, to peers that support BundleProtocol.
	Bundle bool
}

// requestLen is the length of the payload of each request, in bytes.
var requestLen = map[FrameType]int{FrameInfo: 32, FrameOutboard: 45, FrameSpan: 44, FrameCancel: 0,
	FrameSpan | FrameCompressed: 48, FrameSpan | FrameCompressed | frameMayBundle: 48}

// Append appends the complete frame for q with this tag.
func (q DataRequest) Append(b []byte, tag uint32) []byte {
	kind := q.Kind
	if q.Compress {
		kind |= FrameCompressed
	}
	if q.Compress && q.Bundle {
		kind |= frameMayBundle
	}
	length := requestLen[kind]
	if q.PassedOn {
		kind |= framePassedOn
	}
	b = AppendHeader(b, kind, tag, length)
	if q.Kind == FrameCancel {
		return b
	}
	b = append(b, q.ID[:]...)
	if q.Kind == FrameInfo {
		return b
	}
	if q.Kind == FrameOutboard {
		b = append(b, q.Level)
	}
	b = binary.BigEndian.AppendUint64(b, uint64(q.First))
	b = binary.BigEndian.AppendUint32(b, uint32(q.Count))
	if q.Compress {
		b = binary.BigEndian.AppendUint32(b, q.LineRate)
	}
	return b
}

// DecodeDataRequest decodes and validates a request's payload. The server must check whether the range lies
// inside the content.
func DecodeDataRequest(kind FrameType, p []byte) (DataRequest, error) {
	q := DataRequest{Kind: kind}
	q.PassedOn = kind&framePassedOn != 0 && kind != FrameCancel|framePassedOn
	if q.PassedOn {
		kind &^= framePassedOn
		q.Kind = kind
	}
	want, known := requestLen[kind]
	if !known {
		return q, fmt.Errorf("%w: unknown request type %#x", ErrMalformed, byte(kind))
	}
	if len(p) != want {
		return q, fmt.Errorf("%w: request %#x with a payload of %d bytes, not %d", ErrMalformed, byte(kind), len(p), want)
	}
	if want == 0 {
		return q, nil
	}
	copy(q.ID[:], p)
	p = p[32:]
	if kind == FrameInfo {
		return q, nil
	}
	countMax := int64(SpanCountMax)
	if kind == FrameOutboard {
		q.Level = p[0]
		if q.Level > 1 {
			return q, fmt.Errorf("%w: outboard level %d", ErrMalformed, q.Level)
		}
		p = p[1:]
		countMax = OutboardCountMax
	}
	first := binary.BigEndian.Uint64(p)
	q.Count = int64(binary.BigEndian.Uint32(p[8:]))
	if q.Count < 1 || q.Count > countMax || first > content.SizeMax/content.GroupSize {
		return q, fmt.Errorf("%w: range of %d from %d", ErrMalformed, q.Count, first)
	}
	q.First = int64(first)
	if kind&FrameCompressed != 0 {
		q.LineRate = binary.BigEndian.Uint32(p[12:])
		q.Kind = FrameSpan
		q.Compress = true
		q.Bundle = kind&frameMayBundle != 0
	}
	return q, nil
}

// DataAnswer is one frame of an answer. Data points into the buffer that was decoded.
type DataAnswer struct {
	Kind  FrameType
	Size  int64  // only in FrameSize
	Index int64  // only in FrameData and FrameLast
	Data  []byte // only in FrameData and FrameLast
	Code  ErrorCode
	Text  string // only in FrameError; untrusted

	Compressed bool // Data is a zstd frame; Kind does not include FrameCompressed
}

// DecodeDataAnswer decodes an answer's payload. The client must verify the data.
func DecodeDataAnswer(kind FrameType, p []byte) (DataAnswer, error) {
	a := DataAnswer{Kind: kind}
	if kind == FrameData|FrameCompressed || kind == FrameLast|FrameCompressed {
		a.Kind = kind &^ FrameCompressed
		a.Compressed = true
	}
	switch a.Kind {
	case FrameSize:
		if len(p) != 8 {
			return a, fmt.Errorf("%w: size of %d bytes", ErrMalformed, len(p))
		}
		size := binary.BigEndian.Uint64(p)
		if size > content.SizeMax {
			return a, fmt.Errorf("%w: content of %d bytes", ErrMalformed, size)
		}
		a.Size = int64(size)
	case FrameData, FrameLast:
		if len(p) < 8 {
			return a, fmt.Errorf("%w: data without an index", ErrMalformed)
		}
		index := binary.BigEndian.Uint64(p)
		if index > content.SizeMax/content.GroupSize {
			return a, fmt.Errorf("%w: index %d", ErrMalformed, index)
		}
		a.Index, a.Data = int64(index), p[8:]
	case FrameError:
		if len(p) < 1 || len(p) > 1+ErrorTextMax {
			return a, fmt.Errorf("%w: error of %d bytes", ErrMalformed, len(p))
		}
		a.Code, a.Text = ErrorCode(p[0]), string(p[1:])
	default:
		return a, fmt.Errorf("%w: unknown answer type %#x", ErrMalformed, byte(kind))
	}
	return a, nil
}

// busyMax is the longest delay that a busy peer can request.
const busyMax = time.Minute

const busyText, busyUnit = "busy: ask again in ", " s"

// BusyText returns the text with which a busy peer asks the client to retry later.
func BusyText(after time.Duration) string {
	return fmt.Sprintf("%s%.0f%s", busyText, after.Seconds(), busyUnit)
}

// BusyAfter returns the delay from a BusyText, at most a minute. It returns 0 for any other text.
func BusyAfter(text string) time.Duration {
	text, busy := strings.CutPrefix(text, busyText)
	text, whole := strings.CutSuffix(text, busyUnit)
	n, err := strconv.ParseUint(text, 10, 16)
	if !busy || !whole || err != nil {
		return 0
	}
	return min(time.Duration(n)*time.Second, busyMax)
}
