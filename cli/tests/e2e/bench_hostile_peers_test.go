package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// Benchmark rows with peers that send wrong data, send slowly, or open too many streams.

func rowLiar(x *trial) {
	size := x.scaled(lab.GiB, 64*lab.MiB)
	path := filepath.Join(x.TempDir(), "film.mkv")
	lab.WriteRandom(x, path, size, "film")
	honest := x.shareWithMany(4, path)
	liar := startHostileProvider(x, path, false)
	took := x.contest(size,
		contender{"four honest providers", func(int) time.Duration { return x.fetch(link(honest...), size).took }},
		contender{"one of four lies", func(int) time.Duration {
			bob := lab.NewPeer(x, lab.Loopback...)
			to := filepath.Join(bob.Dir, "got")
			r := x.run(bob, "get", link(append(honest[:3:3], liar)...), "-o", to)
			if x.full && !names(r.last, liar) { // the honest ones may have sent everything before it was asked
				x.Errorf("%v does not name the liar %s", r.last, liar.process.ID())
			}
			lab.CheckSame(x, path, to)
			x.remove(to)
			return r.took
		}})
	x.atMost("time by that of honest ones", took["one of four lies"].median()/took["four honest providers"].median(), 1.5, "×")
	x.surviveFlips(int(x.scaled(1000, 10)))
}

// names reports whether a download lists s as a source of wrong data.
func names(done lab.Event, s *source) bool {
	list, _ := done["corrupt"].([]any)
	return slices.Contains(list, any(s.process.ID()))
}

// surviveFlips repeats a download from a corrupt and an honest peer until flips wrong bits were detected. It
// compares each result with the original.
func (x *trial) surviveFlips(flips int) {
	x.Helper()
	const size = 32*lab.MiB + 1000
	path := filepath.Join(x.TempDir(), "clip.mkv")
	lab.WriteRandom(x, path, size, "clip")
	honest := x.share(path)
	liar := startHostileProvider(x, path, false)
	bob := lab.NewPeer(x, lab.Loopback...)
	to := filepath.Join(bob.Dir, "got")
	seen := 0
	wrong := 0
	gets := 0
	for ; seen < flips && gets < 4*flips; gets++ {
		r := x.run(bob, "get", link(honest, liar), "-o", to)
		if names(r.last, liar) {
			seen++
		}
		if !lab.HaveSameContent(x, path, to) {
			wrong++
		}
		x.remove(to)
	}
	x.note("flips noticed", "%d in %d gets", seen, gets)
	if seen < flips {
		x.Errorf("the liar was noticed %d times in %d gets, want %d", seen, gets, flips)
	}
	x.hardLimit("files with a wrong bit", float64(wrong), 0, "")
}

func rowSlow(x *trial) {
	size := x.scaled(lab.GiB, 64*lab.MiB)
	path := filepath.Join(x.TempDir(), "film.mkv")
	lab.WriteRandom(x, path, size, "film")
	good := x.share(path)
	slow := startHostileProvider(x, path, true)
	took := x.contest(size,
		contender{"the good one alone", func(int) time.Duration { return x.fetch(link(good), size).took }},
		contender{"beside one at 1 B/s", func(int) time.Duration { return x.fetch(link(good, slow), size).took }})
	x.atMost("time beyond 1.3 × that of the good one",
		took["beside one at 1 B/s"].median()-1.3*took["the good one alone"].median(), 5, "s")
}

func rowBesieged(x *trial) {
	size := x.scaled(lab.GiB, 64*lab.MiB)
	path := filepath.Join(x.TempDir(), "film.mkv")
	lab.WriteRandom(x, path, size, "film")
	ann := x.share(path)
	task := hostileTask{Target: ann.process.Addr(x), ID: ann.added.Text("id"), Count: int(x.scaled(10_000, 1_000))}
	var base int64
	var opened values
	took := x.contest(size,
		contender{"a getter alone", func(int) time.Duration { return x.fetch(link(ann), size).took }},
		contender{"a getter beside the hostile peer", func(int) time.Duration {
			if base == 0 {
				base = ann.process.MemoryPeak(x)
			}
			besieger := startHostile(x, "besieger", task)
			e := besieger.Await(x, "the siege", func(e lab.Event) bool { return e.Text("event") == "besieging" })
			opened = append(opened, float64(e.Number("opened")))
			r := x.fetch(link(ann), size)
			besieger.End(x, os.Kill)
			return r.took
		}})
	x.note("streams that the hostile peer opened", "%.0f of %d", opened.median(), task.Count)
	x.atMost("RSS beyond that without it", float64(ann.process.MemoryPeak(x)-base)/lab.MiB, 128, "MiB")
	x.atLeast("rate by that alone", took["a getter alone"].median()/took["a getter beside the hostile peer"].median(), 0.5, "×")
}
