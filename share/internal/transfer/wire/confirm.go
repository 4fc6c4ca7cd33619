package wire

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/libp2p/go-libp2p/core/protocol"
)

// ConfirmProtocol is a protocol that peers announce to show that they understand FrameConfirm. No stream uses it.
const ConfirmProtocol protocol.ID = "/p2pshare/data/1/confirm"

// These frames belong to no request, and have the tag 0.
const (
	// FrameConfirm carries a Confirmation to the sender of the data.
	FrameConfirm FrameType = 0x05
	// FrameYielding and FrameFullSpeed have no payload. They tell a receiver that confirms whether the sender yields.
	FrameYielding  FrameType = 0x85
	FrameFullSpeed FrameType = 0x86
)

// Confirmation says how much of a data stream the receiver has read.
type Confirmation struct {
	Bytes        int64
	Clock        time.Duration // when the last of them arrived, since any fixed time
	Run          uint32        // the same for all streams whose clocks have the same zero
	InBackground bool          // nobody waits for the data
}

const (
	confirmationLen = 8 + 8 + 4 + 1
	clockMax        = 1 << 50 // microseconds
)

// Append appends the complete frame.
func (c Confirmation) Append(b []byte) []byte {
	b = AppendHeader(b, FrameConfirm, 0, confirmationLen)
	b = binary.BigEndian.AppendUint64(b, uint64(c.Bytes))
	b = binary.BigEndian.AppendUint64(b, uint64(c.Clock.Microseconds()))
	b = binary.BigEndian.AppendUint32(b, c.Run)
	if c.InBackground {
		return append(b, 1)
	}
	return append(b, 0)
}

// DecodeConfirmation decodes the payload of a FrameConfirm. The caller must check the number of bytes.
func DecodeConfirmation(p []byte) (Confirmation, error) {
	if len(p) != confirmationLen || binary.BigEndian.Uint64(p[8:]) > clockMax {
		return Confirmation{}, fmt.Errorf("%w: invalid confirmation", ErrMalformed)
	}
	return Confirmation{
		Bytes:        int64(binary.BigEndian.Uint64(p)),
		Clock:        time.Duration(binary.BigEndian.Uint64(p[8:])) * time.Microsecond,
		Run:          binary.BigEndian.Uint32(p[16:]),
		InBackground: p[20]&1 != 0,
	}, nil
}
