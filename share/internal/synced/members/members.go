// Package members decides which devices belong to a synced folder. Each addition and each removal of a device is a signed Change,
// and a Set of changes gives the same members in whichever order they have arrived. The package also names the abilities of a
// release. It neither sends nor stores anything.
//
// Begin with Set.AddChanges.
package members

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
	"github.com/p2pshare/p2pshare/node/kit/strictjson"
)

// Change adds a device to a folder, or removes one. Each member may sign one, and the devices pass them on. They are the
// only signed data, because a removed device must not be able to add another one in the name of a member.
type Change struct {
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

	ID       string        `json:"-"`
	Envelope node.Envelope `json:"-"` // in which it was signed
}

const (
	// Limits of the members of a folder, of one change, and of the name of a device or an ability.
	DevicesMax     = 64
	ChangeBytesMax = 8 << 10
	NameBytesMax   = 64

	// ChangesMax limits the changes of a folder, and SignedMax those of one device. The first removal of an addition is accepted
	// beyond both, so that each device can always be removed.
	ChangesMax    = 4096
	SignedMax     = ChangesMax / 2
	AllChangesMax = 2 * ChangesMax

	// removeMax and keepMax are the numbers of IDs in a new removal, which then fits into ChangeBytesMax.
	removeMax = 60
	keepMax   = 160
)

// Set is a set of changes, and the devices that result from them, in whichever order they have arrived. A value is never
// changed.
type Set struct {
	FolderID string
	Changes  []Change           // each after the one that its field As names
	ByPeer   map[peer.ID]Change // the members, each with the last change that has added it
	Unclear  map[peer.ID]Change // the devices that only a later release takes for members; see Change.Needs
	Signed   map[peer.ID]int    // number of changes by each device that was ever added
}

// SignChange returns the envelope and the ID of a new change.
func SignChange(key crypto.PrivKey, c Change) (node.Envelope, string, error) {
	c.Nonce = rand.Text()
	data, err := json.Marshal(c)
	if err != nil {
		return node.Envelope{}, "", err
	}
	e, err := node.Seal(key, node.KindMember, data)
	return e, IdentifyChange(e), err
}

// IdentifyChange returns the ID of the change in e, without checking its signature.
func IdentifyChange(e node.Envelope) string {
	sum := sha256.Sum256(append([]byte(e.Sender.String()), e.Content...))
	return hex.EncodeToString(sum[:16])
}

var errTooManyChanges = errors.New("the changes of the devices are too many")

// AddChanges returns m with further changes. It leaves out those beyond the limits, and those that were not signed by a device that
// has ever been added. It stops at a malformed one. The error is the reason for the first change that is left out.
func (m Set) AddChanges(envelopes ...node.Envelope) (more Set, err error) {
	more = Set{FolderID: m.FolderID, Changes: slices.Clip(m.Changes), Signed: map[peer.ID]int{}}
	maps.Copy(more.Signed, m.Signed)
	byID := map[string]Change{}
	removed := map[string]bool{}
	note := func(c Change) {
		byID[c.ID] = c
		for _, id := range c.Remove {
			removed[id] = true
		}
	}
	for _, c := range m.Changes {
		note(c)
	}
	isOpen := func(id string) bool { return byID[id].Add != "" && !removed[id] }
	for _, e := range envelopes {
		c := Change{ID: IdentifyChange(e), Envelope: e}
		if _, known := byID[c.ID]; known {
			continue
		}
		if c.ID == m.FolderID || more.HasEverAdded(e.Sender) { // a stranger must not make this device check signatures
			if malformed := c.decode(); malformed != nil {
				err = cmp.Or(err, malformed)
				break
			}
		}
		switch full := len(more.Changes) >= ChangesMax || more.Signed[e.Sender] >= SignedMax; {
		case c.ID != m.FolderID && (e.Sender == "" || byID[c.As].Add != e.Sender):
			err = cmp.Or(err, fmt.Errorf("%s has signed a change of the devices, but was never one of them", e.Sender))
		case full && (c.Add != "" || !slices.ContainsFunc(c.Remove, isOpen)):
			err = cmp.Or(err, errTooManyChanges)
		default:
			note(c)
			more.Changes = append(more.Changes, c)
			more.Signed[e.Sender]++
			if c.Add != "" && !more.HasEverAdded(c.Add) {
				more.Signed[c.Add] = 0
			}
		}
	}
	more.ByPeer = map[peer.ID]Change{}
	more.Unclear = map[peer.ID]Change{}
	more.findMembers()
	return more, err
}

// decode checks the signature of c.Envelope, and sets the other fields from it.
func (c *Change) decode() error {
	data, err := c.Envelope.Open(node.KindMember)
	if err == nil {
		err = strictjson.Decode(data, c)
	}
	if err == nil && (len(data) > ChangeBytesMax || len(c.Name) > NameBytesMax) {
		return errors.New("a change of the devices is too long")
	}
	return err
}

// findMembers fills m.ByPeer and m.Unclear.
func (m Set) findMembers() {
	understood := map[string]bool{}
	for _, c := range m.Changes {
		understood[c.ID] = HasAll(Abilities, c.Needs) && (c.ID == m.FolderID || understood[c.As])
	}
	for _, c := range m.listAdditionsInForce() {
		if understood[c.ID] {
			m.ByPeer[c.Add] = c
		} else {
			m.Unclear[c.Add] = c
		}
	}
	maps.DeleteFunc(m.Unclear, func(p peer.ID, _ Change) bool { return m.IncludesDevice(p) })
}

// listAdditionsInForce applies all changes. A removal always counts, so two devices that remove each other at the same time are both
// removed. Otherwise a stolen device could stay a member by being faster.
func (m Set) listAdditionsInForce() (inForce []Change) {
	removals := m.groupRemovals()
	counts := map[string]bool{}
	for _, c := range m.Changes {
		counts[c.ID] = c.Add != "" && (c.ID == m.FolderID || (counts[c.As] && !slices.ContainsFunc(removals[c.As], c.isDroppedBy)))
		if counts[c.ID] && removals[c.ID] == nil {
			inForce = append(inForce, c)
		}
	}
	return inForce
}

// groupRemovals returns the removals by the IDs of the additions that they end.
func (m Set) groupRemovals() map[string][]Change {
	removals := map[string][]Change{}
	for _, c := range m.Changes {
		for _, id := range c.Remove {
			removals[id] = append(removals[id], c)
		}
	}
	return removals
}

// isDroppedBy reports whether a removal of the signer of c ends c as well.
func (c Change) isDroppedBy(removal Change) bool {
	return !slices.Contains(removal.Keep, c.ID)
}

func (m Set) groupByID() map[string]Change {
	byID := map[string]Change{}
	for _, c := range m.Changes {
		byID[c.ID] = c
	}
	return byID
}

// IncludesDevice reports whether p is a member.
func (m Set) IncludesDevice(p peer.ID) bool { return m.ByPeer[p].Add != "" }

// HasEverAdded reports whether any change adds p, even one that no longer counts.
func (m Set) HasEverAdded(p peer.ID) bool {
	_, added := m.Signed[p]
	return added
}

// NewRemoval returns the changes that remove p, without the field As. It is one change, unless a device was misused.
//
// They keep only the additions that lead to another member, however many devices p has ever invited. They also remove each former
// device again whose removal keeps an addition that nobody has shown, because that addition would make a member later.
func (m Set) NewRemoval(p peer.ID) (removal []Change) {
	byID := m.groupByID()
	needed := map[string]bool{}
	var remove []string
	for _, c := range m.listAdditionsInForce() {
		if c.Add == p {
			remove = append(remove, c.ID)
			continue
		}
		for ; c.ID != "" && !needed[c.ID]; c = byID[c.As] {
			needed[c.ID] = true
		}
	}
	isHidden := func(id string) bool { return byID[id].ID == "" }
	keepsHidden := func(r Change) bool { return slices.ContainsFunc(r.Keep, isHidden) }
	removals := m.groupRemovals()
	for _, c := range m.Changes {
		if c.Add != "" && (c.Add == p || needed[c.ID]) && slices.ContainsFunc(removals[c.ID], keepsHidden) {
			remove = append(remove, c.ID)
		}
	}
	for ids := range slices.Chunk(remove, removeMax) {
		part := Change{Remove: ids}
		for _, c := range m.Changes {
			if needed[c.ID] && slices.Contains(ids, c.As) && len(part.Keep) < keepMax {
				part.Keep = append(part.Keep, c.ID)
			}
		}
		removal = append(removal, part)
	}
	return removal
}

// Ending says why a device that nobody has removed is no member. Its names are untrusted.
type Ending struct {
	Inviter string `json:"inviter"` // the removed device, through which the device has joined
	By      string `json:"by"`      // the device that has removed the inviter without knowing that
}

// FindEnding returns why the last addition of p does not count, or zero if it was removed itself.
func (m Set) FindEnding(p peer.ID) Ending {
	byID := m.groupByID()
	removals := m.groupRemovals()
	var last Change
	for _, c := range m.Changes {
		if c.Add == p {
			last = c
		}
	}
	for c := last; removals[last.ID] == nil && c.ID != "" && c.ID != m.FolderID; c = byID[c.As] {
		if i := slices.IndexFunc(removals[c.As], c.isDroppedBy); i >= 0 {
			return Ending{Inviter: byID[c.As].Name, By: byID[removals[c.As][i].As].Name}
		}
	}
	return Ending{}
}

// ListEnvelopes returns all changes as they were signed, in the order of m.Changes.
func (m Set) ListEnvelopes() (all []node.Envelope) {
	for _, c := range m.Changes {
		all = append(all, c.Envelope)
	}
	return all
}
