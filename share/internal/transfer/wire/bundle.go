package wire

import (
	"bytes"
	"fmt"

	"github.com/libp2p/go-libp2p/core/protocol"
)

// BundleProtocol is a protocol that peers announce to show that they support DataRequest.Bundle. No stream uses it.
const BundleProtocol protocol.ID = "/p2pshare/data/1/bundles"

const (
	// FrameBundle has the tag 0. Its payload is a zstd frame that expands to whole frames of the type FrameLast, so that small files
	// are compressed together.
	FrameBundle FrameType = 0x87
	// frameMayBundle is added to the type of a request with DataRequest.Bundle set.
	frameMayBundle FrameType = 0x40
)

// CutBundled decodes the first answer in an expanded bundle, and returns the bytes after it. The answer's data is part of bundle.
func CutBundled(bundle []byte) (tag uint32, a DataAnswer, rest []byte, err error) {
	if len(bundle) < HeaderLen {
		return 0, a, nil, fmt.Errorf("%w: a bundle ends inside a header", ErrMalformed)
	}

	rest = bundle[HeaderLen:]
	h, err := ReadHeader(bytes.NewReader(bundle), len(rest))
	if err != nil {
		return 0, a, nil, err
	}
	if h.Kind != FrameLast {
		return 0, a, nil, fmt.Errorf("%w: type %#x in a bundle", ErrMalformed, byte(h.Kind))
	}

	a, err = DecodeDataAnswer(h.Kind, rest[:h.Length])
	return h.Tag, a, rest[h.Length:], err
}
