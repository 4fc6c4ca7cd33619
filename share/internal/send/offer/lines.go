package offer

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/p2pshare/p2pshare/node/kit/strictjson"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
)

// Protocol is the protocol by which offers are delivered and their items requested.
const Protocol protocol.ID = "/p2pshare/offer/1"

const (
	idMax    = 64 // bytes of an offer's ID
	aliasMax = 64 // bytes of the name that a peer gives itself
	errorMax = 200
	// lifeMax is the longest validity that is accepted for an offer of another peer.
	lifeMax = 366 * 24 * time.Hour
)

// message is a line of the offer protocol. Its content is untrusted.
type message struct {
	Op    string            `json:"op,omitempty"` // set by the peer that opens the stream: opOffer, opTake, opTell, opWatch
	ID    string            `json:"id,omitempty"`
	Alias string            `json:"alias,omitempty"`
	Offer *head             `json:"offer,omitempty"`
	Item  *report.OfferItem `json:"item,omitempty"`
	State report.OfferState `json:"state,omitempty"`
	Error string            `json:"error,omitempty"`
	End   bool              `json:"end,omitempty"`

	Progress bool   `json:"progress,omitempty"` // in opTake: the receiver understands Hashed
	Hashed   *int64 `json:"hashed,omitempty"`   // in the answer to opTake, before the items: number of bytes that the sender has hashed so far

	Tally    report.Tally     `json:"tally,omitzero"`     // with the State of a receiver: the files that it has saved
	Picked   report.OfferPick `json:"picked,omitzero"`    // with the State of a receiver that has saved only a part
	Browsing bool             `json:"browsing,omitempty"` // in opTake and opTell: the receiver downloads nothing until its user chooses

	NoSpace bool `json:"no_space,omitempty"` // in opTell, to the sender for a request: the download has stopped because the disk is full

	// only for opLeave
	Number    string `json:"number,omitempty"`    // number of the long code
	Verifier  string `json:"verifier,omitempty"`  // see seal.CodeKeys
	Receivers int    `json:"receivers,omitempty"` // number of peers that can use the code
	Room      int64  `json:"room,omitempty"`      // in the answer: number of bytes that the peer can store
	// If Longer is set, the holder does not announce Number in the public IPFS DHT. If the holder accepts the longer code, the
	// field Number of its answer is Longer.Number.
	Longer *longerCode `json:"longer,omitempty"`
	// in the answer after an offer: addresses at which web pages reach the peer
	Pages []string `json:"pages,omitempty"`
}

const (
	opOffer = "offer"
	opTake  = "take"
	opTell  = "tell"

	opWatch = "follow"
	opLeave = "leave"
)

// head describes an offer before it is downloaded.
type head struct {
	ID    string             `json:"id"`
	Alias string             `json:"alias,omitempty"`
	Text  string             `json:"text,omitempty"`
	Life  float64            `json:"life_s"` // seconds until the offer expires; not a time, because clocks differ
	Count int                `json:"count"`
	Size  int64              `json:"size"`
	Items []report.OfferItem `json:"items,omitempty"`

	Uses int `json:"uses,omitempty"` // how often the code works, with this use; 0: unknown

	Receive bool  `json:"receive,omitempty"` // true: a request, so the peer that knows the code sends files
	Max     int64 `json:"max,omitempty"`     // for a request: number of bytes that are still accepted; 0: any number

	LinkedSize int64 `json:"linked_size,omitempty"` // see report.Offer

	Sync *report.OfferedFolder `json:"sync,omitempty"` // for an invitation to a synced folder

	Sealed string `json:"sealed,omitempty"` // for a sealed offer: its seal.Note
}

// newHead describes an offer of this peer, whose name is alias.
func newHead(o report.Offer, alias string) *head {
	now := time.Now()
	if o.Hashing { // its lifetime has not begun
		now = o.Made
	}
	h := &head{ID: o.ID, Alias: alias, Text: o.Text, Life: o.Expires.Sub(now).Seconds(), Count: o.Count, Size: o.Size, LinkedSize: o.LinkedSize}
	if o.Receive {
		h.Receive = true
		h.Count = 0
		h.Size = 0
	}
	if o.Sync != nil {
		h.Text = invitationText
		h.Sync = o.Sync
	}
	if o.Max > 0 {
		h.Max = max(1, o.Max-o.Size)
	}
	for _, item := range o.Items[:min(len(o.Items), report.OfferItemsShown)] {
		h.Items = append(h.Items, report.OfferItem{Name: item.Name, Kind: item.Kind, Size: item.Size})
	}
	return h
}

// parseOffer checks the description of an offer that has just arrived.
func (h *head) parseOffer() (report.Offer, error) {
	fault := ""
	switch {
	case h.ID == "" || len(h.ID) > idMax || strings.Trim(h.ID, "0123456789abcdefghijklmnopqrstuvwxyz") != "":
		fault = "its ID is none"
	case len(h.Alias) > aliasMax:
		fault = "its sender's name is too long"
	case len(h.Text) > report.OfferTextMax || !utf8.ValidString(h.Text):
		fault = "its text is too long"
	case !(h.Life > 0 && h.Life <= lifeMax.Seconds()):
		fault = "it stands for no time that can be"
	case h.Count < 0 || h.Count > report.OfferItemsMax || len(h.Items) != min(h.Count, report.OfferItemsShown):
		fault = "it has an impossible number of items"
	case h.Max < 0 || (h.Receive && h.Count+len(h.Items) > 0):
		fault = "it both asks for files and has some"
	case len(h.Sealed) > seal.NoteTextMax || (h.Sealed != "" && (h.Receive || h.Text != "" || h.Count > report.OfferItemsShown)):
		fault = "it can't be a sealed one"
	case h.Sync != nil && (len(h.Sync.ID) > idMax || whyItemInvalid(report.OfferItem{Name: h.Sync.Name, Kind: names.KindDir}) != ""):
		fault = "it invites to an impossible folder"
	case h.Size < 0 || (h.Count == 0 && ((h.Text == "" && !h.Receive && h.Sealed == "") || h.Size != 0)):
		fault = "nothing is in it"
	}
	for _, item := range h.Items {
		fault = cmp.Or(fault, whyItemInvalid(item))
	}
	if fault != "" {
		return report.Offer{}, fmt.Errorf("the offer can't be understood: %s", fault)
	}
	return report.Offer{ID: h.ID, Sealed: h.Sealed != "", Alias: h.Alias, Text: h.Text, Items: h.Items, Count: h.Count, Size: h.Size, Receive: h.Receive, Max: h.Max, Sync: h.Sync,
		LinkedSize: h.Size - report.SizeWithLinks(h.Size, h.LinkedSize), Made: makeTimestamp(), Expires: time.Now().Add(time.Duration(h.Life * float64(time.Second))).UTC().Round(0), State: report.OfferWaiting}, nil
}

func whyItemInvalid(item report.OfferItem) string {
	name, err := names.ParseName(string(item.Name))
	switch {
	case err != nil:
		return err.Error()
	case name != item.Name:
		return "a name is not in normal form"
	case item.Kind != names.KindFile && item.Kind != names.KindDir:
		return "a thing in it is neither a file nor a folder"
	case item.Size < 0 || item.Size > content.SizeMax:
		return fmt.Sprintf("impossible size %d", item.Size)
	case !isFileCount(item.Files) || !isFileCount(item.LeftOut):
		return "impossible number of files"
	}
	return ""
}

func readMessage(r *bufio.Reader) (message, error) {
	var m message
	text, err := wire.ReadLine(r)
	if err == nil {
		err = strictjson.Decode(text, &m)
	}
	return m, err
}

var errRefused = errors.New("refused")

// refusalError is the reason that a peer has given, safe for a terminal. It matches errRefused.
type refusalError string

func (r refusalError) Error() string { return errRefused.Error() + ": " + string(r) }
func (r refusalError) Unwrap() error { return errRefused }

func readAnswer(r *bufio.Reader) (message, error) {
	m, err := readMessage(r)
	if err == nil && m.Error != "" {
		err = refusalError(names.Escape(m.Error[:min(len(m.Error), errorMax)]))
	}
	return m, err
}
