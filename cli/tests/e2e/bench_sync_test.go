package e2e

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/share"
)

// listFiles returns the relative paths of the files below dir.
func listFiles(x *trial, dir string) (paths []string) {
	lab.NoError(x, fs.WalkDir(os.DirFS(dir), ".", func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			paths = append(paths, path)
		}
		return err
	}))
	return paths
}

// awaitFiles waits until these files exist. All programs give a file its name when it is complete.
func (l *syncLine) awaitFiles(dir string, paths []string) {
	l.await("the files", 20*time.Millisecond, func() bool {
		for len(paths) > 0 && lab.Exists(filepath.Join(dir, paths[len(paths)-1])) {
			paths = paths[:len(paths)-1]
		}
		return len(paths) == 0
	})
}

// copyFolder returns a copy of a folder, in which a program may keep its own files, and an empty folder for the other machine.
func (l *syncLine) copyFolder(original string) (from, to string) {
	from, to = filepath.Join(l.TempDir(), "from"), l.TempDir()
	l.tool("cp", "-a", original, from)
	return from, to
}

// measure returns how long a step takes, and how many MiB it sends over the line.
func (l *syncLine) measure(step func()) (time.Duration, float64) {
	before := l.countBytes()
	began := time.Now()
	step()
	took := time.Since(began)
	return took, float64(l.countBytes()-before) / lab.MiB
}

// contestFirstSync measures the time from the first command until the last file is complete on the other machine. That includes
// hashing and pairing. It also returns the MiB on the line.
func (l *syncLine) contestFirstSync(original string, bytes int64, programs ...syncProgram) (took, sent map[string]values) {
	paths := listFiles(l.trial, original)
	sent = map[string]values{}
	var contenders []contender
	for _, p := range programs {
		contenders = append(contenders, contender{p.name, func(int) time.Duration {
			from, to := l.copyFolder(original)
			run := p.start(l, from, to)
			defer run.stop()
			l.prepareWrite(bytes)
			took, mib := l.measure(func() { run.join(); l.awaitFiles(to, paths) })
			for some := range slices.Chunk(paths, max(1, len(paths)/300)) {
				lab.CheckSame(l, filepath.Join(original, some[0]), filepath.Join(to, some[0]))
			}
			sent[p.name] = append(sent[p.name], mib)
			return took
		}})
	}
	took = l.contest(0, contenders...)
	for _, p := range programs {
		l.note(p.name+", on the line", "%.2f MiB", sent[p.name].median())
	}
	return took, sent
}

// rowSyncText syncs source code and a table over a line of 20 Mbit/s.
func rowSyncText(x *trial) {
	x.needs("go", "tc")
	l := newSyncLine(x)
	original := x.TempDir()
	if x.full {
		x.tool("cp", "-RL", "--no-preserve=mode", filepath.Join(strings.TrimSpace(l.network.Run("go", "env", "GOROOT")), "src", "net"), original)
	}
	var table []byte
	random := rand.New(rand.NewPCG(5, 0))
	for i := range x.scaled(400_000, 20_000) {
		table = fmt.Appendf(table, "%d,2026-%02d-%02d,%s,customer-%d,%g\n", i, 1+random.IntN(12), 1+random.IntN(28),
			[]string{"open", "paid", "late"}[random.IntN(3)], random.IntN(5000), float64(random.IntN(99999))/100)
	}
	lab.NoError(x, os.WriteFile(filepath.Join(original, "table.csv"), table, 0o644))
	l.limitRate("20mbit")
	took, sent := l.contestFirstSync(original, 0, l.withSyncthing(ourSync, rsyncCompressed)...)
	x.atMost("bytes by those of "+rsyncCompressed.name, sent[ourSync.name].median()/sent[rsyncCompressed.name].median(), 1, "×")
	x.compareTimes(took, ourSync.name, rsyncCompressed.name, 1.15)
}

func rowSyncMany(x *trial) {
	l := newSyncLine(x)
	original := x.TempDir()
	bytes := writeSmallFiles(x, original, x.scaled(10_000, 100))
	took, _ := l.contestFirstSync(original, bytes, l.withSyncthing(ourSync, rsyncAndWait)...)
	x.compareTimes(took, ourSync.name, rsyncAndWait.name, 1.3)
}

// writeTinyFiles writes n files of 100 to 900 bytes, fifty to a directory.
func writeTinyFiles(x *trial, root string, n int64) {
	for i := range n {
		lab.WriteRandom(x, filepath.Join(root, fmt.Sprint(i/50), fmt.Sprint(i, ".txt")), 100+i*7919%800, fmt.Sprint("tiny", i))
	}
}

// rowSyncTiny leaves out Syncthing, which takes more than ten minutes.
func rowSyncTiny(x *trial) {
	l := newSyncLine(x)
	original := x.TempDir()
	count := x.scaled(100_000, 100)
	writeTinyFiles(x, original, count)
	took, _ := l.contestFirstSync(original, count*4*lab.KiB, ourSync, rsyncAndWait)
	x.compareTimes(took, ourSync.name, rsyncAndWait.name, 2)
}

// edits are the changes to a large file that rowSyncEdits makes, with the MiB that each may send.
var edits = []struct {
	name   string
	goal   float64
	change func(data []byte) []byte
}{
	{"4 KiB overwritten", 0.2, func(data []byte) []byte {
		rand.NewChaCha8([32]byte{1}).Read(data[len(data)*3/8+1000:][:4*lab.KiB])
		return data
	}},
	{"1 MiB appended", 1.2, func(data []byte) []byte {
		more := make([]byte, lab.MiB)
		rand.NewChaCha8([32]byte{2}).Read(more)
		return append(data, more...)
	}},
	{"14 bytes inserted", 0.2, func(data []byte) []byte { return slices.Insert(data, 1000, []byte("one more line\n")...) }},
}

// rowSyncEdits counts the bytes that small changes to a large file send. Its times include waiting for the changes to be noticed.
func rowSyncEdits(x *trial) {
	l := newSyncLine(x)
	original := x.TempDir()
	lab.WriteRandom(x, filepath.Join(original, "large"), x.scaled(256*lab.MiB, 8*lab.MiB), "large")
	programs := l.withSyncthing(ourSync, rsyncCompressed)
	sent := map[[2]string]values{}
	var contenders []contender
	for _, p := range programs {
		contenders = append(contenders, contender{p.name, func(int) (all time.Duration) {
			from, to := l.copyFolder(original)
			run := p.start(l, from, to)
			defer run.stop()
			run.join()
			l.awaitFiles(to, []string{"large"})
			from, to = filepath.Join(from, "large"), filepath.Join(to, "large")
			data, err := os.ReadFile(from)
			lab.NoError(x, err)
			for i, edit := range edits {
				data = edit.change(data)
				next := filepath.Join(x.TempDir(), "next")
				saved := time.Now().Add(time.Duration(i+2) * time.Second).Truncate(time.Second)
				lab.NoError(x, errors.Join(os.WriteFile(next, data, 0o644), os.Chtimes(next, saved, saved)))
				took, mib := l.measure(func() {
					lab.NoError(x, os.Rename(next, from))
					run.nudge()
					l.await("the change", 20*time.Millisecond, func() bool {
						info, err := os.Stat(to)
						return err == nil && info.ModTime().Equal(saved)
					})
				})
				lab.CheckSame(x, from, to)
				key := [2]string{p.name, edit.name}
				all += took
				sent[key] = append(sent[key], mib)
			}
			return all
		}})
	}
	x.contest(0, contenders...)
	for _, edit := range edits {
		x.atMost(edit.name, sent[[2]string{ourSync.name, edit.name}].median(), edit.goal, "MiB")
		for _, p := range programs[1:] {
			x.note(edit.name+", "+p.name, "%.2f MiB", sent[[2]string{p.name, edit.name}].median())
		}
	}
}

// rowSyncMillion measures what a very large folder costs on the device that needs more: the memory at the peak, the processor
// time for an edit, and the time from the start until it is up to date.
func rowSyncMillion(x *trial) {
	const changes = 10 // because the kernel counts processor time in steps of 10 ms
	l := newSyncLine(x)
	original := x.TempDir()
	count := x.scaled(1_000_000, 300)
	writeTinyFiles(x, original, count)
	var peak, edit, start values
	x.contest(0, contender{ourSync.name, func(round int) time.Duration {
		lab.NoError(x, os.RemoveAll(filepath.Join(original, lab.OldVersions)))
		ann, bob := l.startDevices(original, x.TempDir())
		awaitRest := func() {
			l.await("the devices to rest", time.Second, func() bool { return describeUnrest(ann, bob) == "" && bob.readStatus().Files == count })
		}
		took, _ := l.measure(func() { l.joinDevices(ann, bob); awaitRest() })

		annBefore, bobBefore := ann.daemon.CPU(x), bob.daemon.CPU(x)
		for i := range changes {
			local := fmt.Sprint("0/", i, ".txt")
			text := fmt.Sprint("changed in round ", round)
			ann.write(local, text)
			bob.awaitText(local, text)
		}
		awaitRest()
		edit = append(edit, 1000*max(ann.daemon.CPU(x)-annBefore, bob.daemon.CPU(x)-bobBefore).Seconds()/changes)

		highest := max(ann.daemon.MemoryPeak(x), bob.daemon.MemoryPeak(x))
		bob.turnOff(syscall.SIGTERM)
		restart, _ := l.measure(func() {
			bob.turnOn()
			l.await("the start", 100*time.Millisecond, func() bool { return bob.readStatus().State == share.FollowCurrent })
		})
		start, peak = append(start, restart.Seconds()), append(peak, float64(max(highest, bob.daemon.MemoryPeak(x)))/lab.MiB)
		ann.turnOff(syscall.SIGTERM)
		bob.turnOff(syscall.SIGTERM)
		return took
	}})
	x.atMost("RSS at the peak", peak.median(), 1024, "MiB")
	x.atMost("processor time for an edit", edit.median(), 50, "ms")
	x.atMost("start", start.median(), 20, "s")
}
