package report

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/names"
)

// Activity is one row of the activity list: something that this peer has sent, received, uploaded or synced.
// It contains no code, link or content ID, because these give access to the files.
type Activity struct {
	ID      string          `json:"id"`      // identifies the row; it stays the same when a retry or a further transfer changes the row
	Time    time.Time       `json:"time"`    // when the last transfer of the row ended, by this machine's clock
	Action  ActivityAction  `json:"action"`  // what this peer did
	Outcome ActivityOutcome `json:"outcome"` // how it ended
	// why a download is incomplete: no_space, cancelled (by the sender), unreachable, not_found, integrity, timeout, refused, exists or no_permission; left out: another reason
	Reason string `json:"reason,omitempty"`
	// for another reason: a short text, such as the message of the operating system; left out: unknown
	Cause string `json:"cause,omitempty"`
	// for a send or a receive: ID of the offer; left out: unknown
	Offer string `json:"offer,omitempty"`

	Peer    peer.ID       `json:"peer,omitempty"`    // the other device; for a download, the source of the most bytes; left out: unknown, or no peer
	Petname names.Petname `json:"petname,omitempty"` // name that the user has given to the other device
	Alias   string        `json:"alias,omitempty"`   // name that the other device gives itself; untrusted text: escape it before showing
	Browser string        `json:"browser,omitempty"` // IP address of the browser that has used a link
	Mirror  string        `json:"mirror,omitempty"`  // host name of the web server that was the source; untrusted text: escape it before showing
	Group   string        `json:"group,omitempty"`   // local name of the group whose directory is followed
	Others  int           `json:"others,omitempty"`  // number of further sources of a download
	Here    bool          `json:"here,omitempty"`    // true: the changes were made on this device; earlier releases also set it for a download that was copied from it

	Items []ActivityItem `json:"items,omitempty"` // the first 20 files and directories
	Count int            `json:"count"`           // number of all files and directories; a directory counts as one
	Size  int64          `json:"size"`            // their total size in bytes; 0: empty or unknown
	Text  string         `json:"text,omitempty"`  // the message of an offer; untrusted text: escape it before showing
	// for an upload: bytes that were sent, before compression; more than the size if data was sent twice
	Bytes   int64           `json:"bytes,omitempty"`
	Changes ActivityChanges `json:"changes,omitzero"` // for a synced folder: what one device has changed on one day
	Picked  OfferPick       `json:"picked,omitzero"`  // for a send or a receive: set if the receiver has chosen only a part; the outcome of a send is about that part
	Tally   Tally           `json:"tally,omitzero"`   // for a send or a receive: the files that have arrived; left out: not counted
	// for an upload: bytes that the device reports to have got from the other devices that downloaded the share
	FromOthers int64 `json:"from_others,omitempty"`
	// for a download: the downloads that were started together with it; left out: it was started alone
	Batch Batch `json:"batch,omitzero"`
	// for the download of a pin: the gaps of its version that concern the requested files; left out: none
	Gaps *Gaps `json:"gaps,omitempty"`
}

// Batch identifies the downloads that one action of the user has started.
type Batch struct {
	ID    string `json:"id"`    // chosen by the client; at most 64 bytes
	Count int    `json:"count"` // number of all its downloads
}

// ActivityItem is a file or directory in an Activity.
type ActivityItem struct {
	Name string     `json:"name"` // empty: unknown; untrusted text: escape it before showing
	Kind names.Kind `json:"kind"`
	Path string     `json:"path,omitempty"` // absolute path on this machine at that time; left out: it was not saved, or the path is unknown
	Gone bool       `json:"gone,omitempty"` // true: nothing of this kind exists at that path now

	Size    *int64 `json:"size,omitempty"`    // bytes of a file when it was saved here; left out: it is not such a file
	Changed bool   `json:"changed,omitempty"` // true: the file at that path has another size or time now, so it was edited or replaced
	Target  string `json:"target,omitempty"`  // absolute path at which an unfinished download was to be saved

	Modified time.Time `json:"modified,omitzero"` // modification time of a file when it was saved here; left out: unknown
}

// ActivityChanges counts the changes in a synced folder. A file that was changed twice may count twice.
type ActivityChanges struct {
	Added   int64        `json:"added"`
	Changed int64        `json:"changed"`
	Deleted int64        `json:"deleted"`
	Renamed int64        `json:"renamed"`
	Paths   []names.Path `json:"paths,omitempty"` // up to three of the files, relative to the folder; untrusted text: escape it before showing
}

// ActivityAction is the kind of transfer in an Activity.
type ActivityAction string

const (
	ActivitySend     ActivityAction = "send"     // an offer of this peer, with a row for each receiver
	ActivityReceive  ActivityAction = "receive"  // an offer to this peer, or the files that a browser has sent through a link
	ActivityDownload ActivityAction = "download" // a download by name, ID or link
	ActivityUpload   ActivityAction = "upload"   // what one peer or browser has downloaded from one share on one day
	ActivityFollow   ActivityAction = "follow"   // the updates of a followed directory on one day
	ActivitySync     ActivityAction = "sync"     // the changes by one device in a synced folder on one day
)

// ActivityOutcome is the result of an Activity.
type ActivityOutcome string

const (
	OutcomeDone        ActivityOutcome = "done"        // everything was saved here, or the receiver has confirmed that it has everything
	OutcomeUnconfirmed ActivityOutcome = "unconfirmed" // an upload or an offer whose receiver has not reported what has arrived
	OutcomePartial     ActivityOutcome = "partial"     // some files are missing, or the receiver of an upload has only a part
	OutcomeFailed      ActivityOutcome = "failed"
	OutcomeStopped     ActivityOutcome = "stopped" // paused or cancelled, or this peer has stopped
	OutcomeDeclined    ActivityOutcome = "declined"
	OutcomeExpired     ActivityOutcome = "expired"
	OutcomeLocked      ActivityOutcome = "locked" // after too many wrong codes
	OutcomeLeft        ActivityOutcome = "left"   // Activity.Peer stores the sealed offer for its receivers
)
