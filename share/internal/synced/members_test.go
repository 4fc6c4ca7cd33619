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
	"github.com/p2pshare/p2pshare/share/internal/synced/members"
)

// signer is a device with its own view of the members.
type signer struct {
	t    *testing.T
	name string
	key  crypto.PrivKey
	id   peer.ID
	members.Set
}

func newSigner(t *testing.T, name string) *signer {
	key, _, _ := crypto.GenerateEd25519Key(rand.NewChaCha8(sha256.Sum256([]byte(name)))) // the reader never fails
	id, _ := peer.IDFromPrivateKey(key)
	return &signer{t: t, name: name, key: key, id: id}
}

func (s *signer) makeChange(c members.Change) node.Envelope {
	c.As = s.ByPeer[s.id].ID
	e, id, err := members.SignChange(s.key, c)
	if s.FolderID == "" {
		s.FolderID = id
	}
	if err == nil {
		s.Set, err = s.AddChanges(e)
	}
	if err != nil {
		s.t.Fatal(err)
	}
	return e
}

func (s *signer) addDevice(name string) *signer {
	other := newSigner(s.t, name)
	s.makeChange(members.Change{Add: other.id, Name: name})
	other.Set = s.Set
	return other
}

func (s *signer) removeDevice(other *signer) {
	for _, c := range s.NewRemoval(other.id) {
		s.makeChange(c)
	}
}

// mergeViews returns the names of the members when the devices have met, which must not depend on the order.
func mergeViews(t *testing.T, all ...*signer) string {
	t.Helper()
	var results []string
	for range 2 {
		m := members.Set{FolderID: all[0].FolderID}
		err := error(nil)
		for _, s := range all {
			m, err = m.AddChanges(s.ListEnvelopes()...)
			if err != nil {
				t.Fatal(err)
			}
		}
		var names []string
		for _, c := range m.ByPeer {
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
	ann.makeChange(members.Change{Add: ann.id, Name: "ann"})
	phone := ann.addDevice("phone")
	nas := phone.addDevice("nas")
	ann.Set = nas.Set
	ann.removeDevice(phone)

	thief := phone.addDevice("thief")
	thief.addDevice("accomplice")
	thief.addDevice("phone")
	if got := mergeViews(t, ann, thief); got != "ann nas" {
		t.Errorf("members = %q, want the device that the phone had added before, and no later one", got)
	}
	ann.addDevice("phone")
	if mergeViews(t, ann, thief) != "ann nas phone" {
		t.Errorf("members = %q, want the phone again after a new invitation", mergeViews(t, ann, thief))
	}
	nas.removeDevice(ann)
	if mergeViews(t, ann, nas) != "nas" {
		t.Errorf("members = %q, want neither ann nor the phone that she has added meanwhile", mergeViews(t, ann, nas))
	}

	stranger := newSigner(t, "stranger")
	for _, as := range []string{"", ann.FolderID, "unknown"} {
		e, _, _ := members.SignChange(stranger.key, members.Change{As: as, Add: stranger.id})
		if m, err := ann.AddChanges(e); err == nil || m.IncludesDevice(stranger.id) {
			t.Errorf("a stranger has added itself as %q", as)
		}
	}
}

func newFounder(t *testing.T, name string) *signer {
	s := newSigner(t, name)
	s.makeChange(members.Change{Add: s.id, Name: name})
	return s
}

// signMany signs n changes at once.
func (s *signer) signMany(n int, change func(i int) members.Change) (signed []node.Envelope) {
	for i := range n {
		c := change(i)
		c.As = s.ByPeer[s.id].ID
		e, _, _ := members.SignChange(s.key, c) // without an envelope, the test fails
		signed = append(signed, e)
	}
	return signed
}

func TestDeviceThatHasInvitedHundredsCanBeRemoved(t *testing.T) {
	t.Parallel()
	ann := newFounder(t, "ann")
	desk := ann.addDevice("desk")
	guests := desk.signMany(240, func(i int) members.Change { return members.Change{Add: newSigner(t, fmt.Sprint(i)).id, Name: "guest"} })
	left := desk.signMany(240, func(i int) members.Change { return members.Change{Remove: []string{members.IdentifyChange(guests[i])}} })
	desk.addDevice("nas")

	ann.Set, _ = desk.AddChanges(guests...)
	ann.removeDevice(desk)
	if ann.IncludesDevice(desk.id) {
		t.Error("a device whose guests are still members was not removed")
	}
	ann.Set, _ = desk.AddChanges(slices.Concat(guests, left)...)
	ann.removeDevice(desk)
	if len(ann.ByPeer) != 2 || ann.IncludesDevice(desk.id) {
		t.Errorf("there are %d members, want ann and nas", len(ann.ByPeer))
	}
}

func TestRemovalIsAcceptedBeyondTheLimits(t *testing.T) {
	t.Parallel()
	ann := newFounder(t, "ann")
	desk := ann.addDevice("desk")
	ann.Changes = append(slices.Clone(ann.Changes), make([]members.Change, members.ChangesMax)...)
	if m, err := ann.AddChanges(desk.signMany(1, func(int) members.Change { return members.Change{Add: newSigner(t, "guest").id} })...); err == nil || len(m.ByPeer) != 2 {
		t.Errorf("an addition beyond the limit gives %d members (%v), want it left out", len(m.ByPeer), err)
	}
	ann.removeDevice(desk)
	if ann.IncludesDevice(desk.id) {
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
		phone.Set = second.Set
		second.addDevice("hidden")
		phone.makeChange(second.NewRemoval(second.id)[0])
		ann.Set = phone.Set
		ann.removeDevice(phone)
		if mergeViews(t, ann, second) != want {
			t.Errorf("members = %q, want %q", mergeViews(t, ann, second), want)
		}
	}
}

func TestAdditionWithUnknownNeedsMakesNoMember(t *testing.T) {
	ann := newFounder(t, "ann")
	desk := ann.addDevice("desk")
	reader := newSigner(t, "reader")
	desk.makeChange(members.Change{Add: reader.id, Name: "reader", Needs: []string{"read_only"}})
	ann.Set = desk.Set
	ann.removeDevice(desk)
	if mergeViews(t, ann) != "ann" || len(ann.Unclear) != 1 {
		t.Errorf("members = %q, with %d for later releases; want ann, and the reader for those", mergeViews(t, ann), len(ann.Unclear))
	}
	ann.removeDevice(reader)
	if len(ann.Unclear) != 0 {
		t.Error("the reader can't be removed")
	}
}
