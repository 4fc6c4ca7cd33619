package fetch

import (
	"fmt"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
)

func TestWorkersTakeTurnsByRuns(t *testing.T) {
	for name, c := range map[string]struct {
		files, inDir int
		size         int64
		want         []int // lengths of the runs
	}{
		"directories":     {7, 3, 1, []int{3, 3, 1}},
		"large directory": {runFilesMax + 5, 1000, 1, []int{runFilesMax, 5}},
		"larger files":    {5, 1000, runBytesMax / 2, []int{2, 2, 1}},
	} {
		var run smallRun
		var got []int
		last := -1
		for i := range c.files {
			f := &SmallFile{Local: fmt.Sprint(i/c.inDir, "/", i), Entry: names.Entry{Size: c.size}}
			if worker := run.chooseWorker(f, 2); worker != last {
				last = worker
				got = append(got, 0)
			}
			got[len(got)-1]++
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: runs of %v files, want %v", name, got, c.want)
		}
	}
}

func TestFileThatWaitsForItsWorkerIsNotRequestedAgain(t *testing.T) {
	a := &madePipeline{madeSource: madeSource{id: "a"}}
	b := &madePipeline{madeSource: madeSource{id: "b"}}
	s := NewSmallFetch(SourceSetOf(content.ID{}, a, b))
	s.bySource[a] = newSmallSource()
	s.queue = *queueOf(true, files(1)...)
	f := s.queue.assignFiles(a, 1, true)[0]

	s.forwardOrRequeueFile(t.Context(), a, a, f, []byte("data"), nil)
	if len(s.queue.assignFiles(b, 1, true)) > 0 {
		t.Error("an idle source is asked for a file that has arrived")
	}

	s.countAsPending(a, f)
	if len(s.queue.assignFiles(b, 1, true)) == 0 {
		t.Error("an idle source is not asked for a file that has failed verification")
	}
}
