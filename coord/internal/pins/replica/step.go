package replica

import (
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
)

// View is the group as one step of the Replicator sees it. The parts get it as an argument, so that they all judge by the
// same state.
type View struct {
	State *pinset.State
	Plan  *pinset.Plan  // of State
	Epoch pinset.Digest // of State; see EpochOfState
}

func (v View) isPinned(id content.ID) bool {
	_, pinned := v.State.Pin(id)
	return pinned
}

// isUpToDate reports whether this member has applied the log, and has lately had contact with a leader.
func isUpToDate(raft *raftnode.Node) bool {
	age := raft.Age()
	return raft.CaughtUp() && age >= 0 && age <= leaderContactMax
}

// A signal wakes a loop. Several signals count as one until the loop has received it.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

// send never blocks.
func (s signal) send() { chans.TrySend(s, struct{}{}) }
