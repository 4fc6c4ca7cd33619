package report

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
)

// A trust tier ranks the sources that assign content to a name. If sources in different tiers disagree, the
// lower number wins.
const (
	TierBook      = 0 // the user's choice for the name
	TierGroups    = 1 // indexes of groups
	TierFriends   = 2 // publishers that have a petname
	TierStrangers = 3 // local network and DHT
)

// Friend is a publisher that has a petname.
type Friend struct {
	Peer  peer.ID       `json:"peer"`
	Name  names.Petname `json:"petname"`
	Since time.Time     `json:"since"`
}

// Choice records which publisher this peer trusts for a name.
type Choice struct {
	Name      names.Name `json:"name"` // as the user wrote it
	Publisher peer.ID    `json:"publisher"`
	ID        content.ID `json:"id,omitzero"` // content that was last downloaded under this name; zero: none yet
	// Tier is how much this peer trusted the publisher at the time of the choice: 0 if the user trusted it
	// explicitly, 2 if it had a petname, 3 if it was unknown.
	Tier int `json:"tier"`
	// Among is how many publishers offered the same content at the time of the choice. If there were several,
	// the user has chosen the content and not a publisher, so a new version needs confirmation.
	Among int       `json:"among"`
	Since time.Time `json:"since"`
}

// Blocked is a peer or content that the user has blocked.
type Blocked struct {
	Peer  peer.ID    `json:"peer,omitempty"`
	ID    content.ID `json:"id,omitzero"`
	Since time.Time  `json:"since"`
}

// Trust is the content of the trust book. Each list is in the order of the file.
type Trust struct {
	Friends []Friend
	Choices []Choice
	Blocks  []Blocked
	// Damaged lists files of earlier trust books that could not be read and were renamed.
	Damaged []string
	// Problems describes lines that were ignored because they can't be read, for example "line 4: …", or the
	// error for the whole file. The text is safe for a terminal.
	Problems []string
}

var (
	// ErrPetnameTaken: another peer has this petname. Remove the petname from that peer first.
	ErrPetnameTaken = errors.New("another contact has this name")
	// ErrNotInBook: the trust book has no such entry.
	ErrNotInBook = errors.New("not among your contacts, choices and blocks")
	// ErrBadBook: the list of blocked peers can't be read, so all transfers are refused.
	ErrBadBook = errors.New("trust.txt has errors")
	// ErrBookFull: the trust book is full. Remove an entry first.
	ErrBookFull = errors.New("trust.txt is full")
)

// NamesakeError means that only other devices have a name that has meant one device before. It matches ErrRefused.
type NamesakeError struct {
	Name   string    // as the user has typed it, without quotes
	Meant  peer.ID   // the device that the name has meant
	Others []peer.ID // the devices that have the name now; at least one
}

func (e *NamesakeError) Error() string {
	var others []string
	for _, p := range e.Others {
		others = append(others, p.String())
	}
	return fmt.Sprintf(`"%s" meant the device %s last time, but the name is now used by %s`,
		names.EscapeCut(e.Name, names.WhatShownMax), e.Meant, strings.Join(others, " and "))
}

func (e *NamesakeError) Is(target error) bool { return target == ErrRefused }

// peerIDPrefix is the beginning of all peer IDs.
const peerIDPrefix = "12D3KooW"

// ParsePublisher reads a peer ID or a petname in the trust book. Its error matches ErrBadWho.
func (t Trust) ParsePublisher(s string) (peer.ID, error) {
	p, petname, err := names.ParsePublisher(s)
	if err == nil && petname != "" {
		friend, ok := t.Friend(petname)
		p = friend.Peer
		switch {
		case ok:
		case strings.HasPrefix(s, peerIDPrefix):
			err = fmt.Errorf("\"%s\" is not a whole device ID, and others can make an ID with the same beginning", names.EscapeCut(s, names.WhatShownMax))
		default:
			err = fmt.Errorf("\"%s\" is neither a device ID nor a contact", names.EscapeCut(s, names.WhatShownMax))
		}
	}
	if err != nil {
		return "", names.BadWho(err)
	}
	return p, nil
}

// Knows returns an error that matches ErrBadWhat if w has a petname that is not in the trust book.
func (t Trust) Knows(w names.What) error {
	_, err := t.Meant(w)
	return err
}

// ParseBlocked reads a peer ID, a petname or a content ID. Its error matches ErrBadWho or
// content.ErrInvalidID.
func (t Trust) ParseBlocked(s string) (peer.ID, content.ID, error) {
	if id, ok := names.PastedID(s); ok {
		id, err := content.Parse(id)
		return "", id, err
	}
	p, err := t.ParsePublisher(s)
	if errors.Is(err, names.ErrBadWho) && !strings.HasPrefix(s, peerIDPrefix) {
		err = fmt.Errorf("%w, nor a content ID", err)
	}
	return p, content.ID{}, err
}

// Meant replaces the petname in w with the publisher's peer ID.
func (t Trust) Meant(w names.What) (names.What, error) {
	if w.Petname == "" {
		return w, nil
	}
	friend, ok := t.Friend(w.Petname)
	if !ok {
		return w, fmt.Errorf("%w: %q: %q is neither a device ID nor a contact", names.ErrBadWhat, names.Escape(w.String()), names.Escape(string(w.Petname)))
	}
	w.Publisher = friend.Peer
	w.Petname = ""
	return w, nil
}

func (t Trust) Friend(name names.Petname) (Friend, bool) {
	i := slices.IndexFunc(t.Friends, func(f Friend) bool { return names.Name(f.Name).Lookup() == names.Name(name).Lookup() })
	if i < 0 {
		return Friend{}, false
	}
	return t.Friends[i], true
}

// Petname returns the petname of p, or "".
func (t Trust) Petname(p peer.ID) names.Petname {
	for _, f := range t.Friends {
		if f.Peer == p {
			return f.Name
		}
	}
	return ""
}

// Strange reports whether the publisher in c was unknown when it was chosen, and still has no petname.
func (t Trust) Strange(c Choice) bool { return c.Tier == TierStrangers && t.Petname(c.Publisher) == "" }

func (t Trust) Choice(name names.Name) (Choice, bool) {
	lookup := name.Lookup()
	i := slices.IndexFunc(t.Choices, func(c Choice) bool { return c.Name.Lookup() == lookup })
	if i < 0 {
		return Choice{}, false
	}
	return t.Choices[i], true
}

// Lookalikes returns a names.Lookalikes that contains all names in Choices.
func (t Trust) Lookalikes() *names.Lookalikes {
	l := &names.Lookalikes{}
	for _, c := range t.Choices {
		l.Add(string(c.Name))
	}
	return l
}

// Who returns the petname of a publisher, or else its shortened ID.
func (t Trust) Who(p peer.ID) string {
	if n := t.Petname(p); n != "" {
		return names.Escape(string(n))
	}
	return names.ShortPeer(p)
}

func (t Trust) Tier(p peer.ID) int {
	if t.Petname(p) != "" {
		return TierFriends
	}
	return TierStrangers
}
