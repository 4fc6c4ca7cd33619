package offer

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/osfile"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	bookName    = "offers.json"
	bookVersion = 1
	bookMax     = 64 << 20 // maximum size of the file in bytes
	// endedMax is how many ended offers are stored in each list.
	endedMax = 32
)

// book is what a peer stores about offers. The file contains the words of codes and the messages of users, so
// only its owner can read it.
type book struct {
	V      int       `json:"v"`
	Sent   []*sent   `json:"sent,omitempty"`   // oldest first
	Inbox  []*taken  `json:"inbox,omitempty"`  // oldest first
	Always []peer.ID `json:"always,omitempty"` // peers whose offers are accepted automatically
	// Requests has the requests for files, but only in the file. In memory they are in Sent. Earlier versions
	// ignore this list, and would mistake them for offers.
	Requests []*sent `json:"requests,omitempty"`
	// Left has the sealed offers, for the same reason.
	Left []*sent `json:"left,omitempty"`
}

// sent is an offer from this peer.
type sent struct {
	report.Offer
	Paths  []string `json:"paths"`            // absolute
	Shares []string `json:"shares,omitempty"` // entries of Paths that are shared only because of offers
	Keep   bool     `json:"keep,omitempty"`   // the offer continues after a restart
	// Suspended is the time until which the next process of this peer can resume the offer; see Desk.Suspend.
	Suspended time.Time `json:"suspended,omitzero"`
	// Former has the peers that have proved the code, and have lost their place to another one; see places.go.
	Former []report.OfferTaker `json:"former,omitempty"`
	Stored *stored             `json:"stored,omitempty"` // what the holder of a sealed offer stores; nil: the offer is not sealed, or has ended

	Entries int  `json:"entries,omitempty"` // of a request: number of files and directories in the directories that were sent
	Untold  bool `json:"untold,omitempty"`  // the sender has ended the sealed offer, and its holder may not know it

	// HideNumber: the number of the code is not announced in the public IPFS DHT, because the code was made while this
	// peer did not use it.
	HideNumber bool `json:"hide_number,omitempty"`
	TokenTries int  `json:"token_tries,omitempty"` // how many of the wrong codes in Tries came with the token

	wrong      map[peer.ID]int    // number of wrong codes of each peer since the last start
	rendezvous []names.Rendezvous // of each code; nil until it is needed; see Desk.rendezvousOf

	clock time.Time // when the offer was made, by the monotonic clock; zero after a restart
	given time.Time // when a receiver was last seen to download the offer; for a holder that stores the files, when the last bytes arrived

	hashed int64              // while Hashing is set: number of hashed bytes
	items  []report.OfferItem // all items, for the receivers that have waited for the hashing

	arrived int64 // at the holder of a sealed offer: number of bytes that are here

	arriving int // for a request: number of running downloads

	incomplete map[peer.ID]bool // receivers whose last list of the items had some that can't be sent; see recordMissing

	followers map[peer.ID]int // number of open streams of each receiver that downloads the offer; see Follow
}

// taken is an offer to this peer.
type taken struct {
	report.Offer
	// Off hides the offer from the list. The offer stays stored, because its sender may not know yet that the
	// user has declined it, and may send it again.
	Off     bool      `json:"off,omitempty"`
	Used    int64     `json:"used,omitempty"`    // bytes by which the offer reduces what its request accepts
	Entries int       `json:"entries,omitempty"` // part of the same number of its request
	Note    *note     `json:"note,omitempty"`    // for a sealed offer that is open
	clock   time.Time // when the sender last reported the offer, by the monotonic clock; zero after a restart
}

// over() reports whether an offer has expired. An offer does not last longer if the clock is set back or the
// machine sleeps.
func over(o report.Offer, clock, now time.Time) bool {
	return !now.Round(0).Before(o.Expires) || !clock.IsZero() && now.Sub(clock) >= o.Expires.Sub(clock.Round(0))
}

// openBook reads the book in dir. If the book is invalid, openBook renames its file. It then returns an empty
// book, and a text with the new name of the file and the reason.
func openBook(dir string) (b *book, damaged string, err error) {
	b = &book{V: bookVersion}
	path := filepath.Join(dir, bookName)
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return b, "", nil
	}
	if err != nil {
		return nil, "", err
	}
	var read book
	if info.Size() > bookMax {
		err = fmt.Errorf("it has %d bytes", info.Size())
	} else if data, readErr := os.ReadFile(path); readErr != nil {
		return nil, "", readErr
	} else if err = json.Unmarshal(data, &read); err == nil && read.V != bookVersion {
		err = fmt.Errorf("it has version %d, and this program knows %d", read.V, bookVersion)
	}
	if err == nil {
		read.Sent, read.Requests, read.Left = slices.Concat(read.Sent, read.Requests, read.Left), nil, nil
		for _, s := range read.Sent {
			s.Hashing = false // the process that hashed the files has ended, and Desk.Run ends the offer
		}
		slices.SortStableFunc(read.Sent, func(a, b *sent) int { return a.Made.Compare(b.Made) })
		return &read, "", nil
	}
	damaged = path + ".damaged"
	return b, fmt.Sprintf("%s (%v)", damaged, err), osfile.Rename(path, damaged)
}

// write stores the offers in a file. It leaves out the secret words of a code, unless the offer continues
// after a restart.
func (b *book) write(dir string) error {
	told := book{V: bookVersion, Inbox: b.Inbox, Always: b.Always}
	for _, s := range b.Sent {
		if !s.Keep && s.Suspended.IsZero() {
			wordless := *s
			wordless.Code = numberOf(s.Code)
			s = &wordless
		}
		switch {
		case s.Receive:
			told.Requests = append(told.Requests, s)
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
	return node.WriteFile(filepath.Join(dir, bookName), data)
}

func (b *book) sentBy(id string) *sent {
	if i := slices.IndexFunc(b.Sent, func(s *sent) bool { return s.ID == id }); i >= 0 {
		return b.Sent[i]
	}
	return nil
}

func (b *book) offered(id string, from peer.ID) *taken {
	if i := slices.IndexFunc(b.Inbox, func(t *taken) bool { return t.ID == id && (from == "" || t.From == from) }); i >= 0 {
		return b.Inbox[i]
	}
	return nil
}

// fullCode returns the code of the offer. For the holder of a sealed offer, the verifier takes the place of the words.
func (s *sent) fullCode() names.Code {
	number, words, _ := strings.Cut(s.Code, "-")
	if s.Stored != nil {
		words = s.Stored.forNumber(number).Verifier
	}
	return names.Code{Number: number, Words: words}
}

// codes returns the codes that open the offer. Only a sealed offer can have two; see LongerCode.
func (s *sent) codes() []names.Code {
	code := s.fullCode()
	if s.Stored == nil || s.Stored.Longer == nil {
		return []names.Code{code}
	}
	return []names.Code{{Number: code.ShortNumber(), Words: s.Stored.Verifier}, code}
}

// findCode returns the code of the offer that the receiver p means with this number or token. Web pages send only the
// first four digits of a number.
func (s *sent) findCode(number string, p, self peer.ID) (_ names.Code, ok bool) {
	for i, code := range s.codes() {
		if number == code.Number || number == code.ShortNumber() || i < len(s.rendezvous) && s.rendezvous[i].Token(p, self) == number {
			return code, true
		}
	}
	return names.Code{}, false
}

// hasNumber reports whether an offer of this peer has a code with the same first four digits.
func (b *book) hasNumber(short string) bool {
	return slices.ContainsFunc(b.Sent, func(s *sent) bool { return s.Code != "" && s.fullCode().ShortNumber() == short })
}

// numberOf returns the number at the beginning of a code, such as 4821. It is not secret, unlike the words.
// An ended offer keeps only the number.
func numberOf(code string) string {
	number, _, _ := strings.Cut(code, "-")
	return number
}

// forget removes the oldest ended offers, so that endedMax remain in each list.
func (b *book) forget() {
	b.Sent = withoutOldest(b.Sent, func(s *sent) bool { return !s.lasts() })
	b.Inbox = withoutOldest(b.Inbox, func(t *taken) bool { return !t.State.Open() })
}

func withoutOldest[T any](list []T, isEnded func(T) bool) []T {
	ended := 0
	for i, o := range slices.Backward(list) {
		if !isEnded(o) {
			continue
		}
		if ended++; ended > endedMax {
			list = slices.Delete(list, i, i+1)
		}
	}
	return list
}
