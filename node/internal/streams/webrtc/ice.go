package webrtc

import (
	"crypto/hmac"
	"crypto/sha256"
	"net"
	"net/netip"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/limit"
	"github.com/pion/stun/v3"
)

// # ICE
//
// Before a browser sends anything else, it checks by STUN requests whether the address answers, and repeats
// this every few seconds. This peer is an "ICE lite" agent: it answers, and sends no checks of its own.
//
// There is no signalling in webrtc-direct, so the page invents the credentials of both sides. A check's user
// name is SERVER:CLIENT, and SERVER is also this peer's password. It begins with the version of the protocol.
// In version 2 the page's password follows; in version 1 it is equal to CLIENT.
const (
	version1 = "libp2p+webrtc+v1/"
	version2 = "libp2p+webrtc+v2/"
)

// dispatchSTUNPacket handles a STUN packet.
func (l *listener) dispatchSTUNPacket(p []byte, from netip.AddrPort) {
	m := &stun.Message{Raw: p}
	if !stun.IsMessage(p) || m.Decode() != nil {
		return
	}
	switch m.Type {
	case stun.BindingRequest:
		if name, err := m.Get(stun.AttrUsername); err == nil {
			l.answerICECheck(m, from, string(name))
		} else if l.transport.AnswersSTUN {
			l.answerSTUNRequest(m, from)
		}
	case stun.BindingSuccess:
		l.addPageAddrIfVerified(m, from)
	}
}

// answerICECheck answers the check of a page.
func (l *listener) answerICECheck(m *stun.Message, from netip.AddrPort, name string) {
	server, client, _ := strings.Cut(name, ":")
	password, ok := strings.CutPrefix(server, version2)
	if !ok {
		password = client
		ok = strings.HasPrefix(server, version1)
	}
	integrity := stun.NewShortTermIntegrity(server)
	if !ok || client == "" || integrity.Check(m) != nil {
		return
	}
	known, moved := l.recordPageAddr(from, name)
	if !known {
		return
	}
	l.sendSTUN(from, stun.NewTransactionIDSetter(m.TransactionID), stun.BindingSuccess, mappedAddress(from), integrity, stun.Fingerprint)
	if moved {
		l.sendSTUN(from, l.transport.transactionID(from), stun.BindingRequest, stun.NewUsername(client+":"+server),
			stun.RawAttribute{Type: stun.AttrICEControlled, Value: make([]byte, 8)},
			stun.RawAttribute{Type: stun.AttrPriority, Value: []byte{126, 255, 255, 255}},
			stun.NewShortTermIntegrity(password), stun.Fingerprint)
	}
}

// recordPageAddr records that a page with an ICE user name uses an address. mayAnswer is false if the page continues a
// session that this peer no longer has. Without answers, the browser reports the lost connection after some
// seconds. moved is true if the page has a session, but from another address.
func (l *listener) recordPageAddr(from netip.AddrPort, name string) (mayAnswer, moved bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.sessions[from]; s != nil {
		if s.name == "" || s.name == name { // otherwise a new page has the address of one that is gone
			s.heard.Store(time.Now().UnixNano())
		}
		return true, false
	}
	c := l.callers[from]
	if c.name != name {
		c = caller{name: name}
		l.recordSessionlessAddr(from, c)
	}
	return !c.lost, l.names[name] != nil
}

// recordSessionlessAddr records an address without a session. The caller holds l.mu.
func (l *listener) recordSessionlessAddr(at netip.AddrPort, c caller) {
	if len(l.callers) >= addrsMax {
		clear(l.callers) // browsers repeat their checks
	}
	l.callers[at] = c
}

// transactionID returns the transaction ID of a check that this peer sends to an address.
func (t *Transport) transactionID(to netip.AddrPort) stun.Setter {
	text, _ := to.MarshalBinary()
	h := hmac.New(sha256.New, t.secret[:])
	h.Write(text)
	return stun.NewTransactionIDSetter([stun.TransactionIDSize]byte(h.Sum(nil)[:stun.TransactionIDSize]))
}

// addrsPerPage is how many addresses a page can add to its session.
const addrsPerPage = 8

// addPageAddrIfVerified handles the answer to a check that this peer has sent. If the answer is valid, its source
// address is added to the page's session. Without the check, a page could send this peer's packets to another
// machine, by forging the sender's address.
func (l *listener) addPageAddrIfVerified(m *stun.Message, from netip.AddrPort) {
	want := stun.New()
	l.transport.transactionID(from).AddTo(want)
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.names[l.callers[from].name]; s != nil && want.TransactionID == m.TransactionID && s.addrs < addrsPerPage {
		s.addrs++
		delete(l.callers, from)
		l.sessions[from] = s
	}
}

const (
	// reportsPerSecond limits the answers to STUN requests that don't belong to a connection, for each
	// network. A page sends one or two. An answer has at most 24 bytes more than the request.
	reportsPerSecond = 50
	// reportedMax is how many networks get answers in one second.
	reportedMax = 4096
)

// stunCounter counts the answers to STUN requests within one second.
type stunCounter struct {
	since time.Time
	by    limit.Counter[netip.Prefix]
}

func (c *stunCounter) allowSTUNAnswer(to netip.Prefix, now time.Time) bool {
	if now.Sub(c.since) >= time.Second {
		*c = stunCounter{since: now}
	}
	return len(c.by) < reportedMax && c.by.Enter(to, reportsPerSecond)
}

// answerSTUNRequest answers a STUN request with the address that it has come from.
func (l *listener) answerSTUNRequest(m *stun.Message, from netip.AddrPort) {
	l.mu.Lock()
	ok := l.reports.allowSTUNAnswer(netaddr.NetworkOfIP(from.Addr()), time.Now())
	l.mu.Unlock()
	if ok {
		l.sendSTUN(from, stun.NewTransactionIDSetter(m.TransactionID), stun.BindingSuccess, mappedAddress(from))
	}
}

func mappedAddress(a netip.AddrPort) stun.Setter {
	return &stun.XORMappedAddress{IP: a.Addr().AsSlice(), Port: int(a.Port())}
}

func (l *listener) sendSTUN(to netip.AddrPort, parts ...stun.Setter) {
	if m, err := stun.Build(parts...); err == nil {
		l.socket.WriteTo(m.Raw, net.UDPAddrFromAddrPort(to))
	}
}

// newSTUNIndication returns a STUN packet that nobody answers.
func newSTUNIndication() []byte {
	return stun.MustBuild(stun.TransactionID, stun.NewType(stun.MethodBinding, stun.ClassIndication)).Raw
}
