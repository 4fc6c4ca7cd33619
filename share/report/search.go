package report

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/seal"
)

// SearchResult is the result of a search by words.
type SearchResult struct {
	Hits     []Hit // best first
	Asked    int   // number of peers that answered
	Messages int   // number of messages to peers: DHT requests, queries and probes; at most 40, and one for each neighbor and contact
	// Partial lists the reasons why there may be more results, as text that can be printed; empty: no such
	// reason is known.
	Partial []string
	// PartialKeys has the key of each of these reasons, as in Message.
	PartialKeys []string
}

// Hit is a file or directory that a search has found.
type Hit struct {
	ID   content.ID `json:"id"`
	Name names.Name `json:"name"` // name under which peers in the most networks share the content; untrusted text: escape it before showing
	Kind names.Kind `json:"kind"`
	Size int64      `json:"size"` // bytes; for a directory, the total of its files; -1: unknown
	// Description by the most trusted publisher that has one. If several are equally trusted, it is the first
	// one received. Untrusted text: escape it before showing.
	Note       string    `json:"note,omitempty"`
	Words      []string  `json:"words"`      // words of the query that the name or its path contains, sorted
	Publishers []peer.ID `json:"publishers"` // peers that published the content under this name, at most 16
	// Number of different networks (/24 for IPv4, /48 for IPv6) whose peers reported the result. This machine
	// counts as one. Many publishers in one network count only once.
	Networks int `json:"networks"`
	// how much the publishers are trusted: 0 for shares of this peer, 1 for names in a group, 2 for
	// publishers with a petname, 3 for unknown publishers
	Tier      int        `json:"tier"`
	Where     []string   `json:"where"`             // where the result was found: "local", "group NAME", "lan", "contact", "dht", or "peer" for a peer that the user named
	Reachable bool       `json:"reachable"`         // true: a peer that has the content has answered, and no download from it has failed since
	Verified  bool       `json:"verified"`          // true: the content is on this machine
	Mixed     string     `json:"mixed,omitempty"`   // alphabets that are mixed in a word of the name, which may make it look like another name; left out: none
	Like      names.Name `json:"like,omitempty"`    // other name, in the results or in the trust book, that looks like this one; left out: none
	Watched   *bool      `json:"watched,omitempty"` // for a directory: true if one of its publishers shares changes automatically; left out: unknown

	// For a file or subdirectory inside a shared directory: where it is. Its publishers are then the peers that have reported
	// it. The ID of a subdirectory has only zeros. Left out: the result is a share.
	Inside *HitPlace `json:"inside,omitempty"`
}

// IsSameEntry reports whether two results are one entry of a directory, which the same text downloads.
func (h Hit) IsSameEntry(other Hit) bool {
	if h.Inside == nil || other.Inside == nil {
		return false
	}
	return h.ID == other.ID && h.Inside.What == other.Inside.What && h.Inside.FolderID == other.Inside.FolderID
}

// HitPlace says where in a shared directory a search has found something. Its texts are untrusted: escape them before showing.
type HitPlace struct {
	What     string     `json:"what"`      // text with which a download gets it, such as DEVICE/FOLDER/PATH
	Device   peer.ID    `json:"device"`    // peer that has the directory
	Folder   names.Name `json:"folder"`    // name of the shared directory
	FolderID content.ID `json:"folder_id"` // ID of the shared directory
	Path     names.Path `json:"path"`      // path inside the directory
}

// Shared lists the shares that a peer reports.
type Shared struct {
	First []Listed `json:"first"` // newest first, each combination of name and ID once
	Total int      `json:"total"` // number of shares as reported by the peer, at least as many as in First; 10,000 means 10,000 or more
	More  bool     `json:"more"`  // true: the peer has more shares than those in First
	// name that the peer gives itself, which it tells only in private networks; untrusted text: escape it before showing
	Alias string `json:"alias,omitempty"`
}

// Listed is a share of another peer, as a signed manifest describes it.
type Listed struct {
	Name      names.Name `json:"name"` // untrusted text: escape it before showing
	ID        content.ID `json:"id"`
	Kind      names.Kind `json:"kind"`
	Size      int64      `json:"size"`              // bytes; for a directory, the total of its files
	Publisher peer.ID    `json:"publisher"`         // peer that signed the manifest, which may not be the peer that shares the content
	Note      string     `json:"note,omitempty"`    // the publisher's note, at most 1 KiB; untrusted text: escape it before showing
	Watched   *bool      `json:"watched,omitempty"` // for a directory: true if its publisher shares changes automatically; left out: unknown

	LinkedSize int64 `json:"linked_size,omitempty"` // the part of the size that repeats files behind symbolic links

	Dates Dates `json:"-"`
}

// Indexed is the entry for a name in the index of a group.
type Indexed struct {
	Group    string     // local name of the group
	Name     names.Name // name as it is written in the index
	ID       content.ID
	Kind     names.Kind
	Size     int64
	LogIndex uint64        // log index of the change that set this entry
	Stale    bool          // the group is unreachable, so this is the last known answer
	Age      time.Duration // age of the answer if Stale is set; negative: unknown
	Holders  []peer.AddrInfo
	By       peer.ID // peer that pinned the content under this name; empty: unknown
	Sealed   *Sealed // the content is sealed in the group, and this peer can open it; nil: it is not sealed

	Original names.Original // modes and times of what was pinned under this name

	At time.Time // when this version was pinned; zero: unknown
	// IncompleteAt is when the name got its current version, if no device that is online has all of that version. The entry
	// then describes an earlier one. Otherwise it is zero.
	IncompleteAt time.Time
	IsEarlier    bool // the name has been given a newer version, or was unpinned

	// Only in a list of versions:
	Copies []peer.ID // members that are online, and have a complete replica
	Silent []peer.ID // members that did not answer, and may have further versions
	// Unopened is why this peer can't open a sealed version. Name, ID, Kind and Size then describe what the members see.
	Unopened error
	// NeedsID is true if another device has pinned the version under a second pin of this name. No time selects it.
	NeedsID bool
}

// Sealed is the sealed replica of a content; see package seal.
type Sealed struct {
	ID   content.ID // ID of the directory with the files keys and data
	Pin  names.Name // name of this directory in the group
	Own  bool       // the owner of this peer's recovery key has sealed it; false: any writer of the group can have done it
	Head seal.Head
}
