package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// rowBusyDisk downloads a file while another program writes and syncs to the disk, like a build, a database
// or a backup. A download of p2pshare ends when its file is on the disk. curl leaves that to the system, so
// it is also measured with a sync after it.
func rowBusyDisk(x *trial) {
	x.needs("sync")
	size := x.scaled(lab.GiB, 8*lab.MiB)
	path := filepath.Join(x.TempDir(), "film.mkv")
	lab.WriteRandom(x, path, size, "film")
	web := lab.StartWebServer(x, "", filepath.Dir(path))
	ann := x.share(path)
	bob := lab.NewPeer(x, lab.Loopback...)
	what := link(ann)
	bob.RunPlain(x, "id") // creates the data directory
	defer keepWriting(x, filepath.Join(bob.Dir, "other"), x.scaled(256*lab.MiB, 4*lab.MiB))()

	get := contender{"p2pshare get", func(round int) time.Duration {
		to := filepath.Join(bob.Dir, fmt.Sprint("ours", round))
		defer x.remove(to)
		r := x.run(bob, "get", what, "-o", to)
		if round == 0 {
			lab.CheckSame(x, path, to)
		}
		return r.took
	}}
	curl := func(name string, after func(to string) time.Duration) contender {
		return contender{name, func(round int) time.Duration {
			to := filepath.Join(bob.Dir, fmt.Sprint("https", round))
			defer x.remove(to)
			return x.tool(web.Curl("https", "film.mkv", to)...) + after(to)
		}}
	}
	took := x.contest(size,
		get,
		curl("curl -o, https", func(string) time.Duration { return 0 }),
		curl("curl -o, https; sync", func(to string) time.Duration { return x.tool("sync", to) }))
	x.atLeast("rate by curl's, https", took["curl -o, https"].median()/took["p2pshare get"].median(), 1, "×")
	x.atLeast("rate by that of curl, https, and sync", took["curl -o, https; sync"].median()/took["p2pshare get"].median(), 1.5, "×")
}

// keepWriting rewrites and syncs a file repeatedly until end is called.
func keepWriting(t testing.TB, path string, size int64) (end func()) {
	t.Helper()
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	var writing sync.WaitGroup
	over := make(chan struct{})
	writing.Go(func() {
		for block := make([]byte, lab.MiB); ; {
			for at := int64(0); at < size; at += lab.MiB {
				select {
				case <-over:
					return
				default:
				}
				if _, err := f.WriteAt(block, at); err != nil {
					t.Errorf("keep writing: %v", err)
					return
				}
			}
			if err := f.Sync(); err != nil {
				t.Errorf("keep writing: %v", err)
				return
			}
			f.Truncate(0) // allocating new blocks takes longer than overwriting
		}
	})
	return func() {
		close(over)
		writing.Wait()
		f.Close()
		os.Remove(path)
	}
}
