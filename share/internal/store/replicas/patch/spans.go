package patch

import (
	"cmp"
	"slices"
	"sort"

	"github.com/p2pshare/p2pshare/share/content"
)

// Span says that Len bytes at the offset At of a content are at the offset From of its base.
type Span struct{ At, From, Len int64 }

func (s Span) end() int64 { return s.At + s.Len }

// Spans are sorted by At. They overlap neither in the content nor in the base, so the removal of a base never needs more data
// than it deletes.
type Spans []Span

func (spans Spans) CountBytes() (bytes int64) {
	for _, s := range spans {
		bytes += s.Len
	}
	return bytes
}

// ListGaps returns the parts of a content that are in no span. From is the number of bytes in the earlier gaps.
func (spans Spans) ListGaps(size int64) (gaps Spans) {
	var at, from int64
	addUpTo := func(end int64) {
		if at < end {
			gaps = append(gaps, Span{at, from, end - at})
			from += end - at
		}
	}
	for _, s := range spans {
		addUpTo(s.At)
		at = s.end()
	}
	addUpTo(size)
	return gaps
}

// Through returns the spans of the content in the base of its base. ofBase has the spans of the base.
func (spans Spans) Through(ofBase Spans) (direct Spans) {
	for _, s := range spans {
		for _, b := range ofBase.skipTo(s.From) {
			first := max(s.From, b.At)
			end := min(s.From+s.Len, b.end())
			if first >= end {
				break
			}
			direct = direct.add(Span{At: s.At + first - s.From, From: b.From + first - b.At, Len: end - first})
		}
	}
	return direct
}

// add appends a span, or extends the last one.
func (spans Spans) add(s Span) Spans {
	if n := len(spans); n > 0 && spans[n-1].end() == s.At && spans[n-1].From+spans[n-1].Len == s.From {
		spans[n-1].Len += s.Len
		return spans
	}
	return append(spans, s)
}

// skipTo returns the spans that end after an offset.
func (spans Spans) skipTo(at int64) Spans {
	return spans[sort.Search(len(spans), func(i int) bool { return spans[i].end() > at }):]
}

// trimOverlaps shortens spans, so that each byte of the base is in at most one.
func (spans Spans) trimOverlaps() (trimmed Spans) {
	slices.SortFunc(spans, func(a, b Span) int { return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(b.Len, a.Len)) })
	var end int64
	for _, s := range spans {
		if cut := max(0, end-s.From); cut < s.Len {
			trimmed = append(trimmed, Span{s.At + cut, s.From + cut, s.Len - cut})
			end = s.From + s.Len
		}
	}

	slices.SortFunc(trimmed, func(a, b Span) int { return cmp.Compare(a.At, b.At) })
	return trimmed
}

// fitInto reports whether the spans are sorted parts of a content of this size.
func (spans Spans) fitInto(size int64) bool {
	var end int64
	for _, s := range spans {
		if s.At < end || s.Len <= 0 || s.Len > size-s.At || content.CheckSize(s.From) != nil {
			return false
		}
		end = s.end()
	}
	return true
}
