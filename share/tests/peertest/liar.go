package peertest

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"testing"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"lukechampine.com/blake3/guts"
)

// NoLie makes a Liar answer every request honestly.
func NoLie(*Liar, uint32, wire.DataRequest) []byte { return nil }

// Liar is a test peer that serves one file over the data protocol. It answers each request with the result of
// Lie, or honestly if Lie returns nil.
type Liar struct {
	Data     []byte
	ID       content.ID
	Outboard []byte
	Lie      func(l *Liar, tag uint32, q wire.DataRequest) []byte
}

func NewLiar(t *testing.T, data []byte, lie func(*Liar, uint32, wire.DataRequest) []byte) *Liar {
	t.Helper()
	l := &Liar{Data: data, Lie: lie}
	id, o := HashOf(t, data)
	l.ID = id
	if o != nil {
		l.Outboard = o.Bytes()
	} else {
		l.Outboard = id[:]
	}
	return l
}

func (l *Liar) Serve(_ context.Context, s network.Stream) error { return l.Answer(s) }

// Answer answers the requests on s in order. It returns the error that ended the stream.
func (l *Liar) Answer(s io.ReadWriter) error {
	buf := make([]byte, wire.RequestMax)
	for {
		h, payload, err := wire.ReadFrame(s, buf)
		if err != nil {
			return err
		}
		q, err := wire.DecodeDataRequest(h.Kind, payload)
		if err != nil {
			return err
		}
		answer := l.Lie(l, h.Tag, q)
		if answer == nil {
			answer = l.Honest(h.Tag, q)
		}
		if _, err := s.Write(answer); err != nil {
			return err
		}
	}
}

func (l *Liar) Group(i int64) []byte {
	return l.Data[i*content.GroupSize:][:content.GroupLen(int64(len(l.Data)), i)]
}

// Honest returns the frames that an honest peer answers with.
func (l *Liar) Honest(tag uint32, q wire.DataRequest) []byte {
	if q.First+q.Count > content.GroupCount(int64(len(l.Data))) {
		return Frame(wire.FrameError, tag, []byte{byte(wire.CodeMalformed)})
	}
	switch q.Kind {
	case wire.FrameInfo:
		return Frame(wire.FrameSize, tag, BE64(int64(len(l.Data))))
	case wire.FrameOutboard:
		return Frame(wire.FrameLast, tag, BE64(q.First), l.Outboard[32*q.First:][:32*q.Count])
	case wire.FrameSpan:
		return l.Span(tag, q, nil)
	}
	return []byte{} // q cancels a request that was already answered
}

// Span answers a request for chunk groups. The function twist may change each group before it is sent; nil:
// no change.
func (l *Liar) Span(tag uint32, q wire.DataRequest, twist func(i int64, group []byte) []byte) []byte {
	var b []byte
	for i := q.First; i < q.First+q.Count; i++ {
		kind := wire.FrameData
		group := bytes.Clone(l.Group(i))
		if i == q.First+q.Count-1 {
			kind = wire.FrameLast
		}
		if twist != nil {
			group = twist(i, group)
		}
		b = append(b, Frame(kind, tag, BE64(i), group)...)
	}
	return b
}

// FlipIn returns a function for Liar.Lie that changes one bit of one chunk group. The argument at is the
// byte's offset in the group.
func FlipIn(index int64, at int) func(*Liar, uint32, wire.DataRequest) []byte {
	return InSpans(func(l *Liar, tag uint32, q wire.DataRequest) []byte {
		return l.Span(tag, q, func(i int64, group []byte) []byte {
			if i == index {
				group[at] ^= 1
			}
			return group
		})
	})
}

// InSpans returns a function for Liar.Lie that calls lie only for requests for chunk groups, and answers all
// others honestly.
func InSpans(lie func(l *Liar, tag uint32, q wire.DataRequest) []byte) func(*Liar, uint32, wire.DataRequest) []byte {
	return func(l *Liar, tag uint32, q wire.DataRequest) []byte {
		if q.Kind != wire.FrameSpan {
			return nil
		}
		return lie(l, tag, q)
	}
}

// TellSize returns a function for Liar.Lie that reports a wrong size: the callback gets the real size and
// returns the wrong one.
func TellSize(size func(true int64) int64) func(*Liar, uint32, wire.DataRequest) []byte {
	return func(l *Liar, tag uint32, q wire.DataRequest) []byte {
		if q.Kind != wire.FrameInfo {
			return nil
		}
		return Frame(wire.FrameSize, tag, BE64(size(int64(len(l.Data)))))
	}
}

// Shorter is the attack described in the comment of package content. It sends a shorter outboard that
// consists of parent hashes. This outboard has the same ID as the real one, but looks like the outboard of
// shorter content. The Liar must have content of five chunk groups.
func Shorter(l *Liar, tag uint32, q wire.DataRequest) []byte {
	switch q.Kind {
	case wire.FrameInfo:
		return Frame(wire.FrameSize, tag, BE64(2*content.GroupSize))
	case wire.FrameOutboard:
		word := func(i int) (w [8]uint32) {
			for j := range w {
				w[j] = binary.LittleEndian.Uint32(l.Outboard[32*i+4*j:])
			}
			return w
		}
		parent := func(left, right [8]uint32) [8]uint32 {
			return guts.ChainingValue(guts.ParentNode(left, right, &guts.IV, 0))
		}
		var list []byte
		for _, cv := range [][8]uint32{parent(parent(word(0), word(1)), parent(word(2), word(3))), word(4)} {
			for _, w := range cv {
				list = binary.LittleEndian.AppendUint32(list, w)
			}
		}
		return Frame(wire.FrameLast, tag, BE64(0), list)
	}
	return Frame(wire.FrameLast, tag, BE64(q.First), l.Data[q.First*content.GroupSize:][:content.GroupSize])
}
