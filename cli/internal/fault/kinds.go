package fault

import "strings"

// The values of Error.Kind on which the program branches.
const (
	KindExists        = "exists"
	KindGroupDamaged  = "group_damaged"
	KindNoPermission  = "no_permission"
	KindNoRestart     = "no_restart"
	KindNoSender      = "no_sender"
	KindNoSpace       = "no_space"
	KindNoSuchPath    = "no_such_path"
	KindNoSuchPeer    = "no_such_peer"
	KindNotFound      = "not_found"
	KindNotShared     = "not_shared"
	KindSettingLocked = "setting_locked"
	KindUnreachable   = "unreachable"
	KindWithdrawn     = "withdrawn"

	kindLeaderFull = "leader_full"
	kindTimeout    = "timeout"
)

// KeyCommandRuns is the key of the error that a peer still works for its command.
const KeyCommandRuns = "error.command_runs"

// IsAboutSyncedFolder reports whether the key of e is one of a synced folder.
func (e *Error) IsAboutSyncedFolder() bool { return strings.HasPrefix(e.Key, "sync.") }

// IsDeadline reports whether e has no better cause than a deadline, and is not known to be ErrOutOfTime.
func (e *Error) IsDeadline() bool { return e.Code == Unreachable && e.Kind == kindTimeout }
