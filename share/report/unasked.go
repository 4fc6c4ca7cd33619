package report

import (
	"errors"
	"fmt"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/names"
)

// ErrUnasked: a search has found nothing, but it could not ask everybody, so the content may exist. The error is an
// *UnaskedError, and also matches ErrNotFound.
var ErrUnasked = errors.New("not everybody could be asked")

// UnaskedError names those whom a search without a result could not ask.
type UnaskedError struct {
	Absent node.Absent
	Peers  []error // one for each peer that was named or found, and did not answer
	Gaps   []Gap
}

// Gap lists the devices that a search did not cover completely, all for the same reason.
type Gap struct {
	Key  string // as in Message
	Text string // safe for a terminal
}

func (e *UnaskedError) Error() string { return e.Sentence().String() }

// Sentence returns the text of e with its values.
func (e *UnaskedError) Sentence() Sentence {
	who := listAbsences(e.Absent)
	if len(e.Peers) > 0 {
		who = append(who, Sentencef("%v%s", e.Peers[0], andMore(len(e.Peers)-1, "peer")))
	}
	what := ErrUnasked.Error()
	if len(who) == 0 && len(e.Gaps) > 0 {
		what = "not everything could be searched"
	}
	for _, gap := range e.Gaps {
		who = append(who, plainWords(gap.Text))
	}
	return Sentencef("%s: %s", what, joinClauses(who))
}

func joinClauses(clauses []Sentence) (s Sentence) {
	for i, clause := range clauses {
		if i > 0 {
			s = append(s, plainWords("; ")...)
		}
		s = append(s, clause...)
	}
	return s
}

func (e *UnaskedError) Is(target error) bool { return target == ErrUnasked || target == ErrNotFound }

// SilentGroupsError names the groups that could not be asked for a name.
type SilentGroupsError struct {
	Groups []string // their local names
	Err    error
}

func (e *SilentGroupsError) Error() string { return e.Err.Error() }
func (e *SilentGroupsError) Unwrap() error { return e.Err }

// NotFound returns the error of every search that ends without a result. It is a plain ErrNotFound only if everybody has
// answered; where then says where the search has looked. Otherwise it is an *UnaskedError.
func NotFound(where string, absent node.Absent, unanswered []error) error {
	if absent.Any() || len(unanswered) > 0 {
		return fmt.Errorf("not found, but %w", &UnaskedError{Absent: absent, Peers: unanswered})
	}
	return fmt.Errorf("%s: %w", where, ErrNotFound)
}

// NotFoundBy is NotFound for a search with this report.
func NotFoundBy(n *node.Node, r SearchReport, absent node.Absent, unanswered []error) error {
	where := Searched(n, r)
	if err := NotFound(where, absent, unanswered); errors.Is(err, ErrUnasked) {
		return err
	}

	kind := ErrOnlyLocal
	if hasWayOut(n) || (isEntry(n) && hasSearchedFar(n, r)) {
		kind = ErrNotFound
	}

	err := fmt.Errorf("%s: %w", where, kind)
	switch {
	case hasSearchedFar(n, r):
		return WithBrief(err, plainWords(where))
	case kind == ErrOnlyLocal && r.LAN && r.Asked == 0:
		return WithBrief(err, plainWords(notOnLAN))
	}
	return err // "not found" stays, because the rest names only the devices that were asked
}

// WithAbsent adds to the error for an unreachable peer who else could not be asked, because that may be the cause.
func WithAbsent(err error, absent node.Absent) error {
	if !absent.Any() {
		return err
	}
	return Errorf("%w; %s", err, joinClauses(listAbsences(absent)))
}

// Unanswered returns the error for UnaskedError.Peers. p is empty if only its address is known, which err then names.
func Unanswered(p peer.ID, err error) error {
	if p == "" {
		return err
	}
	return Errorf("the device %s does not answer (%s)", p, DescribeCause(err))
}

// DescribeAbsent returns a sentence for each kind of absence, safe for a terminal.
func DescribeAbsent(a node.Absent) (who []string) {
	for _, absence := range listAbsences(a) {
		who = append(who, absence.String())
	}
	return who
}

func listAbsences(a node.Absent) (who []Sentence) {
	if len(a.Bootstrap) > 0 {
		name := names.Escape(BootstrapName(a.Bootstrap[0]))
		why := "does not answer"
		if mismatch, ok := errors.AsType[node.KeyMismatch](a.Cause); ok {
			why = string(mismatch)
		} else if a.Cause != nil {
			why = "can't be used: " + names.Escape(a.Cause.Error())
		} else if a.NotInDNS {
			why = "is not in the DNS"
		}
		who = append(who, plainWords("the bootstrap peer "+name+" "+why+andMore(len(a.Bootstrap)-1, "bootstrap peer")))
	}
	if a.Excluded != nil {
		who = append(who, SentenceOf(a.Excluded))
	}
	if a.NoDHT {
		who = append(who, plainWords("the IPFS network is not used, because the DHT is switched off"))
	} else if a.IPFS {
		who = append(who, plainWords("no server of the IPFS network answers"))
	}
	if a.Mainline {
		who = append(who, plainWords("no node of BitTorrent's network answers"))
	}
	if a.LAN {
		who = append(who, plainWords("this device is cut off from the local network"))
	}
	if len(a.Neighbors) > 0 {
		n := a.Neighbors[0]
		name := strings.TrimSpace(names.Escape(n.Alias) + " (" + names.ShortPeer(n.ID) + ")")
		who = append(who, plainWords("the neighbor "+name+" does not answer"+andMore(len(a.Neighbors)-1, "neighbor")))
	}
	return who
}

// BootstrapName returns the address of a bootstrap peer as the user has written it, but without its ID.
func BootstrapName(p peer.AddrInfo) string {
	if len(p.Addrs) == 0 {
		return p.ID.String()
	}
	if _, hostPort, err := manet.DialArgs(p.Addrs[0]); err == nil && p.ID == "" && len(p.Addrs[0]) == 2 {
		return hostPort
	}
	return p.Addrs[0].String()
}

func andMore(n int, thing string) string {
	if n == 0 {
		return ""
	}
	return ", and " + Count(n, "other "+thing) + " failed"
}

// IsFailedMeeting reports whether the key of a problem is that of a *node.NoRouteError.
func IsFailedMeeting(key string) bool { return strings.HasPrefix(key, "network.") }

// ErrSenderSeen is part of the error of a search that has seen the device of a code in the Mainline DHT, and has no
// connection to it yet.
var ErrSenderSeen = errors.New("BitTorrent's network knows the code")
