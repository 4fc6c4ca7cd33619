package share

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
)

// rivals are two publishers of different contents under one name, and a peer that asks for it.
type rivals struct {
	ann, eve     *testPeer
	byAnn, byEve report.Share
	getter       *testPeer
	peers        []peer.AddrInfo // addresses of the publishers, if there is no other way to find them
	stopAnn      func()
	port         int // port of their local network
	notes        []string
	tried        []report.Tried // the sources that the last download has asked
	groups       []Indexed
	groupErr     error
}

// simulateRivals runs a test in virtual time, where both publishers always answer in time.
func simulateRivals(t *testing.T, where string, test func(*testing.T, *rivals)) {
	t.Helper()
	peertest.SimulateLAN(t, func(t *testing.T) { test(t, startRivals(t, where)) })
}

// startRivals runs them on the DHT, on a local network, or with known addresses.
func startRivals(t *testing.T, where string) *rivals {
	t.Helper()
	r := &rivals{}
	var c node.Config
	switch where {
	case "dht":
		helper, _ := startPeer(t, node.Config{Role: node.RoleHelper})
		c.Bootstrap = []peer.AddrInfo{helper.AddrInfo()}
	case "lan":
		r.port = peertest.LANPort(t)
		c.NoDHT = true
		c.LANPort = r.port
	default:
		c.NoDHT = true
	}
	r.ann, r.stopAnn = startPeer(t, c)
	r.eve, _ = startPeer(t, c)
	r.getter, _ = startPeer(t, c)
	if where == "dht" {
		for _, p := range []*testPeer{r.ann, r.eve, r.getter} {
			awaitDHT(t, p)
		}
	}
	r.byAnn = r.ann.add(t, r.ann.write(t, "report.pdf", []byte("ann's")), AddOptions{})
	r.byEve = r.eve.add(t, r.eve.write(t, "report.pdf", []byte("eve's")), AddOptions{})
	if where == "lan" {
		r.getter.waitNeighbors(t, 2)
	}
	// A search ends after seconds. On a busy machine, it would not always have time for the handshakes.
	for _, p := range []*testPeer{r.ann, r.eve} {
		if err := r.getter.Connect(t.Context(), p.AddrInfo()); err != nil {
			t.Fatal(err)
		}
	}
	if where == "address" {
		r.peers = []peer.AddrInfo{r.ann.AddrInfo(), r.eve.AddrInfo()}
	}
	r.getter.lib.SetIndex(func(_ context.Context, _ string, name names.Name) ([]Indexed, error) {
		if r.groupErr == nil && name.Lookup() != "report.pdf" {
			return nil, report.ErrNotFound
		}
		return r.groups, r.groupErr
	}, func() bool { return len(r.groups) > 0 || r.groupErr != nil })
	return r
}

// waitNeighbors waits until p knows count neighbors.
func (p *testPeer) waitNeighbors(t *testing.T, count int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	for all := range p.WatchNeighbors(ctx) {
		if len(all) >= count {
			return
		}
	}
	t.Fatalf("there are not %d neighbors after 20 s", count)
}

func (r *rivals) get(t *testing.T, what string, o GetOptions) (content.ID, error) {
	t.Helper()
	r.notes = nil
	r.tried = nil
	o.Dir = t.TempDir()
	o.NoServe = true
	o.Peers = r.peers
	o.Note = func(s string) { r.notes = append(r.notes, s) }
	if o.Tried == nil {
		o.Tried = func(e report.Tried) { r.tried = append(r.tried, e) }
	}
	got, err := r.getter.get(t, what, o)
	return got.ID, err
}

// mustGet checks which content a download returns.
func (r *rivals) mustGet(t *testing.T, what string, o GetOptions, want report.Share) {
	t.Helper()
	if id, err := r.get(t, what, o); err != nil || id != want.ID {
		t.Errorf("Get(%s) = %s, %v, want %s; notes: %q, tried: %+v", what, id.Short(), err, want.ID.Short(), r.notes, r.tried)
	}
}

// mustFail checks the error of a download.
func (r *rivals) mustFail(t *testing.T, what string, o GetOptions, want error) {
	t.Helper()
	if id, err := r.get(t, what, o); !errors.Is(err, want) {
		t.Errorf("Get(%s) = %s, %v, want %v; notes: %q, tried: %+v", what, id.Short(), err, want, r.notes, r.tried)
	}
}

func (r *rivals) noted(part string) bool { return strings.Contains(strings.Join(r.notes, "\n"), part) }

func TestRivalsAreNeverPickedSilently(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	for _, where := range []string{"dht", "lan", "address"} {
		t.Run(where, func(t *testing.T) {
			simulateRivals(t, where, func(t *testing.T, r *rivals) {
				lib := r.getter.lib
				// No publisher is trusted.
				r.mustFail(t, "report.pdf", GetOptions{}, ErrAmbiguous)
				r.mustFail(t, "REPORT.pdf", GetOptions{Any: true}, ErrAmbiguous)
				r.mustFail(t, "report.pdf", GetOptions{Strict: true}, ErrAmbiguous)
				what := names.What{Name: "report.pdf"}
				var err error
				for _, err = range lib.Entries(t.Context(), what, FindOptions{Peers: r.peers}) {
				}
				if !errors.Is(err, ErrAmbiguous) {
					t.Errorf("Entries ends with %v, want ErrAmbiguous", err)
				}
				_, err = lib.Look(t.Context(), what, OpenOptions{Peers: r.peers})
				if !errors.Is(err, ErrAmbiguous) {
					t.Errorf("Look fails with %v, want ErrAmbiguous", err)
				}
				found, err := lib.Find(t.Context(), what, FindOptions{Peers: r.peers})
				if err != nil || len(found) != 2 {
					t.Errorf("Find = %v, %v, want both", found, err)
				}
				r.mustGet(t, r.ann.ID().String()+"/report.pdf", GetOptions{}, r.byAnn)
				r.mustGet(t, r.eve.ID().String()+"/report.pdf", GetOptions{Strict: true}, r.byEve)
				r.mustFail(t, "report.pdf", GetOptions{}, ErrAmbiguous) // neither download recorded a choice for the bare name
				r.mustFail(t, "report.pdf#"+r.byEve.ID.Hex()[:8], GetOptions{Strict: true}, report.ErrRefused)
				r.mustFail(t, "report.pdf#00000000", GetOptions{}, report.ErrNotFound)
				r.mustFail(t, "ann/report.pdf", GetOptions{}, names.ErrBadWhat)

				// One publisher is trusted.
				if _, err := lib.TrustPeer(r.ann.ID(), "ann"); err != nil {
					t.Fatal(err)
				}
				r.mustGet(t, "ann/report.pdf", GetOptions{}, r.byAnn)
				r.mustGet(t, "Report.pdf", GetOptions{Strict: true}, r.byAnn)
				if !r.noted("says otherwise: report.pdf#" + r.byEve.ID.Short()) {
					t.Errorf("notes %q do not show who says otherwise", r.notes)
				}
				// A choice is remembered, and remains after the petname was removed.
				if err := lib.Untrust(r.ann.ID()); err != nil {
					t.Fatal(err)
				}
				r.mustGet(t, "report.pdf", GetOptions{}, r.byAnn)
				r.mustGet(t, "report.pdf#"+r.byEve.ID.Hex()[:32], GetOptions{Strict: true}, r.byEve)
				r.mustGet(t, "report.pdf", GetOptions{From: r.eve.ID()}, r.byEve)
				if !r.noted("remains the choice for this name") {
					t.Errorf("notes %q do not tell that the choice stays", r.notes)
				}
				r.mustGet(t, "report.pdf", GetOptions{}, r.byAnn)

				// The choice of an unknown publisher's file does not make the publisher trusted.
				if err := lib.Forget("report.pdf"); err != nil {
					t.Fatal(err)
				}
				r.mustGet(t, "report.pdf", GetOptions{Pick: r.byEve.ID}, r.byEve)
				r.mustGet(t, "report.pdf", GetOptions{}, r.byEve)
				if !r.noted("unverified name") {
					t.Errorf("notes %q do not say that the name is unverified", r.notes)
				}
				r.mustFail(t, "report.pdf", GetOptions{Strict: true}, report.ErrRefused)
				if _, err := lib.TrustPeer(r.ann.ID(), "ann"); err != nil {
					t.Fatal(err)
				}
				r.mustFail(t, "report.pdf", GetOptions{}, report.ErrChanged)
				r.groups = []Indexed{{Group: "office", Name: "report.pdf", ID: r.byEve.ID, Kind: names.KindFile, Size: r.byEve.Size, Holders: []peer.AddrInfo{r.eve.AddrInfo()}}}
				r.mustGet(t, "report.pdf", GetOptions{}, r.byEve) // the group takes precedence over ann, and has the same content
				r.groups[0].ID, r.groups[0].Holders = r.byAnn.ID, []peer.AddrInfo{r.ann.AddrInfo()}
				r.mustFail(t, "report.pdf", GetOptions{}, report.ErrChanged)
				r.mustGet(t, "@office/report.pdf", GetOptions{Strict: true}, r.byAnn)
				r.mustFail(t, "@office/other.pdf", GetOptions{Any: true}, report.ErrNotFound)
				r.mustGet(t, "report.pdf", GetOptions{AcceptChange: true}, r.byAnn)
				r.groups = nil
				r.groupErr = errors.New("no quorum")
				r.mustFail(t, "report.pdf", GetOptions{}, r.groupErr) // the choice was removed
				r.groupErr = nil
				r.mustGet(t, "report.pdf", GetOptions{}, r.byAnn)
				if trust, err := lib.Trust(); err != nil || len(trust.Choices) != 1 || trust.Choices[0].Publisher != r.ann.ID() {
					t.Errorf("the book says %+v, %v, want ann chosen", trust.Choices, err)
				}
			})
		})
	}
}

func TestATrustedPublisherThatCantBeAskedIsNotReplacedByStrangers(t *testing.T) {
	t.Parallel()
	simulateRivals(t, "dht", func(t *testing.T, r *rivals) {
		lib := r.getter.lib
		gone := peertest.NewPublisher(t)
		if _, err := lib.TrustPeer(gone.ID, "gone"); err != nil {
			t.Fatal(err)
		}
		r.mustFail(t, "report.pdf", GetOptions{}, ErrMustKnow)
		r.mustFail(t, "report.pdf", GetOptions{}, report.ErrUnreachable)
		r.mustFail(t, "gone/report.pdf", GetOptions{}, report.ErrUnreachable)
		r.mustFail(t, "report.pdf", GetOptions{Any: true}, ErrAmbiguous)
		r.mustGet(t, "report.pdf", GetOptions{From: r.eve.ID()}, r.byEve)
		// If another trusted publisher answers, that is sufficient, and the user is told what could not be
		// checked.
		if err := lib.Forget("report.pdf"); err != nil {
			t.Fatal(err)
		}
		if _, err := lib.TrustPeer(r.ann.ID(), "ann"); err != nil {
			t.Fatal(err)
		}
		r.mustGet(t, "report.pdf", GetOptions{}, r.byAnn)
		if !r.noted("gone is unreachable, so its meaning of this name was not checked") {
			t.Errorf("notes %q do not tell of who can't be asked", r.notes)
		}
		// Two trusted publishers disagree.
		if err := errors.Join(lib.Forget("report.pdf"), lib.Untrust(gone.ID)); err != nil {
			t.Fatal(err)
		}
		if _, err := lib.TrustPeer(r.eve.ID(), "eve"); err != nil {
			t.Fatal(err)
		}
		r.mustFail(t, "report.pdf", GetOptions{}, ErrAmbiguous)
		// The last known manifest of an offline publisher counts: here its record in the DHT.
		if err := lib.Untrust(r.eve.ID()); err != nil {
			t.Fatal(err)
		}
		r.eve.add(t, r.eve.write(t, "a copy.bin", []byte("ann's")), AddOptions{})
		peertest.AwaitWord(t, r.getter.Node, r.ann.ID(), "report.pdf", false)
		r.stopAnn()
		r.mustGet(t, "report.pdf", GetOptions{}, r.byAnn)
	})
}

func TestAGroupThatCantBeAskedIsNotReplacedByStrangers(t *testing.T) {
	t.Parallel()
	simulateRivals(t, "address", func(t *testing.T, r *rivals) {
		r.groupErr = errors.New("no quorum")
		r.mustFail(t, "report.pdf", GetOptions{}, r.groupErr)
		r.mustFail(t, "report.pdf", GetOptions{Any: true}, ErrAmbiguous)
		r.mustGet(t, "report.pdf", GetOptions{From: r.ann.ID()}, r.byAnn)
		r.mustGet(t, "report.pdf", GetOptions{}, r.byAnn) // this download recorded a choice
		if !r.noted("a group is unreachable, so its meaning of this name was not checked") {
			t.Errorf("notes %q do not tell of the group", r.notes)
		}
	})
}

func TestBlockedPeersAndContentsAreNotDealtWith(t *testing.T) {
	t.Parallel()
	r := startRivals(t, "dht")
	lib := r.getter.lib
	if err := lib.Block(r.eve.ID(), zeroID); err != nil {
		t.Fatal(err)
	}
	r.mustGet(t, "report.pdf", GetOptions{}, r.byAnn)
	r.mustFail(t, r.eve.ID().String()+"/report.pdf", GetOptions{}, report.ErrRefused)
	r.mustFail(t, r.eve.lib.Link(r.byEve).String(), GetOptions{}, report.ErrNotFound) // its only source is not dialled
	if err := errors.Join(lib.Unblock(r.eve.ID(), zeroID), lib.Block("", r.byAnn.ID)); err != nil {
		t.Fatal(err)
	}
	r.mustFail(t, r.byAnn.ID.String(), GetOptions{}, report.ErrRefused)
	r.mustGet(t, "report.pdf", GetOptions{}, r.byEve)
	if err := lib.Unblock("", r.byEve.ID); !errors.Is(err, ErrNotInBook) {
		t.Errorf("Unblock of what is not blocked = %v, want ErrNotInBook", err)
	}
	if err := lib.Block(r.getter.ID(), zeroID); !errors.Is(err, report.ErrRefused) {
		t.Errorf("Block of itself = %v, want ErrRefused", err)
	}
	// A blocked peer is not served either.
	if err := r.ann.lib.Block(r.getter.ID(), zeroID); err != nil {
		t.Fatal(err)
	}
	if err := lib.Unblock("", r.byAnn.ID); err != nil {
		t.Fatal(err)
	}
	if id, err := r.get(t, r.ann.lib.Link(r.byAnn).String(), GetOptions{}); err == nil {
		t.Errorf("a peer that is blocked gets %s", id)
	}
}

func TestOneNetworkCountsOnce(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		a, b string
		same bool
	}{
		{"/ip4/192.0.2.1/tcp/1", "/ip4/192.0.2.254/udp/4/quic-v1", true},
		{"/ip4/192.0.2.1/tcp/1", "/ip4/192.0.3.1/tcp/1", false},
		{"/ip6/2001:db8:1::1/tcp/1", "/ip6/2001:db8:1:ffff::1/tcp/1", true},
		{"/ip6/2001:db8:1::1/tcp/1", "/ip6/2001:db8:2::1/tcp/1", false},
		{"/ip6/::ffff:192.0.2.1/tcp/1", "/ip4/192.0.2.9/tcp/1", true},
	} {
		if same := node.NetworkOf(ma.StringCast(test.a)) == node.NetworkOf(ma.StringCast(test.b)); same != test.same {
			t.Errorf("%s and %s are one network: %t, want %t", test.a, test.b, same, test.same)
		}
	}
	if node.NetworkOf(nil) != (netip.Prefix{}) {
		t.Error("no address is in a network")
	}
}

func TestExplainTellsEverySource(t *testing.T) {
	t.Parallel()
	r := startRivals(t, "dht")
	var tried []report.Tried
	o := GetOptions{Tried: func(e report.Tried) { tried = append(tried, e) }, From: r.ann.ID()}
	r.mustGet(t, "report.pdf", o, r.byAnn)
	find := func(what string, match func(report.Tried) bool) {
		t.Helper()
		for _, e := range tried {
			if match(e) {
				return
			}
		}
		t.Errorf("--explain does not tell of %s: %+v", what, tried)
	}
	find("the publisher, with its bytes", func(e report.Tried) bool {
		return e.Peer == r.ann.ID() && e.Bytes == 5 && e.Addr != "" && e.Via != "" && !e.Issued.IsZero() && e.Error == ""
	})
	// A download from a publisher may end before the DHT answers. A name without a publisher or a choice waits for the DHT.
	if err := r.getter.lib.Forget("report.pdf"); err != nil {
		t.Fatal(err)
	}
	tried = nil
	r.mustGet(t, "report.pdf", GetOptions{Tried: o.Tried, Pick: r.byEve.ID}, r.byEve)
	find("the DHT, with a count", func(e report.Tried) bool { return e.Source == "DHT" && e.Count > 0 })
	r.stopAnn()
	tried = nil
	if err := r.getter.lib.Block(r.eve.ID(), zeroID); err != nil {
		t.Fatal(err)
	}
	if _, err := r.get(t, r.byAnn.ID.String(), o); err == nil {
		t.Fatal("a content that nobody has was got")
	}
	find("the publisher that is gone, with an error", func(e report.Tried) bool { return e.Peer == r.ann.ID() && e.Error != "" })
}
