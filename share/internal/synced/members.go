package synced

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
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
	Keep   []string `json:"keep,omitempty"`   // IDs of that device's additions that the signer knew; its others do not count

	id       string
	envelope node.Envelope
}

const (
	devicesMax     = 64
	changesMax     = 1024 // of one folder
	changeBytesMax = 8 << 10
	nameBytesMax   = 64
)

// members is a set of changes, and the devices that result from them, in whichever order they have arrived. A value is never
// changed.
type members struct {
	folder  string
	changes []memberChange           // each after the one that its field As names
	byPeer  map[peer.ID]memberChange // the members, each with the last change that has added it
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

// addChanges returns m with further changes. It returns an error if one of them was not signed by a device that has ever been
// added.
func (m members) addChanges(envelopes ...node.Envelope) (members, error) {
	byID := map[string]memberChange{}
	for _, c := range m.changes {
		byID[c.id] = c
	}
	more := members{folder: m.folder, changes: slices.Clip(m.changes)}
	for _, e := range envelopes {
		c := memberChange{id: identifyChange(e), envelope: e}
		if _, known := byID[c.id]; known {
			continue
		}
		data, err := e.Open(node.KindMember)
		if err == nil {
			err = node.DecodeStrict(data, &c)
		}
		switch {
		case err != nil:
			return m, err
		case len(more.changes) == changesMax || len(data) > changeBytesMax || len(c.Name) > nameBytesMax:
			return m, fmt.Errorf("the changes of the devices are too many or too long")
		case c.id != m.folder && byID[c.As].Add != e.Sender:
			return m, fmt.Errorf("%s has signed a change of the devices, but was never one of them", e.Sender)
		}
		byID[c.id], more.changes = c, append(more.changes, c)
	}
	more.byPeer = findMembers(m.folder, more.changes)
	return more, nil
}

// findMembers applies all changes. A removal always counts, so two devices that remove each other at the same time are both
// removed. Otherwise a stolen device could stay a member by being faster.
func findMembers(folder string, changes []memberChange) map[peer.ID]memberChange {
	removals := map[string][]memberChange{} // by the addition that they end
	for _, c := range changes {
		for _, id := range c.Remove {
			removals[id] = append(removals[id], c)
		}
	}
	byPeer, counts := map[peer.ID]memberChange{}, map[string]bool{}
	for _, c := range changes {
		unseen := slices.ContainsFunc(removals[c.As], func(r memberChange) bool { return !slices.Contains(r.Keep, c.id) })
		counts[c.id] = c.Add != "" && (c.id == folder || counts[c.As] && !unseen)
		if counts[c.id] && removals[c.id] == nil {
			byPeer[c.Add] = c
		}
	}
	return byPeer
}

func (m members) includesDevice(p peer.ID) bool { return m.byPeer[p].Add != "" }

// newRemovalChange returns the change that removes p, without the field As.
func (m members) newRemovalChange(p peer.ID) (removal memberChange) {
	for _, c := range m.changes {
		if c.Add == p {
			removal.Remove = append(removal.Remove, c.id)
		} else if c.Add != "" && c.envelope.Sender == p {
			removal.Keep = append(removal.Keep, c.id)
		}
	}
	return removal
}

func (m members) listEnvelopes() (all []node.Envelope) {
	for _, c := range m.changes {
		all = append(all, c.envelope)
	}
	return all
}
