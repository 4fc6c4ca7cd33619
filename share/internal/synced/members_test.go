package synced

import (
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
	key, _, _ := crypto.GenerateEd25519Key(rand.NewChaCha8([32]byte{name[0], name[1]})) // the reader never fails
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
	ann.makeChange(ann.newRemovalChange(phone.id))

	thief := phone.addDevice("thief")
	thief.addDevice("accomplice")
	thief.addDevice("phone")
	if got := mergeViews(t, ann, thief); got != "ann nas" {
		t.Errorf("members = %q, want the device that the phone had added before, and no later one", got)
	}
	if ann.addDevice("phone"); mergeViews(t, ann, thief) != "ann nas phone" {
		t.Errorf("members = %q, want the phone again after a new invitation", mergeViews(t, ann, thief))
	}
	if nas.makeChange(nas.newRemovalChange(ann.id)); mergeViews(t, ann, nas) != "nas" {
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
