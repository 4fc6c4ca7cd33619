package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// benchSharer runs a bootstrap peer and a daemon that shares a file. It returns the flags for downloading it.
func benchSharer(b *testing.B, size int64) (flags []string, added lab.Event) {
	boot := lab.NewPeer(b, lab.Loopback...).Serve(b, "bootstrap")
	flags = append([]string{"--bootstrap", boot.Addr(b)}, lab.Loopback...)
	ann := lab.NewPeer(b, flags...)
	ann.Serve(b, "daemon")
	lab.WriteRandom(b, filepath.Join(ann.Dir, "film.mkv"), size, "film")
	return flags, ann.Must(b, "add", "film.mkv")
}

// BenchmarkColdGet downloads 1 KiB without a daemon, and measures the time from the start to the exit of the
// process.
func BenchmarkColdGet(b *testing.B) {
	flags, added := benchSharer(b, lab.KiB)
	for name, what := range map[string]string{"name": "film.mkv", "link": added.Text("link")} {
		b.Run(name, func(b *testing.B) {
			p := lab.NewPeer(b, flags...)
			for b.Loop() {
				p.Must(b, "get", what)
				if err := os.Remove(filepath.Join(p.Dir, "film.mkv")); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
