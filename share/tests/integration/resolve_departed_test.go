package integration

import (
	"errors"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
)

// popularName is a simulated network in which silent providers have announced the name, the ID and the word of one file.
type popularName struct {
	t      *testing.T
	server peer.AddrInfo
	id     content.ID
}

const handbookText = "the handbook"

func newPopularName(t *testing.T, providers int, areConnected bool) *popularName {
	server, _ := librarytest.Start(t, node.Config{Role: node.RoleHelper})
	w := &popularName{t: t, server: server.AddrInfo(), id: content.Root([]byte(handbookText))}
	keys := []mh.Multihash{names.Name("handbook").Key(), w.id.Multihash(), names.WordKey("handbook")}
	peertest.AnnounceSilentProviders(t, w.server, providers, areConnected, keys...)
	return w
}

func (w *popularName) join(role node.Role) (*librarytest.Peer, func()) {
	p, stop := librarytest.Start(w.t, node.Config{Role: role, Bootstrap: []peer.AddrInfo{w.server}})
	librarytest.AwaitDHT(w.t, p)
	return p, stop
}

func (w *popularName) share(text string) {
	p, _ := w.join(node.RolePeer)
	p.Add(w.t, p.Write(w.t, "handbook", []byte(text)), share.AddOptions{})
	time.Sleep(time.Minute) // of simulated time, in which the word is announced too
}

// get downloads with a new device, and returns how many providers it has dialled.
func (w *popularName) get(what string) (took time.Duration, dialled int, err error) {
	p, stop := w.join(node.RoleVisitor)
	defer stop()

	began := time.Now()
	_, err = p.Get(w.t, what, share.GetOptions{NoServe: true, Tried: func(e report.Tried) {
		if e.Source == "peer" && e.Found == report.FoundDHT {
			dialled++
		}
	}})
	return time.Since(began), dialled, err
}

func TestConnectedProviderIsFoundAmongManyDeparted(t *testing.T) {
	testset.Simulation(t, "runs hundreds of nodes")
	peertest.SimulateLAN(t, func(t *testing.T) {
		w := newPopularName(t, testset.Count(200, 600, 1000), false)
		for _, what := range []string{"handbook", w.id.String()} {
			took, _, err := w.get(what)
			if !errors.Is(err, share.ErrUnreachable) || took > 30*time.Second {
				t.Errorf("Get(%s) while all are away = %v after %s, want ErrUnreachable within 30 s", what, err, took)
			}
		}

		w.share(handbookText)
		for range testset.Count(5, 10, 100) {
			for _, what := range []string{"handbook", w.id.String()} {
				if took, _, err := w.get(what); err != nil || took > 2*time.Second {
					t.Errorf("Get(%s) = %v after %s, want the file within 2 s", what, err, took)
				}
			}

			seeker, stop := w.join(node.RoleVisitor)
			found, err := seeker.Lib.Search(t.Context(), peertest.ParseQuery(t, "handbook"), share.SearchOptions{})
			if err != nil || len(found.Hits) != 1 {
				t.Errorf("Search = %d results, %v, want one", len(found.Hits), err)
			}
			stop()
		}

		w.share("another handbook")
		for range 5 {
			if _, _, err := w.get("handbook"); !errors.Is(err, share.ErrAmbiguous) {
				t.Errorf("Get of a name with two contents = %v, want ErrAmbiguous", err)
			}
		}
	})
}

func TestSlowDHTStillRevealsASecondContent(t *testing.T) {
	peertest.SimulateLAN(t, func(t *testing.T) {
		machine := peertest.AddMachine(t)
		server, _ := librarytest.Start(t, node.Config{Role: node.RoleHelper, Machine: machine})
		w := &popularName{t: t, server: server.AddrInfo()}
		w.share(handbookText)
		named, _ := librarytest.Start(t, node.Config{NoDHT: true})
		named.Add(t, named.Write(t, "handbook", []byte("another handbook")), share.AddOptions{})

		machine.Silence(2 * time.Second)
		getter, _ := librarytest.Start(t, node.Config{Role: node.RoleVisitor, Bootstrap: []peer.AddrInfo{w.server}})
		_, err := getter.Get(t, "handbook", share.GetOptions{NoServe: true, Peers: []peer.AddrInfo{named.AddrInfo()}})
		if !errors.Is(err, share.ErrAmbiguous) {
			t.Errorf("Get = %v, want ErrAmbiguous", err)
		}
	})
}

func TestFloodOfConnectedProvidersThatAreSilentIsBounded(t *testing.T) {
	testset.Simulation(t, "runs hundreds of nodes")
	peertest.SimulateLAN(t, func(t *testing.T) {
		w := newPopularName(t, 150, true)
		for _, what := range []string{"handbook", w.id.String()} {
			took, dialled, err := w.get(what)
			if !errors.Is(err, share.ErrUnreachable) || took > 30*time.Second || dialled == 0 || dialled > 100 {
				t.Errorf("Get(%s) = %v after %s and %d dials, want ErrUnreachable within 30 s and 100 dials", what, err, took, dialled)
			}
		}
	})
}

// A device that no longer shares a name stays a provider until its record expires.
func TestProvidersThatNoLongerHaveANameUseUpNoLimit(t *testing.T) {
	testset.Simulation(t, "runs 150 nodes")
	peertest.SimulateLAN(t, func(t *testing.T) {
		w := newPopularName(t, 0, false)
		for range 150 {
			p, _ := w.join(node.RoleVisitor)
			if sent, err := p.Provide(t.Context(), names.Name("handbook").Key(), node.ReachAll); sent == 0 {
				t.Fatalf("Provide reaches no DHT: %v", err)
			}
		}

		w.share(handbookText)
		for range 15 {
			if _, _, err := w.get("handbook"); err != nil {
				t.Errorf("Get = %v, want the file", err)
			}
		}
	})
}

func TestSenderOfACodeIsFoundAmongManyDeparted(t *testing.T) {
	testset.Simulation(t, "runs hundreds of nodes")
	peertest.SimulateLAN(t, func(t *testing.T) {
		w := newPopularName(t, 0, false)
		ann, _ := w.join(node.RolePeer)
		offer, err := ann.Lib.Send(t.Context(), share.SendOptions{Text: "for bob"})
		if err != nil {
			t.Fatal(err)
		}
		code := peertest.ParseCode(t, offer.Code)
		peertest.AnnounceSilentProviders(t, w.server, 300, false, code.Key())

		bob, _ := w.join(node.RoleVisitor)
		began := time.Now()
		got, err := bob.Lib.ReceiveCode(t.Context(), code, share.ReceiveOptions{SearchMax: time.Minute})
		if took := time.Since(began); err != nil || got.Text != "for bob" || took > 2*time.Second {
			t.Errorf("ReceiveCode = %q, %v after %s, want the text within 2 s", got.Text, err, took)
		}
	})
}
