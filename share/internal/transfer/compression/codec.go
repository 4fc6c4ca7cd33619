package compression

import (
	"errors"
	"fmt"
	"runtime"
	"sync"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/p2pshare/p2pshare/share/content"
)

// PieceMax is the maximum size of a piece before compression.
const PieceMax = content.GroupSize

const (
	// Half of the processors may compress at the same time, but at least encodersMin and at most encodersMax. This
	// limits the work that other peers can cause, and the memory: an encoder of levelStrong takes 6 MiB, and one of levelBest 35 MiB.
	encodersMin, encodersMax = 2, 4
	// encoderWaitMax is how long a piece waits for an encoder. After that it is sent uncompressed.
	encoderWaitMax = 100 * time.Millisecond
)

// Encoders has the encoders that all Senders of a peer share. It creates them when they are needed, and the garbage
// collector frees them when they are not. It is safe for concurrent use.
type Encoders struct {
	slots chan struct{} // one token for each encoder in use
	idle  [levelBest + 1]sync.Pool
}

type encoder struct {
	zstd *zstd.Encoder
	out  []byte
}

func NewEncoders() *Encoders {
	return &Encoders{slots: make(chan struct{}, min(max(runtime.GOMAXPROCS(0)/2, encodersMin), encodersMax))}
}

// compressInPlace replaces the beginning of piece by its compressed form and returns the length of that form. If the
// form would be longer than lengthMax, or if all encoders stay busy, it changes nothing and returns len(piece).
func (e *Encoders) compressInPlace(piece []byte, l level, lengthMax int) (length int) {
	select {
	case e.slots <- struct{}{}:
		defer func() { <-e.slots }()
	case <-time.After(encoderWaitMax):
		return len(piece)
	}
	enc, ok := e.idle[l].Get().(*encoder)
	if !ok {
		enc = newEncoder(l)
	}
	defer e.idle[l].Put(enc)
	enc.out = enc.zstd.EncodeAll(piece, enc.out[:0])
	if len(enc.out) > lengthMax {
		return len(piece)
	}
	return copy(piece, enc.out)
}

func newEncoder(l level) *encoder {
	speed := map[level]zstd.EncoderLevel{levelFast: zstd.SpeedFastest, levelStrong: zstd.SpeedBetterCompression, levelBest: zstd.SpeedBestCompression}[l]
	z, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(speed), zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(PieceMax),
		zstd.WithSingleSegment(true),            // the frame then always states its size
		zstd.WithEncoderCRC(false),              // the receiver verifies the piece against the content ID
		zstd.WithAllLitEntropyCompression(true)) // also shrinks text without repetitions, such as base64
	if err != nil {
		panic("compression: " + err.Error()) // can't happen: the options are valid
	}
	return &encoder{zstd: z}
}

// ErrInvalid is returned by Decoder.Expand for data that is not a compressed piece.
var ErrInvalid = errors.New("invalid compressed data")

// decoderSlack is spare room after a piece, with which zstd can copy in larger steps.
const decoderSlack = 64

// Decoder restores the pieces of one connection. It takes about 1 MiB of memory, whatever its input, and none before
// the first piece. The zero value is ready for use. It is not safe for concurrent use.
type Decoder struct {
	zstd *zstd.Decoder // starts no goroutines, so it needs no Close
	out  []byte
}

// Expand returns the piece in a zstd frame. The piece is valid until the next call. Expand returns ErrInvalid unless the
// frame states a size of 1 to PieceMax bytes, and expands to exactly that size.
func (d *Decoder) Expand(frame []byte) ([]byte, error) {
	var h zstd.Header
	if err := h.Decode(frame); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	if h.FrameContentSize == 0 || h.FrameContentSize > PieceMax {
		return nil, fmt.Errorf("%w: it does not state a size of 1 to %d bytes", ErrInvalid, PieceMax)
	}
	size := int(h.FrameContentSize)
	if d.zstd == nil {
		d.zstd = newDecoder()
	}
	if cap(d.out) < size+decoderSlack {
		d.out = make([]byte, 0, size+decoderSlack)
	}
	piece, err := d.zstd.DecodeAll(frame, d.out[:0:size+decoderSlack])
	if err != nil || len(piece) != size {
		return nil, fmt.Errorf("%w: it does not expand to the stated %d bytes", ErrInvalid, size)
	}
	return piece, nil
}

func newDecoder() *zstd.Decoder {
	z, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecodeAllCapLimit(true),
		zstd.WithDecoderMaxMemory(PieceMax), zstd.WithDecoderMaxWindow(PieceMax))
	if err != nil {
		panic("compression: " + err.Error()) // can't happen: the options are valid
	}
	return z
}
