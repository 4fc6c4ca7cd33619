package patch

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
)

func makeRandom(seed byte, size int) []byte {
	b := make([]byte, size)
	rand.NewChaCha8([32]byte{seed}).Read(b)
	return b
}

func makeSection(b []byte) *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b)))
}

// memory is a plain file.
type memory []byte

func (m memory) ReadAt(b []byte, at int64) (int, error)  { return bytes.NewReader(m).ReadAt(b, at) }
func (m memory) WriteAt(b []byte, at int64) (int, error) { return copy(m[at:], b), nil }

func TestPatchCostsWhatHasChanged(t *testing.T) {
	const size = 1 << 20
	old := makeRandom(1, size)
	other := makeRandom(2, 4096)
	zeros := make([]byte, size/2)
	for _, c := range []struct {
		name       string
		data, base []byte
		changed    int64
	}{
		{"appended", old, slices.Concat(old, other), 0},
		{"truncated", old, old[:size-5000], 5000},
		{"overwritten", old, slices.Concat(old[:7777], other, old[7777+4096:]), 4096},
		{"inserted", old, slices.Concat(old[:300001], other, old[300001:]), 0},
		{"prepended", old, slices.Concat(other[:1], old), 0},
		{"deleted", old, slices.Concat(old[:300001], old[400001:]), 100000},
		{"swapped", old, slices.Concat(old[size/2:], old[:size/2]), 0},
		{"deduplicated", slices.Concat(old, old), old, size},
		{"inserted into zeros", slices.Concat(zeros, old), slices.Concat(zeros[:1000], other, zeros[1000:], old), 4096},
		{"unrelated", old, makeRandom(3, size), size},
	} {
		spans, err := FindSpans(t.Context(), makeSection(c.data), makeSection(c.base))
		if err != nil {
			t.Fatal(err)
		}
		table := Table{ID: content.ID{1}, Base: content.ID{2}, Size: int64(len(c.data)), Spans: spans}
		if got := table.FileSize(); got > c.changed+256 {
			t.Errorf("%s: the patch has %d bytes in %d spans, want about %d", c.name, got, len(spans), c.changed)
		}

		file := writeToMemory(t, table, c.data)
		read, err := ReadTable(file, table.ID, table.Base)
		if err != nil || int64(len(file)) != table.FileSize() {
			t.Fatalf("%s: ReadTable = %v, with a file of %d bytes, want %d", c.name, err, len(file), table.FileSize())
		}
		got, err := io.ReadAll(io.NewSectionReader(Open(read, file, memory(c.base)), 0, table.Size+1))
		if err != nil || !bytes.Equal(got, c.data) {
			t.Errorf("%s: read %d bytes that differ from the content, %v", c.name, len(got), err)
		}
	}
}

func writeToMemory(t *testing.T, table Table, data []byte) memory {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "patch"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := Write(t.Context(), f, table, bytes.NewReader(data)); err != nil {
		t.Fatal(err)
	}

	b, err := io.ReadAll(f)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

var smallTable = Table{ID: content.ID{1}, Base: content.ID{2}, Size: 100, Spans: Spans{{0, 50, 10}, {20, 0, 30}}}

// A repair writes where the table says, so a wrong table would damage other versions.
func TestReadTableRefusesAnyDamage(t *testing.T) {
	intact := smallTable.encode()
	for i := range intact {
		flipped := slices.Clone(intact)
		flipped[i] ^= 1
		for _, b := range []memory{flipped, intact[:i]} {
			if _, err := ReadTable(b, smallTable.ID, smallTable.Base); !errors.Is(err, ErrMalformed) {
				t.Errorf("ReadTable(damaged at byte %d) = %v, want ErrMalformed", i, err)
			}
		}
	}
	if _, err := ReadTable(memory(intact), smallTable.ID, content.ID{3}); !errors.Is(err, ErrMalformed) {
		t.Errorf("ReadTable(another base) = %v, want ErrMalformed", err)
	}
}

func FuzzReadTable(f *testing.F) {
	f.Add(smallTable.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if table, err := ReadTable(memory(b), smallTable.ID, smallTable.Base); err == nil {
			Open(table, memory(b), memory(b)).ReadAt(make([]byte, 200), 0)
		}
	})
}
