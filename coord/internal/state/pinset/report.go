package pinset

import "github.com/p2pshare/p2pshare/coord/report"

// Commands and records consist of these types. Package report defines them, because users of the library see them too.
type (
	Admission = report.Admission
	Binding   = report.Binding
	Expect    = report.Expect
	Kind      = report.Kind
	Op        = report.Op
	Peer      = report.Peer
	Roles     = report.Roles
	Source    = report.Source
	Vote      = report.Vote
)

const (
	OpFound    = report.OpFound
	OpPin      = report.OpPin
	OpUnpin    = report.OpUnpin
	OpMember   = report.OpMember
	OpRemove   = report.OpRemove
	OpGrant    = report.OpGrant
	OpRevoke   = report.OpRevoke
	OpInvite   = report.OpInvite
	OpJoin     = report.OpJoin
	OpUninvite = report.OpUninvite
	OpExpire   = report.OpExpire
	OpMark     = report.OpMark
	OpEpoch    = report.OpEpoch
	OpCopies   = report.OpCopies
	OpAway     = report.OpAway
	OpSettings = report.OpSettings
	opLast     = int(OpSettings)

	KindFile = report.KindFile
	KindDir  = report.KindDir

	Learner = report.Learner
	Voter   = report.Voter

	AsVoter       = report.AsVoter
	AsStorage     = report.AsStorage
	AsWriter      = report.AsWriter
	AsReader      = report.AsReader
	AsVoterAtOnce = report.AsVoterAtOnce

	RoleAdmin   = report.RoleAdmin
	RoleWriter  = report.RoleWriter
	RoleReader  = report.RoleReader
	RoleStorage = report.RoleStorage

	ExpectNone = report.ExpectNone
	ExpectAny  = report.ExpectAny

	ReplicasAll = report.ReplicasAll
)
