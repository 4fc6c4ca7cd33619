package raftnode

import (
	"bytes"
	"errors"
	"time"

	"github.com/hashicorp/raft"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftlog"
)

// A member that begins with an empty log receives old configurations first. In those it may be a voter, even the only one, from
// a time whose votes and entries it has forgotten. So it neither stands nor votes until its log has reached Config.AbstainsUntil.
// It can't be needed before, because only a member that has caught up gets a vote.

// never is a timeout that does not end. Raft has no other way to keep a voter from standing.
const never = 10 * 365 * 24 * time.Hour

var errAbstains = errors.New("this member has not yet received the log up to the time when it came")

// Abstains reports whether this member's log still ends before Config.AbstainsUntil.
func (n *Node) Abstains() bool {
	if !n.beganAbstaining {
		return false
	}
	r := n.acks.raft.Load() // nil while Raft starts
	return r == nil || r.LastIndex() < n.config.AbstainsUntil
}

// abstainIfBehind changes the configuration with which Raft starts.
func (n *Node) abstainIfBehind(config *raft.Config, snapshots *raftlog.Snapshots) error {
	newest, err := snapshots.Newest()
	if max(n.End, newest.Index) < n.config.AbstainsUntil {
		n.beganAbstaining = true
		config.HeartbeatTimeout = never
		config.ElectionTimeout = never
	}
	return err
}

// newCandidacyObserver restores the timeouts of a member that has just caught up, and to which the leader hands over.
func (n *Node) newCandidacyObserver() *raft.Observer {
	return raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		if state, _ := o.Data.(raft.RaftState); state == raft.Candidate && n.Raft.ReloadableConfig().ElectionTimeout == never {
			n.checkLeaderNow()
		}
		return false
	})
}

// abstainingStore refuses to store a vote while the member abstains. Raft then does not grant it.
type abstainingStore struct {
	raft.StableStore
	node *Node
}

func (s abstainingStore) SetUint64(key []byte, val uint64) error {
	if bytes.Equal(key, keyVoteTerm) && s.node.Abstains() {
		return errAbstains
	}
	return s.StableStore.SetUint64(key, val)
}
