package offer

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/node/nodetest"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
)

// A holder checks everything that it stores for others, and accepts a repeated offer only once.
func TestHolderChecksSealedOffers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, 3)
		ann, eve := nodes[0].ID(), nodes[2].ID()
		nas := openDesk(t, nodes[1])
		defer nodetest.Run(t, nodes)()
		room := int64(1000)
		nas.cfg.MayLeave = func(p peer.ID) bool { return p == ann }
		nas.cfg.Room = func() (int64, int64) { return room, math.MaxInt64 }
		leave := func(change func(*message)) message {
			m := leaveMessage()
			change(&m)
			return nas.answerDepositRequest(ann, m)
		}
		for why, change := range map[string]func(*message){
			"not sealed":           func(m *message) { m.Offer.Sealed, m.Offer.Text = "", "plain" },
			"a plain text":         func(m *message) { m.Offer.Text = "plain" },
			"a year as its number": func(m *message) { m.Number = "2024" },
			"words":                func(m *message) { m.Verifier = "guitar-river-lamp" },
			"more than 30 days":    func(m *message) { m.Offer.Life = 31 * 24 * 3600 },
			"no receiver":          func(m *message) { m.Receivers = 0 },
			"another size":         func(m *message) { m.Offer.Size = 5 },
			"a size that overflows": func(m *message) {
				m.Offer.Count = 2
				m.Offer.Size = 0
				m.Offer.Items = []report.OfferItem{{Name: "1", Kind: names.KindFile, Size: math.MaxInt64}, {Name: "2", Kind: names.KindFile, Size: math.MaxInt64}}
			},
			"a directory": func(m *message) { m.Offer.Items[0].Kind = names.KindDir },
			"no room":     func(m *message) { m.Offer.Size, m.Offer.Items[0].Size = 1001, 1001 },
		} {
			if answer := leave(change); answer.Error == "" || len(nas.Sent()) > 0 {
				t.Errorf("%s: %+v", why, answer)
			}
		}
		same := func(*message) {}
		for range 2 {
			if answer := leave(same); answer.State != report.OfferAccepted {
				t.Fatalf("a valid offer: %+v", answer)
			}
		}
		if _, _, err := nas.findOfferAndCheckAdmission(leaveMessage().Number, eve); !errors.Is(err, errCodeEarly) || encodeRefusal(err).Error != "early" {
			t.Errorf("the code of an offer whose files are arriving: %v", err)
		}
		if answer := leave(func(m *message) { m.Offer.ID, m.Offer.Size, m.Offer.Items[0].Size = "a2", 5, 5 }); answer.Error != errorNumber {
			t.Errorf("the same number: %+v", answer)
		}
		if answer := nas.answerDepositRequest(ann, message{Op: opLeave}); answer.Room != 400 {
			t.Errorf("the room is %+v, want 400", answer)
		}
		if answer := nas.answerDepositRequest(eve, message{Op: opLeave}); answer.Error == "" {
			t.Errorf("a stranger is told %+v", answer)
		}
		nas.recordWithdrawal("a1", eve)
		if !nas.NeedsFiles("a1") {
			t.Error("a stranger ends the offer")
		}
		if nas.Matches(nil) {
			t.Error("the code is answered before the files are here")
		}
		dir := nas.cfg.Dir
		nas.cfg.Dir = filepath.Join(dir, "missing")
		if err := nas.MarkStored("a1", []string{"/left/a1/1"}); err == nil || nas.Matches(nil) || leave(same).State != report.OfferAccepted {
			t.Errorf("Stored = %v, and the sender is told that its files are here, which is not recorded", err)
		}
		nas.cfg.Dir = dir
		if err := nas.MarkStored("a1", []string{"/left/a1/1"}); err != nil || !nas.Matches(nil) {
			t.Errorf("the code is not answered when the files are here: %v", err)
		}
		for range 2 * triesMax {
			if left, err := nas.findSentOffer("a1").admitOrCountWrongCode(eve, false, false); left < 1 || err != nil {
				t.Errorf("after a wrong code, %d tries are left, %v", left, err)
			}
		}
		if answer := leave(same); answer.State != report.OfferDelivered {
			t.Errorf("the sender is told %+v", answer)
		}
		nas, _ = Open(nas.cfg)
		if len(nas.store.Sent) != 1 || nas.store.Sent[0].Stored.Verifier == "" { // restart the peer
			t.Errorf("after a restart the holder has %+v", nas.store.Sent)
		}
		time.Sleep(time.Hour)
		if ended, _ := nas.applyOfferDeadlines(time.Now()); len(ended) != 1 {
			t.Errorf("after an hour %d offers have expired", len(ended))
		}
		nas.findSentOffer("a1").finishOffer(report.OfferExpired)
		if answer := leave(same); answer.State != report.OfferExpired {
			t.Errorf("the sender of an expired offer is told %+v", answer)
		}
	})
}

func leaveMessage() message {
	return message{Op: opLeave, Number: "4821", Verifier: strings.Repeat("3a", 32), Receivers: 1,
		Offer: &head{ID: "a1", Life: 3600, Count: 1, Size: 600, Items: []report.OfferItem{{Name: "1", Kind: names.KindFile, Size: 600}}, Sealed: "abcd"}}
}

// storeWith starts a holder with one sealed offer of the peer "ann", for three days.
func storeWith(t *testing.T, n *node.Node, store func(context.Context, report.Offer) error) *Desk {
	t.Helper()
	nas := openDesk(t, n)
	nas.cfg.MayLeave = func(peer.ID) bool { return true }
	nas.cfg.Room = func() (int64, int64) { return 1000, math.MaxInt64 }
	nas.cfg.Store = store
	m := leaveMessage()
	m.Offer.Life = 3 * 24 * 3600
	if answer := nas.answerDepositRequest("ann", m); answer.State != report.OfferAccepted {
		t.Fatalf("the offer is answered with %+v", answer)
	}
	return nas
}

// The user of the holder can free disk space, and so must know that it is full.
func TestHolderShowsThatItsDiskIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, 1)
		var free atomic.Bool
		var nas *Desk
		nas = storeWith(t, nodes[0], func(_ context.Context, o report.Offer) error {
			if !free.Load() {
				return report.ErrNoSpace
			}
			return nas.MarkStored(o.ID, []string{"/left/a1/1"})
		})
		defer nodetest.Run(t, nodes, func(ctx context.Context) error {
			nas.Run(ctx)
			return nil
		})()
		time.Sleep(time.Second)
		if got := nas.Sent()[0].Problem; got != "no space left" {
			t.Errorf("the problem is %q", got)
		}
		free.Store(true)
		time.Sleep(time.Minute)
		if got := nas.Sent()[0].Problem; got != "" {
			t.Errorf("the files are here, and the problem is %q", got)
		}
	})
}

// An offer ends when nothing has arrived for a day, so that it does not take up room.
func TestStoredOfferNeedsProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nas := storeWith(t, nodetest.New(t, 1)[0], nil)
		hours := 0
		for bytes := int64(0); ; hours++ {
			if ended, _ := nas.applyOfferDeadlines(time.Now()); len(ended) > 0 {
				break
			}
			bytes = min(bytes+1, 5)
			nas.RecordProgress("a1", bytes)
			time.Sleep(time.Hour)
		}
		if hours != 4+24 {
			t.Errorf("the offer ended after %d hours, want 28", hours)
		}
	})
}

// The holder may report any state, and the sender shows it in the terminal.
func TestSenderChecksTheStateOfItsHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, 2)
		ann := openDesk(t, nodes[0])
		returned := make(chan struct{})
		nodes[1].Handle(Protocol, node.HandlerConfig{}, func(_ context.Context, s network.Stream) error {
			m, err := readMessage(wire.NewLineReader(s))
			if err != nil {
				return err
			}
			if m.Op == opLeave {
				return wire.WriteLine(s, message{State: report.OfferDelivered})
			}
			<-returned
			return wire.WriteLine(s, message{State: "\x1b[2J"})
		})
		defer nodetest.Run(t, nodes, func(ctx context.Context) error {
			ann.Run(ctx)
			return nil
		})()
		made, err := ann.LeaveWithHolder(t.Context(), Handover{Note: "abcd", Verifier: strings.Repeat("3a", 32),
			Offer: report.Offer{ID: NewID(), Code: "4821-a-b-c-d-e-f", Holder: nodes[1].ID(), Left: 1, Expires: time.Now().Add(time.Hour)}})
		close(returned)
		if err != nil || made.State != report.OfferLeft {
			t.Fatalf("Leave = %+v, %v", made, err)
		}
		time.Sleep(time.Minute)
		if got := ann.Sent()[0].State; got != report.OfferEnded {
			t.Errorf("the state is %q", got)
		}
	})
}

// The sender ends an offer while its holder is offline. The holder may have everything, and must still learn it.
func TestHolderLearnsTheEndLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, 2)
		ann := openDesk(t, nodes[0])
		var online, told atomic.Bool
		nodes[1].Handle(Protocol, node.HandlerConfig{}, func(_ context.Context, s network.Stream) error {
			m, err := readMessage(wire.NewLineReader(s))
			if err != nil || !online.Load() {
				return errors.Join(err, errors.New("offline"))
			}
			told.Store(told.Load() || (m.Op == opTell && m.ID == "a1" && m.State == report.OfferEnded))
			return wire.WriteLine(s, message{End: true})
		})
		nas := nodes[1].ID()
		o := report.Offer{ID: "a1", To: nas, Holder: nas, Sealed: true, State: report.OfferAccepted, Expires: time.Now().Add(time.Hour)}
		if err := ann.addSentOffer(&sentOffer{Offer: o, Keep: true}); err != nil {
			t.Fatal(err)
		}
		defer nodetest.Run(t, nodes, func(ctx context.Context) error {
			ann.Run(ctx)
			return nil
		})()
		if err := ann.End(t.Context(), "a1"); err != nil {
			t.Fatal(err)
		}
		if now := ann.Sent()[0]; now.State != report.OfferEnded || now.Problem == "" {
			t.Errorf("while the holder is offline, the offer is %+v", now)
		}
		online.Store(true)
		time.Sleep(2 * pushMax)
		if now := ann.Sent()[0]; !told.Load() || now.Problem != "" {
			t.Errorf("told: %t, and the offer is %+v", told.Load(), now)
		}
	})
}

// An offer that expires during the upload was not declined.
func TestSenderLearnsThatItsOfferHasExpired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ann := openDesk(t, nodetest.New(t, 1)[0])
		o := report.Offer{ID: "a1", To: "nas", Holder: "nas", Sealed: true, State: report.OfferAccepted, Expires: time.Now().Add(time.Hour)}
		if err := ann.addSentOffer(&sentOffer{Offer: o}); err != nil {
			t.Fatal(err)
		}
		ann.findSentOffer("a1").recordReceiverState("nas", "", report.OfferExpired)
		if got := ann.Sent()[0].State; got != report.OfferExpired {
			t.Errorf("the state is %s", got)
		}
	})
}

// The holder can't choose the name of a sender that has none.
func TestNameOfTheSenderIsSealed(t *testing.T) {
	d := &Desk{notes: map[string]*note{}}
	key := seal.Key{1}
	text, err := (&seal.Note{Text: "hello"}).Seal(key)
	if err != nil {
		t.Fatal(err)
	}
	o := report.Offer{ID: "a1", From: "nas", Alias: "bob"}
	if err := d.decryptOfferDescription(&o, key, text); err != nil || o.Alias != "" || o.Text != "hello" {
		t.Errorf("the receiver has %+v, %v", o, err)
	}
}

// Many contacts may be offline. A connected peer is asked at once.
func TestRoomsAsksConnectedPeersAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, 2)
		ann, nas := openDesk(t, nodes[0]), openDesk(t, nodes[1])
		nas.cfg.MayLeave = func(peer.ID) bool { return true }
		nas.cfg.Room = func() (int64, int64) { return 1000, math.MaxInt64 }
		nas.Serve()
		defer nodetest.Run(t, nodes)()
		if err := nodes[0].Connect(t.Context(), peer.AddrInfo{ID: nodes[1].ID()}); err != nil {
			t.Fatal(err)
		}
		peers := make([]peer.ID, 20*roomParallel)
		for i := range peers {
			peers[i] = peer.ID(fmt.Sprint("offline ", i))
		}
		peers[len(peers)/2] = nodes[1].ID()
		if r := ann.AskFreeSpace(t.Context(), peers, 1)[len(peers)/2]; r.Bytes != 1000 {
			t.Errorf("the connected peer has %+v", r)
		}
	})
}

func TestHolderCanNotUseTheCode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, 1)
		code := names.NewLongCode()
		nas := storeWith(t, nodes[0], nil)
		defer nodetest.Run(t, nodes)()
		s := nas.store.Sent[0]
		s.Stored.Verifier = seal.KeysOfCode(code).Verifier
		s.Code = code.Number
		if err := nas.MarkStored("a1", []string{"/left/a1/1"}); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := nas.Find(ctx, code, nil, SearchNews{}); !errors.Is(err, report.ErrRefused) || !strings.Contains(err.Error(), "another one") {
			t.Errorf("Find = %v", err)
		}
	})
}

func TestRoomNamesTheProblem(t *testing.T) {
	for want, r := range map[string]SpaceAnswer{
		"it has room for 3 bytes, and 5 are needed": {Bytes: 3},
		"it can't be reached now":                   {Err: errors.New("all dials failed")},
		"its version of p2pshare is too old":        {Err: refusalError("unknown op")},
		"it stores nothing for this peer":           {Err: refusalError("it stores nothing for this peer")},
	} {
		if got := r.Problem(5); got != want {
			t.Errorf("%+v: %q, want %q", r, got, want)
		}
	}
}

// A holder refuses a code whose number it uses already, and the sender then has no offer with this code.
func TestLeaveNeedsAnUnusedNumber(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, 2)
		ann, nas := openDesk(t, nodes[0]), openDesk(t, nodes[1])
		nas.cfg.MayLeave = func(peer.ID) bool { return true }
		nas.cfg.Room = func() (int64, int64) { return 1000, math.MaxInt64 }
		nas.Serve()
		defer nodetest.Run(t, nodes)()
		own, err := nas.Create(report.Offer{Text: "hello", Left: 1, Expires: time.Now().Add(time.Hour)}, nil, false)
		if err != nil {
			t.Fatal(err)
		}
		l := Handover{Note: "abcd", Verifier: strings.Repeat("3a", 32),
			Offer: report.Offer{ID: NewID(), Holder: nodes[1].ID(), Left: 1, Expires: time.Now().Add(time.Hour)}}
		l.Offer.Code = own.Code[:4] + "-a-b-c-d-e-f"
		if _, err := ann.LeaveWithHolder(t.Context(), l); !errors.Is(err, ErrNumberUsed) || len(ann.Sent()) > 0 {
			t.Errorf("the same number: %v, and the sender has %+v", err, ann.Sent())
		}
		l.Offer.Code = "212345-a-b-c-d-e-f"
		if made, err := ann.LeaveWithHolder(t.Context(), l); err != nil || made.State != report.OfferLeft {
			t.Errorf("another number: %+v, %v", made, err)
		}
	})
}

// The context of Store must last until the sender knows that the files are here. Otherwise it would learn that only
// when it asks again.
func TestStoreLastsLongerThanItsFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, 1)
		ended := make(chan error, 1)
		var nas *Desk
		nas = storeWith(t, nodes[0], func(ctx context.Context, o report.Offer) error {
			err := nas.MarkStored(o.ID, []string{"/left/a1/1"})
			time.Sleep(time.Second)
			ended <- ctx.Err()
			return err
		})
		defer nodetest.Run(t, nodes, func(ctx context.Context) error {
			nas.Run(ctx)
			return nil
		})()
		if err := <-ended; err != nil {
			t.Errorf("the context has ended: %v", err)
		}
	})
}

func TestHolderAcceptsASecondCodeAndAnnouncesNoNumber(t *testing.T) {
	testset.Long(t, "derives keys from long codes, which is slow on purpose")
	longer := longerCode{Number: "482107", Verifier: strings.Repeat("4b", 32), Note: "efgh"}
	for why, c := range map[string]struct {
		ipfs   bool
		longer *longerCode
		number string // the second number that the holder accepts; "error": the offer is refused
	}{
		"two codes":                  {true, &longer, "482107"},
		"the holder joins later":     {false, &longer, ""},
		"one code":                   {true, &longerCode{}, ""},
		"another implementation":     {true, nil, ""},
		"the number of another code": {true, &longerCode{"555507", longer.Verifier, "efgh"}, "error"},
		"the same number":            {true, &longerCode{"4821", longer.Verifier, "efgh"}, "error"},
		"words":                      {true, &longerCode{"482107", "guitar", "efgh"}, "error"},
	} {
		n, err := node.New(t.Context(), node.Config{IPFS: c.ipfs, NoMulticast: true}) // it does not run, so it dials nothing
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		nas := openDesk(t, n)
		nas.cfg.MayLeave = func(peer.ID) bool { return true }
		nas.cfg.Room = func() (int64, int64) { return 1000, math.MaxInt64 }
		m := leaveMessage()
		m.Longer = c.longer
		answer := nas.answerDepositRequest("ann", m)
		if (answer.Error != "") != (c.number == "error") || (answer.Number == longer.Number) != (c.number == longer.Number) {
			t.Errorf("%s: the answer is %+v", why, answer)
		}
		if answer.Error != "" {
			continue
		}
		for _, key := range nas.findSentOffer("a1").listKeysInIPFS() {
			if slices.Equal(key, names.Code{Number: m.Number}.Key()) || slices.Equal(key, names.Code{Number: longer.Number}.Key()) {
				t.Errorf("%s: a number is announced", why)
			}
		}
	}
}
