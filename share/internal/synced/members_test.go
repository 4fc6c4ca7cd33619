package synced

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
)

// signer is a device with its own view of the members.
type signer struct {
	t    *testing.T
	name string
	key  crypto.PrivKey
	id   peer.ID
	members
}

func newSigner(t *testing.T, name string) *signer {
	key, _, _ := crypto.GenerateEd25519Key(rand.NewChaCha8(sha256.Sum256([]byte(name)))) // the reader never fails
	id, _ := peer.IDFromPrivateKey(key)
	return &signer{t: t, name: name, key: key, id: id}
}

func (s *signer) makeChange(c memberChange) node.Envelope {
	c.As = s.byPeer[s.id].id
	e, id, err := signChange(s.key, c)
	if s.folder == "" {
		s.folder = id
	}
	if err == nil {
		s.members, err = s.addChanges(e)
	}
	if err != nil {
		s.t.Fatal(err)
	}
	return e
}

func (s *signer) addDevice(name string) *signer {
	other := newSigner(s.t, name)
	s.makeChange(memberChange{Add: other.id, Name: name})
	other.members = s.members
	return other
}

func (s *signer) removeDevice(other *signer) {
	for _, c := range s.newRemoval(other.id) {
		s.makeChange(c)
	}
}

// mergeViews returns the names of the members when the devices have met, which must not depend on the order.
func mergeViews(t *testing.T, all ...*signer) string {
	t.Helper()
	var results []string
	for range 2 {
		m, err := members{folder: all[0].folder}, error(nil)
		for _, s := range all {
			if m, err = m.addChanges(s.listEnvelopes()...); err != nil {
				t.Fatal(err)
			}
		}
		var names []string
		for _, c := range m.byPeer {
			names = append(names, c.Name)
		}
		slices.Sort(names)
		results = append(results, strings.Join(names, " "))
		slices.Reverse(all)
	}
	if results[0] != results[1] {
		t.Errorf("the members are %q in one order, and %q in the other", results[0], results[1])
	}
	return results[0]
}

func TestRemovalEndsWhatItsSignerHasNotSeen(t *testing.T) {
	ann := newSigner(t, "ann")
	ann.makeChange(memberChange{Add: ann.id, Name: "ann"})
	phone := ann.addDevice("phone")
	nas := phone.addDevice("nas")
	ann.members = nas.members
	ann.removeDevice(phone)

	thief := phone.addDevice("thief")
	thief.addDevice("accomplice")
	thief.addDevice("phone")
	if got := mergeViews(t, ann, thief); got != "ann nas" {
		t.Errorf("members = %q, want the device that the phone had added before, and no later one", got)
	}
	if ann.addDevice("phone"); mergeViews(t, ann, thief) != "ann nas phone" {
		t.Errorf("members = %q, want the phone again after a new invitation", mergeViews(t, ann, thief))
	}
	if nas.removeDevice(ann); mergeViews(t, ann, nas) != "nas" {
		t.Errorf("members = %q, want neither ann nor the phone that she has added meanwhile", mergeViews(t, ann, nas))
	}

	stranger := newSigner(t, "stranger")
	for _, as := range []string{"", ann.folder, "unknown"} {
		e, _, _ := signChange(stranger.key, memberChange{As: as, Add: stranger.id})
		if m, err := ann.addChanges(e); err == nil || m.includesDevice(stranger.id) {
			t.Errorf("a stranger has added itself as %q", as)
		}
	}
}

func newFounder(t *testing.T, name string) *signer {
	s := newSigner(t, name)
	s.makeChange(memberChange{Add: s.id, Name: name})
	return s
}

// signMany signs n changes at once.
func (s *signer) signMany(n int, change func(i int) memberChange) (signed []node.Envelope) {
	for i := range n {
		c := change(i)
		c.As = s.byPeer[s.id].id
		e, _, _ := signChange(s.key, c) // without an envelope, the test fails
		signed = append(signed, e)
	}
	return signed
}

func TestDeviceThatHasInvitedHundredsCanBeRemoved(t *testing.T) {
	t.Parallel()
	ann := newFounder(t, "ann")
	desk := ann.addDevice("desk")
	guests := desk.signMany(240, func(i int) memberChange { return memberChange{Add: newSigner(t, fmt.Sprint(i)).id, Name: "guest"} })
	left := desk.signMany(240, func(i int) memberChange { return memberChange{Remove: []string{identifyChange(guests[i])}} })
	desk.addDevice("nas")

	ann.members, _ = desk.addChanges(guests...)
	if ann.removeDevice(desk); ann.includesDevice(desk.id) {
		t.Error("a device whose guests are still members was not removed")
	}
	ann.members, _ = desk.addChanges(slices.Concat(guests, left)...)
	if ann.removeDevice(desk); len(ann.byPeer) != 2 || ann.includesDevice(desk.id) {
		t.Errorf("there are %d members, want ann and nas", len(ann.byPeer))
	}
}

func TestRemovalIsAcceptedBeyondTheLimits(t *testing.T) {
	t.Parallel()
	ann := newFounder(t, "ann")
	desk := ann.addDevice("desk")
	ann.changes = append(slices.Clone(ann.changes), make([]memberChange, changesMax)...)
	if m, err := ann.addChanges(desk.signMany(1, func(int) memberChange { return memberChange{Add: newSigner(t, "guest").id} })...); err == nil || len(m.byPeer) != 2 {
		t.Errorf("an addition beyond the limit gives %d members (%v), want it left out", len(m.byPeer), err)
	}
	if ann.removeDevice(desk); ann.includesDevice(desk.id) {
		t.Error("the device was not removed")
	}
}

// The phone adds a second key, and removes it again, but keeps an addition of that key that it has not shown.
func TestHiddenAdditionEndsWithTheRemoval(t *testing.T) {
	for _, want := range []string{"ann", "ann nas"} {
		ann := newFounder(t, "ann")
		phone := ann.addDevice("phone")
		second := phone.addDevice("second")
		if want != "ann" {
			second.addDevice("nas")
		}
		phone.members = second.members
		second.addDevice("hidden")
		phone.makeChange(second.newRemoval(second.id)[0])
		ann.members = phone.members
		if ann.removeDevice(phone); mergeViews(t, ann, second) != want {
			t.Errorf("members = %q, want %q", mergeViews(t, ann, second), want)
		}
	}
}

func TestAdditionWithUnknownNeedsMakesNoMember(t *testing.T) {
	ann := newFounder(t, "ann")
	desk, reader := ann.addDevice("desk"), newSigner(t, "reader")
	desk.makeChange(memberChange{Add: reader.id, Name: "reader", Needs: []string{"read_only"}})
	ann.members = desk.members
	if ann.removeDevice(desk); mergeViews(t, ann) != "ann" || len(ann.unclear) != 1 {
		t.Errorf("members = %q, with %d for later releases; want ann, and the reader for those", mergeViews(t, ann), len(ann.unclear))
	}
	if ann.removeDevice(reader); len(ann.unclear) != 0 {
		t.Error("the reader can't be removed")
	}
}
