package neighbors

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/discovery/lan"
	"github.com/p2pshare/p2pshare/node/internal/self/envelope"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/strictjson"
)

// presence is one datagram on the local network: an envelope of kind "presence", described in
// cli/manual/protocols-discovery.md. A signature proves neither when nor where a datagram was sent. So a
// sender is only believed after it has echoed a nonce that was sent to it alone.
type presence struct {
	Type  presenceType
	Boot  int64 // start of the sender's process in Unix milliseconds, > 0
	N     int64 // number of this datagram among those of the sender's process, from 1
	Time  time.Time
	Alias string // at most aliasMax bytes of UTF-8; untrusted text
	Addrs []ma.Multiaddr
	Rev   int64       // changes when the sender provides other keys than before
	Want  []keyPrefix // the requested keys; in an answer, those that the sender provides
	Ask   string      // a nonce of at most nonceMax bytes; empty: none
	Echo  string      // the echo of a received nonce; see computeNonceEcho
}

type presenceType string

const (
	presenceHello presenceType = "hello"
	presenceHere  presenceType = "here"
	presenceBye   presenceType = "bye"
	presenceWant  presenceType = "want"
	presenceHave  presenceType = "have"
)

// keyPrefix is the beginning of a key's digest.
type keyPrefix [8]byte

const (
	presenceVersion  = 1
	aliasMax         = 64
	presenceAddrsMax = 8
	presenceAddrMax  = 128 // characters of one address
	wantMax          = 16
	nonceMax         = 32
)

type presenceJSON struct {
	V     int      `json:"v"`
	Type  string   `json:"type"`
	Boot  int64    `json:"boot"`
	N     int64    `json:"n"`
	Time  string   `json:"time"`
	Alias string   `json:"alias,omitempty"`
	Addrs []string `json:"addrs,omitempty"`
	Rev   int64    `json:"rev,omitempty"`
	Want  []string `json:"want,omitempty"`
	Ask   string   `json:"ask,omitempty"`
	Echo  string   `json:"echo,omitempty"`
}

var errBadPresence = errors.New("bad presence")

// signDroppingExcessAddrs encodes and signs p. If the datagram is longer than max bytes, signDroppingExcessAddrs
// removes addresses from the end of the list.
func (p presence) signDroppingExcessAddrs(key crypto.PrivKey, max int) ([]byte, error) {
	j := presenceJSON{
		V:     presenceVersion,
		Type:  string(p.Type),
		Boot:  p.Boot,
		N:     p.N,
		Time:  p.Time.UTC().Format(time.RFC3339),
		Alias: p.Alias,
		Rev:   p.Rev,
		Ask:   p.Ask,
		Echo:  p.Echo,
	}
	for _, w := range p.Want {
		j.Want = append(j.Want, hex.EncodeToString(w[:]))
	}
	for _, a := range p.Addrs[:min(len(p.Addrs), presenceAddrsMax)] {
		j.Addrs = append(j.Addrs, a.String())
	}

	for {
		content, err := json.Marshal(j)
		if err != nil {
			return nil, err
		}
		e, err := envelope.Seal(key, envelope.KindPresence, content)
		if err != nil {
			return nil, err
		}

		data := e.Encode()
		if len(data) <= max || len(j.Addrs) == 0 {
			return data, nil
		}
		j.Addrs = j.Addrs[:len(j.Addrs)-1]
	}
}

func verifyAndDecodePresence(data []byte) (sender peer.ID, p presence, err error) {
	e, err := envelope.Decode(data)
	if err != nil {
		return "", p, err
	}
	content, err := e.Open(envelope.KindPresence)
	if err != nil {
		return "", p, err
	}

	p, err = decodePresence(content)
	return e.Sender, p, err
}

// computeNonceEcho returns the echo of a nonce: a hash of the nonce and of the ID of the peer that has sent it. Because
// of the ID, a peer can't forward a nonce to another peer, and present the echo of that peer as its own. The
// echo of an empty nonce is empty.
func computeNonceEcho(nonce string, asker peer.ID) string {
	if nonce == "" {
		return ""
	}
	sum := sha256.Sum256(slices.Concat([]byte(nonce), []byte{0}, []byte(asker)))
	return hex.EncodeToString(sum[:8])
}

func decodePresence(content []byte) (presence, error) {
	var j presenceJSON
	if err := strictjson.Decode(content, &j); err != nil {
		return presence{}, err
	}

	p := presence{Type: presenceType(j.Type), Boot: j.Boot, N: j.N, Alias: j.Alias, Rev: j.Rev, Ask: j.Ask, Echo: j.Echo}
	if err := j.validate(); err != nil {
		return p, fmt.Errorf("%w: %w", errBadPresence, err)
	}

	if j.Time != "" {
		var err error
		p.Time, err = time.Parse(time.RFC3339, j.Time)
		if err != nil {
			return p, fmt.Errorf("%w: time %.40q", errBadPresence, j.Time)
		}
	}

	for _, s := range j.Addrs {
		if len(s) > presenceAddrMax {
			return p, fmt.Errorf("%w: an address of %d characters", errBadPresence, len(s))
		}
		if a, err := ma.NewMultiaddr(s); err == nil { // keep only addresses of known kinds
			p.Addrs = append(p.Addrs, a)
		}
	}

	for _, s := range j.Want {
		raw, err := hex.DecodeString(s)
		if err != nil || len(raw) != len(keyPrefix{}) {
			return p, fmt.Errorf("%w: key prefix %.40q", errBadPresence, s)
		}
		p.Want = append(p.Want, keyPrefix(raw))
	}
	return p, nil
}

func (j *presenceJSON) validate() error {
	switch presenceType(j.Type) {
	case presenceHello, presenceHere, presenceBye, presenceWant, presenceHave:
	default:
		return fmt.Errorf("type %.40q", j.Type)
	}

	switch {
	case j.V != presenceVersion:
		return fmt.Errorf("version %d, not %d", j.V, presenceVersion)
	case j.Boot <= 0 || j.N <= 0:
		return errors.New("boot and n must be positive")
	case len(j.Alias) > aliasMax:
		return fmt.Errorf("an alias of %d bytes", len(j.Alias))
	case len(j.Addrs) > presenceAddrsMax:
		return fmt.Errorf("%d addresses", len(j.Addrs))
	case len(j.Want) > wantMax:
		return fmt.Errorf("%d key prefixes", len(j.Want))
	case len(j.Ask) > nonceMax || len(j.Echo) > nonceMax:
		return errors.New("a nonce is too long")
	}
	return nil
}

// CutAlias shortens an alias to the longest valid one. An alias that is not UTF-8 becomes empty.
func CutAlias(s string) string {
	if !utf8.ValidString(s) {
		return ""
	}
	for len(s) > aliasMax {
		_, n := utf8.DecodeLastRuneInString(s)
		s = s[:len(s)-n]
	}
	return s
}

func (l *Network) listensOn(a netip.Addr) bool {
	return slices.ContainsFunc(l.config.Listens(), func(m ma.Multiaddr) bool {
		on, ok := netaddr.IPOf(m)
		isSameFamily := ok && on.Is4() == a.Is4()
		return isSameFamily && (on == a.WithZone("") || on.IsUnspecified())
	})
}

// dialableAddrsOnLink returns the addresses at which other peers on a link can dial this peer.
func (l *Network) dialableAddrsOnLink(link lan.Link) []ma.Multiaddr {
	var addrs []ma.Multiaddr
	for _, m := range l.config.Listens() {
		on, ok := netaddr.IPOf(m)
		if !ok {
			continue
		}

		for _, p := range link.Prefixes {
			ip := p.Addr()
			listensOnIP := ip.Is4() == on.Is4() && (on.IsUnspecified() || on == ip)
			if listensOnIP && !isLinkLocal6(ip) {
				addrs = append(addrs, netaddr.WithIP(m, ip))
			}
		}
	}

	slices.SortStableFunc(addrs, func(a, b ma.Multiaddr) int { return netaddr.DialClass(a) - netaddr.DialClass(b) })
	return addrs
}

// isLinkLocal6 reports whether ip is in fe80::/10. libp2p does not dial such addresses.
func isLinkLocal6(ip netip.Addr) bool { return ip.Is6() && ip.IsLinkLocalUnicast() }

// addrsOnArrivalLink returns the addresses in a datagram that are in the network from which the datagram came. An
// unspecified address is replaced by the datagram's source.
func addrsOnArrivalLink(p presence, d lan.Datagram) []ma.Multiaddr {
	var addrs []ma.Multiaddr
	source := d.From.Addr().WithZone("")
	for _, m := range p.Addrs {
		ip, ok := netaddr.IPOf(m)
		if !ok || netaddr.DialClass(m) == netaddr.ClassOther || netaddr.Relayed(m) {
			continue
		}

		if ip.IsUnspecified() && ip.Is4() == source.Is4() {
			m = netaddr.WithIP(m, source)
			ip = source
		}
		if isLinkLocal6(ip) || !d.Link.OnLink(ip) {
			continue
		}
		addrs = append(addrs, m)
	}
	return addrs
}

// nonceBucket is how long the same nonce is used. Echoes of this nonce and of the previous one are accepted.
const nonceBucket = 10 * time.Second

// currentNonce returns the nonce that a peer should echo now. For the empty ID it returns the nonce of multicasts,
// which all peers may echo. Nonces are not stored. They are computed again to check an echo, so that a flood
// of datagrams can't fill the memory.
func (l *Network) currentNonce(asked peer.ID, now time.Time) string {
	return l.deriveNonce(asked, l.noncePeriodIndex(now))
}

// noncePeriodIndex returns how many periods of nonceBucket have passed since the start of this process. It does not
// use the wall clock, because setting that back would make old echoes valid again.
func (l *Network) noncePeriodIndex(now time.Time) int64 { return int64(now.Sub(l.start) / nonceBucket) }

func (l *Network) deriveNonce(asked peer.ID, bucket int64) string {
	mac := hmac.New(sha256.New, l.secret[:])
	mac.Write(binary.BigEndian.AppendUint64(nil, uint64(bucket)))
	mac.Write([]byte(asked))
	return hex.EncodeToString(mac.Sum(nil)[:8])
}

// isFreshEcho reports whether an echo belongs to a nonce of the last ten to twenty seconds. The parameter asked
// is the peer to which the nonce was sent, or empty for the nonce that was sent to all peers.
func (l *Network) isFreshEcho(echo string, asked peer.ID, now time.Time) bool {
	if echo == "" {
		return false
	}

	bucket := l.noncePeriodIndex(now)
	return slices.ContainsFunc([]int64{bucket, bucket - 1}, func(b int64) bool {
		expected := computeNonceEcho(l.deriveNonce(asked, b), l.self)
		return hmac.Equal([]byte(echo), []byte(expected))
	})
}

const (
	// twinAfter is how long datagrams from another process with this identity must keep arriving before it
	// counts as a Twin. For a moment after a restart, they may still be from an earlier process of this peer.
	twinAfter = 700 * time.Millisecond
	// twinLasts is how long a twin counts as running after its last datagram. A running twin sends one every
	// 30 s.
	twinLasts = 2 * time.Minute
)

// Twin has the same fields as node.Twin, which documents them.
type Twin struct {
	From  netip.Addr
	Alias string
	Seen  time.Time
}

// twinDetector detects another process with this peer's identity (see Twin) by its datagrams, which are signed with
// the same key.
type twinDetector struct {
	mu    sync.Mutex // guards the fields below
	boot  int64      // value of presence.Boot in the last datagram from another process
	count int64      // highest value of presence.N in the datagrams with this value of presence.Boot
	first time.Time  // when this value of presence.Boot was first received
	found Twin
}

// detectDuplicateIdentity processes a datagram that is signed with this peer's key. It returns true when a Twin
// (another process with the same identity) is newly detected. The argument start is when this process started.
// The arguments boot and count are this process's current presence.Boot and presence.N.
func (t *twinDetector) detectDuplicateIdentity(p presence, from netip.Addr, start time.Time, boot, count int64, now time.Time) (newlyDetected bool) {
	if p.Boot == boot && p.N <= count {
		return false // this process has sent the datagram, and another interface or a repeater returned it
	}
	if p.Time.Before(start.Truncate(time.Second)) {
		return false // the datagram was sent before this process started
	}

	t.mu.Lock()
	defer t.mu.Unlock()

	if p.Boot != t.boot {
		t.boot = p.Boot
		t.count = p.N
		t.first = now
		return false
	}
	if p.Type == presenceBye {
		t.found = Twin{}
		return false
	}
	if p.N <= t.count || now.Sub(t.first) < twinAfter {
		return false
	}

	newlyDetected = now.Sub(t.found.Seen) > twinLasts
	t.count = p.N
	t.found = Twin{From: from, Alias: p.Alias, Seen: now}
	return newlyDetected
}

// warnIfDuplicateIdentity processes a datagram that is signed with this peer's key. If the datagram reveals a
// new Twin, it logs a warning and sends a hello.
func (l *Network) warnIfDuplicateIdentity(p presence, from netip.Addr, now time.Time) {
	isNewTwin := l.twins.detectDuplicateIdentity(p, from, l.start, l.boot, l.count.Load(), now)
	if !isNewTwin {
		return
	}

	l.config.Log.Warn("another machine runs with the same identity: others find only one of the two. Its data directory is a copy, and needs an identity of its own",
		"from", from, "alias", p.Alias)
	l.scheduleAnnouncement(presenceHello) // the other machine then also detects the problem

	l.mu.Lock()
	l.change.Ring()
	l.mu.Unlock()
}

// Twin returns another machine on the local network with this peer's identity, if any.
func (l *Network) Twin() (t Twin, ok bool) {
	if l == nil {
		return t, false
	}
	l.twins.mu.Lock()
	defer l.twins.mu.Unlock()
	t = l.twins.found
	return t, !t.Seen.IsZero() && time.Since(t.Seen) < twinLasts
}
