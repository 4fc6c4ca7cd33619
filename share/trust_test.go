package share

import (
	"errors"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestTheBookTakesNoEntryOfNobody: an entry without a peer could not be parsed again.
func TestTheBookTakesNoEntryOfNobody(t *testing.T) {
	t.Parallel()
	p, _ := startPeer(t, node.Config{NoDHT: true})
	ann := sharetest.ID(t, sharetest.Key(t, 7))
	if _, err := p.lib.TrustPeer(ann, "ann"); err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string]func() error{
		"block nothing":        func() error { return p.lib.Block("", content.ID{}) },
		"block both":           func() error { return p.lib.Block(ann, content.Root(nil)) },
		"trust nobody":         func() error { _, err := p.lib.TrustPeer("", "bob"); return err },
		"trust no peer":        func() error { _, err := p.lib.TrustPeer("bob", "bob"); return err },
		"a name of nobody":     func() error { _, err := p.lib.TrustName("plan.txt", ""); return err },
		"no name":              func() error { _, err := p.lib.TrustName("", ann); return err },
		"a name as nobody has": func() error { _, err := p.lib.TrustName("a\nb", ann); return err },
	} {
		if err := change(); !errors.Is(err, names.ErrBadWhat) {
			t.Errorf("%s: %v, want ErrBadWhat", name, err)
		}
	}
	if trust, err := p.lib.Trust(); err != nil || len(trust.Friends) != 1 || len(trust.Problems) > 0 {
		t.Errorf("the book says %+v, %v", trust, err)
	}
}
