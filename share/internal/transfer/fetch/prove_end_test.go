package fetch

import (
	"context"
	"errors"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// fullDisk is a Sink without free space.
type fullDisk struct{ peertest.Memory }

func (*fullDisk) Admit(int64) error { return report.ErrNoSpace }

func TestOnlyAProvenSizeIsTooLarge(t *testing.T) {
	for _, groups := range []int{0, 1, 3} {
		data := sharetest.Bytes(groups*content.GroupSize+1000, "full")
		id, o := peertest.HashOf(t, data)
		honest := &madeSource{id: peer.ID("honest"), data: data, outboard: o}
		liar := &madeSource{id: peer.ID("liar"), data: append(data[:len(data):len(data)], 0), outboard: o}
		for source, want := range map[*madeSource]error{honest: report.ErrNoSpace, liar: report.ErrCorrupt} {
			f := newFetch(id, SourceSetOf(id, source), &fullDisk{})
			if err := f.Open(t.Context()); !errors.Is(err, want) {
				t.Errorf("%d groups, %s: Open = %v, want %v", groups+1, source.id, err, want)
			}
		}
	}
}

// eagerSource answers a request for its size only after another request has arrived, if awaited is set.
type eagerSource struct {
	madeSource
	awaited bool
	asked   chan struct{}
}

func (s *eagerSource) Size(ctx context.Context, id content.ID) (int64, error) {
	if s.awaited {
		<-s.asked
	}
	return s.madeSource.Size(ctx, id)
}

func (s *eagerSource) ask() {
	select {
	case s.asked <- struct{}{}:
	default:
	}
}

func (s *eagerSource) Values(ctx context.Context, id content.ID, level byte, first, count int64) ([]byte, error) {
	s.ask()
	return s.madeSource.Values(ctx, id, level, first, count)
}

func (s *eagerSource) Span(ctx context.Context, id content.ID, size int64, span content.Span, fn func(int64, []byte) error) error {
	s.ask()
	return s.madeSource.Span(ctx, id, size, span, fn)
}

func TestHintAvoidsWaitingForSize(t *testing.T) {
	for _, size := range []int64{1, 1000, content.GroupSize, 3*content.GroupSize + 5} {
		data := sharetest.Bytes(int(size), "hint")
		id, o := peertest.HashOf(t, data)
		for _, hint := range []int64{-1, 0, size, size - 1, size + content.GroupSize, 1 << 50} {
			c := SourceSetOf(id, &eagerSource{madeSource{id: "honest", data: data, outboard: o}, hint == size, make(chan struct{}, 1)})
			f := newFetch(id, c, &peertest.Memory{})
			f.Hint = hint
			if err := f.Open(t.Context()); err != nil || f.Size != size {
				t.Errorf("%d bytes, said to be %d: Open = %v, and the size is %d", size, hint, err, f.Size)
			}
			if _, corrupt, _ := c.Report(); len(corrupt) > 0 {
				t.Errorf("%d bytes, said to be %d: %v is blamed", size, hint, corrupt)
			}
		}
	}
}
