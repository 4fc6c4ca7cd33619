package report

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/names"
)

// Tried describes one source that a download tried, and the result. Source and Error are safe for a terminal.
type Tried struct {
	// the source that was asked: "trust book", "group NAME", "record of PEER", "local network", "DHT", "this
	// machine", "peer" or "mirror"; the search for a name adds "name key", "DHT peer" and "manifest"
	Source string  `json:"source"`
	Peer   peer.ID `json:"peer,omitempty"` // left out: the source is not a peer
	// how the peer was found: named (by the user), publisher, lan or dht; left out for sources that are always asked
	Found  string    `json:"found,omitempty"`
	Addr   string    `json:"addr,omitempty"`  // address that was used or is known: a multiaddr, or the URL of a mirror
	Via    node.Via  `json:"via,omitempty"`   // kind of connection; left out: no connection
	Issued time.Time `json:"issued,omitzero"` // when the newest manifest from the source was signed, or when the user made the choice that is in the trust book; zero: none
	Bytes  int64     `json:"bytes"`           // bytes that were downloaded from this source
	Count  int       `json:"count,omitempty"` // number of results: providers, neighbors or manifests
	Error  string    `json:"error,omitempty"` // reason why the source could not be used

	Key      string `json:"key,omitempty"`      // the key of the name that was searched for: a multihash in hexadecimal digits
	Distance string `json:"distance,omitempty"` // of a DHT peer from that key: the XOR of their SHA-256 hashes, in hexadecimal digits
	Answered bool   `json:"answered,omitempty"` // the DHT peer has answered; count is the number of other peers that it has named
	Manifest string `json:"manifest,omitempty"` // the JSON that a publisher has signed; untrusted text: escape it before showing
}

// The values of Tried.Source for the steps of a search for a name.
const (
	SourceNameKey  = "name key"
	SourceDHTPeer  = "DHT peer"
	SourceManifest = "manifest"
)

const triedSourcesMax = 512

// stepsMax limits the entries of these sources, so that they leave room for the others.
var stepsMax = map[string]int{SourceDHTPeer: 128, SourceManifest: 4}

// trailOrder has the sources in the order of a search. Those that are not listed come first.
var trailOrder = []string{SourceNameKey, "local network", "DHT", SourceDHTPeer, "peer", "mirror", SourceManifest}

// Trail records the sources that a download tries. A nil Trail records nothing. Its methods are safe for
// concurrent use.
type Trail struct {
	mu      sync.Mutex // guards the fields below
	order   []string
	entries map[string]*Tried
}

func NewTrail() *Trail { return &Trail{entries: map[string]*Tried{}} }

// Note passes the entry for key to the function change, and creates the entry if there is none.
func (t *Trail) Note(key string, change func(*Tried)) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.entries[key]
	if e == nil {
		if len(t.order) >= triedSourcesMax {
			return
		}
		e = &Tried{Source: key}
		t.entries[key] = e
		t.order = append(t.order, key)
	}
	change(e)
}

// Peer is like Note, but for the entry of a peer.
func (t *Trail) Peer(p peer.ID, change func(*Tried)) {
	t.Note("\x00"+string(p), func(e *Tried) {
		e.Source = "peer"
		e.Peer = p
		change(e)
	})
}

// Found sets Tried.Found for a peer, unless an earlier call has set it.
func (t *Trail) Found(p peer.AddrInfo, where string) {
	t.Peer(p.ID, func(e *Tried) {
		e.Found = cmp.Or(e.Found, where)
		if e.Addr == "" && len(p.Addrs) > 0 {
			e.Addr = p.Addrs[0].String()
		}
	})
}

// Reached records the result of dialling a peer.
func (t *Trail) Reached(n *node.Node, p peer.ID, via node.Via, err error) {
	t.Peer(p, func(e *Tried) {
		if e.Via != "" && errors.Is(err, context.Canceled) { // it has answered, and a further request was no longer needed
			return
		}
		if err != nil {
			e.Error = cmp.Or(e.Error, detailedText(err))
			return
		}
		e.Error = ""
		e.Via = via
		if a := n.AddrOf(p); a != nil {
			e.Addr = a.String()
		}
	})
}

// Failed records the reason why a connected peer is no longer used.
func (t *Trail) Failed(p peer.ID, err error) {
	t.Peer(p, func(e *Tried) { e.Error = detailedText(err) })
}

// Told records that a peer returned a manifest.
func (t *Trail) Told(p peer.ID, issued time.Time) {
	t.Peer(p, func(e *Tried) {
		e.Count++
		if issued.After(e.Issued) {
			e.Issued = issued
		}
	})
}

// Gave records how much each source sent in total, and which sources sent corrupt data.
func (t *Trail) Gave(stats []SourceStat, corrupt []*CorruptError) {
	for _, s := range stats {
		switch {
		case s.Mirror != "":
			t.Note("\x01"+s.Mirror, func(e *Tried) {
				e.Source = "mirror"
				e.Addr = s.Mirror
				e.Via = s.Via
				e.Bytes = s.Bytes
			})
		case s.Via == ViaLocal:
			t.Note("this machine", func(e *Tried) {
				e.Via = s.Via
				e.Bytes = s.Bytes
			})
		default:
			t.Peer(s.Peer, func(e *Tried) { e.Bytes = s.Bytes })
		}
	}
	for _, bad := range corrupt {
		why := names.Escape(bad.Reason)
		if bad.Mirror != "" {
			t.Note("\x01"+bad.Mirror, func(e *Tried) {
				e.Source = "mirror"
				e.Addr = bad.Mirror
				e.Error = why
			})
		} else {
			t.Peer(bad.Peer, func(e *Tried) { e.Error = why })
		}
	}
}

// Queried records a request to a peer of a DHT, or its answer.
func (t *Trail) Queried(q node.DHTQuery) {
	t.noteStep(SourceDHTPeer, string(q.Distance), func(e *Tried) {
		e.Peer = q.Server
		e.Distance = hex.EncodeToString(q.Distance)
		e.Answered = e.Answered || q.Answered
		e.Count = max(e.Count, q.Referred)
	})
}

// Signed records a manifest whose signature is valid.
func (t *Trail) Signed(manifest node.Envelope) {
	t.noteStep(SourceManifest, string(manifest.Signature), func(e *Tried) { e.Manifest = string(manifest.Content) })
}

// noteStep is like Note, for one of several entries of a source in stepsMax.
func (t *Trail) noteStep(source, id string, change func(*Tried)) {
	if t == nil {
		return
	}
	key := source + "\x02" + id
	steps := 0
	t.mu.Lock()
	for other, e := range t.entries {
		if e.Source == source && other != key {
			steps++
		}
	}
	t.mu.Unlock()
	if steps < stepsMax[source] {
		t.Note(key, func(e *Tried) {
			e.Source = source
			change(e)
		})
	}
}

// All returns the entries by the steps of a search, and within each step in the order of their creation.
func (t *Trail) All() []Tried {
	t.mu.Lock()
	defer t.mu.Unlock()
	var all []Tried
	for _, key := range t.order {
		all = append(all, *t.entries[key])
	}
	slices.SortStableFunc(all, func(a, b Tried) int {
		return cmp.Compare(slices.Index(trailOrder, a.Source), slices.Index(trailOrder, b.Source))
	})
	return all
}

// ShortError returns the text of err without the many layers that libp2p adds.
func ShortError(err error) string {
	if errors.Is(err, node.ErrElsewhere) {
		return node.ErrElsewhere.Error()
	}
	if errors.Is(err, node.ErrNoAnswer) {
		return node.ErrNoAnswer.Error()
	}
	if bad, ok := errors.AsType[*CorruptError](err); ok {
		return bad.Reason
	}
	s := node.PlainText(err)
	if runes := []rune(s); len(runes) > 200 {
		s = string(runes[:200]) + "…"
	}
	return s
}

// detailedMax is the length of an error in a Trail, in bytes. It is enough for the results of some addresses.
const detailedMax = 600

// detailedText is like ErrorText, but keeps libp2p's report of a failed dial.
func detailedText(err error) string {
	if _, ok := errors.AsType[*CorruptError](err); ok {
		return ErrorText(err)
	}
	return names.EscapeCut(strings.Join(strings.Fields(err.Error()), " "), detailedMax)
}

// Lie returns the *CorruptError in err if it shows that a peer breaks the protocol. It returns nil if the
// peer's file may only have changed.
func Lie(err error) *CorruptError {
	if bad, ok := errors.AsType[*CorruptError](err); ok && bad.Peer != "" && !bad.Modified && !bad.Stale {
		return bad
	}
	return nil
}

// ErrorText returns ShortError, escaped for a terminal. It returns "" for nil.
func ErrorText(err error) string {
	if err == nil {
		return ""
	}
	return names.Escape(ShortError(err))
}

// Worse returns the more useful error of two dials to the same peer: the new one, unless it only says that
// the peer did not respond.
func Worse(old, err error) error {
	if old != nil && errors.Is(err, node.ErrNoAnswer) {
		return old
	}
	return err
}
