package connect

import (
	"os"
	"path/filepath"

	"github.com/gofrs/flock"

	"github.com/p2pshare/p2pshare/cli/internal/user/config"
)

// turnName is the name of the lock file of a turn, in the data directory.
const turnName = "turn.lock"

// A turn is the right to start the next peer of a data directory. A command takes it before it makes the running peer stop, and
// keeps it until its own peer is open. All other commands wait for that successor. The system releases the turn if the process
// dies, so they never wait for a peer that does not come.
type turn struct{ lock *flock.Flock }

// findTurn returns the turn of a command, which has taken it already if it restarts its peer.
func findTurn(s *config.Settings) turn {
	if s.Turn != nil {
		return turn{s.Turn}
	}
	return turn{flock.New(filepath.Join(s.Home, turnName))}
}

// take reports whether the command may go ahead. It also does so if the file can't be locked, because the turn only sets an
// order. The lock of the data directory keeps a second peer out.
func (t turn) take() bool {
	isTaken, err := t.lock.TryLock()
	return isTaken || err != nil
}

// takeIfInUse is take for a command that has found no peer. It creates no file, because the directory is not checked yet.
func (t turn) takeIfInUse() bool {
	if _, err := os.Stat(t.lock.Path()); err != nil {
		return true
	}
	return t.take()
}

// release does nothing if the command does not have the turn.
func (t turn) release() {
	t.lock.Unlock() // after an error, the other commands go ahead when homeWait has passed
}
