package offer

import (
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/report"
)

// invitation lets one device join a synced folder. The device proves the code like a receiver, and then asks package synced,
// which calls Redeem. If a peer mistakes the invitation for an offer of files, the code is not used up. The same applies to a
// request.
type invitation struct{ request }

// Web pages mistake an invitation for an offer. They show invitationText, which tells the user
// how to join the folder.
const invitationText = "This code is for syncing a folder, not for receiving files. To join, run: p2pshare sync CODE"

// Redeem reports whether p has proved the code of the invitation with this ID to this folder, and then uses up the code.
func (d *Desk) Redeem(id, folder string, p peer.ID) (admitted bool) {
	if s := d.findSentOffer(id); s != nil {
		s.changeAndMaybeFinish(func() report.OfferState {
			admitted = s.isInvitationToFolder(folder) && s.keepOrRegainSlot(p) && s.hasAdmitted(p)
			if !admitted {
				return ""
			}
			setTakerState(s.findReceiver(p), report.OfferDelivered)
			return report.OfferDelivered
		})
	}
	return admitted
}

func (s *sentOffer) isInvitationToFolder(folder string) bool {
	return s.Sync != nil && s.Sync.ID == folder && s.State.Open()
}

// Invitations returns the open invitations to a folder, the newest first.
func (d *Desk) Invitations(folder string) (open []report.Offer) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, s := range slices.Backward(d.store.Sent) {
		if s.isInvitationToFolder(folder) {
			open = append(open, s.offerForDisplay())
		}
	}
	return open
}
