package report

import (
	"encoding/json"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
)

// Offer is a set of files and directories, or a text, that one peer sends to another. Other peers learn
// nothing about it.
type Offer struct {
	ID    string  `json:"id"`              // random ID, chosen by the sender
	From  peer.ID `json:"from"`            // peer ID of the sender
	Alias string  `json:"alias,omitempty"` // name that the sender gives itself; untrusted text: escape it before showing
	To    peer.ID `json:"to,omitempty"`    // peer ID of the receiver; left out: any peer with the code
	Code  string  `json:"code,omitempty"`  // only at the sender: the complete code while the offer is open, later only its number
	Text  string  `json:"text,omitempty"`  // message from the sender; untrusted text: escape it before showing

	Items   []OfferItem `json:"items,omitempty"` // the first 20 files and directories
	Count   int         `json:"count"`           // number of all files and directories
	Size    int64       `json:"size"`            // total size in bytes; 0 if the sender did not know the size of its directories yet
	Made    time.Time   `json:"made"`            // time at which this peer made or received the offer
	Expires time.Time   `json:"expires"`         // time at which the offer expires, by this machine's clock
	State   OfferState  `json:"state"`
	Problem string      `json:"problem,omitempty"` // reason why the offer is delayed or has failed
	// the part of the size that repeats files behind symbolic links; a receiver that can make links does not need it
	LinkedSize int64 `json:"linked_size,omitempty"`
	// key of Problem, for programs that show their own messages
	ProblemKey string `json:"problem_key,omitempty"`
	// only at the sender: true while its files are still being hashed. The items then have no IDs yet, and
	// receivers wait.
	Hashing bool `json:"hashing,omitempty"`
	// only at the sender: number of files that came into its directories after it was sent, and that receivers do not get.
	// They are counted when a receiver asks for the files.
	LaterFiles int64 `json:"later_files,omitempty"`
	// only at the sender: number of files and directories that were taken out of its directories after it was sent
	MissingPaths int64 `json:"missing_paths,omitempty"`
	// only at the sender: names of the first 20 items that were deleted, can't be read, or were taken out. They are checked
	// when a receiver asks for the files.
	Lacks []names.Name `json:"lacks,omitempty"`
	// at the receiver: the files that it has saved. At the sender: the files that receivers can get; each of Takers has its own
	// outcome. Left out: not counted
	Tally Tally `json:"tally,omitzero"`

	Left   int          `json:"left,omitempty"`   // only at the sender: number of peers that may still accept the offer
	Uses   int          `json:"uses,omitempty"`   // only at the sender: how often the code still works, which includes the transfers that have begun
	Tries  int          `json:"tries,omitempty"`  // only at the sender: number of wrong codes so far; the 64th one ends the offer. They are not counted for a sealed offer, which has a longer code
	Takers []OfferTaker `json:"takers,omitempty"` // only at the sender: peers and browsers that have received the details of the offer

	// only at the receiver, once it has accepted the offer, and for a request: absolute path of the directory
	// where the files are saved
	Dir string `json:"dir,omitempty"`

	// true: a request for files. The peers that know its code send files to the peer that made it.
	Receive bool   `json:"receive,omitempty"`
	Max     int64  `json:"max,omitempty"`     // for a request: maximum total size in bytes of the files that are sent; 0: any size
	Request string `json:"request,omitempty"` // only at the receiver: ID of the request for which it has accepted the offer automatically

	Sync    *OfferedFolder `json:"-"` // set for an invitation to a synced folder, which is in no list of offers
	ForLink bool           `json:"-"` // see share.SendOptions.ForLink

	// true: a long code opens the files and the text, and the peer that stores them can't read them. That peer
	// knows only their encrypted size, and has the offer in the list of those that it has sent, with the ID of
	// the peer that left it there in From.
	Sealed bool `json:"sealed,omitempty"`
	// for a sealed offer: peer that stores it and sends it to the receivers. At the receivers, it is also in
	// From, and Alias is the name of the peer that made the offer.
	Holder peer.ID `json:"holder,omitempty"`
	// only at the sender of a sealed offer: addresses at which web pages reach Holder; left out: they can't
	HolderPages []string `json:"holder_pages,omitempty"`

	// for an offer to this peer: the part that the user has chosen; left out: all of it
	Picked OfferPick `json:"picked,omitzero"`
}

// OfferedFolder is the synced folder to which an offer invites.
type OfferedFolder struct {
	ID   string     `json:"id"`
	Name names.Name `json:"name"`
}

// OfferItem is one file or directory of an offer.
type OfferItem struct {
	Name  names.Name `json:"name"`
	Kind  names.Kind `json:"kind"`
	Size  int64      `json:"size"` // bytes; for a directory: the sum of its files
	ID    content.ID `json:"id,omitzero"`
	Attrs content.ID `json:"attrs,omitzero"` // for a directory: ID of the list of its files' times and modes; left out: unknown
	// for a file: true if not all users of the sender's machine may read it
	Private bool `json:"private,omitempty"`
	// for a file: true if its owner may run it
	Executable bool `json:"executable,omitempty"`
	// for a file: its modification time in Unix nanoseconds, encoded as in a manifest; left out: unknown
	Mtime int64 `json:"mtime,omitempty"`
	// for a directory: the part of the size that repeats files behind symbolic links
	LinkedSize int64 `json:"linked_size,omitempty"`
	// number of files that the item has; left out: none, or unknown
	Files int64 `json:"file_count,omitempty"`
	// number of entries that the sender could not include, or no longer has
	LeftOut int64 `json:"left_out,omitempty"`
}

// OfferTaker is a peer or browser that received the details of an offer.
type OfferTaker struct {
	Peer  peer.ID    `json:"peer"`            // empty: the receiver is a browser
	Alias string     `json:"alias,omitempty"` // name that the peer gives itself, or IP address of the browser; untrusted text: escape it before showing
	State OfferState `json:"state"`           // what the receiver did with the offer
	At    time.Time  `json:"at"`              // time of the last change of State

	Tally Tally `json:"tally,omitzero"` // the files that the receiver has saved; left out: not counted

	Picked   OfferPick `json:"picked,omitzero"`    // set if the receiver has chosen and saved only a part of the offer
	Browsing bool      `json:"browsing,omitempty"` // true: the receiver waits because its user looks at the files, not because a download has stopped
	// true: the receiver waits although it had accepted the offer, because its download has stopped
	Stopped bool `json:"stopped,omitempty"`
	// true: the receiver is gone without a report, so it is unknown what has arrived. Unless Stopped is set, it was sent everything
	Unconfirmed bool `json:"unconfirmed,omitempty"`
	// true: the receiver had accepted the offer before it declined
	Cancelled bool `json:"cancelled,omitempty"`
}

// MayHaveAll reports whether the receiver was sent everything, and is gone without a report.
func (t OfferTaker) MayHaveAll() bool { return t.Unconfirmed && !t.Stopped }

// UnmarshalJSON accepts the empty peer ID of a browser, which peer.ID refuses.
func (t *OfferTaker) UnmarshalJSON(data []byte) (err error) {
	type plain OfferTaker
	text := struct {
		*plain
		Peer string `json:"peer"`
	}{plain: (*plain)(t)}
	if err = json.Unmarshal(data, &text); err == nil && text.Peer != "" {
		t.Peer, err = peer.Decode(text.Peer)
	}
	return err
}

// OfferPick is the part of an offer that a receiver has chosen and saved, according to that receiver.
type OfferPick struct {
	Count int   `json:"count"` // number of files and directories; a directory counts as one
	Size  int64 `json:"size"`  // their total size in bytes

	// for a browser: number of all files of the offer. Count then also includes each file in a directory; left out: unknown
	Of int `json:"of,omitempty"`
}

type OfferState string

const (
	OfferWaiting   OfferState = "waiting"   // the receiver has not accepted or declined it yet
	OfferAccepted  OfferState = "accepted"  // the download is running, or will start when both peers are online
	OfferDelivered OfferState = "delivered" // the download has finished; its Tally shows whether files are missing
	OfferDeclined  OfferState = "declined"
	OfferExpired   OfferState = "expired"
	OfferLocked    OfferState = "locked" // after too many wrong codes
	OfferEnded     OfferState = "ended"  // the sender cancelled it
	OfferLeft      OfferState = "left"   // only at the sender of a sealed offer: its holder has everything, and delivers it
)

// Open reports whether the offer can still be accepted or downloaded.
func (s OfferState) Open() bool { return s == OfferWaiting || s == OfferAccepted }

const (
	// OfferItemsShown is how many items of an offer the receiver sees before accepting it. OfferItemsMax is
	// the maximum number of items.
	OfferItemsShown = 20
	OfferItemsMax   = 10_000
	// OfferTextMax is the maximum length of an offer's text in bytes.
	OfferTextMax = 16 << 10
)

// InboxPolicy controls which offers this peer accepts.
type InboxPolicy string

const (
	InboxAsk     InboxPolicy = "ask"     // receive all offers; the user accepts each one
	InboxTrusted InboxPolicy = "trusted" // receive all offers; accept those of publishers with a petname automatically
	InboxKnown   InboxPolicy = "known"   // accept offers of publishers with a petname automatically; refuse all others
	InboxOff     InboxPolicy = "off"     // refuse all offers
)

// ErrSenderStopped reports that the sender has ended an offer during its download. It matches ErrUnreachable.
var ErrSenderStopped = Explainf(ErrUnreachable, "the sender stopped")
