package report

import (
	"cmp"
	"net/netip"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/share/names"
)

// Area names the local networks in which a share is served. In any other, it is suspended. With the zero value, the share
// goes wherever its peer goes. Get a value from Library.AreaHere; its texts are not meant for people.
type Area struct {
	Networks string `json:"networks,omitempty"` // the networks in which the share is served
	Declined string `json:"declined,omitempty"` // where the user does not want it, and is not asked again
}

// IsZero reports whether the area is unlimited.
func (a Area) IsZero() bool { return a.Networks == "" }

// A source does not know what its asker calls a network. So it reports one of the next two areas, which contain no network
// until the asker has replaced them.

// AreaElsewhere stands for a local network of the source that the asker is not on.
var AreaElsewhere = Area{Networks: "elsewhere"}

const aroundLabel = "around="

// AreaAround stands for the local network in which the asker has this address. The zero address stands for any of its networks.
func AreaAround(asker netip.Addr) Area { return Area{Networks: aroundLabel + asker.String()} }

// Around returns the argument of AreaAround, or false for any other area.
func (a Area) Around() (asker netip.Addr, ok bool) {
	text, ok := strings.CutPrefix(a.Networks, aroundLabel)
	asker, _ = netip.ParseAddr(text) // zero after an error
	return asker, ok
}

// Bounds say where and until when a download is passed on. It inherits them from its original.
type Bounds struct {
	Area  Area      `json:"area,omitzero"`
	Until time.Time `json:"until,omitzero"`
}

// Within returns bounds that exceed neither b nor other.
func (b Bounds) Within(other Bounds) Bounds {
	if _, isReported := b.Area.Around(); isReported || b.Area.IsZero() {
		b.Area = cmp.Or(other.Area, b.Area)
	}
	endsLater := b.Until.IsZero() || other.Until.Before(b.Until)
	if endsLater && !other.Until.IsZero() {
		b.Until = other.Until
	}
	return b
}

// ScopeOfCopies returns the scope of the share, with the bounds that its copies inherit.
func (s Share) ScopeOfCopies() *Scope {
	scope := s.Scope
	scope.Bounds = Bounds{Area: Area{Networks: s.Area.Networks}, Until: s.Term.Until}
	return &scope
}

// InheritScope returns s with a scope that may have bounds. These become the area and the end of the result.
func (s Share) InheritScope(scope Scope) Share {
	s.Scope = scope.WithoutBounds()
	s.Area = scope.Bounds.Area
	s.Term.Until = scope.Bounds.Until
	return s
}

// Extension is a way in which the area of shares can grow, if the user agrees.
type Extension string

const (
	ExtendHere     Extension = "here"     // to the local networks that this machine is on now
	ExtendAnywhere Extension = "anywhere" // to all networks; shares with Scope.LANOnly never get that far
)

// ReachCause is the reason why shares wait for an extension.
type ReachCause string

const (
	CauseMoved         ReachCause = "moved"          // this machine is on another local network
	CauseUnknownRouter ReachCause = "unknown_router" // the router is off, and this may be a network that the user has declined
	CauseSecondNetwork ReachCause = "second_network" // this machine is on a further local network
	CauseJoined        ReachCause = "joined"         // this peer reaches beyond the local network
)

// ReachQuestion asks whether some shares may be served farther than their user was told.
type ReachQuestion struct {
	To    Extension    `json:"to"`
	Cause ReachCause   `json:"cause"`           // of the first share
	Count int          `json:"count"`           // number of the shares
	Names []names.Name `json:"names,omitempty"` // names of the first five shares
	// identifies the shares and the networks, so that a late answer can't apply to others
	Token string `json:"token,omitempty"`
}

// TakenOut is the type of a field of the API that is never set.
type TakenOut struct {
	Dir      string `json:"dir"`      // absolute path of the directory
	Download string `json:"download"` // absolute path of the download
}
