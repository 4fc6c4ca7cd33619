package compression

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// example is a zstd frame for cli/manual/vectors.
type example struct {
	What string `json:"what"`
	Hex  string `json:"hex"`
	Text string `json:"text,omitempty"` // the expanded bytes
}

var zstdMagic = []byte{0x28, 0xb5, 0x2f, 0xfd}

// frameStating returns a zstd frame of one segment that states this size.
func frameStating(size uint64, blocks []byte) []byte {
	return slices.Concat(zstdMagic, []byte{0xe0}, binary.LittleEndian.AppendUint64(nil, size), blocks)
}

// repeatBlocks returns zstd blocks of the type RLE. Each expands to the letter a, repeated length times.
func repeatBlocks(count, length int) (blocks []byte) {
	for i := range count {
		header := uint32(length<<3 | 1<<1)
		if i == count-1 {
			header |= 1
		}
		blocks = append(binary.LittleEndian.AppendUint32(blocks, header)[:len(blocks)+3], 'a')
	}
	return blocks
}

func examples() (good, bad []example) {
	of := func(what string, frame []byte) example { return example{What: what, Hex: hex.EncodeToString(frame)} }
	twenty := frameStating(20, repeatBlocks(1, 20))
	good = []example{{"20 bytes", hex.EncodeToString(twenty), strings.Repeat("a", 20)}}
	return good, []example{
		of("nothing", nil),
		of("no zstd frame", []byte("plain text")),
		of("a frame that is cut off", twenty[:len(twenty)-1]),
		of("fewer bytes than stated", frameStating(21, repeatBlocks(1, 20))),
		of("more bytes than stated", frameStating(19, repeatBlocks(1, 20))),
		of("a second frame", slices.Concat(twenty, twenty)),
		of("a size of 0", frameStating(0, repeatBlocks(1, 0))),
		of("no size", slices.Concat(zstdMagic, []byte{0, 0}, repeatBlocks(1, 20))),
		of("more than a chunk group", frameStating(3<<17, repeatBlocks(3, 1<<17))),
		of("a size of 1 PiB", frameStating(1<<50, repeatBlocks(1, 20))),
		of("a window of 1 GiB", slices.Concat(zstdMagic, []byte{0x80, 20 << 3, 20, 0, 0, 0}, repeatBlocks(1, 20))),
		of("a dictionary", slices.Concat(zstdMagic, []byte{0x21, 7, 20}, repeatBlocks(1, 20))),
	}
}

func (e example) frame() []byte {
	b, _ := hex.DecodeString(e.Hex) // examples has encoded it
	return b
}

func TestVectorsOfCompression(t *testing.T) {
	good, bad := examples()
	sharetest.Vectors(t, "compression.json", struct {
		About string    `json:"about"`
		Good  []example `json:"good"`
		Bad   []example `json:"bad"`
	}{"Zstandard frames, as they follow the index in the answers a2 and a3 of /p2pshare/data/1. data.json has a whole answer. A bad frame ends the stream.", good, bad})
	var d Decoder
	for _, e := range bad {
		if piece, err := d.Expand(e.frame()); !errors.Is(err, ErrInvalid) {
			t.Errorf("%s: %d bytes, %v, want ErrInvalid", e.What, len(piece), err)
		}
	}
	for _, e := range good {
		if piece, err := d.Expand(e.frame()); string(piece) != e.Text {
			t.Errorf("%s: %q, %v, want %q", e.What, piece, err, e.Text)
		}
	}
}

func TestFrameOfGigabytesTakesLittleMemory(t *testing.T) {
	frame := frameStating(PieceMax, repeatBlocks(60_000, 1<<17))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := new(Decoder).Expand(frame)
	runtime.ReadMemStats(&after)
	if taken := after.TotalAlloc - before.TotalAlloc; !errors.Is(err, ErrInvalid) || taken > 2<<20 {
		t.Errorf("Expand = %v with %d bytes of memory, want ErrInvalid and at most 2 MiB", err, taken)
	}
}

// FuzzExpand also checks that no input damages the decoder for the next frame.
func FuzzExpand(f *testing.F) {
	good, bad := examples()
	for _, e := range slices.Concat(good, bad) {
		f.Add(e.frame())
	}
	text := sharetest.Table(2000, "fuzz")
	valid := newEncoder(levelStrong).zstd.EncodeAll(text, nil)
	f.Add(valid)
	f.Add(newEncoder(levelFast).zstd.EncodeAll(bytes.Repeat(text, PieceMax/len(text)), nil))
	f.Fuzz(func(t *testing.T, frame []byte) {
		var d Decoder
		piece, err := d.Expand(frame)
		if (err == nil && (len(piece) == 0 || len(piece) > PieceMax)) || (err != nil && !errors.Is(err, ErrInvalid)) {
			t.Errorf("Expand = %d bytes, %v", len(piece), err)
		}
		if piece, err := d.Expand(valid); !bytes.Equal(piece, text) {
			t.Errorf("the next frame expands to other bytes: %v", err)
		}
	})
}
