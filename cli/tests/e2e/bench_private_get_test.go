package e2e

import (
	"fmt"
	"path/filepath"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// rowPrivateGet downloads a folder of tiny files that is shared with everybody, or only with the receiver, who must then
// remember a restriction for each file. It reports the processor time of both devices.
func rowPrivateGet(x *trial) {
	count := x.scaled(100_000, 200)
	dir := filepath.Join(x.TempDir(), "files")
	for i := range count {
		name := fmt.Sprintf("d%04d/f%06d", i/100, i)
		lab.WriteRandom(x, filepath.Join(dir, name), 16, name)
	}

	get := func(isPrivate bool) func(int) time.Duration {
		return func(int) time.Duration {
			ann := lab.NewPeer(x, lab.Loopback...)
			bob := lab.NewPeer(x, lab.Loopback...)
			daemon := ann.Serve(x, "daemon")
			defer daemon.End(x, syscall.SIGTERM)
			add := []string{"add", dir}
			if isPrivate {
				add = append(add, "--to", bob.RunPlain(x, "id").Events[0].Text("peer_id"))
			}
			added, err := watch(ann.Command(x.Context(), add...), func(lab.Event) {})
			lab.NoError(x, err)

			x.prepareWrite(0)
			before := daemon.CPU(x)
			got := x.run(bob, "get", added.last.Text("link"))
			used := got.cpu + daemon.CPU(x) - before
			lab.CheckSameTree(x, dir, filepath.Join(bob.Dir, "files"))
			return used
		}
	}
	took := x.contest(0, contender{"processor time, public", get(false)}, contender{"private", get(true)})
	x.atMost("private by public", took["private"].median()/took["processor time, public"].median(), 1.2, "×")
}
