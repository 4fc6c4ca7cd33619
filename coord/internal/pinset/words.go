package pinset

import (
	"fmt"
	"strings"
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

var opWords = words[Op]{"", "found", "pin", "unpin", "member", "remove", "grant", "revoke",
	"invite", "join", "uninvite", "expire", "mark", "epoch", "copies", "away", "settings"}

func (o Op) String() string                { return opWords.enumName(o) }
func (o Op) MarshalText() ([]byte, error)  { return opWords.marshalWord(o) }
func (o *Op) UnmarshalText(b []byte) error { return opWords.unmarshalWord(o, b) }

// ReplicasAll is the replication factor for one replica on every member that stores replicas. It counts as
// higher than all other factors.
const ReplicasAll = 255

// Kind is the kind of pinned content: a file, or the list of a directory's files.
type Kind uint8

const (
	KindFile Kind = iota + 1
	KindDir
)

var kindWords = words[Kind]{"", "file", "dir"}

func (k Kind) String() string                { return kindWords.enumName(k) }
func (k Kind) MarshalText() ([]byte, error)  { return kindWords.marshalWord(k) }
func (k *Kind) UnmarshalText(b []byte) error { return kindWords.unmarshalWord(k, b) }

// Vote is whether a member votes in Raft. In a command, zero means that the vote does not change. A state
// never contains zero.
type Vote uint8

const (
	Learner Vote = iota + 1
	Voter
)

var voteWords = words[Vote]{"", "learner", "voter"}

func (v Vote) String() string                { return voteWords.enumName(v) }
func (v Vote) MarshalText() ([]byte, error)  { return voteWords.marshalWord(v) }
func (v *Vote) UnmarshalText(b []byte) error { return voteWords.unmarshalWord(v, b) }

// Admission is the role that a token gives to a new member. New members start as learners.
type Admission uint8

const (
	AsVoter       Admission = iota + 1 // writes, stores, and will become a voter
	AsStorage                          // stores
	AsWriter                           // writes
	AsReader                           // reads
	AsVoterAtOnce                      // like AsVoter, but the peer gets its vote at once, although the group may then have an even number of voters
)

var admissionWords = words[Admission]{"", "voter", "storage", "writer", "reader", "voter_at_once"}

func (a Admission) String() string                { return admissionWords.enumName(a) }
func (a Admission) MarshalText() ([]byte, error)  { return admissionWords.marshalWord(a) }
func (a *Admission) UnmarshalText(b []byte) error { return admissionWords.unmarshalWord(a, b) }

type Roles uint8

const (
	RoleAdmin   Roles = 1 << iota // changes members, tokens and roles
	RoleWriter                    // pins and unpins
	RoleReader                    // reads
	RoleStorage                   // stores replicas
	rolesEnd
)

var roleWords = []string{"admin", "writer", "reader", "storage"}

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
	if r >= rolesEnd {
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

// words has the text of each value of an enumeration. The value 0 means that none is set.
type words[T ~uint8] []string

func (w words[T]) isKnown(v T) bool { return v > 0 && int(v) < len(w) }

func (w words[T]) enumName(v T) string {
	if v > 0 && !w.isKnown(v) {
		return fmt.Sprintf("unknown(%d)", v)
	}
	return w[v]
}

func (w words[T]) marshalWord(v T) ([]byte, error) {
	if v > 0 && !w.isKnown(v) {
		return nil, fmt.Errorf("%d: want at most %d", v, len(w)-1)
	}
	return []byte(w[v]), nil
}

func (w words[T]) unmarshalWord(v *T, b []byte) error {
	for i, text := range w {
		if text == string(b) {
			*v = T(i)
			return nil
		}
	}
	return fmt.Errorf("%.80q: want one of %s", b, strings.Join(w[1:], ", "))
}
