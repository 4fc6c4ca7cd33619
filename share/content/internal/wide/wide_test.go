package wide

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"lukechampine.com/blake3/guts"
)

// maxChunks is enough chunks for two calls of the widest kernel.
const maxChunks = 2 * MaxLanes

// forEachKernel runs test for all kernels that this processor supports.
func forEachKernel(t *testing.T, test func(t *testing.T, k Kernel)) {
	for _, k := range Supported() {
		t.Run(k.String(), func(t *testing.T) { test(t, k) })
	}
}

// checkChunks compares the results of Chunks with those of guts.
func checkChunks(t testing.TB, k Kernel, data []byte, counter uint64) {
	t.Helper()
	cvs := make([][8]uint32, maxChunks+MaxLanes-1)
	count := k.Chunks(cvs, data, counter)
	if want := (len(data) + chunkSize - 1) / chunkSize; count != want {
		t.Fatalf("%s: %d bytes: got %d chaining values, want %d", k, len(data), count, want)
	}
	for i, got := range cvs[:count] {
		chunk := data[i*chunkSize : min((i+1)*chunkSize, len(data))]
		want := guts.ChainingValue(guts.CompressSlice(chunk, &guts.IV, counter+uint64(i), 0))
		if got != want {
			t.Fatalf("%s: %d bytes from chunk %d: chunk %d has chaining value %08x, want %08x", k, len(data), counter, i, got, want)
		}
	}
}

func randomBytes(seed byte, n int) []byte {
	data := make([]byte, n)
	rand.NewChaCha8([32]byte{seed}).Read(data)
	return data
}

func TestSupportedKernels(t *testing.T) {
	supported := Supported()
	if supported[0] != Portable || !slices.IsSorted(supported) {
		t.Errorf("Supported() = %v, want the portable kernel first and the fastest last", supported)
	}
}

func TestChunksOfEveryLength(t *testing.T) {
	forEachKernel(t, func(t *testing.T, k Kernel) {
		data := randomBytes(1, k.laneCount()*chunkSize+70)
		for n := 1; n <= len(data); n++ {
			checkChunks(t, k, data[len(data)-n:], 16)
		}
	})
}

func TestChunksCountOnBeyond32Bits(t *testing.T) {
	forEachKernel(t, func(t *testing.T, k Kernel) {
		data := randomBytes(2, maxChunks*chunkSize)
		for _, counter := range []uint64{0, 1, math.MaxUint32 - 15, math.MaxUint32 - 14, math.MaxUint32 - 7, math.MaxUint32 - 2,
			math.MaxUint32, math.MaxUint32 + 1, 1<<31 - 3, 1<<40 - 16, 1<<40 - 3, 1<<63 - 5, math.MaxUint64 - maxChunks} {
			checkChunks(t, k, data, counter)
			checkChunks(t, k, data[:5*chunkSize+70], counter)
		}
	})
}

func TestParentsOfEveryCount(t *testing.T) {
	forEachKernel(t, func(t *testing.T, k Kernel) {
		r := rand.New(rand.NewPCG(1, 2))
		for count := 1; count <= 300; count++ {
			cvs := make([][8]uint32, count+2*MaxLanes)
			for i := range count {
				for j := range cvs[i] {
					cvs[i][j] = r.Uint32()
				}
			}
			var want [][8]uint32
			for i := 0; i < count; i += 2 {
				cv := cvs[i]
				if i+1 < count {
					cv = guts.ChainingValue(guts.ParentNode(cvs[i], cvs[i+1], &guts.IV, 0))
				}
				want = append(want, cv)
			}
			n := k.Parents(cvs, count)
			if n != len(want) {
				t.Fatalf("Parents of %d values = %d, want %d", count, n, len(want))
			}
			for i := range want {
				if cvs[i] != want[i] {
					t.Fatalf("of %d values: parent %d = %08x, want %08x", count, i, cvs[i], want[i])
				}
			}
		}
	})
}

func FuzzChunks(f *testing.F) {
	f.Add([]byte("a"), uint64(0))
	f.Add(randomBytes(3, MaxLanes*chunkSize), uint64(math.MaxUint32-3))
	f.Add(randomBytes(4, 7*chunkSize+63), uint64(1<<42))
	f.Fuzz(func(t *testing.T, data []byte, counter uint64) {
		data = data[:min(len(data), maxChunks*chunkSize)]
		if len(data) > 0 {
			for _, k := range Supported() {
				checkChunks(t, k, data, counter)
			}
		}
	})
}

// BenchmarkChunks compares the kernels on 16 KiB in the first-level cache.
func BenchmarkChunks(b *testing.B) {
	data := randomBytes(5, MaxLanes*chunkSize)
	for _, k := range Supported() {
		b.Run(k.String(), func(b *testing.B) {
			b.SetBytes(int64(len(data)))
			var cvs [2 * MaxLanes][8]uint32
			for b.Loop() {
				k.Chunks(cvs[:], data, 0)
			}
		})
	}
}

func BenchmarkParents(b *testing.B) {
	for _, k := range Supported() {
		b.Run(k.String(), func(b *testing.B) {
			var cvs [4 * MaxLanes][8]uint32
			for b.Loop() {
				k.Parents(cvs[:], 2*MaxLanes)
			}
		})
	}
}
