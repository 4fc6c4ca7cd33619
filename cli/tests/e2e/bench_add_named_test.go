package e2e

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// rowAddNamed adds small files that are listed on the command line, as with *.dat in a shell, twice, and then
// the directory that contains them. Each round uses new daemons.
func rowAddNamed(x *trial) {
	dir := filepath.Join(x.TempDir(), "files")
	count := x.scaled(10_000, 100)
	var total int64
	var names []string
	for i := range count {
		size := lab.KiB + i*7919%(3*lab.KiB)
		name := fmt.Sprintf("file %05d.dat", i)
		lab.WriteRandom(x, filepath.Join(dir, name), size, name)
		total += size
		names = append(names, name)
	}
	add := func(p *lab.Peer, in string, what ...string) time.Duration {
		c := p.Command(x.Context(), slices.Concat([]string{"add"}, what)...)
		c.Dir = in
		began := time.Now()
		out, err := c.Output() // count the events afterwards, because this takes as long as a part of the command
		took := time.Since(began)
		if added := bytes.Count(out, []byte(`{"event":"added",`)); err != nil || added != len(what) {
			x.Fatalf("%d of %d are added: %v", added, len(what), err)
		}
		return took
	}
	var again values
	took := x.contest(total,
		contender{"each named", func(int) time.Duration {
			p := lab.NewPeer(x, lab.Loopback...)
			defer p.Serve(x, "daemon").End(x, syscall.SIGTERM)
			first := add(p, dir, names...)
			again = append(again, add(p, dir, names...).Seconds())
			return first
		}},
		contender{"as one directory", func(int) time.Duration {
			p := lab.NewPeer(x, lab.Loopback...)
			defer p.Serve(x, "daemon").End(x, syscall.SIGTERM)
			return add(p, filepath.Dir(dir), filepath.Base(dir))
		}})
	x.note("each named, unchanged", "%s", again.seconds(0))
	x.atMost("time by a directory's", took["each named"].median()/took["as one directory"].median(), 2, "×")
	x.atMost("unchanged files: time by the first add's", again.median()/took["each named"].median(), 0.3, "×")
}
