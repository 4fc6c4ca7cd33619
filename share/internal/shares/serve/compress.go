package serve

import (
	"encoding/binary"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/transfer/compression"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

// A whole chunk group is compressed alone. The frames of small files first collect at the end of the write buffer, and are then
// replaced by one bundle if that is shorter. A bundle holds only answers of its own stream, each of which was allowed alone.

// bundleWaitMax is how long a bundle may collect files, so that the line does not idle behind a slow disk.
const bundleWaitMax = 50 * time.Millisecond

func (d *dataServer) currentRate() compression.Rate {
	return compression.Rate(d.lineRate.Load()).LimitedTo(d.server.Limit.Rate())
}

// mayBundle reports whether the frame of a chunk group of n bytes should wait for others. Only the last group of a content is that short.
func (d *dataServer) mayBundle(q taggedRequest, n int) bool {
	return q.Bundle && !d.server.NoCompression && groupOffset+n <= compression.PieceMax && d.currentRate().IsWorthCompressing()
}

// endBundleUnlessItTakes ends the open bundle, unless a chunk group of n bytes will join it.
func (d *dataServer) endBundleUnlessItTakes(q taggedRequest, n int) {
	hasRoom := d.bundled+groupOffset+n <= compression.PieceMax
	if d.bundled > 0 && (!hasRoom || !d.mayBundle(q, n) || time.Since(d.workBegan) > bundleWaitMax) {
		d.endBundle()
	}
}

// endBundle replaces the frames of the open bundle by their compressed form, if that is worth it.
func (d *dataServer) endBundle() {
	if d.bundled == 0 {
		return
	}
	start := d.used - d.bundled
	frames := d.out[start:d.used]
	d.bundled = 0

	length := d.shrinkPiece(frames)
	if length == len(frames) {
		return
	}

	copy(frames[wire.HeaderLen:], frames[:length])
	wire.AppendHeader(frames[:0], wire.FrameBundle, 0, length)
	d.used = start + wire.HeaderLen + length
	d.saved += len(frames) - wire.HeaderLen - length
}

// frameGroup makes a frame of the chunk group of n bytes that is in the place from reserveGroup.
func (d *dataServer) frameGroup(kind wire.FrameType, q taggedRequest, index int64, n int) {
	length := n
	switch {
	case d.bundled > 0 || d.mayBundle(q, n): // reserveGroup has ended a bundle that does not take it
		d.bundled += groupOffset + n
	case q.Compress && !d.server.NoCompression:
		length = d.shrinkPiece(d.out[d.used+groupOffset:][:n])
	}
	if length < n {
		kind |= wire.FrameCompressed
	}

	b := wire.AppendHeader(d.out[:d.used], kind, q.tag, 8+length)
	binary.BigEndian.PutUint64(d.out[len(b):], uint64(index))
	d.used += groupOffset + length
	d.saved += n - length
}

// shrinkPiece compresses a piece in place if that is worth it, and returns its new length. It then saves more than a header.
func (d *dataServer) shrinkPiece(piece []byte) (length int) {
	length = d.compressor.Shrink(piece, d.currentRate(), d.workBegan)
	d.workBegan = time.Now()
	return length
}
