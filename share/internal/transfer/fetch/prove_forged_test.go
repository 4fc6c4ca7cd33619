package fetch

import (
	"context"
	"errors"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// twoLevelSource sends the two levels of an outboard, which need not belong together.
type twoLevelSource struct {
	madeSource
	segments, groups []byte
}

func (s *twoLevelSource) Values(_ context.Context, _ content.ID, level byte, first, count int64) ([]byte, error) {
	if level == 1 {
		return s.segments, nil
	}
	return s.groups[32*first:][:32*count], nil
}

func TestEachLevelOfALargeOutboardIsVerified(t *testing.T) {
	const size = 64<<30 + 1
	o, other := content.NewOutboard(size), content.NewOutboard(size)
	other.Set(0, content.CV{1})
	id := o.ID()
	segments := content.EncodeCVs(o.Segments())
	for name, c := range map[string]struct {
		id     content.ID
		groups *content.Outboard
		want   error
	}{
		"honest":                      {id, o, nil},
		"both levels of another file": {sharetest.NumberID(1), o, report.ErrCorrupt},
		"the groups of another file":  {id, other, report.ErrCorrupt},
	} {
		f := &Fetch{ID: c.id}
		s := &twoLevelSource{segments: segments, groups: c.groups.Bytes()}
		if _, err := f.FetchOutboard(t.Context(), s, size); !errors.Is(err, c.want) {
			t.Errorf("%s: FetchOutboard = %v, want %v", name, err, c.want)
		}
	}
}

// The last group arrives with the proof of the size, so it has a check of its own.
func TestEachChunkGroupIsVerified(t *testing.T) {
	data := sharetest.Bytes(content.GroupSize+1, "groups")
	id, o := peertest.HashOf(t, data)
	for _, at := range []int{0, content.GroupSize} {
		s := &madeSource{id: "liar", data: sharetest.Flipped(data, at), outboard: o}
		if _, err := newFetch(id, SourceSetOf(id, s), &peertest.Memory{}).Run(t.Context()); !errors.Is(err, report.ErrCorrupt) {
			t.Errorf("byte %d is wrong: Run = %v, want ErrCorrupt", at, err)
		}
	}
}

// wholeSource sends all its data as one group, whatever size was requested.
type wholeSource struct{ madeSource }

func (s *wholeSource) Span(_ context.Context, _ content.ID, _ int64, _ content.Span, fn func(int64, []byte) error) error {
	return fn(0, s.data)
}

func TestRightBytesProveNoOtherSize(t *testing.T) {
	s := &wholeSource{madeSource{data: []byte("four")}}
	f := &Fetch{ID: content.Root(s.data)}
	if _, err := f.proveSize(t.Context(), s, 5); !errors.Is(err, report.ErrCorrupt) {
		t.Errorf("proveSize = %v, want ErrCorrupt", err)
	}
}
