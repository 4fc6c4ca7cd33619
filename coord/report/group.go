package report

import (
	"encoding/hex"
	"fmt"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// GroupID identifies a group. It is the BLAKE3 hash of the signed founding record.
type GroupID [32]byte

// String returns the ID as 64 hexadecimal digits.
func (g GroupID) String() string { return hex.EncodeToString(g[:]) }

// Short returns the first 8 digits, for messages.
func (g GroupID) Short() string { return g.String()[:8] }

func (g GroupID) MarshalText() ([]byte, error) { return []byte(g.String()), nil }

func (g *GroupID) UnmarshalText(text []byte) error {
	id, err := ParseGroupID(string(text))
	if err == nil {
		*g = id
	}
	return err
}

// ParseGroupID reads what GroupID.String returns.
func ParseGroupID(s string) (GroupID, error) {
	raw, err := hex.DecodeString(s)
	if err != nil || len(raw) != len(GroupID{}) || hex.EncodeToString(raw) != s {
		return GroupID{}, fmt.Errorf("group ID %.70q is not 64 hexadecimal digits", s)
	}
	return GroupID(raw), nil
}

// Peer is a peer ID as text: 1 to 128 visible ASCII characters. The creator of a command has to check that it
// is a valid peer ID.
type Peer string

// Member is a member of the group.
type Member struct {
	Peer     Peer     `json:"peer"`
	Vote     Vote     `json:"vote"`
	MayVote  bool     `json:"may_vote,omitempty"` // true for a learner that will become a voter
	AtOnce   bool     `json:"at_once,omitempty"`  // the member gets or got its vote at once, although the group may then have an even number of voters
	Roles    Roles    `json:"roles,omitempty"`
	Capacity int64    `json:"capacity"` // bytes
	Zone     string   `json:"zone,omitempty"`
	Addrs    []string `json:"addrs,omitempty"`
	NoStore  bool     `json:"no_store,omitempty"`
	By       Peer     `json:"by"`
	Index    uint64   `json:"index"`
	Away     bool     `json:"away,omitempty"`     // offline for longer than the grace time, so the plan does not use it
	Suspect  bool     `json:"suspect,omitempty"`  // silent for a while, according to the leader
	Unproven bool     `json:"unproven,omitempty"` // failed most proofs, so none of its replicas counts
	Planned  int64    `json:"planned,omitempty"`  // bytes of replicas that the plan assigned to it

	// IsSuccessor means that a learner with MayVote gets a vote only in place of the only voter: see Status.KeepsOneVoter.
	IsSuccessor bool `json:"is_successor,omitempty"`
}

// Status describes a member, and the group as that member sees it.
type Status struct {
	Group   GroupID `json:"group"`
	Name    string  `json:"name"` // chosen by the founder
	Epoch   uint64  `json:"epoch"`
	Peer    Peer    `json:"peer"` // the member that answers
	Leader  Peer    `json:"leader,omitempty"`
	Term    uint64  `json:"term"`
	Commit  uint64  `json:"commit"`  // last log index that the member knows to be committed
	Applied uint64  `json:"applied"` // last log index that the member has applied to its state
	// Term and index of the last log entry, which may not be committed yet.
	LastTerm uint64 `json:"last_term"`
	Last     uint64 `json:"last"`
	Voters   []Peer `json:"voters"` // from Raft's configuration
	Pins     int    `json:"pins"`
	Names    int    `json:"names"`
	Members  int    `json:"members"`
	Admins   int    `json:"admins"`
	Open     bool   `json:"open,omitempty"`      // every peer may read
	Grace    int64  `json:"grace_ms,omitempty"`  // how long a member may be offline before others replace its replicas
	DiskFull bool   `json:"disk_full,omitempty"` // this member's disk is full, so new replicas wait for space
	DiskAway bool   `json:"disk_away,omitempty"` // the disk with this member's replicas is not mounted
	// DiskBroken means that the disk with this member's replicas is mounted, but fails or is read-only.
	DiskBroken bool `json:"disk_broken,omitempty"`
	// Displaced has some names of which this member has lately deleted an earlier version, to make room for a newer one.
	Displaced []string `json:"displaced,omitempty"`
	// Damaged has the lookup forms of some names of which this member has a damaged earlier version.
	Damaged []string `json:"damaged,omitempty"`
	// Each member sets KeepsVotersOdd and PromotesFirst; see IsOutdated.
	KeepsVotersOdd bool `json:"keeps_voters_odd,omitempty"`
	PromotesFirst  bool `json:"promotes_first,omitempty"`
	// KeepsOneVoter means that the group has one voter because an admin has revoked a vote. Then invited voters only succeed it.
	KeepsOneVoter bool `json:"keeps_one_voter,omitempty"`
	// DiskHangs means that a write to this member's log has been waiting for its disk for seconds.
	DiskHangs bool `json:"disk_hangs,omitempty"`
	// CatchingUp means that this member has been receiving changes for seconds, usually over a slow connection.
	CatchingUp bool `json:"catching_up,omitempty"`
}

// IsOutdated reports whether the member lacks an ability that all members must have. It needs an update of p2pshare, and its
// copies justify no deletion.
func (s Status) IsOutdated() bool { return !s.KeepsVotersOdd || !s.PromotesFirst }

// Freshness describes how current an answer is.
type Freshness struct {
	Index uint64        // the last log index that the answering member had applied
	Stale bool          // the answer is not linearizable
	Age   time.Duration // time since the answering member heard from a leader; negative: never
}

// Backup describes a backup of a group.
type Backup struct {
	Group GroupID
	Name  string
	Epoch uint64
	Index uint64    // last log index in the backup
	At    time.Time // when it was made
	By    peer.ID   // the peer that signed it
	Admin bool      // true if the signer was an admin when the backup was made
	Pins  int
	Names int
	// Members is the number of members when the backup was made.
	Members int
	// Stale means that the group had no quorum, so the backup may lack recent changes.
	Stale bool
}

// Quorum is the number of voters, and how many of them are online.
type Quorum struct {
	Voters int
	Up     int
}

// Majority returns how many voters are needed for a decision.
func (q Quorum) Majority() int { return q.Voters/2 + 1 }

// CanLose returns how many more voters may fail while the group can still decide.
func (q Quorum) CanLose() int { return max(0, q.Up-q.Majority()) }

// Plan describes the effect of a membership change.
type Plan struct {
	Before, After Quorum
	NewLeader     bool     // the leader is removed or loses its vote, and another one is elected
	Warnings      []string // for people
	// Unsafe is the reason why the change is dangerous, "" if it is not. Ask the user before making such a
	// change.
	Unsafe string
	// MoreAdmins means that the change would be safe if the group had one more admin.
	MoreAdmins bool
	// LeavesNoAdmin means that members would stay without an admin. The group refuses that, even if the user insists.
	LeavesNoAdmin bool `json:",omitempty"`
	// EndsGroup means that the last member leaves.
	EndsGroup bool `json:",omitempty"`
	// Sentences has the values of Warnings.
	Sentences Sentences `json:",omitempty"`
}

// Known is a group that this peer is a member of, or follows.
type Known struct {
	ID      GroupID
	Name    string // the local name, as in @name
	Follows bool   // true: this peer reads the group without being a member
}
