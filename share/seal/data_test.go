package seal

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/iotest"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// testSizes are numbers of plain bytes around the limits of segments and of the padding.
var testSizes = []int{0, 1, 4096, 4097, SegmentLen - 1, SegmentLen, SegmentLen + 1, 262144, 2 * SegmentLen, 1 << 20}

func sealed(t testing.TB, k Key, plain []byte) []byte {
	t.Helper()
	var data bytes.Buffer
	w, err := NewWriter(&data, k, int64(len(plain)))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write(plain); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return data.Bytes()
}

func open(t testing.TB, k Key, data []byte) *ReaderAt {
	t.Helper()
	r, err := NewReaderAt(bytes.NewReader(data), int64(len(data)), k)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func readAll(r *ReaderAt) ([]byte, error) { return io.ReadAll(io.NewSectionReader(r, 0, r.Size())) }

func TestSealedBytesOpen(t *testing.T) {
	for _, size := range testSizes {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			k := NewKey()
			plain := sharetest.Bytes(size, "plain")
			data := sealed(t, k, plain)
			if int64(len(data)) != SealedSize(int64(size)) {
				t.Errorf("%d sealed bytes, SealedSize = %d", len(data), SealedSize(int64(size)))
			}
			r := open(t, k, data)
			if r.Size() != PaddedSize(int64(size)) {
				t.Errorf("Size = %d, PaddedSize = %d", r.Size(), PaddedSize(int64(size)))
			}
			got, err := readAll(r)
			if err != nil || !bytes.Equal(got[:size], plain) || len(bytes.Trim(got[size:], "\x00")) > 0 {
				t.Errorf("opened to %d other bytes, %v", len(got), err)
			}
			if size > 16 && bytes.Contains(data, plain[:16]) {
				t.Error("the sealed bytes contain plain ones")
			}
		})
	}
}

// Encrypting a segment again gives the same bytes, also if the padding is missing.
func TestSegmentsAreSealedAgain(t *testing.T) {
	for _, size := range testSizes {
		plain := sharetest.Bytes(size, "plain")
		var data bytes.Buffer
		h, err := WriteFile(&data, int64(size), bytes.NewReader(plain))
		if err != nil {
			t.Fatal(err)
		}
		if int64(data.Len()) != h.DataSize() {
			t.Errorf("%d sealed bytes, DataSize = %d", data.Len(), h.DataSize())
		}
		s := h.Segments()
		var again []byte
		for i := range content.GroupCount(h.DataSize()) {
			at := min(size, int(i)*SegmentLen)
			again = s.Seal(again, plain[at:min(size, at+SegmentLen)], i)
		}
		if !bytes.Equal(again, data.Bytes()) {
			t.Errorf("the segments of %d bytes are not the same when they are sealed again", size)
		}
	}
}

func TestPaddingIsSmall(t *testing.T) {
	check := func(size int64) {
		padded := PaddedSize(size)
		if padded < size || padded%paddedMin != 0 || padded == 0 || PaddedSize(padded) != padded {
			t.Fatalf("PaddedSize(%d) = %d", size, padded)
		}
		if more := SealedSize(size) - size; more > max(paddedMin+16, size*16/1000) {
			t.Fatalf("%d bytes grow by %d", size, more)
		}
	}
	random := rand.New(rand.NewPCG(1, 2))
	for shift := range 50 {
		check(1<<shift - 1)
		check(1 << shift)
		check(1<<shift + 1)
		check(1<<shift + random.Int64N(1<<shift))
	}
	for size, want := range map[int64]int64{0: 4096, 4096: 4096, 4097: 8192, 1<<20 + 1: 1<<20 + 16384, 1 << 30: 1 << 30, 1<<30 + 1: 1<<30 + 1<<24} {
		if got := PaddedSize(size); got != want {
			t.Errorf("PaddedSize(%d) = %d, want %d", size, got, want)
		}
	}
}

func TestWriterWantsTheAnnouncedSize(t *testing.T) {
	w, err := NewWriter(io.Discard, NewKey(), 3)
	if err != nil {
		t.Fatal(err)
	}
	if n, err := w.Write(make([]byte, 4)); n != 0 || !errors.Is(err, errTooLong) {
		t.Errorf("Write of 4 bytes = %d, %v", n, err)
	}
	if _, err := w.Write(make([]byte, 2)); err != nil {
		t.Error(err)
	}
	if err := w.Close(); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("Close after 2 bytes = %v", err)
	}
	for _, size := range []int64{-1, content.SizeMax, content.SizeMax + 1, 1<<63 - 1} {
		if _, err := NewWriter(io.Discard, NewKey(), size); !errors.Is(err, content.ErrInvalidSize) {
			t.Errorf("NewWriter for %d bytes: %v", size, err)
		}
	}
}

// brokenWriter accepts a number of writes.
type brokenWriter struct{ left int }

var errBroken = errors.New("broken")

func (b *brokenWriter) Write(p []byte) (int, error) {
	b.left--
	if b.left < 0 {
		return 0, errBroken
	}
	return len(p), nil
}

func TestWriterReportsErrors(t *testing.T) {
	for writes := range 3 {
		w, err := NewWriter(&brokenWriter{writes}, NewKey(), 2*SegmentLen+1)
		if err != nil {
			t.Fatal(err)
		}
		_, err = w.Write(make([]byte, 2*SegmentLen+1))
		if writes < 2 && !errors.Is(err, errBroken) {
			t.Errorf("Write after %d segments = %v", writes, err)
		}
		if err := w.Close(); !errors.Is(err, errBroken) {
			t.Errorf("Close after %d segments = %v", writes, err)
		}
	}
}

func TestEachFlippedBitIsFound(t *testing.T) {
	testset.Slow(t)
	k := NewKey()
	data := sealed(t, k, sharetest.Bytes(100, "plain"))
	for i := range 8 * len(data) {
		data[i/8] ^= 1 << (i % 8)
		if _, err := readAll(open(t, k, data)); !errors.Is(err, ErrDamaged) {
			t.Fatalf("bit %d: %v", i, err)
		}
		data[i/8] ^= 1 << (i % 8)
	}
	if _, err := readAll(open(t, k, data)); err != nil {
		t.Error(err)
	}
}

func TestDamageIsFound(t *testing.T) {
	k := NewKey()
	data := sealed(t, k, sharetest.Bytes(4*SegmentLen, "plain"))
	swapped := bytes.Clone(data)
	copy(swapped, data[sealedLen:2*sealedLen])
	copy(swapped[sealedLen:], data[:sealedLen])
	flipped := bytes.Clone(data)
	flipped[2*sealedLen+7] ^= 1
	for _, tt := range []struct {
		what string
		data []byte
		key  Key
	}{
		{"swapped segments", swapped, k},
		{"a flipped bit", flipped, k},
		{"another key", data, NewKey()},
		{"no last segment", data[:len(data)-len(data)%sealedLen], k},
		{"three segments", data[:3*sealedLen], k},
		{"a byte less", data[:len(data)-1], k},
		{"a byte more", append(bytes.Clone(data), 0), k},
		{"a segment more", append(bytes.Clone(data), data[:sealedLen]...), k},
	} {
		if _, err := readAll(open(t, tt.key, tt.data)); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: %v", tt.what, err)
		}
	}

	// The other segments of damaged data stay readable.
	got := make([]byte, 2*SegmentLen)
	if n, err := open(t, k, flipped).ReadAt(got, 0); n != len(got) || err != nil {
		t.Errorf("the segments before a flipped bit: %d bytes, %v", n, err)
	}
	if n, err := open(t, k, flipped).ReadAt(got, SegmentLen+5); n != SegmentLen-5 || !errors.Is(err, ErrDamaged) {
		t.Errorf("over a flipped bit: %d bytes, %v", n, err)
	}
	for _, size := range []int64{-1, 0, 1, 16, sealedLen + 16, content.SizeMax + 1} {
		if _, err := NewReaderAt(bytes.NewReader(nil), size, k); err == nil {
			t.Errorf("data of %d bytes is accepted", size)
		}
	}
}

func TestReadErrorIsNoDamage(t *testing.T) {
	r, err := NewReaderAt(failingReaderAt{}, 1000, NewKey())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := r.ReadAt(make([]byte, 10), 0); !errors.Is(err, iotest.ErrTimeout) || errors.Is(err, ErrDamaged) {
		t.Errorf("ReadAt = %v", err)
	}
}

type failingReaderAt struct{}

func (failingReaderAt) ReadAt([]byte, int64) (int, error) { return 0, iotest.ErrTimeout }

// Several goroutines read random ranges, so that they compete for the buffers.
func TestRanges(t *testing.T) {
	k := NewKey()
	plain := sharetest.Bytes(5*SegmentLen, "plain")
	r := open(t, k, sealed(t, k, plain))
	plain = append(plain, make([]byte, r.Size()-int64(len(plain)))...)
	var readers sync.WaitGroup
	for seed := range uint64(6) {
		readers.Go(func() {
			random := rand.New(rand.NewPCG(seed, 1))
			buf := make([]byte, 3*SegmentLen)
			for range 60 {
				offset := random.IntN(len(plain) + 10)
				n := random.IntN(len(buf))
				if random.IntN(3) == 0 {
					offset = offset / SegmentLen * SegmentLen
				}
				want := plain[min(offset, len(plain)):min(offset+n, len(plain))]
				wantErr := error(nil)
				if len(want) < n {
					wantErr = io.EOF
				}
				got, err := r.ReadAt(buf[:n], int64(offset))
				if !bytes.Equal(buf[:got], want) || err != wantErr {
					t.Errorf("seed %d: ReadAt(%d bytes, %d) = %d, %v; want %d, %v", seed, n, offset, got, err, len(want), wantErr)
				}
			}
		})
	}
	readers.Wait()
	if _, err := r.ReadAt(make([]byte, 1), -1); err == nil {
		t.Error("a negative offset is accepted")
	}
}

// countingReaderAt counts the calls of ReadAt.
type countingReaderAt struct {
	io.ReaderAt
	reads int
}

func (c *countingReaderAt) ReadAt(p []byte, offset int64) (int, error) {
	c.reads++
	return c.ReaderAt.ReadAt(p, offset)
}

func TestShortReadsOpenEachSegmentOnce(t *testing.T) {
	k := NewKey()
	data := sealed(t, k, sharetest.Bytes(4*SegmentLen, "plain"))
	source := &countingReaderAt{ReaderAt: bytes.NewReader(data)}
	r, err := NewReaderAt(source, int64(len(data)), k)
	if err != nil {
		t.Fatal(err)
	}
	first := io.NewSectionReader(r, 0, r.Size())
	second := io.NewSectionReader(r, 2*SegmentLen, SegmentLen)
	buf := make([]byte, 1000)
	for range 2 * SegmentLen / len(buf) {
		first.Read(buf)
		second.Read(buf)
	}
	if source.reads != 3 {
		t.Errorf("%d reads for 3 segments", source.reads)
	}
}

func TestKeysAreNotPrinted(t *testing.T) {
	r := NewRecovery()
	k := r.NameKey()
	for _, format := range []string{"%v", "%+v", "%#v", "%s", "%x", "%d", "%q"} {
		for _, v := range []any{k, &k, r, Head{Key: k}, []Key{k}} {
			text := fmt.Sprintf(format, v)
			if !bytes.Contains([]byte(text), []byte(hidden)) {
				t.Errorf("%s prints %T as %s", format, v, text)
			}
		}
	}
	if _, err := k.MarshalText(); err == nil {
		t.Error("a key can be marshalled")
	}
}

func BenchmarkWriter(b *testing.B) {
	plain := sharetest.Bytes(64<<20, "plain")
	b.SetBytes(int64(len(plain)))
	b.ReportAllocs()
	for b.Loop() {
		w, err := NewWriter(struct{ io.Writer }{io.Discard}, NewKey(), int64(len(plain)))
		if err != nil {
			b.Fatal(err)
		}
		w.Write(plain)
		if err := w.Close(); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkWriteFile(b *testing.B) {
	plain := sharetest.Bytes(64<<20, "plain")
	b.SetBytes(int64(len(plain)))
	b.ReportAllocs()
	for b.Loop() {
		if _, err := WriteFile(struct{ io.Writer }{io.Discard}, int64(len(plain)), bytes.NewReader(plain)); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkReaderAt(b *testing.B) {
	k := NewKey()
	data := sealed(b, k, sharetest.Bytes(64<<20, "plain"))
	for _, size := range []int{32 << 10, 1 << 20} {
		b.Run(fmt.Sprintf("%dKiB", size>>10), func(b *testing.B) {
			buf := make([]byte, size)
			b.SetBytes(int64(len(data)))
			b.ReportAllocs()
			for b.Loop() {
				r := open(b, k, data)
				if _, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, struct{ io.Reader }{io.NewSectionReader(r, 0, r.Size())}, buf); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
