package placing

import (
	"bytes"
	"os"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// Departures are the files that another device has removed. One of them may have been damaged and renamed there. If Newcomers can't
// tell that from names, sizes and times, the bytes do. The key is a time in steps of RoundingMax.
type Departures map[int64][]*departure

type departure struct {
	*Source
	sketch      *sketch // nil: it was not read yet
	comparisons int     // those that have read the file again
}

// comparisonsMax limits the work for one departure if all files of two large versions have the same time.
const comparisonsMax = 1000

// Add ignores the files of reproducible builds, which are often renamed with a few other bytes.
func (d Departures) Add(s *Source) {
	if step := s.Found.Mtime / int64(RoundingMax); !isPlaceholder(s.Found.Mtime) {
		d[step] = append(d[step], &departure{Source: s})
	}
}

// ListPossibleOriginals returns the departures that damage may have turned into t, as far as times and sizes tell. It returns none if
// that is also true of the file that t replaces, because all files from one archive may have the same time.
func (b *Batch) ListPossibleOriginals(t *Target, d Departures) (sources []*Source) {
	if replaced := b.Leaving[t.Local]; replaced != nil && mayHaveBecome(replaced, t) {
		return nil
	}
	for _, gone := range d.listCandidates(t) {
		sources = append(sources, gone.Source)
	}
	return sources
}

func (d Departures) listCandidates(t *Target) (candidates []*departure) {
	step := t.Attrs.Time().UnixNano() / int64(RoundingMax)
	for _, near := range []int64{step, step + 1} { // a disk may have rounded the time up
		for _, gone := range d[near] {
			if mayHaveBecome(gone.Source, t) {
				candidates = append(candidates, gone)
			}
		}
	}
	if t.Entry.Size == 0 && len(candidates) > 1 { // every file begins with the empty one
		return nil
	}
	return candidates
}

// mayHaveBecome reports whether t has the time of s, and is not longer.
func mayHaveBecome(s *Source, t *Target) bool {
	return s.Found.Size >= t.Entry.Size && isStoredAs(t.Attrs.Time().UnixNano(), s.Found.Mtime)
}

// KeepOriginalsOf is called when t was saved. It keeps the departures for ever of which t is a shortened or spoilt copy, and returns them.
func (b *Batch) KeepOriginalsOf(t *Target, d Departures) (kept []*Source) {
	candidates := d.listCandidates(t)
	if len(candidates) == 0 {
		return nil
	}
	saved := b.readSketch(t.Local, t.Entry.Size)
	for _, gone := range candidates {
		if gone.comparisons >= comparisonsMax {
			continue
		}
		if gone.sketch == nil {
			gone.sketch = b.readSketch(gone.Path, gone.Found.Size)
		}
		if b.isDamagedCopy(saved, gone) && b.mayBeLastIntact(gone.Source, t) {
			gone.keepForEver()
			gone.comparisons = comparisonsMax
			kept = append(kept, gone.Source)
		}
	}
	return kept
}

// isDamagedCopy reports whether a file is the beginning of a departure, or has its size and at least half of its bytes.
func (b *Batch) isDamagedCopy(file *sketch, of *departure) bool {
	switch {
	case !file.complete || !of.sketch.complete:
		return true // it can't be ruled out
	case file.size == of.sketch.size:
		return 2*countEqual(file.samples, of.sketch.samples) >= len(file.samples)
	case !bytes.HasPrefix(of.sketch.head(), file.head()):
		return false
	}
	of.comparisons++
	beginning := b.readSketch(of.Path, file.size)
	return !beginning.complete || bytes.Equal(beginning.samples, file.samples)
}

func countEqual(a, b []byte) (n int) {
	for i := range a {
		if a[i] == b[i] {
			n++
		}
	}
	return n
}

// sketch has samples from the first size bytes of a file, at even distances from the start to the end.
type sketch struct {
	size     int64
	samples  []byte // all bytes of a small file
	complete bool   // false: the file can't be read
}

const (
	sampleCount = 16
	sampleBytes = 64
)

func (s *sketch) head() []byte { return s.samples[:min(len(s.samples), sampleBytes)] }

func (b *Batch) readSketch(local string, size int64) *sketch {
	s := &sketch{size: size, samples: make([]byte, min(size, sampleCount*sampleBytes))}
	f, _, err := disk.OpenShared(func(flag int) (*os.File, error) { return b.Root.OpenFile(local, flag, 0) })
	if err != nil {
		return s
	}
	defer f.Close()
	if int64(len(s.samples)) == size {
		_, err = f.ReadAt(s.samples, 0)
	} else {
		for i := int64(0); i < sampleCount && err == nil; i++ {
			_, err = f.ReadAt(s.samples[i*sampleBytes:][:sampleBytes], (size-sampleBytes)*i/(sampleCount-1))
		}
	}
	s.complete = err == nil
	return s
}
