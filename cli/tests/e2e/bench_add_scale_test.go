package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// rowAddScale adds two directories of tiny files, one with ten times as many as the other, and reports the
// processor time and the duration of each.
func rowAddScale(x *trial) {
	few := x.scaled(10_000, 100)
	dirs := map[int64]string{}
	for _, count := range []int64{few, 10 * few} {
		dirs[count] = filepath.Join(x.TempDir(), fmt.Sprint(count, " files"))
		for i := range count {
			dir := filepath.Join(dirs[count], fmt.Sprintf("d%04d", i/100))
			if i%100 == 0 {
				if err := os.MkdirAll(dir, 0o755); err != nil {
					x.Fatal(err)
				}
			}
			if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("f%06d", i)), fmt.Appendf(nil, "%d of %d", i, count), 0o644); err != nil {
				x.Fatal(err)
			}
		}
	}
	x.prepareWrite(0)
	wall := map[int64]values{}
	add := func(count int64) func(int) time.Duration {
		return func(int) time.Duration {
			p := lab.NewPeer(x, lab.Loopback...)
			r := x.run(p, "add", "--exit", dirs[count])
			if n := r.last.Number("files"); n != count {
				x.Errorf("%d files are added, want %d", n, count)
			}
			wall[count] = append(wall[count], r.took.Seconds())
			return r.cpu
		}
	}
	took := x.contest(0, contender{"processor time of few", add(few)}, contender{"of ten times as many", add(10 * few)})
	x.atMost("by that of few", took["of ten times as many"].median()/took["processor time of few"].median(), 11, "×")
	x.note("time of few", "%s", wall[few].seconds(0))
	x.note("of ten times as many", "%s", wall[10*few].seconds(0))
	x.atMost("by that of few", wall[10*few].median()/wall[few].median(), 11, "×")
}
