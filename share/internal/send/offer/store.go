package offer

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	bookName    = "offers.json"
	bookVersion = 1
	// endedMax is how many ended offers are stored in each list.
	endedMax = 32
)

// offerStore is what a peer stores about offers. The file contains the words of codes and the messages of users, so
// only its owner can read it.
type offerStore struct {
	V      int           `json:"v"`
	Sent   []*sentOffer  `json:"sent,omitempty"`   // oldest first
	Inbox  []*inboxOffer `json:"inbox,omitempty"`  // oldest first
	Always []peer.ID     `json:"always,omitempty"` // peers whose offers are accepted automatically
	// Requests has the requests for files, but only in the file. In memory they are in Sent. Earlier versions
	// ignore this list, and would mistake them for offers.
	Requests []*sentOffer `json:"requests,omitempty"`
	// Left has the sealed offers, for the same reason.
	Left []*sentOffer `json:"left,omitempty"`
	// Invitations has the invitations to synced folders, for the same reason.
	Invitations []*sentOffer `json:"invitations,omitempty"`
}

// inboxOffer is an offer to this peer.
type inboxOffer struct {
	report.Offer
	Only   []names.Path       `json:"only,omitempty"` // see Desk.Narrow
	looked []report.OfferItem // see Desk.Look

	// Off hides the offer from the list. The offer stays stored, because its sender may not know yet that the
	// user has declined it, and may send it again.
	Off     bool      `json:"off,omitempty"`
	Seen    bool      `json:"seen,omitempty"`    // the user has accepted the offer, or entered its code
	Used    int64     `json:"used,omitempty"`    // bytes by which the offer reduces what its request accepts
	Entries int       `json:"entries,omitempty"` // how much this offer contributes to sentOffer.Entries of its request
	Note    *note     `json:"note,omitempty"`    // for a sealed offer that is open
	clock   time.Time // when the sender last reported the offer, by the monotonic clock; zero after a restart
}

// openOfferStore reads the book in dir. If the book is invalid, openOfferStore renames its file. It then returns an empty
// book, and a text with the new name of the file and the reason.
func openOfferStore(dir string) (b *offerStore, damaged string, err error) {
	b = &offerStore{V: bookVersion}
	path := filepath.Join(dir, bookName)
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return b, "", nil
	}
	if err != nil {
		return nil, "", err
	}
	var read offerStore
	err = json.Unmarshal(data, &read)
	if err == nil && read.V != bookVersion {
		err = fmt.Errorf("it has version %d, and this program knows %d", read.V, bookVersion)
	}
	if err == nil {
		read.Sent = slices.Concat(read.Sent, read.Requests, read.Left, read.Invitations)
		read.Requests = nil
		read.Left = nil
		read.Invitations = nil
		for _, s := range read.Sent {
			s.Sync = s.Folder
			s.Hashing = false // the process that hashed the files has ended, and Desk.Run ends the offer
		}
		slices.SortStableFunc(read.Sent, func(a, b *sentOffer) int { return a.Made.Compare(b.Made) })
		return &read, "", nil
	}
	damaged = osfile.DamagedName(path)
	return b, fmt.Sprintf("%s (%v)", damaged, err), osfile.Rename(path, damaged)
}

// writeFile stores the offers in a file. It leaves out the secret words of a code, unless the offer continues
// after a restart.
func (o *offerStore) writeFile(dir string) error {
	told := offerStore{V: bookVersion, Inbox: o.Inbox, Always: o.Always}
	for _, s := range o.Sent {
		if !s.Keep && s.Suspended.IsZero() {
			wordless := *s
			wordless.Code = s.parseCode().Number
			s = &wordless
		}
		switch {
		case s.Receive:
			told.Requests = append(told.Requests, s)
		case s.Sync != nil:
			told.Invitations = append(told.Invitations, s)
		case s.Sealed:
			told.Left = append(told.Left, s)
		default:
			told.Sent = append(told.Sent, s)
		}
	}
	data, err := json.Marshal(told)
	if err != nil {
		return err
	}
	return osfile.WriteFile(filepath.Join(dir, bookName), data)
}

// findSentOffer returns the offer from this peer with the given ID, or nil.
func (o *offerStore) findSentOffer(id string) *sentOffer {
	return findFirst(o.Sent, func(s *sentOffer) bool { return s.ID == id })
}

// findInInbox returns the offer to this peer with the given ID, or nil. If from is empty, it may be from any peer.
func (o *offerStore) findInInbox(id string, from peer.ID) *inboxOffer {
	return findFirst(o.Inbox, func(t *inboxOffer) bool { return t.ID == id && (from == "" || t.From == from) })
}

func findFirst[T any](list []*T, match func(*T) bool) *T {
	if i := slices.IndexFunc(list, match); i >= 0 {
		return list[i]
	}
	return nil
}

// isCodeNumberTaken reports whether an offer of this peer has a code with the same first four digits.
func (o *offerStore) isCodeNumberTaken(c names.Code) bool {
	return slices.ContainsFunc(o.Sent, func(s *sentOffer) bool { return s.parseCode().ShortNumber() == c.ShortNumber() })
}

// dropOldOffers removes the oldest ended offers, so that endedMax remain in each list.
func (o *offerStore) dropOldOffers() {
	o.Sent = dropOldestEnded(o.Sent, func(s *sentOffer) bool { return !s.canBeReceived() })
	o.Inbox = dropOldestEnded(o.Inbox, func(t *inboxOffer) bool { return !t.State.Open() })
}

func dropOldestEnded[T any](list []T, isEnded func(T) bool) []T {
	ended := 0
	for i, o := range slices.Backward(list) {
		if !isEnded(o) {
			continue
		}
		ended++
		if ended > endedMax {
			list = slices.Delete(list, i, i+1)
		}
	}
	return list
}
