package report

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/names"
)

// Followed is a local directory that this peer keeps identical to a publisher's directory.
type Followed struct {
	Dir       string        `json:"dir"`  // absolute path on this machine
	Name      names.Name    `json:"name"` // name of the publisher's directory
	Publisher peer.ID       `json:"publisher,omitempty"`
	Petname   names.Petname `json:"petname,omitempty"` // name that the user has given to the publisher
	Group     string        `json:"group,omitempty"`   // for a name in a group: local name of the group
	State     FollowState   `json:"state"`
	Problem   string        `json:"problem,omitempty"` // why the directory is not up to date, or what the user has to decide; safe for a terminal
	Err       error         `json:"-"`                 // the error that Problem describes
	Files     int64         `json:"files"`             // number of files in the last complete version
	Size      int64         `json:"size"`              // total size in bytes of these files
	Changed   time.Time     `json:"changed,omitzero"`  // when the last complete version was downloaded; left out: there is none yet
	Checked   time.Time     `json:"checked,omitzero"`  // when this peer last learned the publisher's current version; left out: not since this peer was started
	Done      int64         `json:"done,omitempty"`    // while a new version is downloaded: bytes so far
	Total     int64         `json:"total,omitempty"`   // while a new version is downloaded: bytes to download
	// Files that could not be updated: the first ones, sorted by path.
	Problems     []Problem `json:"problems,omitempty"`
	ProblemCount int64     `json:"problem_count,omitempty"` // number of all problems

	// number of the publisher's symbolic links that are copies here, for example because the disk can't store links
	LinkCopies int64 `json:"link_copies,omitempty"`

	// number of files in .p2pshare-old that may be nowhere else, and so stay until the user moves or deletes them
	Kept int64 `json:"kept,omitempty"`
	// the first 20 of those, as paths in the directory; safe for a terminal
	KeptPaths []string `json:"kept_paths,omitempty"`

	FollowedHere
}

// FollowedHere says how a followed directory differed from the publisher's version at the last look at the disk. Each list has the
// first 20 paths in the directory, and is safe for a terminal.
type FollowedHere struct {
	Missing      int64    `json:"missing,omitempty"`       // number of files that were deleted here; following again gets them
	MissingPaths []string `json:"missing_paths,omitempty"` // the first of those
	Edited       int64    `json:"edited,omitempty"`        // number of files that were edited here, and so are not replaced
	EditedPaths  []string `json:"edited_paths,omitempty"`  // the first of those
	Damaged      int64    `json:"damaged,omitempty"`       // number of files in which a verification has found damage, until they are replaced
	DamagedPaths []string `json:"damaged_paths,omitempty"` // the first of those
	Copies       int64    `json:"copies,omitempty"`        // number of the publisher's versions that are saved beside edited files
	CopyPaths    []string `json:"copy_paths,omitempty"`    // the first of those
	Awaited      int64    `json:"awaited,omitempty"`       // number of files whose new version has not arrived
	SizeHere     int64    `json:"size_here,omitempty"`     // only if files are missing or awaited: total size in bytes of those that are here
}

// FollowState is the state of a followed directory.
type FollowState string

const (
	FollowCurrent  FollowState = "current"  // the directory has the publisher's version, except for the files that are missing, edited or damaged here
	FollowUpdating FollowState = "updating" // looking for a new version, or saving it
	FollowWaiting  FollowState = "waiting"  // the last attempt failed; the next one follows automatically
	FollowAsking   FollowState = "asking"   // the user must decide; see Problem
)
