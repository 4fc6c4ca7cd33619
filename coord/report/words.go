package report

import (
	"fmt"
	"strings"

	"github.com/p2pshare/p2pshare/node/kit/enum"
)

// Op is the operation of a command, the second byte of its frame. Numbers are never reused, and new ones are
// added at the end.
type Op uint8

const (
	OpFound Op = iota + 1
	OpPin
	OpUnpin
	OpMember
	OpRemove
	OpGrant
	OpRevoke
	OpInvite
	OpJoin
	OpUninvite
	OpExpire
	OpMark
	OpEpoch
	OpCopies
	OpAway
	OpSettings
)

var opWords = enum.Words[Op]{"", "found", "pin", "unpin", "member", "remove", "grant", "revoke",
	"invite", "join", "uninvite", "expire", "mark", "epoch", "copies", "away", "settings"}

func (o Op) String() string                { return opWords.Name(o) }
func (o Op) MarshalText() ([]byte, error)  { return opWords.Marshal(o) }
func (o *Op) UnmarshalText(b []byte) error { return opWords.Unmarshal(o, b) }

// IsKnown reports whether o is one of the constants.
func (o Op) IsKnown() bool { return opWords.IsKnown(o) }

// ReplicasAll is the replication factor for one replica on every member that stores replicas. It counts as
// higher than all other factors.
const ReplicasAll = 255

// Kind is the kind of pinned content: a file, or the list of a directory's files.
type Kind uint8

const (
	KindFile Kind = iota + 1
	KindDir
)

var kindWords = enum.Words[Kind]{"", "file", "dir"}

func (k Kind) String() string                { return kindWords.Name(k) }
func (k Kind) MarshalText() ([]byte, error)  { return kindWords.Marshal(k) }
func (k *Kind) UnmarshalText(b []byte) error { return kindWords.Unmarshal(k, b) }

// IsKnown reports whether k is one of the constants.
func (k Kind) IsKnown() bool { return kindWords.IsKnown(k) }

// Vote is whether a member votes in Raft. In a command, zero means that the vote does not change. A state
// never contains zero.
type Vote uint8

const (
	Learner Vote = iota + 1
	Voter
)

var voteWords = enum.Words[Vote]{"", "learner", "voter"}

func (v Vote) String() string                { return voteWords.Name(v) }
func (v Vote) MarshalText() ([]byte, error)  { return voteWords.Marshal(v) }
func (v *Vote) UnmarshalText(b []byte) error { return voteWords.Unmarshal(v, b) }

// IsKnown reports whether v is one of the constants.
func (v Vote) IsKnown() bool { return voteWords.IsKnown(v) }

// Admission is the role that a token gives to a new member. New members start as learners.
type Admission uint8

const (
	AsVoter       Admission = iota + 1 // writes, stores, and will become a voter
	AsStorage                          // stores
	AsWriter                           // writes
	AsReader                           // reads
	AsVoterAtOnce                      // like AsVoter, but the peer gets its vote at once, although the group may then have an even number of voters
)

var admissionWords = enum.Words[Admission]{"", "voter", "storage", "writer", "reader", "voter_at_once"}

func (a Admission) String() string                { return admissionWords.Name(a) }
func (a Admission) MarshalText() ([]byte, error)  { return admissionWords.Marshal(a) }
func (a *Admission) UnmarshalText(b []byte) error { return admissionWords.Unmarshal(a, b) }

// IsKnown reports whether a is one of the constants.
func (a Admission) IsKnown() bool { return admissionWords.IsKnown(a) }

// Roles are a peer's permissions.
type Roles uint8

const (
	RoleAdmin   Roles = 1 << iota // changes members, tokens and roles
	RoleWriter                    // pins and unpins
	RoleReader                    // reads
	RoleStorage                   // stores replicas
	rolesEnd
)

var roleWords = []string{"admin", "writer", "reader", "storage"}

// IsKnown reports whether r has no other roles than the constants. It may be empty.
func (r Roles) IsKnown() bool { return r < rolesEnd }

// Has reports whether r includes all roles in q.
func (r Roles) Has(q Roles) bool { return r&q == q }

// String returns the roles in the order of the constants, for example "admin,writer".
func (r Roles) String() string {
	var list []string
	for i, w := range roleWords {
		if r.Has(1 << i) {
			list = append(list, w)
		}
	}
	return strings.Join(list, ",")
}

func (r Roles) MarshalText() ([]byte, error) {
	if !r.IsKnown() {
		return nil, fmt.Errorf("roles %#x: unknown", uint8(r))
	}
	return []byte(r.String()), nil
}

func (r *Roles) UnmarshalText(b []byte) error {
	*r = 0
	for w := range strings.SplitSeq(string(b), ",") {
		for i, known := range roleWords {
			if w == known {
				*r |= 1 << i
			}
		}
	}
	if r.String() != string(b) {
		return fmt.Errorf("roles %.80q: unknown, or not in order", b)
	}
	return nil
}
