package wire_test

import (
	"encoding/hex"
	"errors"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/transfer/compression"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// smallFile returns the frame that answers a request for a small file.
func smallFile(kind wire.FrameType, tag uint32, text string) []byte {
	return slices.Concat(wire.AppendHeader(nil, kind, tag, 8+len(text)), make([]byte, 8), []byte(text))
}

// bundleOf returns a bundle whose zstd frame has one uncompressed block, so that the vectors do not depend on an encoder.
func bundleOf(what string, frames ...[]byte) frame {
	block := slices.Concat(frames...)
	head := len(block)<<3 | 1
	return frameOf(what, wire.FrameBundle, 0, []byte{0x28, 0xb5, 0x2f, 0xfd, 0x20, byte(len(block)), byte(head), byte(head >> 8), 0}, block)
}

// readBundle returns the text for each tag of an expanded bundle.
func readBundle(bundle []byte) (map[uint32]string, error) {
	texts := map[uint32]string{}
	for len(bundle) > 0 {
		tag, a, rest, err := wire.CutBundled(bundle)
		if err != nil {
			return nil, err
		}
		texts[tag] = string(a.Data)
		bundle = rest
	}
	return texts, nil
}

func TestVectorsOfBundles(t *testing.T) {
	t.Parallel()
	one, two := smallFile(wire.FrameLast, 7, "one"), smallFile(wire.FrameLast, 8, "two")
	request := wire.DataRequest{Kind: wire.FrameSpan, ID: outboardOf([]byte("one")).ID(), Count: 1, Compress: true, Bundle: true, LineRate: 2_500_000}
	vectors := struct {
		About   string  `json:"about"`
		Request frame   `json:"request"`
		Good    frame   `json:"good"`
		Bad     []frame `json:"bad"`
	}{
		About:   "Frames of /p2pshare/data/1 for peers that list /p2pshare/data/1/bundles. A bad frame ends the stream.",
		Request: frame{`span of the content "one", which may come in a bundle, at 2,500,000 bytes per second`, hex.EncodeToString(request.Append(nil, 7))},
		Good:    bundleOf(`"one" for the tag 7, and "two" for the tag 8`, one, two),
		Bad: []frame{
			bundleOf("a header that is cut off", one, two[:5]),
			bundleOf("a payload that is cut off", one, two[:len(two)-1]),
			bundleOf("a frame that does not end its answer", smallFile(wire.FrameData, 7, "one")),
			bundleOf("a compressed frame", smallFile(wire.FrameLast|wire.FrameCompressed, 7, "one")),
			bundleOf("a bundle", smallFile(wire.FrameBundle, 0, "one")),
		},
	}
	sharetest.Vectors(t, "bundles.json", vectors)

	sent := request.Append(nil, 7)
	if got, err := wire.DecodeDataRequest(wire.FrameType(sent[0]), sent[wire.HeaderLen:]); got != request {
		t.Errorf("the request is read as %+v, %v", got, err)
	}

	read := func(f frame) (map[uint32]string, error) {
		bundle, err := new(compression.Decoder).Expand(refused{Hex: f.Hex}.bytes(t)[wire.HeaderLen:])
		if err != nil {
			t.Fatalf("%s: %v", f.What, err)
		}
		return readBundle(bundle)
	}
	if texts, err := read(vectors.Good); len(texts) != 2 || texts[7] != "one" || texts[8] != "two" {
		t.Errorf("the good bundle has %v, %v", texts, err)
	}
	for _, f := range vectors.Bad {
		if _, err := read(f); !errors.Is(err, wire.ErrMalformed) {
			t.Errorf("%s: %v, want it refused", f.What, err)
		}
	}
}

func FuzzCutBundled(f *testing.F) {
	f.Add(slices.Concat(smallFile(wire.FrameLast, 7, "one"), smallFile(wire.FrameLast, 8, "")))
	f.Fuzz(func(t *testing.T, bundle []byte) {
		_, a, rest, err := wire.CutBundled(bundle)
		if err == nil && wire.HeaderLen+8+len(a.Data)+len(rest) != len(bundle) {
			t.Errorf("%d bytes are cut into data of %d and a rest of %d", len(bundle), len(a.Data), len(rest))
		}
	})
}
