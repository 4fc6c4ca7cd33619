package control

import (
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

// The values of TrustEntry.Accept.
const (
	AcceptChosen    = "chosen"
	AcceptBySetting = "setting"
)

// markAccepted sets the field Accept of the entries, and adds the accepted peers that have no petname. Those get none
// automatically, because a petname also makes a peer's names count more.
func (s *contactServer) markAccepted(trust share.Trust, entries []TrustEntry) []TrustEntry {
	chosen, allFriends := s.library.Accepting()
	for i, e := range entries {
		switch {
		case e.Kind != "petname":
		case allFriends:
			entries[i].Accept = AcceptBySetting
		case slices.Contains(chosen, e.Peer):
			entries[i].Accept = AcceptChosen
		}
	}
	for _, p := range chosen {
		if trust.Petname(p) == "" {
			entries = append(entries, TrustEntry{Kind: "device", Peer: p, Label: s.findNeighborAlias(p), Accept: AcceptChosen})
		}
	}
	return entries
}

// setAccepting carries out a request with the field Accept, which may also give the peer its petname.
func (s *contactServer) setAccepting(p peer.ID, req NamesRequest) (entry TrustEntry, err error) {
	trust, err := s.library.Trust()
	if err != nil {
		return entry, err
	}
	isContact := req.Petname != "" || trust.Petname(p) != ""
	switch _, allFriends := s.library.Accepting(); {
	case *req.Accept && !isContact:
		return entry, fault.Errorf(fault.Usage, "%s is not a contact", report.Sentence{{Text: share.ShortPeer(p), Device: p}}).WithHint("give it a name as well: --as NAME")
	case !*req.Accept && isContact && allFriends:
		return entry, fault.Errorf(fault.Refused, "the setting inbox accepts the files of all contacts").WithHint("p2pshare config unset inbox")
	}
	entry = TrustEntry{Kind: "device", Peer: p}
	if req.Petname != "" {
		entry, err = s.trustOrUntrust("trust", NamesRequest{Who: req.Who, Petname: req.Petname})
		if err != nil {
			return entry, err
		}
	} else if friend, ok := trust.Friend(trust.Petname(p)); ok {
		entry = petnameEntry(friend)
	}
	if *req.Accept {
		entry.Accept = AcceptChosen
	}
	return entry, s.library.SetAccepting(p, *req.Accept)
}
