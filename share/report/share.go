package report

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
)

// Public reports whether any peer may download the share and see it in lists.
func (c Scope) Public() bool { return c.WithoutBounds() == Scope{} }

// IsUnlimited reports whether the scope is public, and has no bounds either.
func (c Scope) IsUnlimited() bool { return c == Scope{} }

// WithoutBounds returns c as a share stores it.
func (c Scope) WithoutBounds() Scope {
	c.Bounds = Bounds{}
	return c
}

// Who returns a text for the peers that may download the share, for example "everybody".
func (c Scope) Who() string { return c.WhoNamed(peer.ID.String) }

// WhoNamed is like Who, but takes the names of peers from the function name.
func (c Scope) WhoNamed(name func(peer.ID) string) string {
	var audience []string
	if c.To != "" {
		var people []string
		for _, p := range c.People() {
			people = append(people, name(p))
		}
		audience = append(audience, strings.Join(people, " and ")+" only")
	}
	if c.LANOnly {
		audience = append(audience, "devices on the local network")
	}
	if c.ByID && c.To == "" {
		audience = append(audience, "devices that know its ID")
	} else if c.ByLink && c.To == "" {
		audience = append(audience, "devices that have its link")
	} else if c.Unlisted && c.To == "" {
		audience = append(audience, "devices that know its exact name or ID")
	}
	if audience == nil {
		return "everybody"
	}
	return strings.Join(audience, ", and ")
}

// Both returns a scope with the restrictions of both arguments. If one of them is nil, which means unknown,
// it returns the other one.
func Both(a, b *Scope) *Scope {
	if a == nil || b == nil {
		return cmp.Or(a, b)
	}
	both := *a
	if a.To == "" {
		both.To, both.Also = b.To, b.Also
	}
	both.LANOnly, both.Unlisted = a.LANOnly || b.LANOnly, a.Unlisted || b.Unlisted
	both.ByID = a.ByID || b.ByID
	both.ByLink = a.ByLink || b.ByLink
	both.Bounds = a.Bounds.Within(b.Bounds)
	return &both
}

// Wider reports whether c gives any peer more access than the scope old does.
func (c Scope) Wider(old Scope) bool {
	includesMore := old.To != "" && (c.To == "" || slices.ContainsFunc(c.People(), func(p peer.ID) bool { return !old.Includes(p) }))

	becomesListed := old.Unlisted && !c.Unlisted
	needsNoID := old.ByID && !c.ByID
	opensByName := old.HidesName() && !c.HidesName()
	isEasierToFind := c.To == "" && (becomesListed || needsNoID || opensByName)

	return includesMore || isEasierToFind || (old.LANOnly && !c.LANOnly)
}

// HidesName reports whether a peer needs the content ID or the link to find the share. The peers in To need no link.
func (c Scope) HidesName() bool { return c.ByID || (c.ByLink && c.To == "") }

// Allows reports whether the peer p may download the share over a connection of the kind via.
func (c Scope) Allows(p peer.ID, via node.Via) bool {
	return c.Includes(p) && (!c.LANOnly || via == node.ViaLAN)
}

// Includes reports whether p is one of the peers that may download the share, or whether any peer may.
func (c Scope) Includes(p peer.ID) bool { return c.To == "" || slices.Contains(c.People(), p) }

// IsOnlyFor reports whether p is the only peer that may download the share.
func (c Scope) IsOnlyFor(p peer.ID) bool { return c.To == p && c.Also == "" }

// People returns the only peers that may download the share, or nil if any peer may.
func (c Scope) People() []peer.ID {
	if c.To == "" {
		return nil
	}
	return append([]peer.ID{c.To}, c.Also.All()...)
}

// LimitTo returns a scope with the other restrictions of c for these peers alone. Without peers it returns c.
func (c Scope) LimitTo(people ...peer.ID) Scope {
	if len(people) == 0 {
		return c
	}
	var others []string
	for i, p := range people[1:] {
		if !slices.Contains(people[:i+1], p) {
			others = append(others, p.String())
		}
	}
	c.To = people[0]
	c.Also = PeerList(strings.Join(others, " "))
	return c
}

// SharePeopleMax is the maximum number of peers that a share can be limited to.
const SharePeopleMax = 50

// PeerList is a list of peers that can be compared with ==: their IDs as text, with spaces between them. In JSON it is an
// array. Scope.LimitTo makes one.
type PeerList string

// All returns the peers of the list. It leaves out what is not the ID of a peer.
func (l PeerList) All() (all []peer.ID) {
	for text := range strings.FieldsSeq(string(l)) {
		if p, err := names.DecodePeerID(text); err == nil {
			all = append(all, p)
		}
	}
	return all
}

func (l PeerList) MarshalJSON() ([]byte, error) { return json.Marshal(strings.Fields(string(l))) }

func (l *PeerList) UnmarshalJSON(data []byte) error {
	var list []string
	if err := json.Unmarshal(data, &list); err != nil {
		return err
	}
	for _, text := range list {
		if _, err := names.DecodePeerID(text); err != nil {
			return err
		}
	}
	*l = PeerList(strings.Join(list, " "))
	return nil
}

// Scope restricts who may find and download a share. The zero value is public.
type Scope struct {
	LANOnly  bool    `json:"lan_only,omitempty"` // true: only peers on the local network can find and download the share
	Unlisted bool    `json:"unlisted,omitempty"` // true: only peers that know the exact name or the ID can download the share; no list or search shows it
	To       peer.ID `json:"to,omitempty"`       // ID of the only peer that may download the share; left out: any peer
	// IDs of further peers that may download it, if it is not for everybody
	Also PeerList `json:"also,omitempty"`
	// true: the share is unlisted, and its name finds nothing either. This is the scope of pinned content, whose name only
	// its group knows. A request to share something can't set it.
	ByID bool `json:"by_id,omitempty"`
	// true: the name alone does not open the share, so peers need its link or its ID. Set it together with unlisted.
	ByLink bool `json:"by_link,omitempty"`

	// Bounds are set only in the scope that a source reports for a download. A share has Share.Area and Share.Term instead.
	Bounds Bounds `json:"-"`
}

// ScopeOfPins returns the scope of pinned content.
func ScopeOfPins() Scope { return Scope{Unlisted: true, ByID: true} }

// State is the state of a shared file on the disk.
type State string

const (
	StateShared   State = "shared"   // unchanged since it was hashed
	StateModified State = "modified" // changed since it was hashed; not served until the user adds it again
	StateMissing  State = "missing"  // no longer at its path; not served

	// Only Library.StateChanges sends these states.
	StateRemoved State = "removed"
	StateExpired State = "expired"
)

// Share is a file or directory that this peer shares from its original place.
type Share struct {
	Name  names.Name `json:"name"`
	ID    content.ID `json:"id"`
	Kind  names.Kind `json:"kind"`
	Size  int64      `json:"size"`  // bytes; for a directory: the sum of its files
	Files int64      `json:"files"` // number of files; 1 for a file
	Path  string     `json:"path"`  // absolute path
	State State      `json:"state"`
	Scope Scope      `json:"scope"`
	Added time.Time  `json:"added"`
	// LinkedSize is the part of Size that repeats files under the paths of symbolic links. A copy with links does not need it.
	LinkedSize int64 `json:"linked_size,omitempty"`
	// Area limits the share to some local networks. Left out: it is served in all.
	Area Area `json:"area,omitzero"`
	// Download is true for a download that this peer only passes on, by its ID and its exact name. Only Library.List and
	// Library.ListPage set it.
	Download bool `json:"download,omitempty"`
	// Mirrors are the URLs of the mirrors in this peer's manifest of the share.
	Mirrors []string `json:"mirrors,omitempty"`
	// Note is the description in this peer's manifest, as returned by ParseNote.
	Note string `json:"note,omitempty"`
	// Attrs is the ID of the list with the times and modes of a directory's files; zero: unknown.
	Attrs content.ID `json:"attrs,omitzero"`
	// Private is true for a single file that not all users of this machine may read. Its copies are then private as well.
	Private bool `json:"private,omitempty"`
	// Executable is true for a single file that its owner may run.
	Executable bool `json:"executable,omitempty"`
	// Mtime is the modification time of a single file that the user has added, as in Manifest; 0: unknown.
	Mtime int64 `json:"mtime,omitempty"`
	// Watched: changes at Path are shared automatically while Run runs; see Library.Watching.
	Watched bool `json:"watched,omitempty"`
	// Unfinished lists the files that a program was still writing when they were added, and that have not come to rest since:
	// their paths in the directory, or the name of the single file. The text is not escaped.
	Unfinished []string `json:"unfinished,omitempty"`
	// HeldBack names the closed network to which the share belongs, while this peer is not in it. Other peers then can't find
	// or download it. Left out: it is served.
	HeldBack Network `json:"held_back,omitempty"`
	// SuspendedBy is another spelling under which the user has restricted files of this share, which a release up to 0.5.0 has
	// not noticed. The share is then not served until the user adds it again.
	SuspendedBy string `json:"suspended_by,omitempty"`
	// Owner is set if this is no share, but the record that an offer, a link or a pin has made for itself.
	Owner Owner `json:"owner,omitzero"`
	// Term says what ends the share.
	Term Term `json:"term,omitzero"`
	// Problems lists the files of a directory that are not shared, or only in an earlier version: the first
	// ProblemsMax, sorted by path. A single file that has grown is listed under its own name.
	Problems     []Problem `json:"problems,omitempty"`
	ProblemCount int64     `json:"problem_count,omitempty"` // number of all problems
}

// AskedMax is the maximum number of peers from the DHTs that one search asks, because anyone can announce
// many providers for a name. The same limit applies to peers on the local network.
const AskedMax = 64

// SearchReport describes where a search looked and which errors occurred.
type SearchReport struct {
	LAN       bool // the local network was asked
	DHT       bool // a DHT was asked
	DHTPeers  int
	Announced int  // number of providers found
	Asked     int  // number of peers that answered
	Partial   bool // not all providers were asked, because of AskedMax
	DialErr   error
	Corrupt   []*CorruptError

	Unanswered []error // see UnaskedError.Peers
}

// Searched describes where an unsuccessful search has looked.
func Searched(n *node.Node, r SearchReport) string {
	r.DHT = hasSearchedFar(n, r)
	switch {
	case !r.DHT && r.Asked == 0 && r.LAN:
		return notOnLAN + ", and " + whyNoDHT(n)
	case !r.DHT && r.Asked == 0:
		return "no devices to ask, " + whyNoDHT(n)
	case !r.DHT:
		return "asked " + Count(r.Asked, "device") + ", and nobody further away"
	}
	where := "the wider network"
	switch {
	case r.LAN && !hasWayOut(n) && !isEntry(n):
		where = "the local network"
	case r.LAN:
		where = "the local and the wider network"
	}
	partial := ""
	if r.Partial {
		partial = fmt.Sprintf("; only %d of them were asked", AskedMax)
	}
	return fmt.Sprintf("asked %s (%s connected), and no device offers it to this one%s", where, Count(r.DHTPeers, "device"), partial)
}

const notOnLAN = "no device on the local network has it"

// hasSearchedFar does not count a DHT of the neighbors that happen to be connected, because it adds nothing to the local network.
func hasSearchedFar(n *node.Node, r SearchReport) bool {
	isDHTOfNeighbors := r.LAN && r.Announced == 0 && !hasWayOut(n) && n.Role() != node.RoleHelper
	return r.DHT && !isDHTOfNeighbors
}

// isEntry reports whether other networks may have joined this peer.
func isEntry(n *node.Node) bool { return n.Role() == node.RoleHelper || n.IsInWideDHT() }

func hasWayOut(n *node.Node) bool { return n.BootstrapPeers() > 0 || n.HasIPFS() }

func whyNoDHT(n *node.Node) string {
	if !n.HasDHT() && n.BootstrapPeers() > 0 {
		return "the DHT is switched off"
	}
	if n.HasIPFS() {
		return "no entry peer of the IPFS network responds"
	}

	absent, _ := n.Disconnected()
	if n.BootstrapPeers() > 0 && len(absent.Bootstrap) == 0 {
		return "the bootstrap peer answers, but serves no DHT for this device"
	}
	switch n := n.BootstrapPeers(); n {
	case 0:
		return "no bootstrap peer is configured"
	case 1:
		return "the bootstrap peer does not respond"
	default:
		return fmt.Sprintf("none of %d bootstrap peers responds", n)
	}
}

// Count returns a number and a noun in the right form, such as "2 peers".
func Count(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

// How a peer was found, for Tried.Found.
const (
	FoundNamed     = "named"
	FoundPublisher = "publisher"
	FoundLAN       = "lan"
	FoundDHT       = "dht"
)

// Network identifies a closed network without revealing its key. The zero value stands for all open networks.
type Network string

// SizeWithLinks returns the bytes that a directory takes if its symbolic links are links. It ignores an impossible linkedSize,
// which may come from another peer.
func SizeWithLinks(size, linkedSize int64) int64 {
	if linkedSize < 0 || linkedSize > size {
		return size
	}
	return size - linkedSize
}
