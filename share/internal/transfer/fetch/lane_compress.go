package fetch

import (
	"fmt"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/transfer/compression"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

// compressTerms is what a lane needs to ask for compressed data.
type compressTerms struct {
	gauge   *compression.Gauge // shared by the lanes to one peer
	bundles bool               // the peer may compress small files together
}

// chooseCompressTerms returns the terms for a new lane, or nil if the peer must not compress. Call it after a stream was
// opened, because only then are the peer's protocols known. w may be nil.
func (w *streamOpener) chooseCompressTerms() *compressTerms {
	if w == nil || w.gauge == nil || !w.node.Speaks(w.to, wire.CompressionProtocol) {
		return nil
	}
	return &compressTerms{gauge: w.gauge, bundles: w.node.Speaks(w.to, wire.BundleProtocol)}
}

// allowCompression returns the request q for chunk groups with the permission to compress them, if l may give it.
func (l *lane) allowCompression(q wire.DataRequest) wire.DataRequest {
	if l.compress != nil {
		q.Compress = true
		q.Bundle = l.compress.bundles
		q.LineRate = uint32(l.compress.gauge.Rate().LimitedTo(lowestRateLimit(l.stream)))
	}
	return q
}

// deliverAndMeasure delivers the answers in a frame. For the gauge, it measures how long the frame took to arrive after it
// began, and how long it took to process.
func (l *lane) deliverAndMeasure(h wire.Header, payload []byte, began time.Time) error {
	deliver := l.deliverAnswer
	if h.Kind == wire.FrameBundle && l.compress != nil && l.compress.bundles {
		deliver = l.deliverBundle
	}

	arrived := time.Now()
	size, err := deliver(h, payload)
	if l.compress != nil && size > 0 {
		l.compress.gauge.Record(size, wire.HeaderLen+h.Length, arrived.Sub(began), time.Since(arrived))
	}
	return err
}

// deliverAnswer returns the size of the answer's data before compression.
func (l *lane) deliverAnswer(h wire.Header, payload []byte) (size int, err error) {
	a, err := wire.DecodeDataAnswer(h.Kind, payload)
	if err == nil && a.Compressed {
		a.Data, err = l.expandPiece(a.Data)
	}
	if err != nil {
		return 0, err
	}
	return len(a.Data), l.deliverFrame(h.Tag, a)
}

// deliverBundle returns the size of the bundle before compression.
func (l *lane) deliverBundle(_ wire.Header, payload []byte) (size int, err error) {
	bundle, err := l.expandPiece(payload)
	if err != nil {
		return 0, err
	}

	for rest := bundle; len(rest) > 0; {
		tag, a, after, err := wire.CutBundled(rest)
		if err == nil {
			err = l.deliverFrame(tag, a)
		}
		if err != nil {
			return 0, err
		}
		rest = after
	}
	return len(bundle), nil
}

// expandPiece returns the bytes in a zstd frame. They are valid until the next call.
func (l *lane) expandPiece(compressed []byte) ([]byte, error) {
	if l.compress == nil {
		return nil, fmt.Errorf("%w: compressed data was not requested", wire.ErrMalformed)
	}

	piece, err := l.decoder.Expand(compressed)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", wire.ErrMalformed, err)
	}
	l.saved.Add(int64(len(piece) - len(compressed)))
	return piece, nil
}
