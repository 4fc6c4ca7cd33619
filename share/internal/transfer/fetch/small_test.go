package fetch

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// errSlow makes a pipeline not answer at all.
var errSlow = errors.New("no answer")

// madePipeline is a source of small files. It answers immediately in its own goroutine.
type madePipeline struct {
	madeSource
	answer func(id content.ID) ([]byte, error) // returns errSlow to send no answer
	writes atomic.Int64
	asked  atomic.Int64
	group  sync.WaitGroup
}

func (s *madePipeline) requestSmallFiles(_ context.Context, files []*SmallFile, answer smallAnswer) (callOff func()) {
	s.writes.Add(1)
	s.asked.Add(int64(len(files)))
	s.group.Go(func() {
		for _, f := range files {
			data, err := s.answer(f.Entry.ID)
			if !errors.Is(err, errSlow) {
				answer(f, data, err)
			}
		}
	})
	return s.group.Wait
}

// getSmall downloads files from sources. It returns the saved and the lost files.
func getSmall(t *testing.T, contents map[content.ID][]byte, sources ...Source) (saved map[content.ID][]byte, lost []content.ID) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	s := NewSmallFetch(SourceSetOf(content.ID{}, sources...))
	var mu sync.Mutex
	saved = map[content.ID][]byte{}
	s.Save = func(_ context.Context, _ int, f *SmallFile, data []byte) error {
		mu.Lock()
		defer mu.Unlock()
		if _, again := saved[f.Entry.ID]; again {
			t.Errorf("%s is saved twice", f.Entry.ID)
		}
		saved[f.Entry.ID] = slices.Clone(data)
		return nil
	}
	s.Lost = func(f *SmallFile) error { lost = append(lost, f.Entry.ID); return nil }
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	for id, data := range contents {
		if err := s.Put(ctx, []*SmallFile{{Entry: names.Entry{ID: id, Size: int64(len(data))}}}); err != nil {
			t.Fatal(err)
		}
	}
	s.Seal()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	return saved, lost
}

func smallContents(n int) map[content.ID][]byte {
	made := map[content.ID][]byte{}
	for i := range n {
		data := sharetest.Bytes(100+i%3000, fmt.Sprint("small ", i))
		made[content.Root(data)] = data
	}
	return made
}

func TestSmallFilesTakeFewRoundTrips(t *testing.T) {
	const files = 10_000
	contents := smallContents(files)
	s := &madePipeline{madeSource: madeSource{id: "a"}, answer: func(id content.ID) ([]byte, error) { return contents[id], nil }}
	saved, lost := getSmall(t, contents, s)
	if !maps.EqualFunc(contents, saved, bytes.Equal) || len(lost) > 0 {
		t.Errorf("what was saved is not what was wanted, and %d are lost", len(lost))
	}
	// New requests are sent when half of the window is answered, so each write has at least half a window of
	// requests.
	if n := s.writes.Load(); n*20 > files {
		t.Errorf("%d files were asked for in %d writes, want 20 times fewer", files, n)
	}
}

func TestSmallFilesDespiteBadSources(t *testing.T) {
	contents := smallContents(500)
	ids := make([]content.ID, 0, len(contents))
	for id := range contents {
		ids = append(ids, id)
	}
	nobody := ids[0]
	honest := func(id content.ID) ([]byte, error) {
		if id == nobody {
			return nil, ErrNotHeld
		}
		return contents[id], nil
	}
	for name, answer := range map[string]func(id content.ID) ([]byte, error){
		"holds none": func(content.ID) ([]byte, error) { return nil, ErrNotHeld },
		"holds some": func(id content.ID) ([]byte, error) {
			if id[0]%2 == 0 {
				return nil, ErrNotHeld
			}
			return honest(id)
		},
		"fails":       func(content.ID) ([]byte, error) { return nil, errors.New("gone") },
		"never gives": func(content.ID) ([]byte, error) { return nil, errSlow },
		"lies":        func(content.ID) ([]byte, error) { return []byte("lies"), nil },
		"too large":   func(content.ID) ([]byte, error) { return make([]byte, content.GroupSize+1), nil },
	} {
		t.Run(name, func(t *testing.T) {
			contents := maps.Clone(contents)
			wantLost := []content.ID{nobody}
			if name == "never gives" { // because it is unknown whether this source has the file
				delete(contents, nobody)
				wantLost = nil
			}
			good := &madePipeline{madeSource: madeSource{id: "good"}, answer: honest}
			bad := &madePipeline{madeSource: madeSource{id: "bad", data: make([]byte, content.GroupSize)}, answer: answer}
			saved, lost := getSmall(t, contents, bad, good)
			if len(saved) != len(contents)-len(wantLost) || !slices.Equal(lost, wantLost) {
				t.Errorf("%d files were saved and %d lost, want only the file without a source to be lost", len(saved), len(lost))
			}
			for id, data := range saved {
				if content.Root(data) != id {
					t.Fatalf("wrong bytes are saved as %s", id)
				}
			}
			if name == "never gives" && bad.asked.Load() > 2*smallWindowMax {
				t.Errorf("a silent source was asked for %d files", bad.asked.Load())
			}
		})
	}
}

func TestSmallFileOfAnotherSizeIsTheListingsFault(t *testing.T) {
	data := []byte("five!")
	id := content.Root(data)
	s := NewSmallFetch(SourceSetOf(id, &madePipeline{madeSource: madeSource{id: "a"}, answer: func(content.ID) ([]byte, error) { return data, nil }}))
	s.Save = func(context.Context, int, *SmallFile, []byte) error { t.Error("it is saved"); return nil }
	s.Lost = func(*SmallFile) error { t.Error("it is lost"); return nil }
	if err := s.Put(t.Context(), []*SmallFile{{Entry: names.Entry{ID: id, Size: 4}}}); err != nil {
		t.Fatal(err)
	}
	s.Seal()
	if err := s.Run(t.Context()); !errors.Is(err, names.ErrBadListing) {
		t.Errorf("run = %v, want ErrBadListing", err)
	}
}

// latePipeline is a source that always has a pending request. It answers the last one of each write after the next
// write.
type latePipeline struct {
	madeSource
	contents                 map[content.ID][]byte
	asked, writes, cancelled int
	late                     func()
}

func (s *latePipeline) requestSmallFiles(_ context.Context, files []*SmallFile, answer smallAnswer) (cancel func()) {
	s.writes++
	for _, f := range files {
		if s.late != nil {
			s.late()
		}
		s.late = func() { answer(f, s.contents[f.Entry.ID], nil) }
	}
	s.asked += len(files)
	if s.asked == len(s.contents) {
		s.late()
	}
	return func() { s.cancelled++ }
}

// A request takes some memory until it can no longer be cancelled.
func TestAnsweredSmallFilesTakeNoMemory(t *testing.T) {
	s := &latePipeline{madeSource: madeSource{id: "a"}, contents: smallContents(3000)}
	if _, lost := getSmall(t, s.contents, s); len(lost) > 0 {
		t.Errorf("%d files are lost", len(lost))
	}
	if s.writes < 20 || s.cancelled > 2 {
		t.Errorf("at the end, the requests of %d of %d writes are cancelled, want only the last ones", s.cancelled, s.writes)
	}
}

// lostPipeline is a source without a connection. It waits in vain for a new one.
type lostPipeline struct {
	madeSource
	asked int
}

func (s *lostPipeline) isDisconnected() bool { return true }

func (s *lostPipeline) requestSmallFiles(ctx context.Context, files []*SmallFile, _ smallAnswer) (cancel func()) {
	s.asked += len(files)
	<-ctx.Done()
	return func() {}
}

func TestSmallFilesDoNotWaitForALostConnection(t *testing.T) {
	contents := smallContents(300)
	lost := &lostPipeline{madeSource: madeSource{id: "lost"}}
	good := &madePipeline{madeSource: madeSource{id: "good"}, answer: func(id content.ID) ([]byte, error) { return contents[id], nil }}
	if saved, _ := getSmall(t, contents, lost, good); len(saved) != len(contents) || lost.asked > 1 {
		t.Errorf("%d files were saved, and %d waited for the lost connection, want %d and at most 1", len(saved), lost.asked, len(contents))
	}
}
