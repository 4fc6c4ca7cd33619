package patch

import (
	"bufio"
	"bytes"
	"context"
	"io"

	"github.com/cespare/xxhash/v2"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/recipe"
)

const (
	// matchMin is the length of the shortest span.
	matchMin = 512
	// indexAfter is how many bytes in a row must differ before the base is read once more to find moved data.
	indexAfter = 32 << 10
	// indexMax is about how many chunks of the base are indexed. Above 1 GiB, these are only a sample.
	indexMax = 1 << 18
)

// FindSpans returns the parts of a content that are also in base, even at another offset. It compares the bytes themselves.
func FindSpans(ctx context.Context, data, base *io.SectionReader) (Spans, error) {
	f := &finder{data: data, base: base, ours: make([]byte, content.GroupSize), theirs: make([]byte, content.GroupSize)}
	buf := make([]byte, recipe.ChunkMax)
	for at := int64(0); at < data.Size() && len(f.spans) < SpansMax; {
		chunk := buf[:min(int64(len(buf)), data.Size()-at)]
		if err := readFull(ctx, data, chunk, at); err != nil {
			return nil, err
		}
		chunk = chunk[:recipe.FindCut(chunk)]

		if f.index == nil && at-f.last.end() >= indexAfter {
			f.indexBase()
		}
		if f.matchChunk(chunk, at) {
			at = f.last.end()
		} else {
			at += int64(len(chunk))
		}
	}
	return f.spans.trimOverlaps(), ctx.Err()
}

// finder treats data that can't be read as different.
type finder struct {
	data, base   *io.SectionReader
	ours, theirs []byte           // buffers
	index        map[uint64]int64 // offsets in the base, by the hash of the chunk; nil before indexBase
	spans        Spans
	last         Span // the last of spans
}

// matchChunk adds the span around the beginning of a chunk, if the base has it. It first assumes that the chunk has moved as far
// as the last span, or not at all.
func (f *finder) matchChunk(chunk []byte, at int64) bool {
	candidates := []int64{f.last.From + at - f.last.At, at}
	if from, ok := f.index[xxhash.Sum64(chunk)]; ok {
		candidates = append(candidates, from)
	}

	for _, from := range candidates {
		n, _ := f.base.ReadAt(f.theirs[:matchMin], from)
		if n < matchMin || !bytes.HasPrefix(chunk, f.theirs[:n]) {
			continue
		}

		before := f.countEqualBefore(at, from)
		after := matchMin + f.countEqualAfter(at+matchMin, from+matchMin)
		f.last = Span{At: at - before, From: from - before, Len: before + after}
		f.spans = f.spans.add(f.last)
		return true
	}
	return false
}

func (f *finder) countEqualAfter(at, from int64) (equal int64) {
	for step := int64(matchMin); ; step = min(2*step, content.GroupSize) {
		n := min(step, f.data.Size()-at-equal, f.base.Size()-from-equal)
		ours, theirs := f.readBoth(at+equal, from+equal, n)
		if len(ours) > 0 && bytes.Equal(ours, theirs) {
			equal += n
			continue
		}

		for i := 0; i < len(ours) && ours[i] == theirs[i]; i++ {
			equal++
		}
		return equal
	}
}

// countEqualBefore stops at the end of the last span.
func (f *finder) countEqualBefore(at, from int64) (equal int64) {
	for step := int64(matchMin); ; step = min(2*step, content.GroupSize) {
		n := min(step, at-equal-f.last.end(), from-equal)
		ours, theirs := f.readBoth(at-equal-n, from-equal-n, n)
		if len(ours) > 0 && bytes.Equal(ours, theirs) {
			equal += n
			continue
		}

		for i := len(ours) - 1; i >= 0 && ours[i] == theirs[i]; i-- {
			equal++
		}
		return equal
	}
}

// readBoth returns n bytes of the content and of the base, or none.
func (f *finder) readBoth(at, from, n int64) (ours, theirs []byte) {
	gotOurs, _ := f.data.ReadAt(f.ours[:n], at)
	gotTheirs, _ := f.base.ReadAt(f.theirs[:n], from)
	if int64(min(gotOurs, gotTheirs)) < n {
		return nil, nil
	}
	return f.ours[:n], f.theirs[:n]
}

func (f *finder) indexBase() {
	const chunkAverage = 4 << 10
	every := uint64(f.base.Size()/chunkAverage/indexMax + 1)
	f.index = map[uint64]int64{}

	r := bufio.NewReaderSize(io.NewSectionReader(f.base, 0, f.base.Size()), content.GroupSize)
	for at := int64(0); len(f.index) < 2*indexMax; {
		rest, _ := r.Peek(recipe.ChunkMax)
		if len(rest) == 0 {
			return
		}

		chunk := rest[:recipe.FindCut(rest)]
		hash := xxhash.Sum64(chunk)
		if _, known := f.index[hash]; !known && hash%every == 0 {
			f.index[hash] = at
		}
		r.Discard(len(chunk))
		at += int64(len(chunk))
	}
}
