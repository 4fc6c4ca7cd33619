package e2e

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// What a kill may cost, in MiB: the data that is being received, and the buffers that wait for the disk.
const (
	receivingMax = 8
	bufferedMax  = 32 // see directPoolBytes in package disk
)

func rowKilled(x *trial) {
	size := x.scaled(lab.GiB, 256*lab.MiB)
	path := filepath.Join(x.TempDir(), "film.mkv")
	lab.WriteRandom(x, path, size, "film")
	ann := x.share(path)
	var again, killed values
	x.contest(0, contender{"get again", func(int) time.Duration {
		bob := lab.NewPeer(x, lab.Loopback...)
		to := filepath.Join(bob.Dir, "got")
		had, at := x.killAtHalf(bob, size, "get", link(ann), "-o", to)
		r := x.run(bob, "get", link(ann), "-o", to)
		again = append(again, float64(had+r.last.Number("bytes_fetched")-size)/lab.MiB)
		killed = append(killed, at)
		lab.CheckSame(x, path, to)
		x.remove(to)
		return r.took
	}})
	x.note("killed at", "%.0f %%", killed.median())
	x.hardLimit("fetched again", again.median(), receivingMax+bufferedMax, "MiB")
}

// killAtHalf runs a download until half is there, and kills it. It returns the bytes read from the network,
// including frames and encryption, and their percentage of size.
func (x *trial) killAtHalf(p *lab.Peer, size int64, args ...string) (read int64, percent float64) {
	x.Helper()
	get := &lab.Process{Cmd: p.Command(x.Context(), append(args, p.Flags...)...), Stderr: &lab.Output{}}
	get.Cmd.Stderr = get.Stderr
	lab.NoError(x, get.Cmd.Start())
	defer get.Cmd.Wait()
	defer get.Cmd.Process.Kill()

	// The kernel's counter is always current, but a fast download can end between two of its own reports.
	for range time.Tick(time.Millisecond) {
		hasExited := strings.Contains(get.ReadProc(x, "status"), "(zombie)")
		if hasExited {
			x.Fatalf("the download has ended before it was killed: %s", get.Stderr)
		}
		if get.IOCounter(x, "rchar") >= size/2 {
			break
		}
	}

	// Pause the process first, because its state then can't change before it is killed.
	lab.NoError(x, get.Cmd.Process.Signal(lab.SigHalt))
	read = get.IOCounter(x, "rchar")
	return read, 100 * float64(read) / float64(size)
}

func rowDamaged(x *trial) {
	const damages = 10
	size := x.scaled(4*lab.GiB, 64*lab.MiB)
	path := filepath.Join(x.TempDir(), "film.mkv")
	lab.WriteRandom(x, path, size, "film")
	ann := x.share(path)
	bob := lab.NewPeer(x, lab.Loopback...)
	to := filepath.Join(bob.Dir, "got")
	x.tool("cp", path, to)
	var fetched, sent values
	x.contest(size, contender{"get --force over a damaged copy", func(round int) time.Duration {
		damage(x, to, damages, uint64(round))
		before := ann.process.SentBytes(x)
		r := x.run(bob, "get", link(ann), "-o", to, "--force")
		sent = append(sent, float64(ann.process.SentBytes(x)-before)/lab.ChunkGroup)
		fetched = append(fetched, float64(r.last.Number("bytes_fetched"))/lab.ChunkGroup)
		if round == 0 {
			lab.CheckSame(x, path, to)
		}
		return r.took
	}})
	tree := float64(size/lab.ChunkGroup*32) / lab.ChunkGroup
	x.note("it says that it fetched", "%.4g groups", fetched.median())
	// Half a group allows for the search, handshakes and frames.
	x.hardLimit("the provider sends, tree included", sent.median(), damages+tree+0.5, "groups")
}

// damage overwrites 4 KiB at n places, each in a different chunk group.
func damage(t testing.TB, path string, n int, seed uint64) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		t.Fatal(err)
	}
	random := rand.New(rand.NewPCG(seed, 0))
	junk := make([]byte, 4*lab.KiB)
	for _, g := range random.Perm(int(info.Size() / lab.ChunkGroup))[:n] {
		for i := range junk {
			junk[i] = byte(random.Uint32())
		}
		if _, err := f.WriteAt(junk, int64(g)*lab.ChunkGroup+random.Int64N(lab.ChunkGroup-4*lab.KiB)); err != nil {
			t.Fatal(err)
		}
	}
}

// rowLarge uses a file that does not fit twice into the page cache of a small machine. All tools then depend
// on the disk, so it is compared only with cp.
func rowLarge(x *trial) {
	x.needs("cp")
	size := x.scaled(10*lab.GiB, 32*lab.MiB)
	dir := x.TempDir()
	path := filepath.Join(dir, "film.mkv")
	lab.WriteRandom(x, path, size, "film")
	ann := x.share(path)
	var memory int64
	took := x.contest(size,
		contender{"p2pshare get", func(int) time.Duration {
			r := x.fetch(link(ann), size)
			memory = max(memory, r.memory)
			return r.took
		}},
		contender{"cp", func(int) time.Duration {
			to := filepath.Join(dir, "copy")
			defer x.remove(to)
			return x.tool("cp", path, to)
		}})
	x.atMost("time by cp's", took["p2pshare get"].median()/took["cp"].median(), 2, "×")
	x.atMost("RSS of the getter", float64(memory)/lab.MiB, 80, "MiB")
	x.atMost("RSS of the provider", float64(ann.process.MemoryPeak(x))/lab.MiB, 80, "MiB")
}
