package integration

import (
	"context"
	"crypto/rand"
	"errors"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/send/offer"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// A code works on a local network without a DHT, and for a visitor.
func TestACodeIsFoundOnTheLocalNetwork(t *testing.T) {
	t.Parallel()
	port := peertest.LANPort(t)
	ann, _ := librarytest.Start(t, node.Config{LANPort: port, NoDHT: true, Alias: "ann's laptop"})
	bob, _ := librarytest.Start(t, node.Config{LANPort: port, NoDHT: true, Role: node.RoleVisitor, Alias: "bob's phone"})
	o, err := ann.Lib.Send(t.Context(), share.SendOptions{Paths: []string{ann.Write(t, "talk.mp4", []byte("talk"))}})
	if err != nil {
		t.Fatal(err)
	}
	got, err := bob.Lib.ReceiveCode(t.Context(), peertest.ParseCode(t, o.Code), share.ReceiveOptions{})
	if err != nil || got.Alias != "ann's laptop" {
		t.Fatalf("offered %+v, %v", got, err)
	}
	if _, err := bob.Lib.Take(t.Context(), got, share.TakeOptions{Dir: bob.Folder}); err != nil {
		t.Fatal(err)
	}
	sharetest.MustHold(t, filepath.Join(bob.Folder, "talk.mp4"), []byte("talk"))
	librarytest.AwaitOffer(t, ann.Lib, ann.Lib.Offers, o.ID, report.OfferDelivered)
	late, _ := librarytest.Start(t, node.Config{LANPort: port, NoDHT: true, Role: node.RoleVisitor})
	if _, err := late.Lib.ReceiveCode(t.Context(), peertest.ParseCode(t, o.Code), share.ReceiveOptions{}); !errors.Is(err, share.ErrRefused) || !strings.Contains(err.Error(), "used") {
		t.Errorf("a used code: %v", err)
	}
	if p, err := ann.Lib.ResolveReceiver("Bob's phone"); p != bob.ID() { // a peer of an earlier offer, which is not announced now
		t.Errorf("the name of a device that has got something means %s, %v", p, err)
	}
	if p, err := ann.Lib.ResolveReceiver("carol"); !errors.Is(err, share.ErrNotFound) {
		t.Errorf("a name that nobody has means %s, %v", p, err)
	}
}

// Other peers may claim the number of a code. The one that knows the words is found, and each of the others
// can test one guess.
func TestOnlyWhoKnowsTheWordsIsBelieved(t *testing.T) {
	// This test runs alone, because the search has only 1.5 s for ann after the first refusal.
	net := librarytest.StartNetwork(t, 2)
	ann, bob := net[1], net[2]
	o, err := ann.Lib.Send(t.Context(), share.SendOptions{Text: "for bob"})
	if err != nil {
		t.Fatal(err)
	}
	code := peertest.ParseCode(t, o.Code)
	var guesses atomic.Int32
	var others []peer.AddrInfo
	for range 3 {
		other := peertest.Start(t, nil, peertest.Handlers{offer.CodeProtocol: func(_ context.Context, s network.Stream) error {
			offer.AuthenticateReceiver(s, func(string) (offer.CodeCheck, error) {
				return offer.CodeCheck{Words: "zoo-zoo-zoo", Judge: func(right bool) (int, error) {
					if right {
						t.Error("a guess was right")
					}
					guesses.Add(1)
					return 0, nil
				}}, nil
			}, s.Conn().LocalPeer(), s.Conn().RemotePeer(), rand.Reader)
			return nil
		}})
		others = append(others, other.AddrInfo())
	}
	for announced := false; !announced; { // otherwise the refusals of the others could end the search before ann is found
		for p := range bob.FindProviders(t.Context(), code.Key()) {
			announced = announced || p.ID == ann.ID()
		}
	}
	got, err := bob.Lib.ReceiveCode(t.Context(), code, share.ReceiveOptions{Peers: others})
	if err != nil || got.From != ann.ID() || got.Text != "for bob" {
		t.Errorf("offered %+v, %v", got, err)
	}
	if n := guesses.Load(); n > 3 {
		t.Errorf("three peers had %d guesses", n)
	}
}
