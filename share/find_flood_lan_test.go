package share

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/lookup/resolve"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
)

// Neighbors that claim thousands of contents under one name.

// floodOf answers a request for a name with as many manifests as fit, each of another publisher and another
// content. Requests for their data are never answered.
func floodOf(t *testing.T, name names.Name, seed string) peertest.Handlers {
	t.Helper()
	var answer []byte
	for i := range wire.MetaManifestsMax {
		p := peertest.NewPublisher(t)
		answer = append(answer, peertest.ManifestLine(p.Sign(t, p.Manifest(name, content.Root(fmt.Append(nil, seed, i)), 10)))...)
	}
	return peertest.Handlers{wire.MetaProtocol: peertest.AnswerMeta(append(answer, peertest.EndLine...)), wire.DataProtocol: peertest.Hang}
}

func TestAFloodOfTheLocalNetworkDecidesNothing(t *testing.T) {
	testset.SoakOnly(t, "runs sixty nodes")
	const flooders = 60
	simulateRivals(t, "lan", func(t *testing.T, r *rivals) {
		lib := r.getter.lib
		timed := func(what string, o GetOptions) (id content.ID, err error) {
			t.Helper()
			begun := time.Now()
			id, err = r.get(t, what, o)
			if took := time.Since(begun); took > 30*time.Second { // see resolve.Request.Probe
				t.Errorf("Get(%s) takes %s in a flood, want at most 30 s", what, took)
			}
			return id, err
		}
		must := func(what string, o GetOptions, want report.Share) {
			t.Helper()
			if id, err := timed(what, o); err != nil || id != want.ID {
				t.Errorf("Get(%s) in a flood = %s, %v, want %s", what, id.Short(), err, want.ID.Short())
			}
		}
		// The user chooses ann's file before the flood begins.
		r.mustGet(t, "report.pdf", GetOptions{Pick: r.byAnn.ID}, r.byAnn)
		for i := range flooders {
			peertest.StartLANLiar(t, r.port, floodOf(t, "report.pdf", fmt.Sprintf("flooder %d ", i)))
		}
		r.getter.waitNeighbors(t, flooders)
		must("report.pdf", GetOptions{}, r.byAnn)
		must(r.ann.ID().String()+"/report.pdf", GetOptions{Strict: true}, r.byAnn)
		must("report.pdf", GetOptions{From: r.ann.ID()}, r.byAnn)

		if err := lib.Forget("report.pdf"); err != nil {
			t.Fatal(err)
		}
		for _, o := range []GetOptions{{}, {Any: true}, {Strict: true}} {
			id, err := timed("Report.pdf", o)
			many, isAmbiguous := errors.AsType[*AmbiguousError](err)
			if !isAmbiguous {
				t.Fatalf("Get in a flood = %s, %v, want it ambiguous", id.Short(), err)
			}
			if !many.Partial {
				t.Errorf("Get in a flood = %v, want it partial", many)
			}
			if n := len(many.Candidates); n > 2+flooders*resolve.ClaimsMax {
				t.Errorf("%d candidates are kept of %d that are claimed", n, flooders*wire.MetaManifestsMax)
			}
		}
		// The flood may prevent that ann is asked. Then nothing is found, but never another peer's file.
		if id, err := timed("report.pdf#"+r.byAnn.ID.Hex()[:16], GetOptions{}); id != r.byAnn.ID && !errors.Is(err, report.ErrNotFound) {
			t.Errorf("Get of ann's prefix in a flood = %s, %v, want hers or ErrNotFound", id.Short(), err)
		} else if err == nil {
			if err := lib.Forget("report.pdf"); err != nil {
				t.Fatal(err)
			}
		}
		r.groups = []Indexed{{Group: "office", Name: "report.pdf", ID: r.byAnn.ID, Kind: names.KindFile, Size: r.byAnn.Size, Holders: []peer.AddrInfo{r.ann.AddrInfo()}}}
		must("@office/report.pdf", GetOptions{Strict: true}, r.byAnn)
		must("report.pdf", GetOptions{}, r.byAnn)
		r.groups = nil
		if _, err := lib.TrustPeer(r.ann.ID(), "ann"); err != nil {
			t.Fatal(err)
		}
		must("ann/report.pdf", GetOptions{Strict: true}, r.byAnn)
		must("report.pdf", GetOptions{Strict: true}, r.byAnn)
	})
}

// TestOneNeighborIsOneVoiceAmongMany: one neighbor claims as many contents as fit into an answer, each of
// another publisher.
func TestOneNeighborIsOneVoiceAmongMany(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	simulateRivals(t, "lan", func(t *testing.T, r *rivals) {
		peertest.StartLANLiar(t, r.port, floodOf(t, "report.pdf", "one"))
		r.getter.waitNeighbors(t, 3)
		f, err := r.getter.lib.resolver.Search(t.Context(), names.What{Name: "report.pdf"}, resolve.Options{}, report.NewMeter(nil, report.PhaseLocal), nil)
		defer f.End()
		if err != nil || !f.Partial || len(f.Candidates) > 2+resolve.ClaimsMax {
			t.Errorf("find = %d candidates, partial %t, %v, want at most %d of %d, and that they are not all",
				len(f.Candidates), f.Partial, err, 2+resolve.ClaimsMax, 2+wire.MetaManifestsMax)
		}
		for _, want := range []report.Share{r.byAnn, r.byEve} {
			if !slices.ContainsFunc(f.Candidates, func(c Candidate) bool { return c.ID == want.ID }) {
				t.Errorf("%s is not among the candidates", want.ID.Short())
			}
		}
		r.mustFail(t, "report.pdf", GetOptions{}, ErrAmbiguous)
	})
}

// TestAPublisherThatForgotIsNotReplacedByStrangers: a publisher with a petname offers an older version than
// the one that was downloaded, as after a restore of its data directory.
func TestAPublisherThatForgotIsNotReplacedByStrangers(t *testing.T) {
	t.Parallel()
	r := startRivals(t, "address")
	lib := r.getter.lib
	newer := r.eve.add(t, r.eve.write(t, "a copy.bin", []byte("ann's, and newer")), AddOptions{})
	r.peers[1] = r.eve.AddrInfo()
	v := catalog.Version{ID: newer.ID, Kind: names.KindFile, Size: newer.Size, Seq: time.Now().Add(time.Hour).UnixMilli(), At: time.Now()}
	if err := lib.catalog.PutVersion(r.ann.ID(), "report.pdf", v); err != nil {
		t.Fatal(err)
	}
	if _, err := lib.TrustPeer(r.ann.ID(), "ann"); err != nil {
		t.Fatal(err)
	}
	found, err := lib.Find(t.Context(), names.What{Name: "report.pdf"}, FindOptions{Peers: r.peers})
	if err != nil || len(found) != 1 || found[0].ID != newer.ID {
		t.Errorf("Find = %v, %v, want what was got from ann before", found, err)
	}
	if id, err := r.get(t, "report.pdf", GetOptions{}); err == nil && id != newer.ID {
		t.Errorf("Get = %s, want %s or an error", id.Short(), newer.ID.Short())
	}
	if !r.noted("ann offers an older version") {
		t.Errorf("notes %q do not tell that ann offers an older version", r.notes)
	}
}

// TestAStrangersChoiceIsCheckedAgainstWhatIsHeld: the user has chosen the file of an unknown publisher. A
// publisher with a petname is offline, and another file was downloaded from it before under the same name.
func TestAStrangersChoiceIsCheckedAgainstWhatIsHeld(t *testing.T) {
	t.Parallel()
	r := startRivals(t, "address")
	lib := r.getter.lib
	r.mustGet(t, r.ann.ID().String()+"/report.pdf", GetOptions{}, r.byAnn)
	r.mustGet(t, "report.pdf", GetOptions{Pick: r.byEve.ID}, r.byEve)
	r.stopAnn()
	gone := peertest.NewPublisher(t)
	if _, err := lib.TrustPeer(gone.ID, "gone"); err != nil {
		t.Fatal(err)
	}
	r.mustGet(t, "report.pdf", GetOptions{}, r.byEve)
	if !r.noted("gone is unreachable, so its meaning of this name was not checked") {
		t.Errorf("notes %q do not tell of who can't be asked", r.notes)
	}
	if _, err := lib.TrustPeer(r.ann.ID(), "ann"); err != nil {
		t.Fatal(err)
	}
	r.mustFail(t, "report.pdf", GetOptions{}, report.ErrChanged)
}

// TestFromDoesNotContradictWhat: the request names one publisher, and From another.
func TestFromDoesNotContradictWhat(t *testing.T) {
	t.Parallel()
	r := startRivals(t, "address")
	r.groups = []Indexed{{Group: "office", Name: "report.pdf", ID: r.byAnn.ID, Kind: names.KindFile, Size: r.byAnn.Size, Holders: []peer.AddrInfo{r.ann.AddrInfo()}}}
	r.mustFail(t, "@office/report.pdf", GetOptions{From: r.eve.ID()}, names.ErrBadWhat)
	r.mustFail(t, r.ann.ID().String()+"/report.pdf", GetOptions{From: r.eve.ID()}, names.ErrBadWhat)
	r.mustGet(t, r.ann.ID().String()+"/report.pdf", GetOptions{From: r.ann.ID()}, r.byAnn)
}

// TestWhoDoesNotAnswerInTimeIsTold: neighbors that claim the name and never answer occupy all slots, so that
// only one content is found.
func TestWhoDoesNotAnswerInTimeIsTold(t *testing.T) {
	testset.Long(t, "waits for seconds")
	t.Parallel()
	r := startRivals(t, "lan")
	peertest.StartLANLiars(t, 3, r.port, peertest.Handlers{wire.MetaProtocol: peertest.Hang})
	r.getter.waitNeighbors(t, 5)
	if err := r.getter.lib.Block(r.eve.ID(), zeroID); err != nil {
		t.Fatal(err)
	}
	r.mustGet(t, "report.pdf", GetOptions{}, r.byAnn)
	if !r.noted("3 more devices claim this name but did not respond in time") {
		t.Errorf("notes %q do not tell of those that say nothing", r.notes)
	}
	if err := r.getter.lib.Block(r.ann.ID(), zeroID); err != nil {
		t.Fatal(err)
	}
	if err := r.getter.lib.Unblock(r.eve.ID(), zeroID); err != nil {
		t.Fatal(err)
	}
	r.mustGet(t, "report.pdf", GetOptions{}, r.byEve)
	if !r.noted("is blocked and was ignored") {
		t.Errorf("notes %q do not tell that the choice is blocked", r.notes)
	}
}

// TestAFloodIsNotRememberedInThePlaceOfOthers: a flood must not displace the records of when a content was
// first seen.
func TestAFloodIsNotRememberedInThePlaceOfOthers(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	simulateRivals(t, "lan", func(t *testing.T, r *rivals) {
		r.mustFail(t, "report.pdf", GetOptions{}, ErrAmbiguous)
		for i := range 5 {
			peertest.StartLANLiar(t, r.port, floodOf(t, "report.pdf", fmt.Sprint(i)))
		}
		r.getter.waitNeighbors(t, 7)
		r.mustFail(t, "report.pdf", GetOptions{}, ErrAmbiguous)
		if n := r.getter.lib.buckets(t)["sightings"]; n > 2+resolve.SeenMax {
			t.Errorf("%d contents are remembered, want %d at most", n, 2+resolve.SeenMax)
		}
	})
}

// TestAFloodOfTheDHTHidesNoNeighbor: the DHT has more providers of a name than are asked, and the honest one
// is only on the local network.
func TestAFloodOfTheDHTHidesNoNeighbor(t *testing.T) {
	testset.SoakOnly(t, "runs seventy nodes")
	helper, _ := startPeer(t, node.Config{Role: node.RoleHelper})
	boot := []peer.AddrInfo{helper.AddrInfo()}
	port := peertest.LANPort(t)
	for i := range report.AskedMax + 2 {
		p := peertest.NewPublisher(t)
		line := peertest.ManifestLine(p.Sign(t, p.Manifest("report.pdf", content.Root([]byte{byte(i)}), 10)))
		n := peertest.Start(t, boot, peertest.Handlers{wire.MetaProtocol: peertest.AnswerMeta(append(line, peertest.EndLine...)), wire.DataProtocol: peertest.Hang})
		if sent, err := n.Provide(t.Context(), names.Name("report.pdf").Key(), node.ReachAll); sent == 0 || err != nil {
			t.Fatalf("Provide = %d, %v", sent, err)
		}
	}
	ann, byAnn := neighbor(t, port, "report.pdf", []byte("ann's"), AddOptions{})
	getter, _ := startPeer(t, node.Config{LANPort: port, Bootstrap: boot})
	awaitDHT(t, getter)
	getter.waitNeighbors(t, 1)
	// With a connection, it answers in time even on a busy machine.
	if err := getter.Connect(t.Context(), ann.AddrInfo()); err != nil {
		t.Fatal(err)
	}
	f, err := getter.lib.resolver.Search(t.Context(), names.What{Name: "report.pdf"}, resolve.Options{}, report.NewMeter(nil, report.PhaseLocal), nil)
	defer f.End()
	if err != nil || !f.Partial || len(f.Candidates) > report.AskedMax+1 {
		t.Errorf("find = %d candidates, partial %t, %v, want at most %d, and that they are not all", len(f.Candidates), f.Partial, err, report.AskedMax+1)
	}
	if !slices.ContainsFunc(f.Candidates, func(c Candidate) bool { return c.ID == byAnn.ID }) {
		t.Error("what the neighbor has is not among the candidates")
	}
	got, err := getter.get(t, ann.ID().String()+"/report.pdf", GetOptions{NoServe: true})
	if err != nil || got.ID != byAnn.ID {
		t.Errorf("Get of the neighbor's name = %s, %v, want %s", got.ID, err, byAnn.ID)
	}
}

func TestNeighborsThatHangKeepNobodyFromBeingAsked(t *testing.T) {
	testset.Long(t, "runs forty nodes")
	if testing.Short() {
		t.Skip("it runs forty nodes, and has three seconds")
	}
	r := startRivals(t, "lan")
	peertest.StartLANLiars(t, 40, r.port, peertest.Handlers{wire.MetaProtocol: peertest.Hang})
	testset.MeasuredWithin(t, 3*time.Second, "Find beside neighbors that hang", func() time.Duration {
		getter, stop := startPeer(t, node.Config{NoDHT: true, LANPort: r.port})
		defer stop()
		getter.waitNeighbors(t, 43)
		start := time.Now()
		found, err := getter.lib.Find(t.Context(), names.What{Name: "report.pdf"}, FindOptions{})
		if err != nil || len(found) == 0 {
			t.Errorf("Find = %v, %v, want what those have that answer", found, err)
		}
		return time.Since(start)
	})
}
