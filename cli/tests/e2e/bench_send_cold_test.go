package e2e

import (
	"path/filepath"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// rowSendCold measures how long send takes to show the code for a file that must be read from the disk.
func rowSendCold(x *trial) {
	x.needs("dd")
	path := filepath.Join(x.TempDir(), "film.mkv")
	lab.WriteRandom(x, path, x.scaled(2e9, 8*lab.MiB), "film")
	ann := lab.NewPeer(x, lab.Loopback...)
	ann.RunPlain(x, "id") // creates the data directory
	took := x.contest(0, contender{"until send shows the code", func(int) time.Duration {
		x.tool("dd", "of="+path, "oflag=nocache", "conv=notrunc,fdatasync", "count=0") // drops the file from the page cache
		send := ann.Start(x, "send", path)
		defer send.End(x, syscall.SIGTERM)
		send.Await(x, "a code", func(e lab.Event) bool { return e.Text("code") != "" })
		return time.Since(send.Started)
	}})
	x.atMost("until the code", took["until send shows the code"].median(), 1, "s")
}
