package pinset

import "github.com/p2pshare/p2pshare/node/kit/enum"

// Code is the kind of result of a command.
type Code uint8

// The numbers are stored in encoded States, so they must not change. New ones are added at the end.
const (
	// OK: the command was executed. An Expire command is also OK if no pin had expired.
	OK Code = iota + 1
	// Conflict: the binding or pin is not the one that the command expects, or the epoch is not the next one.
	// Result.Current and Result.Binding describe the present binding, pin or epoch. The caller can decide
	// whether to try again.
	Conflict
	// Denied: the peer has no permission, the group would have no admin left, or the issuer of a token is no
	// longer an admin. Do not retry.
	Denied
	// NotFound: the name, pin, member or granted role does not exist.
	NotFound
	// TokenUnknown: the token was never issued, was withdrawn, or expired long ago.
	TokenUnknown
	// TokenUsed: a peer has already joined with the token. It may be the same peer that sent this command.
	TokenUsed
	// TokenExpired: the token had expired when the command was made.
	TokenExpired
	// Exists: the group is already founded, the peer is already a member or has the role, or the token
	// already exists. A member that tries to join again does not use up the token.
	Exists
	// Invalid: a field is missing or exceeds its limit, the state is full, the content is pinned with another
	// size or kind, or the group is not founded yet.
	Invalid
)

var codeWords = enum.Words[Code]{"", "ok", "conflict", "denied", "not_found", "token_unknown",
	"token_used", "token_expired", "exists", "invalid"}

func (c Code) String() string                { return codeWords.Name(c) }
func (c Code) MarshalText() ([]byte, error)  { return codeWords.Marshal(c) }
func (c *Code) UnmarshalText(b []byte) error { return codeWords.Unmarshal(c, b) }

// IsKnown reports whether c is one of the constants.
func (c Code) IsKnown() bool { return codeWords.IsKnown(c) }

// Result is the result of a command. If Code is not OK, the command has changed nothing.
type Result struct {
	Code  Code
	Index uint64 // log index of the command; if it was repeated, the index of its first execution
	Text  string // one line with the reason for the refusal; "" if Code is OK

	// Only with Conflict: Current is the log index of the present binding or pin, or 0 if there is none. A
	// retry can use it as Expect. For an epoch, Current is the present epoch. Binding is the present binding,
	// nil if there is none or the command has no name. Do not modify it.
	Current uint64
	Binding *Binding

	// Only for Expire: the number of removed pins and tokens, and whether more have expired.
	Dropped int
	More    bool

	// Only for Mark: this member's state was different from the leader's at the previous Mark command. Either
	// state can be wrong. This is the only field that can differ between members. It is false if the states
	// were not compared, because the command was repeated, or because this member's previous Mark command was
	// not the one that the leader compares.
	Differs bool
}

// outcome is the stored part of a Result.
type outcome struct {
	code    Code
	reason  reason
	current uint64
	binding *Binding
	dropped int64
	more    bool
}

func (x *session) toResult() Result {
	o := done
	if x.outcome != nil {
		o = *x.outcome
	}
	return Result{Code: o.code, Index: x.index, Text: reasonTexts[o.reason],
		Current: o.current, Binding: o.binding, Dropped: int(o.dropped), More: o.more}
}

var done = outcome{code: OK}

func refusedOutcome(code Code, why reason) outcome { return outcome{code: code, reason: why} }

// A reason says why a command was refused. The numbers are part of states, and new ones are added at the end.
// The texts are not part of states, so they can change.
type reason uint8

const (
	noReason reason = iota
	notFounded
	isFounded
	needsAdmin
	needsWriter
	needsVoter
	lastAdmin
	boundOtherwise
	pinnedOtherwise
	contentDiffers
	nameUnbound
	notPinned
	notMember
	isMember
	roleGranted
	roleNotGranted
	tokenUnknown
	tokenUsed
	tokenExpired
	tokenExists
	issuerGone
	tooManyNamesOfPin
	tooManyPins
	tooManyNames
	tooManyMembers
	tooManyPeers
	tooManyTokens
	otherEpoch
)

var reasonTexts = [...]string{
	noReason:          "",
	notFounded:        "the group is not founded yet",
	isFounded:         "the group is founded already",
	needsAdmin:        "only an admin may do that",
	needsWriter:       "only a writer may do that",
	needsVoter:        "only a voter may do that",
	lastAdmin:         "the group would be left without an admin",
	boundOtherwise:    "the name's binding is not the expected one",
	pinnedOtherwise:   "the content's pin is not the expected one",
	contentDiffers:    "the content is pinned with another size or kind",
	nameUnbound:       "the group has no such name",
	notPinned:         "the content is not pinned",
	notMember:         "the peer is not a member",
	isMember:          "the peer is a member already",
	roleGranted:       "the peer has that role already",
	roleNotGranted:    "the role was not granted to the peer",
	tokenUnknown:      "the token is unknown: never issued, withdrawn, or long expired",
	tokenUsed:         "the token was used already",
	tokenExpired:      "the token has expired",
	tokenExists:       "the token is in the group already",
	issuerGone:        "the issuer of the token is no longer an admin",
	tooManyNamesOfPin: "the content has too many names",
	tooManyPins:       "the group has too many pins",
	tooManyNames:      "the group has too many names",
	tooManyMembers:    "the group has too many members",
	tooManyPeers:      "too many peers have a role",
	tooManyTokens:     "the group has too many tokens: withdraw some",
	otherEpoch:        "the epoch is not the next one",
}
