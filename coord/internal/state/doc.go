// Package state is the floor that answers: what does a member know, and how do members agree on it?
// It imports no other floor.
// Begin with pinset/pins.go.
//
//	pinset    the list and the plan, without network or disk
//	raftlog   Raft's log and snapshots on disk
//	raftnode  Raft
//	record    group.json, the group's ID, and the records that begin epochs
package state
