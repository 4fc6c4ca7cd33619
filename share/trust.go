package share

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/trust"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// zeroID is passed to trust.Book.Blocked to ask only about a peer.
var zeroID content.ID

// ReadTrust returns the entries of the trust book in a data directory, without opening a Library. It returns
// no entries if the book does not exist or can't be read. CheckTrust returns the reason.
func ReadTrust(dir string) Trust { return trust.Read(dir) }

// CheckTrust checks the trust book in a data directory. If the list of blocked peers and contents can't be
// read, it returns ErrBadBook with the file and the line. The peer that uses this directory then refuses all
// uploads and downloads until the book is corrected.
func CheckTrust(dir string) error { return trust.Check(dir) }

// Trust returns the entries of the trust book, and describes the lines that can't be read.
func (l *Library) Trust() (Trust, error) { return returnResultIfOpen(l, l.book.All) }

// ParsePublisher returns the peer for a peer ID, or for a petname in the trust book. Its error matches
// ErrBadWho.
func (l *Library) ParsePublisher(s string) (peer.ID, error) {
	return returnResultIfOpen(l, func() (peer.ID, error) { return l.book.ParsePublisher(s) })
}

// ParseBlocked parses what the user wants to block: a peer, by its ID or petname, or a content ID. Its error
// matches ErrBadWho, or content.ErrInvalidID.
func (l *Library) ParseBlocked(s string) (peer.ID, content.ID, error) {
	said, err := l.book.View()
	if err := cmp.Or(l.life.Err(), err); err != nil {
		return "", zeroID, err
	}
	return said.ParseBlocked(s)
}

// TrustPeer gives a publisher a petname, which replaces an earlier one. It returns ErrPetnameTaken if another
// publisher has this petname, ErrBadPetname if it is invalid, and ErrRefused if p is this peer.
func (l *Library) TrustPeer(p peer.ID, name names.Petname) (Friend, error) {
	return returnResultIfOpen(l, func() (Friend, error) {
		if p == l.node.ID() {
			return Friend{}, refuseOwnID()
		}
		return l.book.TrustPeer(p, name)
	})
}

func refuseOwnID() error {
	return report.WithKey(report.Explainf(report.ErrRefused, "this is the ID of this device"), "error.own_id", nil)
}

// TrustName makes p the trusted publisher of the name n, and replaces an earlier choice. A request for n
// without a publisher then means the content that p publishes under n.
func (l *Library) TrustName(n names.Name, p peer.ID) (Choice, error) {
	return l.resolver.TrustName(n, p)
}

// Untrust removes a peer's petname, and the choice to accept its offers without asking. It returns ErrNotInBook if
// there is neither. The user's choices for names remain.
func (l *Library) Untrust(p peer.ID) error {
	return callIfOpen(l, func() error {
		wasAccepted := slices.Contains(l.offers.ListAccepted(), p)
		if err := l.offers.SetAccepting(p, false); err != nil {
			return err
		}
		err := l.book.Untrust(p)
		if wasAccepted && errors.Is(err, ErrNotInBook) {
			return nil
		}
		return err
	})
}

// SetAccepting sets whether the offers of a peer are accepted without asking.
func (l *Library) SetAccepting(p peer.ID, on bool) error {
	return callIfOpen(l, func() error { return l.offers.SetAccepting(p, on) })
}

// Accepting returns the peers that were chosen with SetAccepting or AcceptOffer. It also reports whether Config.Inbox
// accepts the offers of all peers with a petname.
func (l *Library) Accepting() (chosen []peer.ID, allFriends bool) {
	return l.offers.ListAccepted(), l.offers.AcceptsFriends()
}

// Forget removes the user's choice of a publisher for a name, or returns ErrNotInBook if there is none.
func (l *Library) Forget(n names.Name) error {
	return callIfOpen(l, func() error { return l.book.Forget(n) })
}

// Block blocks either a peer or a content permanently. The other argument must be empty. This peer does not
// send requests to a blocked peer, answer it, or accept its manifests. It neither downloads nor serves a
// blocked content. Running transfers end. Block also cancels the choice to accept all offers of the peer
// (see AcceptOffer), and Unblock does not restore it.
func (l *Library) Block(p peer.ID, id content.ID) error {
	if err := l.life.Err(); err != nil {
		return err
	}
	if (p == "") == id.IsZero() {
		return fmt.Errorf("%w: give either a device or a content ID to block", names.ErrBadWhat)
	}
	if p == l.node.ID() {
		return refuseOwnID()
	}
	if err := l.book.Block(p, id); err != nil {
		return err
	}
	return l.offers.SetAccepting(p, false)
}

// Unblock removes a block, or returns ErrNotInBook if there is none.
func (l *Library) Unblock(p peer.ID, id content.ID) error {
	return callIfOpen(l, func() error { return l.book.Unblock(p, id) })
}

// listKnownDevices returns the devices of the synced folders and the peers with a petname, without blocked ones.
func (l *Library) listKnownDevices(context.Context) (known []peer.ID) {
	trust, err := l.Trust()
	if err != nil {
		return nil // the blocks are unknown, or the library is closed
	}
	for _, folder := range l.Syncing() {
		for _, d := range folder.Devices {
			known = append(known, d.Peer)
		}
	}
	for _, f := range trust.Friends {
		known = append(known, f.Peer)
	}
	return slices.DeleteFunc(known, func(p peer.ID) bool { return l.book.Blocked(p, zeroID) })
}
