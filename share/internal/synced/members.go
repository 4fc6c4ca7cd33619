package synced

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// memberChange adds a device to a folder, or removes one. Each member may sign one, and the devices pass them on. They are the
// only signed data, because a removed device must not be able to add another one in the name of a member.
type memberChange struct {
	Nonce string `json:"nonce"`
	// As is the ID of the change that has added the signer. It is empty only in the first change, in which the first device
	// adds itself. The ID of that change is the ID of the folder.
	As string `json:"as,omitempty"`

	Add  peer.ID `json:"add,omitempty"`
	Name string  `json:"name,omitempty"` // of the added device; untrusted

	Remove []string `json:"remove,omitempty"` // IDs of the changes that have added the removed device
	Keep   []string `json:"keep,omitempty"`   // IDs of that device's additions that lead to a member; its others do not count

	// Needs has abilities. An addition does not count for a device that lacks one of them, so that later releases can restrict it.
	Needs []string `json:"needs,omitempty"`

	id       string
	envelope node.Envelope
}

const (
	devicesMax     = 64
	changeBytesMax = 8 << 10
	nameBytesMax   = 64

	// changesMax limits the changes of a folder, and signedMax those of one device. The first removal of an addition is accepted
	// beyond both, so that each device can always be removed.
	changesMax    = 4096
	signedMax     = changesMax / 2
	allChangesMax = 2 * changesMax

	// removeMax and keepMax are the numbers of IDs in a new removal, which then fits into changeBytesMax.
	removeMax = 60
	keepMax   = 160
)

// members is a set of changes, and the devices that result from them, in whichever order they have arrived. A value is never
// changed.
type members struct {
	folder  string
	changes []memberChange           // each after the one that its field As names
	byPeer  map[peer.ID]memberChange // the members, each with the last change that has added it
	unclear map[peer.ID]memberChange // the devices that only a later release takes for members; see memberChange.Needs
	signed  map[peer.ID]int          // number of changes by each device that was ever added
}

// signChange returns the envelope and the ID of a new change.
func signChange(key crypto.PrivKey, c memberChange) (node.Envelope, string, error) {
	c.Nonce = rand.Text()
	data, err := json.Marshal(c)
	if err != nil {
		return node.Envelope{}, "", err
	}
	e, err := node.Seal(key, node.KindMember, data)
	return e, identifyChange(e), err
}

func identifyChange(e node.Envelope) string {
	sum := sha256.Sum256(append([]byte(e.Sender.String()), e.Content...))
	return hex.EncodeToString(sum[:16])
}

var errTooManyChanges = errors.New("the changes of the devices are too many")

// addChanges returns m with further changes. It leaves out those beyond the limits, and those that were not signed by a device that
// has ever been added. It stops at a malformed one. The error is the reason for the first change that is left out.
func (m members) addChanges(envelopes ...node.Envelope) (more members, err error) {
	more = members{folder: m.folder, changes: slices.Clip(m.changes), signed: map[peer.ID]int{}}
	maps.Copy(more.signed, m.signed)
	byID, removed := map[string]memberChange{}, map[string]bool{}
	note := func(c memberChange) {
		byID[c.id] = c
		for _, id := range c.Remove {
			removed[id] = true
		}
	}
	for _, c := range m.changes {
		note(c)
	}
	isOpen := func(id string) bool { return byID[id].Add != "" && !removed[id] }
	for _, e := range envelopes {
		c := memberChange{id: identifyChange(e), envelope: e}
		if _, known := byID[c.id]; known {
			continue
		}
		if c.id == m.folder || more.hasEverAdded(e.Sender) { // a stranger must not make this device check signatures
			if malformed := c.decode(); malformed != nil {
				err = cmp.Or(err, malformed)
				break
			}
		}
		switch full := len(more.changes) >= changesMax || more.signed[e.Sender] >= signedMax; {
		case c.id != m.folder && (e.Sender == "" || byID[c.As].Add != e.Sender):
			err = cmp.Or(err, fmt.Errorf("%s has signed a change of the devices, but was never one of them", e.Sender))
		case full && (c.Add != "" || !slices.ContainsFunc(c.Remove, isOpen)):
			err = cmp.Or(err, errTooManyChanges)
		default:
			note(c)
			more.changes = append(more.changes, c)
			if more.signed[e.Sender]++; c.Add != "" && !more.hasEverAdded(c.Add) {
				more.signed[c.Add] = 0
			}
		}
	}
	more.byPeer, more.unclear = map[peer.ID]memberChange{}, map[peer.ID]memberChange{}
	more.findMembers()
	return more, err
}

// decode checks the signature of c.envelope, and sets the other fields from it.
func (c *memberChange) decode() error {
	data, err := c.envelope.Open(node.KindMember)
	if err == nil {
		err = node.DecodeStrict(data, c)
	}
	if err == nil && (len(data) > changeBytesMax || len(c.Name) > nameBytesMax) {
		return errors.New("a change of the devices is too long")
	}
	return err
}

// findMembers fills m.byPeer and m.unclear.
func (m members) findMembers() {
	understood := map[string]bool{}
	for _, c := range m.changes {
		understood[c.id] = hasAll(abilities, c.Needs) && (c.id == m.folder || understood[c.As])
	}
	for _, c := range m.listAdditionsInForce() {
		if understood[c.id] {
			m.byPeer[c.Add] = c
		} else {
			m.unclear[c.Add] = c
		}
	}
	maps.DeleteFunc(m.unclear, func(p peer.ID, _ memberChange) bool { return m.includesDevice(p) })
}

// listAdditionsInForce applies all changes. A removal always counts, so two devices that remove each other at the same time are both
// removed. Otherwise a stolen device could stay a member by being faster.
func (m members) listAdditionsInForce() (inForce []memberChange) {
	removals, counts := m.groupRemovals(), map[string]bool{}
	for _, c := range m.changes {
		counts[c.id] = c.Add != "" && (c.id == m.folder || counts[c.As] && !slices.ContainsFunc(removals[c.As], c.isDroppedBy))
		if counts[c.id] && removals[c.id] == nil {
			inForce = append(inForce, c)
		}
	}
	return inForce
}

// groupRemovals returns the removals by the IDs of the additions that they end.
func (m members) groupRemovals() map[string][]memberChange {
	removals := map[string][]memberChange{}
	for _, c := range m.changes {
		for _, id := range c.Remove {
			removals[id] = append(removals[id], c)
		}
	}
	return removals
}

// isDroppedBy reports whether a removal of the signer of c ends c as well.
func (c memberChange) isDroppedBy(removal memberChange) bool {
	return !slices.Contains(removal.Keep, c.id)
}

func (m members) groupByID() map[string]memberChange {
	byID := map[string]memberChange{}
	for _, c := range m.changes {
		byID[c.id] = c
	}
	return byID
}

func (m members) includesDevice(p peer.ID) bool { return m.byPeer[p].Add != "" }

func (m members) hasEverAdded(p peer.ID) bool {
	_, added := m.signed[p]
	return added
}

// newRemoval returns the changes that remove p, without the field As. It is one change, unless a device was misused.
//
// They keep only the additions that lead to another member, however many devices p has ever invited. They also remove each former
// device again whose removal keeps an addition that nobody has shown, because that addition would make a member later.
func (m members) newRemoval(p peer.ID) (removal []memberChange) {
	byID, needed := m.groupByID(), map[string]bool{}
	var remove []string
	for _, c := range m.listAdditionsInForce() {
		if c.Add == p {
			remove = append(remove, c.id)
			continue
		}
		for ; c.id != "" && !needed[c.id]; c = byID[c.As] {
			needed[c.id] = true
		}
	}
	isHidden := func(id string) bool { return byID[id].id == "" }
	keepsHidden := func(r memberChange) bool { return slices.ContainsFunc(r.Keep, isHidden) }
	removals := m.groupRemovals()
	for _, c := range m.changes {
		if c.Add != "" && (c.Add == p || needed[c.id]) && slices.ContainsFunc(removals[c.id], keepsHidden) {
			remove = append(remove, c.id)
		}
	}
	for ids := range slices.Chunk(remove, removeMax) {
		part := memberChange{Remove: ids}
		for _, c := range m.changes {
			if needed[c.id] && slices.Contains(ids, c.As) && len(part.Keep) < keepMax {
				part.Keep = append(part.Keep, c.id)
			}
		}
		removal = append(removal, part)
	}
	return removal
}

// ending says why a device that nobody has removed is no member. Its names are untrusted.
type ending struct {
	Inviter string `json:"inviter"` // the removed device, through which the device has joined
	By      string `json:"by"`      // the device that has removed the inviter without knowing that
}

// findEnding returns why the last addition of p does not count, or zero if it was removed itself.
func (m members) findEnding(p peer.ID) ending {
	byID, removals := m.groupByID(), m.groupRemovals()
	var last memberChange
	for _, c := range m.changes {
		if c.Add == p {
			last = c
		}
	}
	for c := last; removals[last.id] == nil && c.id != "" && c.id != m.folder; c = byID[c.As] {
		if i := slices.IndexFunc(removals[c.As], c.isDroppedBy); i >= 0 {
			return ending{Inviter: byID[c.As].Name, By: byID[removals[c.As][i].As].Name}
		}
	}
	return ending{}
}

func (e ending) explain() error {
	inviter, by := names.EscapeCut(e.Inviter, nameBytesMax), names.EscapeCut(e.By, nameBytesMax)
	text := fmt.Sprintf("%s has removed %s without knowing that this device had joined through it; this device needs a new code to join again", by, inviter)
	return report.WithKey(refusal(text), "sync.inviter_removed", report.Values{"device": by, "inviter": inviter})
}

func (m members) listEnvelopes() (all []node.Envelope) {
	for _, c := range m.changes {
		all = append(all, c.envelope)
	}
	return all
}
