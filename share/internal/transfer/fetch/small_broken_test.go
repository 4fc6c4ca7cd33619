package fetch

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
)

// brokenPipeline is a source whose connection breaks. Its pending requests fail one after the other, as they
// do in a stream's reader.
type brokenPipeline struct {
	madeSource
	group sync.WaitGroup
}

func (s *brokenPipeline) requestSmallFiles(_ context.Context, files []*SmallFile, answer smallAnswer) (callOff func()) {
	off := new(atomic.Bool)
	s.group.Go(func() {
		for _, f := range files {
			if off.Load() {
				return
			}
			answer(f, nil, io.ErrUnexpectedEOF)
			time.Sleep(time.Millisecond) // simulates the time for others to react
		}
	})
	return func() { off.Store(true) }
}

// If a source's connection breaks, its pending files are requested from other sources, or reported as lost.
// The download never hangs.
func TestSmallFilesOfBrokenSource(t *testing.T) {
	contents := smallContents(60)
	synctest.Test(t, func(t *testing.T) {
		partial := &madePipeline{madeSource: madeSource{id: "partial"}, answer: func(id content.ID) ([]byte, error) {
			if id[0]%2 == 0 {
				return nil, ErrNotHeld
			}
			return contents[id], nil
		}}
		breaks := &brokenPipeline{madeSource: madeSource{id: "breaks"}}
		defer breaks.group.Wait()
		saved, lost := getSmall(t, contents, breaks, partial)
		if len(saved)+len(lost) != len(contents) || len(saved) == 0 || len(lost) == 0 {
			t.Errorf("%d files were saved and %d lost, want %d in total", len(saved), len(lost), len(contents))
		}
	})
}
