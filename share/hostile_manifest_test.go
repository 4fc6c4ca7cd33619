package share

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/manifest"
	"github.com/p2pshare/p2pshare/share/internal/peertest"
	"github.com/p2pshare/p2pshare/share/internal/resolve"
	"github.com/p2pshare/p2pshare/share/internal/sharetest"
	"github.com/p2pshare/p2pshare/share/internal/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Peers that lie about names.

// answerMeta answers each request on a meta stream with the same bytes.
func answerMeta(answer []byte) func(context.Context, network.Stream) error {
	return func(_ context.Context, s network.Stream) error {
		in := wire.NewLineReader(s)
		for {
			if _, err := wire.ReadLine(in); err != nil {
				return err
			}
			if _, err := s.Write(answer); err != nil {
				return err
			}
		}
	}
}

const endLine = `{"end":true}` + "\n"

func manifestLine(envelope []byte) []byte {
	return slices.Concat([]byte(`{"manifest":`), envelope, []byte("}\n"))
}

// publisher is an identity that signs any data.
type publisher struct {
	key crypto.PrivKey
	id  peer.ID
}

func newPublisher(t *testing.T) publisher {
	t.Helper()
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	id, err := peer.IDFromPrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return publisher{key, id}
}

// manifest returns a valid manifest of a file.
func (p publisher) manifest(name names.Name, id content.ID, size int64) report.Manifest {
	return manifest.New(report.Share{Name: name, ID: id, Kind: names.KindFile, Size: size}, p.id, 0, time.Now())
}

// sign returns m in its envelope, encoded.
func (p publisher) sign(t *testing.T, m report.Manifest) []byte {
	t.Helper()
	body, err := json.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	return p.signRaw(t, body)
}

// signRaw signs data that node.Seal would refuse.
func (p publisher) signRaw(t *testing.T, body []byte) []byte {
	t.Helper()
	signature, err := p.key.Sign(slices.Concat([]byte("p2pshare/envelope/1\x00manifest\x00"), body))
	if err != nil {
		t.Fatal(err)
	}
	e, err := json.Marshal(map[string]string{
		"sender": p.id.String(), "content": base64.StdEncoding.EncodeToString(body), "signature": base64.StdEncoding.EncodeToString(signature),
	})
	if err != nil {
		t.Fatal(err)
	}
	return e
}

// manifestLies are answers to a request for name. id is the ID of a content that no peer has.
var manifestLies = []struct {
	name   string
	answer func(t *testing.T, p publisher, name names.Name, id content.ID) []byte
	notNow bool // it may be honest, so its sender does not count as a liar
}{
	{name: "bad signature", answer: func(t *testing.T, p publisher, name names.Name, id content.ID) []byte {
		e, err := node.DecodeEnvelope(p.sign(t, p.manifest(name, id, 10)))
		if err != nil {
			t.Fatal(err)
		}
		e.Content = bytes.Replace(e.Content, []byte(`"size":10`), []byte(`"size":11`), 1)
		return manifestLine(e.Encode())
	}},
	{name: "signed as another kind", answer: func(t *testing.T, p publisher, name names.Name, id content.ID) []byte {
		body, err := json.Marshal(p.manifest(name, id, 10))
		if err != nil {
			t.Fatal(err)
		}
		e, err := node.Seal(p.key, node.KindName, body)
		if err != nil {
			t.Fatal(err)
		}
		return manifestLine(e.Encode())
	}},
	{name: "another name", answer: func(t *testing.T, p publisher, _ names.Name, id content.ID) []byte {
		return manifestLine(p.sign(t, p.manifest("another name", id, 10)))
	}},
	{name: "expired", notNow: true, answer: func(t *testing.T, p publisher, name names.Name, id content.ID) []byte {
		m := p.manifest(name, id, 10)
		m.Issued, m.Expires = m.Issued.AddDate(-1, 0, 0), m.Expires.AddDate(-1, 0, 0)
		return manifestLine(p.sign(t, m))
	}},
	{name: "sequence number from the far future", notNow: true, answer: func(t *testing.T, p publisher, name names.Name, id content.ID) []byte {
		m := p.manifest(name, id, 10)
		m.Seq = time.Now().AddDate(1, 0, 0).UnixMilli()
		return manifestLine(p.sign(t, m))
	}},
	{name: "issued in the far future", notNow: true, answer: func(t *testing.T, p publisher, name names.Name, id content.ID) []byte {
		m := p.manifest(name, id, 10)
		m.Issued, m.Expires = m.Issued.AddDate(1, 0, 0), m.Expires.AddDate(1, 0, 0)
		return manifestLine(p.sign(t, m))
	}},
	{name: "publisher is not the signer", answer: func(t *testing.T, p publisher, name names.Name, id content.ID) []byte {
		return manifestLine(p.sign(t, newPublisher(t).manifest(name, id, 10)))
	}},
	{name: "name that drives a terminal", answer: func(t *testing.T, p publisher, _ names.Name, id content.ID) []byte {
		return manifestLine(p.sign(t, p.manifest("\x1b]0;pwned\a", id, 10)))
	}},
	{name: "name that climbs", answer: func(t *testing.T, p publisher, _ names.Name, id content.ID) []byte {
		return manifestLine(p.sign(t, p.manifest("../../etc/passwd", id, 10)))
	}},
	{name: "impossible size", answer: func(t *testing.T, p publisher, name names.Name, id content.ID) []byte {
		return manifestLine(p.sign(t, p.manifest(name, id, -1)))
	}},
	{name: "unknown version", notNow: true, answer: func(t *testing.T, p publisher, name names.Name, id content.ID) []byte {
		m := p.manifest(name, id, 10)
		m.V = 2
		return manifestLine(p.sign(t, m))
	}},
	{name: "duplicate keys in the manifest", answer: func(t *testing.T, p publisher, name names.Name, id content.ID) []byte {
		body, err := json.Marshal(p.manifest(name, id, 10))
		if err != nil {
			t.Fatal(err)
		}
		return manifestLine(p.signRaw(t, bytes.Replace(body, []byte(`"size":10`), []byte(`"size":10,"size":11`), 1)))
	}},
	{name: "duplicate keys in the envelope", answer: func(t *testing.T, p publisher, name names.Name, id content.ID) []byte {
		e := p.sign(t, p.manifest(name, id, 10))
		return manifestLine(slices.Concat([]byte(`{"sender":"`+newPublisher(t).id.String()+`",`), e[1:]))
	}},
	{name: "duplicate keys in the answer", answer: func(t *testing.T, p publisher, name names.Name, id content.ID) []byte {
		e := p.sign(t, p.manifest(name, id, 10))
		return slices.Concat([]byte(`{"manifest":`), e, []byte(`,"manifest":`), e, []byte("}\n"))
	}},
	{name: "manifest list without end", answer: func(t *testing.T, p publisher, name names.Name, id content.ID) []byte {
		return bytes.Repeat(manifestLine(p.sign(t, p.manifest(name, id, 10))), 1000)
	}},
	{name: "a manifest of tens of thousands of bytes", answer: func(t *testing.T, p publisher, name names.Name, id content.ID) []byte {
		body, err := json.Marshal(p.manifest(name, id, 10))
		if err != nil {
			t.Fatal(err)
		}
		more := `{"padding":"` + strings.Repeat("x", 40_000) + `",`
		return manifestLine(p.signRaw(t, append([]byte(more), body[1:]...)))
	}},
	{name: "line without end", answer: func(*testing.T, publisher, names.Name, content.ID) []byte {
		return bytes.Repeat([]byte("x"), 4<<20)
	}},
	{name: "string without end", answer: func(*testing.T, publisher, names.Name, content.ID) []byte {
		return slices.Concat([]byte(`{"manifest":{"content":"`), bytes.Repeat([]byte("A"), 4<<20))
	}},
	{name: "empty lines", answer: func(*testing.T, publisher, names.Name, content.ID) []byte { return []byte("\n\n\n\n") }},
	{name: "null", answer: func(*testing.T, publisher, names.Name, content.ID) []byte {
		return []byte("null\n" + `{"manifest":null}` + "\n")
	}},
	{name: "deep JSON", answer: func(*testing.T, publisher, names.Name, content.ID) []byte {
		return append(bytes.Repeat([]byte("["), 90_000), '\n')
	}},
	{name: "noise", answer: func(*testing.T, publisher, names.Name, content.ID) []byte { return sharetest.Bytes(200_000, "noise") }},
	// The first manifest is valid, but one invalid manifest discredits the whole answer.
	{name: "good manifest, then a bad one", answer: func(t *testing.T, p publisher, name names.Name, id content.ID) []byte {
		good := p.sign(t, p.manifest(name, id, 10))
		return slices.Concat(manifestLine(good), manifestLine([]byte(`{}`)))
	}},
}

func TestGetSurvivesEveryLieAboutNames(t *testing.T) {
	testset.Long(t, "tries every lie, for seconds")
	t.Parallel()
	net := startNetwork(t, 2)
	honest := net[1]
	for i, test := range manifestLies {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			getter := net[2].fresh(t)
			name := names.Name(fmt.Sprintf("report %d.pdf", i))
			data := sharetest.Bytes(1000, test.name)
			answer := test.answer(t, newPublisher(t), name, content.Root([]byte(test.name)))
			liar := peertest.Start(t, nil, peertest.Handlers{wire.MetaProtocol: answerMeta(append(answer, endLine...))})
			o := GetOptions{NoServe: true, Peers: []peer.AddrInfo{liar.AddrInfo()}}

			got, err := getter.get(t, string(name), o)
			wantCorrupt(t, err, liar.ID())
			liars := []peer.ID{liar.ID()}
			if test.notNow {
				liars = nil
			}
			if !slices.Equal(got.Corrupt, liars) {
				t.Errorf("Corrupt = %v, want %v", got.Corrupt, liars)
			}
			if left := readTree(t, getter.dir); left["."] != "/" {
				t.Errorf("left behind: %v", left)
			}

			honest.add(t, honest.write(t, string(name), data), AddOptions{})
			got, err = getter.get(t, string(name), o)
			if err != nil {
				t.Fatalf("Get with an honest peer: %v", err)
			}
			if !slices.Equal(got.Corrupt, liars) {
				t.Errorf("Corrupt = %v, want %v", got.Corrupt, liars)
			}
			sharetest.MustHold(t, filepath.Join(getter.dir, string(name)), data)
		})
	}
}

// twoClaims runs two peers that report different contents under one name. The second one, a rival, may send
// wrong data.
func twoClaims(t *testing.T, lie func(l *peertest.Liar, tag uint32, q wire.DataRequest) []byte) (getter *testPeer, honest report.Share, rival *node.Node, rivalID content.ID) {
	t.Helper()
	net := startNetwork(t, 2)
	sharer, getter := net[1], net[2]
	honest = sharer.add(t, sharer.write(t, "plan.txt", []byte("the plan")), AddOptions{})
	liar := peertest.NewLiar(t, []byte("another plan"), lie)
	p := newPublisher(t)
	line := manifestLine(p.sign(t, p.manifest("plan.txt", liar.ID, 12)))
	rival = peertest.Start(t, []peer.AddrInfo{net[0].AddrInfo()}, peertest.Handlers{
		wire.DataProtocol: liar.Serve, wire.MetaProtocol: answerMeta(append(line, endLine...)),
	})
	if sent, err := rival.Provide(t.Context(), names.Name("plan.txt").Key(), node.ReachAll); sent == 0 || err != nil {
		t.Fatalf("Provide = %d, %v", sent, err)
	}
	return getter, honest, rival, liar.ID
}

func TestGetNeverPicksOneOfTwoContents(t *testing.T) {
	t.Parallel()
	getter, honest, _, rival := twoClaims(t, peertest.NoLie)
	want := []content.ID{honest.ID, rival}
	slices.SortFunc(want, func(a, b content.ID) int { return bytes.Compare(a[:], b[:]) })
	for range 3 {
		var tried []report.Tried
		_, err := getter.get(t, "plan.txt", GetOptions{NoServe: true, Tried: func(e report.Tried) { tried = append(tried, e) }})
		var two *AmbiguousError
		if !errors.Is(err, ErrAmbiguous) || !errors.As(err, &two) {
			t.Fatalf("Get = %v, want ErrAmbiguous; it tried %+v", err, tried)
		}
		var ids []content.ID
		for _, c := range two.Candidates {
			ids = append(ids, c.ID)
		}
		if !slices.Equal(ids, want) {
			t.Errorf("candidates are %v, want %v", ids, want)
		}
	}
	if left := readTree(t, getter.dir); left["."] != "/" {
		t.Errorf("left behind: %v", left)
	}

	for what, want := range map[string]string{
		"plan.txt#" + rival.Hex()[:8]:     "another plan",
		"plan.txt#" + honest.ID.Hex()[:8]: "the plan",
	} {
		getter.dir = t.TempDir()
		if _, err := getter.get(t, what, GetOptions{NoServe: true}); err != nil {
			t.Fatalf("Get(%s): %v", what, err)
		}
		sharetest.MustHold(t, filepath.Join(getter.dir, "plan.txt"), []byte(want))
	}
	if _, err := getter.get(t, "plan.txt#00000000", GetOptions{}); !errors.Is(err, report.ErrNotFound) {
		t.Errorf("Get of a prefix that no ID has = %v, want ErrNotFound", err)
	}
}

func TestGetFromTakesOnlyThatPublishersContent(t *testing.T) {
	t.Parallel()
	getter, _, rival, _ := twoClaims(t, peertest.NoLie)
	w, err := names.ParseWhat("plan.txt")
	if err != nil {
		t.Fatal(err)
	}
	candidates, err := getter.lib.Find(t.Context(), w, FindOptions{})
	if err != nil || len(candidates) != 2 {
		t.Fatalf("Find = %v, %v, want two candidates", candidates, err)
	}
	for _, c := range candidates {
		getter.dir = t.TempDir()
		got, err := getter.get(t, "plan.txt", GetOptions{From: c.Publishers[0], NoServe: true})
		if err != nil || got.ID != c.ID {
			t.Errorf("Get from %s = %s, %v, want %s", c.Publishers[0], got.ID, err, c.ID)
		}
		got, err = getter.get(t, c.Publishers[0].String()+"/plan.txt", GetOptions{NoServe: true})
		if err != nil || got.ID != c.ID {
			t.Errorf("Get of the publisher's name = %s, %v, want %s", got.ID, err, c.ID)
		}
	}
	// The rival has passed a manifest on, but signed none.
	if _, err := getter.get(t, "plan.txt", GetOptions{From: rival.ID()}); !errors.Is(err, report.ErrNotFound) {
		t.Errorf("Get from a peer that signed nothing = %v, want ErrNotFound", err)
	}
}

func TestGetTakesTheOtherWhenAClaimLeadsNowhere(t *testing.T) {
	t.Parallel()
	for name, nowhere := range map[string]func(l *peertest.Liar, tag uint32, q wire.DataRequest) []byte{
		"not held": func(_ *peertest.Liar, tag uint32, _ wire.DataRequest) []byte {
			return peertest.Frame(wire.FrameError, tag, []byte{byte(wire.CodeNotHeld)})
		},
		"wrong bytes": peertest.FlipIn(0, 0),
		"garbage":     func(*peertest.Liar, uint32, wire.DataRequest) []byte { return []byte("garbage garbage") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			getter, honest, _, rival := twoClaims(t, nowhere)
			var notes []string
			got, err := getter.get(t, "plan.txt", GetOptions{NoServe: true, Note: func(s string) { notes = append(notes, s) }})
			if err != nil || got.ID != honest.ID {
				t.Fatalf("Get = %s, %v, want %s", got.ID, err, honest.ID)
			}
			if !slices.ContainsFunc(notes, func(s string) bool { return strings.Contains(s, rival.Short()) }) {
				t.Errorf("notes are %q, want one about %s", notes, rival.Short())
			}
		})
	}
}

// Many claims of a liar can't be downloaded. They must not prevent that an honest claim is probed, because
// then a file of the liar could be the only one left.
func TestGetDoesNotPickWhatAFloodOfClaimsLeavesOver(t *testing.T) {
	testset.Long(t, "waits as long as a download searches")
	if testing.Short() {
		t.Skip("it waits for as long as one get probes")
	}
	t.Parallel()
	getter, _ := startPeer(t, node.Config{})
	liar := peertest.NewLiar(t, []byte("poison"), peertest.NoLie)
	host := peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: func(ctx context.Context, s network.Stream) error {
		var ask [wire.HeaderLen + 32]byte
		if _, err := io.ReadFull(s, ask[:]); err != nil {
			return err
		}
		if content.ID(ask[wire.HeaderLen:]) != liar.ID {
			<-ctx.Done() // never answers, like a slow peer
			return ctx.Err()
		}
		if _, err := s.Write(liar.Honest(0, wire.DataRequest{Kind: wire.FrameInfo})); err != nil {
			return err
		}
		return liar.Serve(ctx, s)
	}})
	claim := func(id content.ID) Candidate {
		c := Candidate{ID: id, Publishers: []peer.ID{host.ID()}}
		c.Holders = []peer.AddrInfo{host.AddrInfo()}
		return c
	}
	found := []Candidate{claim(liar.ID)}
	for i := range resolve.ProbeParallel {
		found = append(found, claim(content.Root([]byte{byte(i)})))
	}
	honest := claim(content.Root([]byte("never had its turn")))
	found = append(found, honest)

	crowd := getter.lib.engine.NewCrowd(report.NewMeter(nil, report.PhaseLocal))
	defer crowd.Close()
	request := getter.lib.resolver.NewRequest(names.What{Name: "x"}, resolve.Options{}, crowd)
	alive, err := request.Probe(t.Context(), found)
	if err != nil || len(alive) != 2 || alive[0].ID != liar.ID || alive[1].ID != honest.ID {
		t.Errorf("probe leaves %d candidates, %v, want the one that answered and the one that was not asked", len(alive), err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if alive, err := request.Probe(ctx, found); !errors.Is(err, context.Canceled) {
		t.Errorf("probe after Ctrl-C = %d candidates, %v, want the context's error", len(alive), err)
	}
}

// TestGetByIDBelievesNoManifestOfAnotherContent: a provider of an ID sends the manifest of another content,
// which is a directory.
func TestGetByIDBelievesNoManifestOfAnotherContent(t *testing.T) {
	t.Parallel()
	getter, _ := startPeer(t, node.Config{NoDHT: true})
	liar := peertest.NewLiar(t, []byte("a file"), peertest.NoLie)
	p := newPublisher(t)
	m := p.manifest("album", content.Root([]byte("another")), 6)
	m.Kind = names.KindDir
	host := peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: liar.Serve, wire.MetaProtocol: answerMeta(append(manifestLine(p.sign(t, m)), endLine...))})
	got, err := getter.get(t, liar.ID.String(), GetOptions{NoServe: true, Peers: []peer.AddrInfo{host.AddrInfo()}})
	if got.Name == "album" || err == nil && got.Kind != names.KindFile {
		t.Errorf("Get = %+v, %v: it took the manifest of another content", got, err)
	}
	if err == nil {
		sharetest.MustHold(t, got.Path, []byte("a file"))
	}
	if !slices.Equal(got.Corrupt, []peer.ID{host.ID()}) {
		t.Errorf("Corrupt = %v, want the liar %s (%v)", got.Corrupt, host.ID(), err)
	}
}

// TestNobodyGetsAHiddenFileUnasked: a publisher gives a file the name of one that a shell executes.
func TestNobodyGetsAHiddenFileUnasked(t *testing.T) {
	t.Parallel()
	getter, _ := startPeer(t, node.Config{NoDHT: true})
	sharer, _ := startPeer(t, node.Config{NoDHT: true})
	s := sharer.add(t, sharer.write(t, "f", []byte("echo pwned")), AddOptions{Name: ".profile"})
	for what, want := range map[string]string{
		s.ID.String():               "_profile",
		".profile":                  ".profile",
		sharer.lib.Link(s).String(): ".profile",
	} {
		getter.dir = t.TempDir()
		got, err := getter.get(t, what, GetOptions{NoServe: true, Peers: []peer.AddrInfo{sharer.AddrInfo()}})
		if err != nil || filepath.Base(got.Path) != want {
			t.Errorf("Get(%s) saves %s, %v, want %s", what, got.Path, err, want)
		}
	}

	offer, err := sharer.lib.Send(t.Context(), SendOptions{Paths: []string{s.Path}, To: getter.ID()})
	if err != nil {
		t.Fatal(err)
	}
	awaitOffer(t, getter.lib, getter.lib.Inbox, offer.ID, report.OfferWaiting)
	accepted, err := getter.lib.AcceptOffer(offer.ID, t.TempDir(), false)
	if err != nil {
		t.Fatal(err)
	}
	if taken, err := getter.lib.Take(t.Context(), accepted, TakeOptions{}); err != nil || len(taken) != 1 || filepath.Base(taken[0].Path) != "_profile" {
		t.Errorf("Take = %+v, %v, want _profile", taken, err)
	}
}
