package offer

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/node/nodetest"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// makeOffer creates an offer of a text by a code.
func makeOffer(t *testing.T, d *Desk) (report.Offer, names.Code) {
	t.Helper()
	o, err := d.Create(report.Offer{Text: "hello", Left: 1, Expires: time.Now().Add(time.Hour)}, nil, false)
	if err != nil {
		t.Fatal(err)
	}
	code, err := names.ParseCode(o.Code)
	if err != nil {
		t.Fatal(err)
	}
	return o, code
}

// guess lets many strangers try wrong codes, and returns how many of the codes the sender has checked.
func guess(d *Desk, id string, byToken bool) (count int) {
	for stranger := range 2 * guessesMax {
		for range 2 * guessesMax {
			if _, err := d.findSentOffer(id).admitOrCountWrongCode(peer.ID(fmt.Sprint(stranger, byToken)), false, byToken); err != nil {
				break
			}
			count++
		}
	}
	return count
}

func TestStrangersCannotEndAnOffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, 2)
		ann, bob := openDesk(t, nodes[0]), openDesk(t, nodes[1])
		ann.Serve()
		defer nodetest.Run(t, nodes)()
		o, code := makeOffer(t, ann)
		typo := code
		typo.Words = "zoo-zoo-zoo"
		at := []peer.AddrInfo{nodes[0].AddrInfo()}
		if _, err := bob.Find(t.Context(), typo, at, SearchNews{}); !errors.Is(err, report.ErrRefused) {
			t.Errorf("Find with wrong words = %v", err)
		}
		if tries := 1 + guess(ann, o.ID, false); tries != guessesMax {
			t.Errorf("%d wrong codes were accepted, want %d", tries, guessesMax)
		}
		if got, err := bob.Find(t.Context(), code, at, SearchNews{}); err != nil || got.Text != "hello" {
			t.Errorf("Find after the guesses of strangers = %+v, %v", got, err)
		}
	})
}

// Peers that know the first word have a limited number of guesses in all. Then the offer ends.
func TestGuessesAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ann := openDesk(t, nodetest.New(t, 1)[0])
		o, _ := makeOffer(t, ann)
		if tries := guess(ann, o.ID, false) + guess(ann, o.ID, true); tries != 2*guessesMax {
			t.Errorf("%d wrong codes were accepted, want %d", tries, 2*guessesMax)
		}
		ann.findSentOffer(o.ID).endOfferOrPrepareTokens(func() {})
		if now := ann.Sent()[0]; now.State != report.OfferLocked {
			t.Errorf("after all guesses, the offer is %s", now.State)
		}
	})
}

// Strangers could try all numbers, so the public IPFS DHT gets only the key that also has the first word.
func TestKeysInIPFS(t *testing.T) {
	testset.Long(t, "takes much processor time")
	for _, ipfs := range []bool{false, true} {
		n, err := node.New(t.Context(), node.Config{IPFS: ipfs, NoMulticast: true})
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		d := openDesk(t, n)
		o, code := makeOffer(t, d)
		r := code.Rendezvous()
		if keys := d.findSentOffer(o.ID).listKeysInIPFS(); len(keys) != 1 || string(keys[0]) != string(r.Key) || len(code.Number) != 4 {
			t.Errorf("with IPFS %t, the code %s has the keys %v, want four digits and only %v", ipfs, code, keys, r.Key)
		}
		for _, number := range []string{code.Number, code.ShortNumber(), r.Token("bob", n.ID())} {
			if s, _, err := d.findOfferAndCheckAdmission(number, "bob"); err != nil || s.ID != o.ID {
				t.Errorf("findOfferAndCheckAdmission(%q) = %+v, %v", number, s, err)
			}
		}
		if _, _, err := d.findOfferAndCheckAdmission(r.Token("bob", "ann"), "bob"); !errors.Is(err, errNoCode) {
			t.Errorf("the token for another sender: %v", err)
		}
	}
}
