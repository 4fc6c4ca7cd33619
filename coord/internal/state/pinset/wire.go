package pinset

import "github.com/p2pshare/p2pshare/share/content"

const (
	commandVersion = 1
	stateVersion   = 2
)

// stateVersionLeast is the oldest version that can be read; see the package comment.
const stateVersionLeast = 1

// Limits. Lengths are in bytes of UTF-8. A command that exceeds a limit is Invalid. A state that exceeds one
// can't be decoded.
const (
	CommandBytesMax = 256 << 10 // size of an encoded command; enough for an epoch with 1,000 members

	NameBytesMax    = 255
	LookupBytesMax  = 4096 // a name's lookup form can be 11 times longer than the name, because of NFKC
	PeerBytesMax    = 128
	ZoneBytesMax    = 64
	AddrsMax        = 8
	AddrBytesMax    = 128
	ReplicasMax     = 64
	IntMax          = 1<<53 - 1 // largest integer that all JSON decoders read exactly
	HistoryMax      = 16        // maximum number of entries in the history of a name
	NamesPerPinMax  = 256       // limits the time for an unpin to about a millisecond
	PinsMax         = 10_000_000
	NamesMax        = 10_000_000
	MembersMax      = 1_000
	PeersMax        = 10_000 // peers with a role
	TokensMax       = 10_000
	TombstonesMax   = 1_000   // the oldest are deleted if there are more; this also applies to the next three limits
	UnboundMax      = 10_000  // names that refer to no content now, but still have a history
	ChangesMax      = 10_000  // entries in the log of changes
	SessionsMax     = 1 << 16 // stored results of commands; a repeated command returns the stored result
	DropsMax        = 512     // maximum number of pins and names that one Expire command removes; the names of the last pin can exceed this maximum
	TokenRetainedMs = 30 * 24 * 3600 * 1000

	CopiesMax      = 3_000 // IDs in all lists of a Copies command together
	GraceMsMin     = 1_000
	GraceMsMax     = 30 * 24 * 3600 * 1000
	GraceMsDefault = 15 * 60 * 1000
)

// Command is a pointer to one of the structs below. Their fields are in the order of the canonical JSON.
type Command interface {
	Op() Op
	Head() *Header
	// checkFields returns the reason why the command is invalid in every state, or "" if there is none.
	checkFields() string
	// applyTo executes the command: see State.executeCommand.
	applyTo(*State) (o outcome, subject string)
}

// Header has the first fields of each command.
type Header struct {
	// Client and Seq identify a command. A command with the same pair as an earlier one is not executed. It
	// returns the earlier result.
	Client Client `json:"client"`
	Seq    uint64 `json:"seq"` // 1…IntMax

	By Peer  `json:"by"` // the authenticated peer that requested the command
	At int64 `json:"at"` // Unix milliseconds on the leader's clock, from 1 to IntMax
}

// Head gives access to the Header of any Command.
func (h *Header) Head() *Header { return h }

// Found founds the group. It must be the first command. The peer that sends it becomes an admin, a writer and
// a voter.
type Found struct {
	Header
	Group    Digest   `json:"group"` // the group's ID
	Name     string   `json:"name"`  // shown to users
	Recovery Key      `json:"recovery"`
	Capacity int64    `json:"capacity"` // Capacity, Zone, Addrs and NoStore are the founder's settings as a member
	Zone     string   `json:"zone,omitempty"`
	Addrs    []string `json:"addrs,omitempty"`
	NoStore  bool     `json:"no_store,omitempty"`
	Grace    int64    `json:"grace,omitempty"` // milliseconds; 0: GraceMsDefault
}

// SetPin pins content, and binds a name to it unless Name is empty. It replaces the number of replicas, the
// expiry time and the source. But if the content is also pinned under another name, or without a name, the
// higher number of replicas and the later expiry time are kept, because other users may rely on them.
type SetPin struct {
	Header
	Name     string     `json:"name,omitempty"`   // display form
	Lookup   string     `json:"lookup,omitempty"` // lookup form of Name, computed by the creator of the command
	ID       content.ID `json:"id"`
	Kind     Kind       `json:"kind"`
	Size     int64      `json:"size"`
	Replicas int64      `json:"replicas"`          // from 1 to ReplicasMax, or ReplicasAll; int64, so that the limits are the same on all machines
	Expires  int64      `json:"expires,omitempty"` // Unix milliseconds; 0: never
	Source   *Source    `json:"source,omitempty"`  // nil: keep the known source
	Expect   Expect     `json:"expect"`
}

// Unpin with Lookup removes the binding of a name. It also removes the pin, unless the content has another
// name or was also pinned without a name. Unpin with ID removes the pin and all its names. Either Lookup or
// ID must be set.
type Unpin struct {
	Header
	Lookup string      `json:"lookup,omitempty"`
	ID     *content.ID `json:"id,omitempty"`
	Expect Expect      `json:"expect"` // must not be ExpectNone
}

// SetMember adds a member, or changes an existing one. Fields that are not set in the command stay the same.
//
// An admin may change everything, and only an admin may add members. A member may change its own Capacity,
// Zone, Addrs and NoStore. Any voter may change the Vote of members with MayVote. The leader uses this to
// promote and demote members.
type SetMember struct {
	Header
	Peer     Peer      `json:"peer"`
	Vote     Vote      `json:"vote,omitempty"`     // a new member starts as Learner
	MayVote  *bool     `json:"may_vote,omitempty"` // nil: unchanged; always true for a voter
	Roles    *Roles    `json:"roles,omitempty"`    // replaces all granted roles
	Capacity *int64    `json:"capacity,omitempty"`
	Zone     *string   `json:"zone,omitempty"`
	Addrs    *[]string `json:"addrs,omitempty"`
	NoStore  *bool     `json:"no_store,omitempty"`
}

// Remove removes a member and its roles, and adds a tombstone. A member may remove itself.
type Remove struct {
	Header
	Peer Peer `json:"peer"`
}

// Grant gives a role to a peer, which does not have to be a member.
type Grant struct {
	Header
	Peer Peer  `json:"peer"`
	Role Roles `json:"role"` // exactly one role
}

// Revoke removes a granted role. A voter keeps the roles that every voter has.
type Revoke struct {
	Header
	Peer Peer  `json:"peer"`
	Role Roles `json:"role"` // exactly one role
}

// Invite adds the public half of a token to the state.
type Invite struct {
	Header
	Token   Key       `json:"token"`
	Role    Admission `json:"role"`
	Expires int64     `json:"expires"` // Unix milliseconds
}

// Join admits the peer in the field By to the group, and uses up the token. The creator of the command has
// checked that this peer has the private half of the token.
type Join struct {
	Header
	Token    Key      `json:"token"`
	Capacity int64    `json:"capacity"`
	Zone     string   `json:"zone,omitempty"`
	Addrs    []string `json:"addrs,omitempty"`
	NoStore  bool     `json:"no_store,omitempty"`
}

// Uninvite removes a token, which may have been used already.
type Uninvite struct {
	Header
	Token Key `json:"token"`
}

// Expire removes the pins that have expired at the time in the field At, with their names, and the tokens
// that expired at least 30 days earlier. To take only a few milliseconds, one command removes a limited
// number. If Result.More is set, send another Expire command.
type Expire struct{ Header }

// Mark detects members whose state differs from the leader's. It contains the Hash of the leader's state at
// the previous Mark command. Each member compares this Hash with that of its own state at the same command.
// It then records the Hash of its present state for the next Mark.
type Mark struct {
	Header
	Index uint64 `json:"index"` // log index of the previous Mark command, 0 if there was none
	Hash  Digest `json:"hash"`  // Hash of the state at the previous Mark command, zero if there was none
}

// Epoch begins a new epoch after the quorum was lost. The group continues only with Members. Other members
// are removed, and unused invitations become invalid.
//
// Either the peer in By is an admin, or Signature is made with the group's recovery key over the result of
// Statement.
type Epoch struct {
	Header
	Epoch     uint64        `json:"epoch"`           // the present epoch plus 1
	State     Digest        `json:"state"`           // Hash of the state that the epoch continues; recorded, but not checked
	Members   []EpochMember `json:"members"`         // sorted by peer ID, with at least one voter
	Admin     Peer          `json:"admin,omitempty"` // a member that becomes admin
	Signature *Signature    `json:"signature,omitempty"`
}

type EpochMember struct {
	Peer Peer `json:"peer"`
	Vote Vote `json:"vote"`
}

// Copies reports changes of a member's replicas. The peer in By is the member itself, or a voter that has
// checked the replicas. Content that is not pinned is ignored, because it may just have been unpinned. If
// content is in two lists, the later list counts.
type Copies struct {
	Header
	Peer Peer `json:"peer"` // the member with these replicas
	// Gone lists replicas that were deleted or damaged.
	Gone []content.ID `json:"gone,omitempty"`
	// Held lists complete and verified replicas on disk. After a replica has failed a proof, the member's own
	// report of it is ignored. It counts again when the member has passed a proof, and another voter reports that.
	Held []content.ID `json:"held,omitempty"`
	// Unproven lists replicas that failed a proof. Only a voter may report them. These replicas do not count,
	// and the plan assigns the content to other members.
	Unproven []content.ID `json:"unproven,omitempty"`
}

// Away changes which members the plan uses. Only a voter may send it, and normally the leader does. Peers
// that are not members are ignored.
type Away struct {
	Header
	Away []Peer `json:"away,omitempty"` // members that have been offline for the grace time
	Back []Peer `json:"back,omitempty"` // members that are online again
	// Unproven lists members that failed most proofs. Their replicas do not count. Proven lists members that
	// passed later proofs.
	Unproven []Peer `json:"unproven,omitempty"`
	Proven   []Peer `json:"proven,omitempty"`
}

// Settings leaves a setting unchanged if its field is nil. Only an admin may send it.
type Settings struct {
	Header
	// Grace is how long a member may be offline before the plan replaces it, in milliseconds, from GraceMsMin
	// to GraceMsMax. If it is short, even a restart of a member makes other members copy its replicas. If it
	// is long, a second member can fail before the replicas are replaced.
	Grace *int64 `json:"grace,omitempty"`
}

func (*Found) Op() Op     { return OpFound }
func (*SetPin) Op() Op    { return OpPin }
func (*Unpin) Op() Op     { return OpUnpin }
func (*SetMember) Op() Op { return OpMember }
func (*Remove) Op() Op    { return OpRemove }
func (*Grant) Op() Op     { return OpGrant }
func (*Revoke) Op() Op    { return OpRevoke }
func (*Invite) Op() Op    { return OpInvite }
func (*Join) Op() Op      { return OpJoin }
func (*Uninvite) Op() Op  { return OpUninvite }
func (*Expire) Op() Op    { return OpExpire }
func (*Mark) Op() Op      { return OpMark }
func (*Epoch) Op() Op     { return OpEpoch }
func (*Copies) Op() Op    { return OpCopies }
func (*Away) Op() Op      { return OpAway }
func (*Settings) Op() Op  { return OpSettings }

var newCommands = [...]func() Command{
	OpFound:    func() Command { return new(Found) },
	OpPin:      func() Command { return new(SetPin) },
	OpUnpin:    func() Command { return new(Unpin) },
	OpMember:   func() Command { return new(SetMember) },
	OpRemove:   func() Command { return new(Remove) },
	OpGrant:    func() Command { return new(Grant) },
	OpRevoke:   func() Command { return new(Revoke) },
	OpInvite:   func() Command { return new(Invite) },
	OpJoin:     func() Command { return new(Join) },
	OpUninvite: func() Command { return new(Uninvite) },
	OpExpire:   func() Command { return new(Expire) },
	OpMark:     func() Command { return new(Mark) },
	OpEpoch:    func() Command { return new(Epoch) },
	OpCopies:   func() Command { return new(Copies) },
	OpAway:     func() Command { return new(Away) },
	OpSettings: func() Command { return new(Settings) },
}

func newCommand(op Op) Command {
	if op.IsKnown() {
		return newCommands[op]()
	}
	return nil
}
