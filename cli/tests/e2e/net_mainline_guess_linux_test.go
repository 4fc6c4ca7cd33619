package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestPairsOfHomes has the codes.
func TestMainlineGuessesThePortOfAKnownDevice(t *testing.T) {
	testset.SoakOnly(t, "a guess may miss, and the next one follows minutes later")
	m := startMainline(t)
	ann, _ := m.Settle(lab.Router{Refuses: true}, "--internet")
	bob, _ := m.Settle(lab.Router{Mapping: lab.Symmetric}, "--internet")
	ann.RunPlain(t, "trust", bob.RunPlain(t, "id").Events[0].Text("peer_id"), "--as", "bob")
	bob.RunPlain(t, "trust", ann.RunPlain(t, "id").Events[0].Text("peer_id"), "--as", "ann")
	ann.Serve(t, "daemon")
	for _, name := range []string{"a", "b"} {
		lab.WriteRandom(t, filepath.Join(ann.Dir, name), 100, name)
		ann.Must(t, "add", name)
		away := bob.Serve(t, "daemon")
		bob.Must(t, "get", "ann/"+name)
		lab.CheckSameFile(t, filepath.Join(ann.Dir, name), filepath.Join(bob.Dir, name))
		if sockets := countSockets(away); sockets > 30 {
			t.Errorf("%d sockets remain", sockets)
		}
		away.End(t, syscall.SIGTERM) // the next file needs another guess
	}
}

func countSockets(p *lab.Process) (sockets int) {
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", p.Cmd.Process.Pid))
	for _, f := range files {
		if target, _ := os.Readlink(f); strings.HasPrefix(target, "socket:") {
			sockets++
		}
	}
	return sockets
}
