package report

// The keys of the messages on which p2pshare itself branches.
const (
	KeySyncFolderVanished = "sync.folder_vanished"
	KeySyncDiskMissing    = "sync.disk_missing"
	KeySyncMostVanished   = "sync.most_vanished"
	KeySyncRestored       = "sync.restored"

	KeySyncNotRunning = "sync.not_running"
	KeySyncHeld       = "sync.held"
	KeySyncNotSaved   = "sync.not_saved"
	KeySyncWaitsFor   = "sync.waits_for"
	KeySyncNoAnswer   = "sync.no_answer"
	KeySyncEarlyIndex = "sync.early_index"
	KeySyncRemoved    = "sync.removed"
	KeySyncNotUpdated = "sync.not_updated"

	KeySyncNoQuestion     = "sync.no_question"
	KeySyncNoSuchEntry    = "sync.no_such_entry"
	KeySyncNoHistory      = "sync.no_history"
	KeySyncNoSuchStep     = "sync.no_such_step"
	KeySyncVersionGone    = "sync.version_gone"
	KeySyncNoConflict     = "sync.no_conflict"
	KeySyncNoSuchVersion  = "sync.no_such_version"
	KeySyncNobodyVerifies = "sync.nobody_verifies"
	KeySyncAnswerFirst    = "sync.answer_first"
	KeySyncResumeFirst    = "sync.resume_first"

	// These keys are of notes that announce an earlier version. The first part of each is the publisher.
	KeyPublisherAbsent  = "get.publisher_absent"
	KeyPublisherStopped = "get.publisher_stopped"
	KeyPublisherEdited  = "get.publisher_edited"
	KeyPublisherOlder   = "get.publisher_older"

	KeyUnconfirmed = "get.unconfirmed"

	KeyChangedLater = "entry.changed_later"
	KeyLeftOut      = "add.left_out"
)
