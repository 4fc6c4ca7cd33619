package fault

// The values of Error.Kind on which the program branches. These names are for p2pshare itself, and may change.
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
)
