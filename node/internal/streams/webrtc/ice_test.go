package webrtc

import (
	"crypto/rand"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/pion/stun/v3"
)

const clientPassword = "clientpasswordclientpassword"

// checkFrom returns a browser's check, and the password of the answer.
func checkFrom(client string) (m *stun.Message, password string) {
	password = version2 + clientPassword
	return stun.MustBuild(stun.TransactionID, stun.BindingRequest, stun.NewUsername(password+":"+client), stun.NewShortTermIntegrity(password), stun.Fingerprint), password
}

func decode(t *testing.T, p []byte) *stun.Message {
	t.Helper()
	m := &stun.Message{Raw: p}
	if err := m.Decode(); err != nil {
		t.Fatalf("it answers %x: %v", p, err)
	}
	return m
}

func TestChecksOfBrowsersAreAnswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := new(internet)
		l := n.server(t)
		defer l.Close()
		page := n.listen("198.51.100.1:5000")
		ask, password := checkFrom("abcd")
		page.WriteTo(ask.Raw, l.Addr())
		m := decode(t, page.next())
		var at stun.XORMappedAddress
		if err := at.GetFrom(m); err != nil || at.String() != "198.51.100.1:5000" {
			t.Errorf("it sees the page at %s, %v", at, err)
		}
		if err := stun.NewShortTermIntegrity(password).Check(m); err != nil || m.TransactionID != ask.TransactionID || m.Type != stun.BindingSuccess {
			t.Errorf("the browser would not accept %s: %v", m, err)
		}
		for what, wrong := range map[string]*stun.Message{
			"another password": stun.MustBuild(stun.TransactionID, stun.BindingRequest, stun.NewUsername(password+":abcd"), stun.NewShortTermIntegrity("x"), stun.Fingerprint),
			"another version":  stun.MustBuild(stun.TransactionID, stun.BindingRequest, stun.NewUsername("v3/x:abcd"), stun.NewShortTermIntegrity("v3/x"), stun.Fingerprint),
			"no user name":     stun.MustBuild(stun.TransactionID, stun.BindingRequest),
		} {
			page.WriteTo(wrong.Raw, l.Addr())
			if got := page.next(); got != nil {
				t.Errorf("a check with %s gets an answer", what)
			}
		}
	})
}

// TestLostSessionsAreNotAnswered has a page whose connection this peer does not know, because it was
// restarted. The browser notices that only if its checks get no answer.
func TestLostSessionsAreNotAnswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := new(internet)
		l := n.server(t)
		defer l.Close()
		page := n.listen("198.51.100.1:5000")
		old, _ := checkFrom("abcd")
		page.WriteTo(old.Raw, l.Addr())
		if page.next() == nil {
			t.Fatal("the first check gets no answer")
		}
		page.WriteTo([]byte{23, 254, 253, 0, 1, 0, 0, 0, 0, 0, 1, 0, 1, 0}, l.Addr()) // encrypted data
		page.WriteTo(old.Raw, l.Addr())
		if page.next() != nil {
			t.Error("a check of the lost session gets an answer")
		}
		again, _ := checkFrom("efgh")
		page.WriteTo(again.Raw, l.Addr())
		if page.next() == nil {
			t.Error("a check of a new session gets no answer")
		}
	})
}

// TestPageMustProveAnotherAddress has a page that also uses a second address, and one that only claims it.
func TestPageMustProveAnotherAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := new(connected)
		n.listener = n.internet.server(t)
		go n.listener.Accept()
		ask, _ := checkFrom("abcd")
		n.listen("198.51.100.1:5000").WriteTo(ask.Raw, n.listener.Addr())
		time.Sleep(10 * time.Millisecond) // on the simulated clock
		var err error
		n.page, err = n.dial(t, "198.51.100.1:5000", n.listener)
		if err != nil {
			t.Fatal(err)
		}
		defer n.close()
		second := n.listen("203.0.113.1:6000")
		second.WriteTo(ask.Raw, n.listener.Addr())
		if m := decode(t, second.next()); m.Type != stun.BindingSuccess {
			t.Fatalf("the check gets %s", m)
		}
		m := decode(t, second.next())
		var name stun.Username
		if err := name.GetFrom(m); err != nil || name.String() != "abcd:"+version2+clientPassword || stun.NewShortTermIntegrity(clientPassword).Check(m) != nil {
			t.Fatalf("the browser would not answer %s", m)
		}
		uses := func() bool {
			time.Sleep(10 * time.Millisecond) // on the simulated clock
			n.listener.mu.Lock()
			defer n.listener.mu.Unlock()
			return n.listener.sessions[netip.MustParseAddrPort("203.0.113.1:6000")] != nil
		}
		second.WriteTo(stun.MustBuild(stun.TransactionID, stun.BindingSuccess).Raw, n.listener.Addr())
		if uses() {
			t.Error("the address is used without a proof")
		}
		second.WriteTo(stun.MustBuild(stun.NewTransactionIDSetter(m.TransactionID), stun.BindingSuccess).Raw, n.listener.Addr())
		if !uses() {
			t.Error("the address is not used after the proof")
		}
	})
}

func TestBootstrapPeerReportsAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := new(internet)
		l := n.server(t)
		l.transport.AnswersSTUN = true
		defer l.Close()
		const from = "198.51.100.1:5000"
		page := n.listen(from)
		ask := stun.MustBuild(stun.TransactionID, stun.BindingRequest)
		page.WriteTo(ask.Raw, l.Addr())
		m := decode(t, page.next())
		var at stun.XORMappedAddress
		if err := at.GetFrom(m); err != nil || at.String() != from || m.TransactionID != ask.TransactionID {
			t.Errorf("it sees %s at %s, %v", from, at, err)
		}
		if len(m.Raw) > 2*len(ask.Raw) {
			t.Errorf("it sends %d bytes for %d", len(m.Raw), len(ask.Raw))
		}
		for range 10 * reportsPerSecond {
			page.WriteTo(ask.Raw, l.Addr())
		}
		answers := 1
		for page.next() != nil {
			answers++
		}
		if answers != reportsPerSecond {
			t.Errorf("it answers %d requests at once, want %d", answers, reportsPerSecond)
		}
		page.WriteTo(ask.Raw, l.Addr())
		if page.next() == nil {
			t.Error("it still refuses the network after a second")
		}
	})
}

func TestPunchReachesThePage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := new(internet)
		l := n.server(t)
		defer l.Close()
		l.transport.listeners = append(l.transport.listeners, l)
		page := n.listen("198.51.100.1:5000")
		l.transport.Punch(netip.MustParseAddrPort("198.51.100.1:5000"))
		if m := decode(t, page.next()); m.Type.Class != stun.ClassIndication || len(m.Raw) > 20 {
			t.Errorf("the page gets %s, want a small packet that needs no answer", m)
		}
	})
}

func TestCertificateStaysTheSame(t *testing.T) {
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	var before ma.Multiaddr
	for range 3 {
		own, err := New(key, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		if before != nil && !before.Equal(own.Certhash()) {
			t.Errorf("the same key has the certificates %s and %s, so links become invalid", before, own.Certhash())
		}
		before = own.Certhash()
	}
}
