package coord

import (
	"io"

	"github.com/p2pshare/p2pshare/coord/internal/members/backup"
	"github.com/p2pshare/p2pshare/coord/internal/members/invite"
	"github.com/p2pshare/p2pshare/coord/internal/members/lead"
	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
)

// This type is an alias. To see its fields and methods, look it up in the package coord/report.
type (
	Admission = report.Admission // the role that an invitation gives to a new member
	Backup    = report.Backup    // describes a backup of a group
	Binding   = report.Binding   // the content that a name is bound to
	Expect    = report.Expect    // makes a pin or unpin conditional: the log index that the binding or pin must have
	Freshness = report.Freshness // how current an answer is
	GroupID   = report.GroupID   // the BLAKE3 hash of the signed founding record
	Health    = report.Health    // the state of a pin's replicas in one word
	Holding   = report.Holding   // what a member reports about its own replica of some content
	Kind      = report.Kind      // a file or a directory
	Known     = report.Known     // a group that this peer is a member of, or follows
	Member    = report.Member    // a member of the group
	Op        = report.Op        // the kind of a change
	Peer      = report.Peer      // a peer ID as text
	Pin       = report.Pin       // a file or directory that the group keeps, with its replicas
	PinHealth = report.PinHealth // the state of a pin's replicas, with their progress
	Pinned    = report.Pinned    // the result of Client.PinPath
	Plan      = report.Plan      // the effect of a Proposal
	Proved    = report.Proved    // the replicas of a pin that were just proved
	Quorum    = report.Quorum    // the number of voters, and how many of them are online
	Roles     = report.Roles     // a peer's permissions
	Source    = report.Source    // a peer that has the content when it is pinned
	Status    = report.Status    // a member, and the group as that member sees it
	Version   = report.Version   // a content that a name has or had
	Versions  = report.Versions  // what the members have answered about a name
	Vote      = report.Vote      // whether a member is a voter or a learner, which does not vote
)

// Unpinned is the result of an UnpinOrder. Package coord/report shows its fields.
type Unpinned = report.Unpinned

// Change is an entry in the group's log of changes.
type Change struct {
	Index uint64 `json:"index"`
	At    int64  `json:"at"` // Unix milliseconds
	By    Peer   `json:"by"`
	Op    Op     `json:"op"`
	// Subject is what the command changed: a name, an ID, a peer, a role and a peer, or a token. For an
	// expiry, it is the number of removed pins and tokens.
	Subject string `json:"subject,omitempty"`
}

// Proposal is a membership change. If only Peer is set, that peer is removed. If Role is also set, the peer
// only loses that role. If Admit is set, a new peer joins.
type Proposal struct {
	Peer  Peer
	Role  Roles
	Admit Admission
	Vote  bool // the peer only loses its vote
}

// Store stores the replicas that groups plan for this peer. *share.Library implements it, and documents
// the methods.
type Store = replica.Store

// Link has the addresses of a group. It is not secret, and does not admit anyone. Its fields are:
//
//	Group, Epoch  the group's ID, and its epoch when the link was made
//	Name          the group's name, for people; untrusted
//	Members       the addresses of members
type Link = invite.Link

// Token is an invitation. It admits one peer to a group, once. It embeds the Link of the group.
type Token = invite.Token

// AnswerError is a member's answer to a request that it did not execute. It matches an error such as ErrConflict or
// ErrDenied. Its fields are:
//
//	Message  one line for people; untrusted
//	Current  with ErrConflict: the log index of the current binding or pin, 0 if there is none
//	Binding  with ErrConflict: the current binding; nil if the request had no name
//	Word     the error code that the member sent
type AnswerError = wire.AnswerError

// RefusedError is returned when a member does not admit this peer. Its fields are:
//
//	Why          the Refusal
//	Message      for people; untrusted
//	Peer, Epoch  the member that refused, and its epoch; 0: unknown
//	By, Index    with RefusedRemoved: the peer that removed this one, and the log index of the removal
//
// The fields Records, Led and Changed are details of the protocol, which members use after a recovery.
type RefusedError = wire.RefusedError

// Refusal is the reason why a stream is refused.
type Refusal = wire.Refusal

// The values of Refusal.
const (
	RefusedGroup    = wire.RefusedGroup    // the peer that refuses is not in the group
	RefusedEpoch    = wire.RefusedEpoch    // this peer's epoch is over
	RefusedStranger = wire.RefusedStranger // this peer is not a member and has no role
	RefusedRemoved  = wire.RefusedRemoved  // this peer was removed from the group
	RefusedStopped  = wire.RefusedStopped  // the member does not take part in the group at the moment
	RefusedBehind   = wire.RefusedBehind   // the member does not know this peer's epoch yet
	RefusedSplit    = wire.RefusedSplit    // the member's epoch has the same number as this peer's epoch, but was begun by a different recovery
	RefusedLearner  = wire.RefusedLearner  // this peer opened a Raft stream, but is not a voter and will not be one
)

// The values of Health.
const (
	HealthOK       = report.HealthOK       // as many verified replicas as wanted
	HealthCopying  = report.HealthCopying  // missing replicas are being made
	HealthDegraded = report.HealthDegraded // replicas are missing, and no member makes them at the moment
	HealthLost     = report.HealthLost     // no online member has a replica
	HealthNoRoom   = report.HealthNoRoom   // replicas are missing, and no other member has space
	HealthUnknown  = report.HealthUnknown  // members that had replicas have not reported to the new leader yet
)

// Defaults and limits of Config.
const (
	// ScrubDefault is how often a stored replica is verified. Disks lose bits within months. A period of a
	// week reads about 2 MB per second for each terabyte.
	ScrubDefault = replica.ScrubDefault
	ScrubMin     = replica.ScrubMin
	// FetchMaxDefault is the default limit for downloads of replicas in bytes per second. It is nearly the
	// speed of gigabit Ethernet.
	FetchMaxDefault = replica.FetchMaxDefault
)

// HealthOf computes the state of a pin's replicas from the map that Client.Holdings returns for the pin.
func HealthOf(p Pin, has map[Peer]Holding) PinHealth { return replica.HealthOf(p, has) }

// ParseLink reads what Link.String returns.
func ParseLink(s string) (Link, error) { return invite.ParseLink(s) }

// ParseToken reads what Token.String returns.
func ParseToken(s string) (Token, error) { return invite.ParseToken(s) }

// VerifyBackup reads a complete backup and describes it. It returns ErrBackup if the content differs from
// what was signed. The caller has to decide whether to trust the signer.
func VerifyBackup(r io.Reader) (Backup, error) { return backup.Verify(r) }

// SuccessorText describes a member that is invited while Status.KeepsOneVoter is set.
const SuccessorText = lead.SuccessorText

// IsBookkeeping reports whether the leader has made a change only to remember something, so that people need not see it.
func IsBookkeeping(c Change) bool { return pinset.Change(c).IsAboutMark() }

// Waiting explains why the learner m has no vote yet. It returns "" if m is not waiting for a vote. The
// parameter members must contain all members of the group.
func Waiting(members []Member, m Member) string { return lead.ExplainWaiting(members, m) }

// Unavailable reports whether the group could not be asked or could not decide at the moment. Then the caller
// can use local data instead. It is false if the group refused the request.
func Unavailable(err error) bool { return wire.Unavailable(err) }

// ParseGroupID reads what GroupID.String returns.
func ParseGroupID(s string) (GroupID, error) { return report.ParseGroupID(s) }

// Errors that an AnswerError can match.
var (
	// ErrConflict: the name or pin is not what the request expected. The AnswerError has the current binding
	// or log index.
	ErrConflict = wire.ErrConflict
	// ErrDenied: this peer may not do that, or the group would have no admin left. Ask an admin for the role.
	ErrDenied = wire.ErrDenied
	// ErrNotFound: the name, pin, member or role does not exist.
	ErrNotFound = wire.ErrNotFound
	// ErrToken: the invitation is unknown, used or expired. Ask for another one.
	ErrToken = wire.ErrToken
	// ErrExists: the peer is already a member, or already has the role.
	ErrExists = wire.ErrExists
	// ErrInvalid: a field is missing or exceeds its limit, or the group is full.
	ErrInvalid = wire.ErrInvalid
)

// Errors of a group or member that can't answer at the moment.
var (
	// ErrNoLeader is returned when the group has no leader at the moment, or lost it during the request.
	// Retry. For a write, use the same Client, so that it is executed only once.
	ErrNoLeader = wire.ErrNoLeader
	// ErrNoQuorum is returned when the group has had no leader for several seconds, because too few voters
	// can reach each other. Nothing was written. Stale reads work.
	ErrNoQuorum = wire.ErrNoQuorum
	// ErrDiskFull is returned when the leader's disk is full. Nothing was written.
	ErrDiskFull = wire.ErrDiskFull
	// ErrStopped is returned when a member does not take part in its group at the moment: it is starting or
	// stopping, was removed, or waits to be admitted again.
	ErrStopped = wire.ErrStopped
	// ErrUnreachable is returned when no member of the group answers, so the state of the group is unknown.
	// For a followed group, a read with ReadOptions.Stale returns cached answers.
	ErrUnreachable = wire.ErrUnreachable
	// ErrUnsure is returned when it is unknown whether a write was or will be executed. Repeat the same
	// request through the same Coord: the write is executed only once.
	ErrUnsure = wire.ErrUnsure
)

var (
	// ErrRemoved: this peer was removed from the group. A new invitation lets it join again.
	ErrRemoved = record.ErrRemoved
	// ErrSplit is returned when two recoveries began the same epoch with different records. There are now two
	// groups with the same ID, and a person has to decide which one continues. This member has stopped.
	ErrSplit = record.ErrSplit
	// ErrBackup is returned for a file that is not a backup, or was damaged or modified.
	ErrBackup = backup.ErrBackup
	// ErrUnreadable is returned when group.json and its copy are damaged. Remove the peer from the group, and
	// let it join again.
	ErrUnreadable = record.ErrUnreadable
)

// The values of the types above.
const (
	KindFile = report.KindFile
	KindDir  = report.KindDir

	Learner = report.Learner
	Voter   = report.Voter

	RoleAdmin   = report.RoleAdmin   // changes members, invitations and roles
	RoleWriter  = report.RoleWriter  // pins and unpins
	RoleReader  = report.RoleReader  // reads
	RoleStorage = report.RoleStorage // stores replicas

	AsVoter   = report.AsVoter   // pins and unpins, stores replicas, and will become a voter
	AsStorage = report.AsStorage // stores replicas
	AsWriter  = report.AsWriter  // pins and unpins
	AsReader  = report.AsReader  // reads

	AsVoterAtOnce = report.AsVoterAtOnce // like AsVoter, but the peer gets its vote at once, although the group may then have an even number of voters

	ExpectNone = report.ExpectNone // there is no binding or pin yet
	ExpectAny  = report.ExpectAny  // any binding or pin, or none

	// ReplicasMax is the highest number of replicas that a pin can ask for, except for ReplicasAll.
	ReplicasMax = pinset.ReplicasMax
	// ReplicasAll asks for a replica on every member that stores replicas.
	ReplicasAll = report.ReplicasAll
)
