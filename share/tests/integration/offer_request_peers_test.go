package integration

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/protocol/identify"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/send/offer"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func requestFiles(t *testing.T, p *librarytest.Peer, o share.RequestOptions) report.Offer {
	t.Helper()
	o.Dir = p.Folder
	r, err := p.Lib.RequestFiles(o)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// TestPeersSendForARequest: a code that one peer has made lets others send files to it, without a question, and
// nothing is replaced.
func TestPeersSendForARequest(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 3)
	ann, bob, eve := net[1], net[2], net[3]
	ann.Write(t, "letter.txt", []byte("mine"))
	r := requestFiles(t, ann, share.RequestOptions{})
	code := peertest.ParseCode(t, r.Code)

	// A peer that mistakes the code for that of an offer does not use it up.
	if o, err := eve.Lib.ReceiveCode(t.Context(), code, share.ReceiveOptions{}); !errors.Is(err, share.ErrCodeSends) {
		t.Errorf("ReceiveCode = %+v, %v, want ErrCodeSends", o, err)
	}
	told, err := bob.Lib.ReceiveCode(t.Context(), code, share.ReceiveOptions{Send: true})
	if err != nil || !told.Receive || told.From != ann.ID() {
		t.Fatalf("the request is %+v, %v", told, err)
	}
	strange, err := eve.Lib.Send(t.Context(), share.SendOptions{Text: "without a code", To: ann.ID()})
	if err != nil {
		t.Fatal(err)
	}
	librarytest.AwaitOffer(t, ann.Lib, ann.Lib.Inbox, strange.ID, report.OfferWaiting)

	bob.Write(t, "photos/one.jpg", sharetest.Bytes(300_000, "one"))
	made, err := bob.Lib.Send(t.Context(), share.SendOptions{Paths: []string{bob.Write(t, "letter.txt", []byte("dear ann")), filepath.Join(bob.Folder, "photos")}, To: told.From})
	if err != nil {
		t.Fatal(err)
	}
	in := librarytest.AwaitOffer(t, ann.Lib, ann.Lib.Inbox, made.ID, report.OfferAccepted)
	if in.Request != r.ID || in.Dir != ann.Folder {
		t.Errorf("accepted: %+v", in)
	}
	if _, err := eve.Lib.ReceiveCode(t.Context(), code, share.ReceiveOptions{Send: true}); !errors.Is(err, share.ErrRefused) {
		t.Errorf("another peer uses the code while bob sends: %v", err)
	}
	if _, err := ann.Lib.Take(t.Context(), in, share.TakeOptions{}); err != nil {
		t.Fatal(err)
	}
	sharetest.MustHold(t, filepath.Join(ann.Folder, "letter.txt"), []byte("mine"))
	sharetest.MustHold(t, filepath.Join(ann.Folder, "letter (2).txt"), []byte("dear ann"))
	sharetest.MustHold(t, filepath.Join(ann.Folder, "photos", "one.jpg"), sharetest.Bytes(300_000, "one"))
	librarytest.AwaitOffer(t, bob.Lib, bob.Lib.Offers, made.ID, report.OfferDelivered)
	if end := librarytest.AwaitOffer(t, ann.Lib, ann.Lib.Offers, r.ID, report.OfferDelivered); end.Size != 300_008 || end.Count != 2 {
		t.Errorf("the request has got %+v", end)
	}
	later, err := bob.Lib.Send(t.Context(), share.SendOptions{Text: "one more", To: told.From})
	if err != nil {
		t.Fatal(err)
	}
	librarytest.AwaitOffer(t, ann.Lib, ann.Lib.Inbox, later.ID, report.OfferWaiting) // like an offer of any other device
}

// webPage is a peer like a web page: it does not listen, speaks only the protocols that it needs to send one
// file. Without a relay, it does not even speak libp2p's identify.
type webPage struct {
	host.Host
	*peertest.Liar
	to     peer.ID
	item   report.OfferItem
	unsaid bool        // the page was opened again, and does not know the offer any more
	told   chan string // states that the receiver has reported
}

func startPage(t *testing.T, to peer.AddrInfo, data []byte) *webPage {
	t.Helper()
	h, err := libp2p.New(libp2p.DisableMetrics(), libp2p.NoListenAddrs, libp2p.EnableRelay())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	if !slices.ContainsFunc(to.Addrs, func(a ma.Multiaddr) bool { return strings.Contains(a.String(), "p2p-circuit") }) { // relays carry content only for peers that announce a protocol of p2pshare
		h.RemoveStreamHandler(identify.ID)
		h.RemoveStreamHandler(identify.IDPush)
	}
	p := &webPage{Host: h, Liar: peertest.NewLiar(t, data, peertest.NoLie), to: to.ID, told: make(chan string, 16)}
	p.item = report.OfferItem{Name: "photo.jpg", Kind: names.KindFile, Size: int64(len(data)), ID: p.Liar.ID}
	h.SetStreamHandler(wire.DataProtocol, func(s network.Stream) { p.Answer(s); s.Reset() })
	h.SetStreamHandler(offer.Protocol, p.serveOffer)
	if err := h.Connect(network.WithAllowLimitedConn(t.Context(), "test"), to); err != nil {
		t.Fatal(err)
	}
	return p
}

func (p *webPage) open(t *testing.T, proto protocol.ID) network.Stream {
	t.Helper()
	s, err := p.NewStream(network.WithAllowLimitedConn(t.Context(), "test"), p.to, proto)
	if err != nil {
		t.Fatal(err)
	}
	s.SetDeadline(time.Now().Add(20 * time.Second))
	return s
}

// prove proves the code, and returns the last line of the answer.
func (p *webPage) prove(t *testing.T, code string) (string, error) {
	t.Helper()
	s := p.open(t, offer.CodeProtocol)
	defer s.Reset()
	in, err := offer.Prove(s, peertest.ParseCode(t, code), p.Host.ID(), p.to, rand.Reader)
	if err != nil {
		return "", err
	}
	return in.ReadString('\n')
}

// offer offers the item with this ID, and returns the answer.
func (p *webPage) offer(t *testing.T, id string, items ...report.OfferItem) string {
	t.Helper()
	s := p.open(t, offer.Protocol)
	defer s.Close()
	size := int64(0)
	for i := range items {
		size += items[i].Size
	}
	head, err := json.Marshal(items)
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprintf(s, `{"op":"offer","offer":{"id":%q,"alias":"bob's phone","life_s":3600,"count":%d,"size":%d,"items":%s}}`+"\n", id, len(items), size, head)
	answer, err := bufio.NewReader(s).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(answer)
}

func (p *webPage) serveOffer(s network.Stream) {
	defer s.Close()
	line, _ := bufio.NewReader(s).ReadString('\n')
	var asked struct{ Op, State string }
	json.Unmarshal([]byte(line), &asked)
	switch {
	case p.unsaid && asked.Op == "follow":
		fmt.Fprintln(s, `{"state":"ended"}`)
	case p.unsaid:
		fmt.Fprintln(s, `{"error":"there is no such offer"}`)
	case asked.Op == "follow":
		fmt.Fprintln(s, `{"state":"accepted"}`)
		io.Copy(io.Discard, s)
	case asked.Op == "take":
		item, _ := json.Marshal(p.item)
		fmt.Fprintf(s, `{"item":%s}`+"\n"+`{"end":true}`+"\n", item)
	case asked.Op == "tell":
		fmt.Fprintln(s, `{"end":true}`)
		p.told <- asked.State
	}
}

// TestAWebPageSendsFiles: the page can't be dialled, so everything uses the connection that it has opened. This
// also works through a relay. Afterwards, the page is a device that can offer more.
func TestAWebPageSendsFiles(t *testing.T) {
	testset.Long(t, "waits for seconds")
	t.Parallel()
	for name, relayed := range map[string]bool{"direct": false, "through a relay": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := node.Config{NoDHT: true}
			var relay *librarytest.Peer
			if relayed {
				relay = librarytest.StartRelay(t, node.RelayConfig{Rate: 100 << 20}, "/ip4/127.0.0.1/tcp/0")
				c.Bootstrap = []peer.AddrInfo{relay.AddrInfo()}
			}
			ann, _ := librarytest.Start(t, c)
			at := ann.AddrInfo()
			if relayed {
				peertest.AwaitSlot(t, relay.AddrInfo(), ann.ID())
				at.Addrs = []ma.Multiaddr{peertest.Circuit(relay.AddrInfo())}
			}
			r := requestFiles(t, ann, share.RequestOptions{Max: 2 << 20})
			data := sharetest.Bytes(1_000_000, "photo")
			page := startPage(t, at, data)
			told, err := page.prove(t, r.Code)
			if err != nil || !strings.Contains(told, `"receive":true,"max":2097152`) {
				t.Fatalf("the page is told %s, %v", told, err)
			}
			if answer := page.offer(t, "1", page.item); !strings.Contains(answer, `"state":"accepted"`) {
				t.Fatalf("the offer is answered with %s", answer)
			}
			in := librarytest.AwaitOffer(t, ann.Lib, ann.Lib.Inbox, "1", report.OfferAccepted)
			if _, err := ann.Lib.Take(t.Context(), in, share.TakeOptions{}); err != nil {
				t.Fatal(err)
			}
			sharetest.MustHold(t, filepath.Join(ann.Folder, "photo.jpg"), data)
			if state := <-page.told; state != "delivered" {
				t.Errorf("the page is told %s", state)
			}
			librarytest.AwaitOffer(t, ann.Lib, ann.Lib.Offers, r.ID, report.OfferDelivered)

			// From now on the page is a device like any other: the user decides once whether to trust it.
			page.item.Name = "later.jpg"
			if answer := page.offer(t, "2", page.item); !strings.Contains(answer, `"state":"waiting"`) {
				t.Fatalf("a later offer is answered with %s", answer)
			}
			if p, err := ann.Lib.ResolveReceiver("bob's phone"); err != nil || p != page.Host.ID() {
				t.Errorf("the name of the page means %s, %v", p, err)
			}
			later, err := ann.Lib.AcceptOffer("2", ann.Folder, true)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := ann.Lib.Take(t.Context(), later, share.TakeOptions{}); err != nil {
				t.Fatal(err)
			}
			sharetest.MustHold(t, filepath.Join(ann.Folder, "later.jpg"), data)
			if answer := page.offer(t, "3", page.item); !strings.Contains(answer, `"state":"accepted"`) {
				t.Errorf("an offer of a trusted page is answered with %s", answer)
			}
		})
	}
}

// TestARequestHasLimits: nothing is accepted or saved that the request does not allow, also if the sender lies
// about it.
func TestARequestHasLimits(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	data := bytes.Repeat([]byte("x"), 600_000)
	start := func(t *testing.T, o share.RequestOptions) (ann *librarytest.Peer, r report.Offer, page *webPage) {
		ann, _ = librarytest.Start(t, node.Config{NoDHT: true})
		r = requestFiles(t, ann, o)
		page = startPage(t, ann.AddrInfo(), data)
		if _, err := page.prove(t, r.Code); err != nil {
			t.Fatal(err)
		}
		return ann, r, page
	}
	item := func(name names.Name, size int64) report.OfferItem {
		return report.OfferItem{Name: name, Kind: names.KindFile, Size: size}
	}
	t.Run("refused", func(t *testing.T) {
		t.Parallel()
		ann, _, page := start(t, share.RequestOptions{Max: 1_000_000})
		for why, items := range map[string][]report.OfferItem{
			"1000000 bytes more":  {item("a", 1_000_001)},
			"begin with a dot":    {item("a", 1), item(".profile", 1)},
			"can't be understood": {item("../a", 1)},
		} {
			if answer := page.offer(t, "1", items...); !strings.Contains(answer, why) || !strings.Contains(answer, "error") {
				t.Errorf("%v is answered with %s, want %q", items, answer, why)
			}
		}
		if in := ann.Lib.Inbox(); len(in) > 0 {
			t.Errorf("the inbox has %+v", in)
		}
	})
	for name, change := range map[string]func(*webPage){
		"a file that has grown":    func(p *webPage) { p.item.Size = 600_000 }, // no lie, and within the limit
		"a wrong size of the file": func(p *webPage) {},
		"more than the limit":      func(p *webPage) { p.item.Size = 1_000_001 },
		"an impossible size":       func(p *webPage) { p.item.Size = math.MaxInt64 },
		"another name":             func(p *webPage) { p.item.Name = ".profile" },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ann, _, page := start(t, share.RequestOptions{Max: 1_000_000, Senders: 2})
			page.item.Size = 500
			if answer := page.offer(t, "1", page.item); !strings.Contains(answer, "accepted") {
				t.Fatal(answer)
			}
			change(page)
			in := librarytest.AwaitOffer(t, ann.Lib, ann.Lib.Inbox, "1", report.OfferAccepted)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			_, err := ann.Lib.Take(ctx, in, share.TakeOptions{})
			files, _ := os.ReadDir(ann.Folder)
			used := ann.Lib.Offers()[0].Size
			if name == "a file that has grown" {
				if err != nil || len(files) != 1 || used != 600_000 {
					t.Errorf("Take = %v, with %v here and %d bytes counted", err, files, used)
				}
				return
			}
			if err == nil || ctx.Err() != nil || len(files) > 0 || used > 0 {
				t.Errorf("Take = %v, with %v here and %d bytes counted", err, files, used)
			}
		})
	}
	t.Run("a used code", func(t *testing.T) {
		t.Parallel()
		ann, r, page := start(t, share.RequestOptions{})
		second := startPage(t, ann.AddrInfo(), data)
		if _, err := second.prove(t, r.Code); err != nil {
			t.Errorf("the first sender has only looked at the link: %v", err)
		}
		if answer := page.offer(t, "1", page.item); !strings.Contains(answer, `"state":"accepted"`) {
			t.Errorf("the offer of the first sender is answered with %s", answer)
		}
		if _, err := second.prove(t, r.Code); !errors.Is(err, offer.ErrCodeBusy) {
			t.Errorf("the second sender: %v", err)
		}
		if answer := second.offer(t, "2", second.item); !strings.Contains(answer, `"state":"waiting"`) {
			t.Errorf("an offer without the code is answered with %s", answer)
		}
	})
	t.Run("three wrong codes of another peer", func(t *testing.T) {
		t.Parallel()
		ann, r, page := start(t, share.RequestOptions{Senders: 2})
		number, _, _ := strings.Cut(r.Code, "-")
		guesser := startPage(t, ann.AddrInfo(), data)
		for range 3 {
			if _, err := guesser.prove(t, number+"-zoo-zoo-zoo"); err == nil {
				t.Fatal("a wrong code is right")
			}
		}
		if _, err := guesser.prove(t, r.Code); !errors.Is(err, offer.ErrCodeTries) {
			t.Errorf("the right code after three wrong ones: %v", err)
		}
		if answer := page.offer(t, "1", page.item); !strings.Contains(answer, `"state":"accepted"`) {
			t.Errorf("an offer of the right sender is answered with %s", answer)
		}
	})
	t.Run("an expired code", func(t *testing.T) {
		t.Parallel()
		ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
		r := requestFiles(t, ann, share.RequestOptions{Expire: time.Second})
		librarytest.AwaitOffer(t, ann.Lib, ann.Lib.Offers, r.ID, report.OfferExpired)
		page := startPage(t, ann.AddrInfo(), data)
		if _, err := page.prove(t, r.Code); !errors.Is(err, offer.ErrCodeExpired) {
			t.Errorf("after the end: %v", err)
		}
	})
}

// TestAPageIsOpenedAgain: a page that was reloaded knows nothing of its first offer. This offer ends, so that it
// does not prevent the end of the request.
func TestAPageIsOpenedAgain(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	r := requestFiles(t, ann, share.RequestOptions{Max: 1_000_000})
	page := startPage(t, ann.AddrInfo(), bytes.Repeat([]byte("x"), 600_000))
	if _, err := page.prove(t, r.Code); err != nil {
		t.Fatal(err)
	}
	page.offer(t, "1", page.item)
	first := librarytest.AwaitOffer(t, ann.Lib, ann.Lib.Inbox, "1", report.OfferAccepted)
	page.unsaid = true
	if _, err := ann.Lib.Take(t.Context(), first, share.TakeOptions{}); !errors.Is(err, share.ErrSenderStopped) {
		t.Errorf("Take = %v, want ErrSenderStopped", err)
	}
	librarytest.AwaitOffer(t, ann.Lib, ann.Lib.Inbox, "1", report.OfferEnded)
	page.unsaid = false
	page.offer(t, "2", page.item)
	second := librarytest.AwaitOffer(t, ann.Lib, ann.Lib.Inbox, "2", report.OfferAccepted)
	if _, err := ann.Lib.Take(t.Context(), second, share.TakeOptions{}); err != nil {
		t.Fatal(err)
	}
	librarytest.AwaitOffer(t, ann.Lib, ann.Lib.Offers, r.ID, report.OfferDelivered)
}

// A peer that has mistaken a code for that of an offer declines it, and then proves it again in order to send. If the
// first step were recorded after the second, its files would wait in the inbox for ever.
func TestDeclinedRequestIsRecordedBeforeTheAnswer(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	bob, _ := librarytest.Start(t, node.Config{NoDHT: true})
	r := requestFiles(t, ann, share.RequestOptions{})
	_, err := bob.Lib.ReceiveCode(t.Context(), peertest.ParseCode(t, r.Code), share.ReceiveOptions{Send: true, Peers: []peer.AddrInfo{ann.AddrInfo()}})
	if err != nil {
		t.Fatal(err)
	}
	s, err := bob.DialStream(t.Context(), ann.AddrInfo(), offer.Protocol)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	fmt.Fprintf(s, `{"op":"tell","id":%q,"state":"declined"}`+"\n", r.ID)
	if _, err := wire.ReadLine(wire.NewLineReader(s)); err != nil {
		t.Fatal(err)
	}
	if got := ann.Lib.Offers()[0].Takers[0].State; got != report.OfferDeclined {
		t.Errorf("after the answer, Bob has the state %s, want declined", got)
	}
}
