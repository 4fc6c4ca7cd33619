package api

import (
	"slices"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

// Finding is one line of GET /doctor.
type Finding struct {
	Check    string       `json:"check"`              // area that was checked, such as "lan"
	Subject  string       `json:"subject"`            // part of the area, such as "eth0 IPv4"
	State    FindingState `json:"state"`              // result of the check
	Message  string       `json:"message"`            // explanation of the result
	Remedy   string       `json:"remedy,omitempty"`   // what the user can do; left out: nothing to do
	Untested bool         `json:"untested,omitempty"` // true: no problem is known, but it could not be tested

	Key    string       `json:"key,omitempty"`    // key of Message and Remedy, for programs that show their own messages
	Values share.Values `json:"values,omitempty"` // the numbers and names for the text of Key; names that end in _bytes are sizes
}

// FindingState says how bad a finding is.
type FindingState string

const (
	OK   FindingState = "ok"
	Warn FindingState = "warn" // the tested part works, but less well than it could
	Fail FindingState = "fail"
)

// IsSyncQuestion reports whether the finding is the question of a synced folder.
func (f Finding) IsSyncQuestion() bool {
	return slices.Contains([]string{report.KeySyncFolderVanished, report.KeySyncDiskMissing, report.KeySyncMostVanished, report.KeySyncRestored}, f.Key)
}
