package fetch

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

func TestHavesAreChecked(t *testing.T) {
	const size = 100 * content.GroupSize
	many := make([][2]int64, wire.HavesMax+1)
	for i := range many {
		many[i] = [2]int64{int64(2 * i), 1}
	}
	tests := map[string]struct {
		answer wire.MetaAnswer
		first  int64
		more   int64
		spans  []content.Span
		bad    bool
	}{
		"all":              {answer: wire.MetaAnswer{Size: size, All: true}},
		"two runs":         {answer: wire.MetaAnswer{Size: size, Haves: [][2]int64{{0, 2}, {5, 95}}}, spans: []content.Span{{First: 0, Count: 2}, {First: 5, Count: 95}}},
		"more":             {answer: wire.MetaAnswer{Size: size, Haves: [][2]int64{{3, 2}}, More: 70}, more: 70, spans: []content.Span{{First: 3, Count: 2}}},
		"nothing yet":      {answer: wire.MetaAnswer{Size: size}},
		"negative size":    {answer: wire.MetaAnswer{Size: -1}, bad: true},
		"impossible size":  {answer: wire.MetaAnswer{Size: content.SizeMax + 1}, bad: true},
		"beyond the end":   {answer: wire.MetaAnswer{Size: size, Haves: [][2]int64{{99, 2}}}, bad: true},
		"from far outside": {answer: wire.MetaAnswer{Size: size, Haves: [][2]int64{{1 << 62, 1 << 62}}}, bad: true},
		"negative":         {answer: wire.MetaAnswer{Size: size, Haves: [][2]int64{{-1, 2}}}, bad: true},
		"an empty run":     {answer: wire.MetaAnswer{Size: size, Haves: [][2]int64{{1, 0}}}, bad: true},
		"descending":       {answer: wire.MetaAnswer{Size: size, Haves: [][2]int64{{5, 1}, {3, 1}}}, bad: true},
		"touching":         {answer: wire.MetaAnswer{Size: size, Haves: [][2]int64{{3, 1}, {4, 1}}}, bad: true},
		"before the first": {answer: wire.MetaAnswer{Size: size, Haves: [][2]int64{{3, 1}}}, first: 4, bad: true},
		"more of nothing":  {answer: wire.MetaAnswer{Size: size, More: 5}, bad: true},
		"more backwards":   {answer: wire.MetaAnswer{Size: size, Haves: [][2]int64{{3, 2}}, More: 4}, bad: true},
		"more beyond":      {answer: wire.MetaAnswer{Size: size, Haves: [][2]int64{{3, 2}}, More: 100}, bad: true},
		"too many runs":    {answer: wire.MetaAnswer{Size: 1 << 40, Haves: many}, bad: true},
		"too many peers":   {answer: wire.MetaAnswer{Size: size, Peers: make([]wire.Peer, wire.PeersMax+1)}, bad: true},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			var h havesAnswer
			more, err := h.mergeAnswer(tt.answer, tt.first)
			if tt.bad != (err != nil) {
				t.Fatalf("mergeAnswer = %v, want an error: %t", err, tt.bad)
			}
			if err == nil && (more != tt.more || !cmp.Equal(h.spans, tt.spans)) {
				t.Errorf("mergeAnswer = %d, %v, want %d, %v", more, h.spans, tt.more, tt.spans)
			}
		})
	}
}
