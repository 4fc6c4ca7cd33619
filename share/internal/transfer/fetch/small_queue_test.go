package fetch

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
)

func files(n int) []*SmallFile {
	made := make([]*SmallFile, n)
	for i := range made {
		made[i] = &SmallFile{Local: fmt.Sprint(i)}
	}
	return made
}

func queueOf(sealed bool, made ...*SmallFile) *smallQueue {
	q := &smallQueue{sealed: sealed}
	for _, f := range made {
		q.put(f)
	}
	return q
}

func TestSmallQueueAsksForEachFileOnce(t *testing.T) {
	made := files(5)
	a, b := &madeSource{id: "a"}, &madeSource{id: "b"}
	q := queueOf(false, made...)
	if got := q.assignFiles(a, 3, true); !slices.Equal(got, made[:3]) {
		t.Errorf("a is asked for %d files, want the first 3", len(got))
	}
	if got := q.assignFiles(b, 3, true); !slices.Equal(got, made[3:]) {
		t.Errorf("b is asked for %d files, want the other 2", len(got))
	}
	if got := q.assignFiles(b, 3, true); len(got) > 0 {
		t.Errorf("b is asked for %d more while others may come, want none", len(got))
	}
}

func TestSmallQueueReassignsFailedFiles(t *testing.T) {
	made := files(1)
	a, b := &madeSource{id: "a"}, &madeSource{id: "b"}
	q := queueOf(true, made...)
	q.assignFiles(a, 1, true)
	q.requeueFailed(made[0])
	if got := q.assignFiles(a, 1, true); len(got) > 0 {
		t.Error("a is asked again for what it can't give")
	}
	if lost := q.takeUnavailable([]Source{a, b}); len(lost) > 0 {
		t.Error("a file is given up before b was asked")
	}
	if got := q.assignFiles(b, 1, true); len(got) != 1 {
		t.Fatal("b is not asked for what a can't give")
	}
	q.requeueFailed(made[0])
	if lost := q.takeUnavailable([]Source{a, b}); !slices.Equal(lost, made) || !q.isFinished() {
		t.Errorf("given up: %d files, finished %v, want 1 and true", len(lost), q.isFinished())
	}
}

func TestSmallQueueReassignsPendingFilesAtTheEnd(t *testing.T) {
	made := files(40)
	slow := &madeSource{id: "slow"}
	fast := &madeSource{id: "fast"}
	third := &madeSource{id: "third"}
	q := queueOf(true, made...)
	q.assignFiles(slow, 40, true)
	if got := q.assignFiles(fast, 10, false); len(got) > 0 {
		t.Errorf("a source that owes files takes over %d", len(got))
	}
	over := q.assignFiles(fast, 100, true)
	if len(over) != takenOverMax || over[0] != made[39] {
		t.Fatalf("an idle source takes over %d files from %s on, want %d from the last", len(over), over[0].Local, takenOverMax)
	}
	for range 3 {
		for _, f := range q.assignFiles(third, 100, true) {
			if slices.Contains(over, f) {
				t.Fatalf("file %s is asked of three sources at once", f.Local)
			}
		}
	}
	if !q.markArrived(made[39]) || q.markArrived(made[39]) {
		t.Error("a file counts once, when it comes first")
	}
}

// Seeded sources deliver, fail or fall silent. Each file must be received or given up exactly once.
func TestSmallQueueEndsWhateverTheSourcesDo(t *testing.T) {
	for seed := range uint64(500) {
		rng := rand.New(rand.NewPCG(seed, 4))
		made := files(1 + rng.IntN(100))
		q := queueOf(false)
		sources := make([]Source, 1+rng.IntN(4))
		owes := map[Source][]*SmallFile{}
		for i := range sources {
			sources[i] = &madeSource{id: peer.ID(fmt.Sprint(i))}
		}
		silent := Source(nil)
		if len(sources) > 1 && rng.IntN(2) == 0 {
			silent = sources[0]
		}
		ended := map[*SmallFile]int{}
		next := 0
		for step := 0; !q.isFinished(); step++ {
			if step > 100_000 {
				t.Fatalf("seed %d: no end, %d files are undone", seed, q.remaining)
			}
			if next < len(made) && rng.IntN(3) == 0 {
				q.put(made[next])
				next++
			}
			q.sealed = next == len(made)
			if step == 2000 && silent != nil { // its request times out
				for _, f := range owes[silent] {
					q.requeueFailed(f)
				}
				sources = sources[1:]
				silent = nil
			}
			s := sources[rng.IntN(len(sources))]
			owes[s] = append(owes[s], q.assignFiles(s, 1+rng.IntN(8), len(owes[s]) == 0)...)
			if s != silent && len(owes[s]) > 0 {
				f := owes[s][0]
				owes[s] = owes[s][1:]
				if rng.IntN(4) == 0 {
					q.requeueFailed(f)
				} else if q.markArrived(f) {
					ended[f]++
				}
			}
			for _, f := range q.takeUnavailable(sources) {
				ended[f]++
			}
		}
		for _, f := range made {
			if ended[f] != 1 {
				t.Fatalf("seed %d: file %s ended %d times, want once", seed, f.Local, ended[f])
			}
		}
	}
}
