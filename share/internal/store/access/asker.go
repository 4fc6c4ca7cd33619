package access

import (
	"net/netip"
	"slices"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

// Asker describes a peer that sent a request, and its connection to this peer.
type Asker struct {
	ID  peer.ID
	Via node.Via
	// IsOutsider is true if this peer belongs to a closed network, and the asker does not. It then gets only what was
	// shared with it by name.
	IsOutsider bool

	// Each function may be nil, which means false. They are called only when needed, because they may wait.
	isProxied func() bool // the connection seems local, but comes through a port proxy
	isMember  func() bool // the peer is in a group with this one
	wasCalled func() bool // this peer has dialled it, or a relay has brought the two together
	wasHeard  func() bool // it can have found this peer by multicast, or by a lookup

	// addrs returns the IP addresses of the peer's connections. It is nil for a question by multicast.
	addrs func() []netip.Addr
	// tunnels returns the subnets of this machine's tunnels, and routes those of the peer's connections of the kind Via. Both are
	// nil for an imagined neighbor.
	tunnels func() []netip.Prefix
	routes  func() []node.Route

	terms   *Terms // may be nil
	knowsID bool   // see ByID
}

// Asker returns the asker for a request that has arrived over a connection.
func (ru *Rules) Asker(p peer.ID, via node.Via) Asker {
	a := ru.NeighborAsker(p)
	a.Via = via
	a.IsOutsider = ru.Node.IsOutsider(p)
	a.isProxied = sync.OnceValue(func() bool { return !ru.Node.IsLocal(p) })
	a.isMember = sync.OnceValue(func() bool { return ru.IsMember != nil && ru.IsMember(p) })
	a.wasCalled = sync.OnceValue(func() bool { return ru.wasCalled(p) })
	a.addrs = sync.OnceValue(func() []netip.Addr { return ru.listAddrs(p) })
	a.tunnels = ru.Node.Tunnels
	a.routes = sync.OnceValue(func() []node.Route { return ru.Node.ListRoutes(p, via) })
	return a
}

// wasCalled reports whether p has not simply dialled an address of this peer.
func (ru *Rules) wasCalled(p peer.ID) bool {
	isCall := func(c node.Conn) bool { return c.Peer == p && c.Inbound }
	return ru.Node.WasRelayed(p) || !slices.ContainsFunc(ru.Node.Conns(), isCall)
}

func (ru *Rules) listAddrs(p peer.ID) (all []netip.Addr) {
	for _, c := range ru.Node.Conns() {
		if addr, ok := node.IPOf(c.Addr); ok && c.Peer == p && c.Via != node.ViaRelay {
			all = append(all, addr)
		}
	}
	return all
}

// NeighborAsker returns an asker that is on the local network, and behind no tunnel.
func (ru *Rules) NeighborAsker(p peer.ID) Asker {
	return Asker{ID: p, Via: node.ViaLAN, terms: ru.Terms}
}

// NeighborAskerAt returns the asker for a request that has arrived by multicast. Some tunnels carry multicast.
func (ru *Rules) NeighborAskerAt(p peer.ID, from netip.Addr) Asker {
	a := ru.NeighborAsker(p)
	a.wasHeard = func() bool { return true }
	a.tunnels = ru.Node.Tunnels
	a.routes = sync.OnceValue(func() []node.Route { return []node.Route{ru.Node.RouteTo(from)} })
	return a
}

// ByID returns the asker for a request that names a content ID. The members of this peer's groups get answers to such
// requests even for a paused or stopped share, because they copy pinned files from shares.
func (a Asker) ByID() Asker {
	a.knowsID = true
	return a
}

// AfterLookup marks an asker that has found this peer in a DHT. It does not count as having been given this peer's address.
func (a Asker) AfterLookup() Asker {
	a.wasHeard = func() bool { return true }
	return a
}

// Allows reports whether the asker may learn that a share exists.
func (a Asker) Allows(r catalog.Record) bool {
	return a.isInScope(r.Scope) && a.isServed(r)
}

// MayLookUp reports whether this peer's own DHT answer may lead the asker to a share with an area. Such an answer is not an address
// that the user has given out: a lookup also reaches this peer from other tunnels, and from all of the wide DHT.
func (a Asker) MayLookUp(r catalog.Record) bool {
	if r.Area.IsZero() {
		return false
	}

	now := a.terms.Now()
	isStranger := a.Via != node.ViaLAN && isTrue(now.IsInWideDHT)
	return !isStranger && now.AsAnnounced(r).IsAnnounced() && a.Allows(r) && !a.isInOtherTunnel(r.Share)
}

// AllowsListed is Allows for a share that is listed for one of the asker's audiences. It needs only the term, the area
// and Scope.LANOnly.
func (a Asker) AllowsListed(s report.Share) bool {
	return a.isServed(catalog.Record{Share: s, Own: true})
}

// ScopeToTell returns the restrictions that the asker's copy of a share must have.
func (a Asker) ScopeToTell(r catalog.Record) *report.Scope {
	if r.Area.IsZero() && a.terms.Now().Judge(r.Share) == report.StandingNearby && a.isLocal() {
		r.Scope.LANOnly = true
	}
	scope := r.ScopeOfCopies()
	switch {
	case r.Area.IsZero():
	case a.isLocalFor(r.Share):
		scope.Bounds.Area = report.AreaAround(a.addrIn(a.terms.Now(), r.Area))
	default:
		scope.Bounds.Area = report.AreaElsewhere
	}
	return scope
}

func (a Asker) isInScope(s report.Scope) bool {
	switch {
	case a.IsOutsider && s.To == "":
		return false
	case s.HidesName() && !a.knowsID:
		return false
	}
	return s.Includes(a.ID) && (!s.LANOnly || a.isLocal())
}

func (a Asker) isServed(r catalog.Record) bool {
	now := a.terms.Now().forRecord(r)
	if r.Scope.LANOnly && a.isInOtherTunnel(r.Share) {
		return false
	}

	mayBePinned := !r.Scope.LANOnly && a.mayCopyPins() // pin refuses a share for the local network
	switch now.JudgeRecord(r) {
	case report.StandingServed:
		return r.Area.IsZero() || a.mayHaveAddress(r.Share) || mayBePinned
	case report.StandingNearby:
		return (a.isLocalFor(r.Share) && a.isIn(now, r.Area)) || mayBePinned
	case report.StandingPaused, report.StandingStopped, report.StandingResting:
		return mayBePinned && !now.HasEnded(r.Term)
	}
	return false
}

// isLocalFor reports whether the asker is local, and neither behind mobile data nor behind a tunnel that a share lacks.
func (a Asker) isLocalFor(s report.Share) bool { return a.isLocal() && !a.isInOtherTunnel(s) }

// isInOtherTunnel reports whether the asker only seems local, because of a private address.
func (a Asker) isInOtherTunnel(s report.Share) bool {
	return a.Via == node.ViaLAN && a.findPassage(s) != passageOpen
}

func (a Asker) findPassage(s report.Share) passage {
	goesAnywhere := s.Area.IsZero() && !s.Scope.LANOnly
	if a.tunnels == nil || goesAnywhere {
		return passageOpen
	}
	routes := a.routes() // first, because it notices a tunnel that has just come up
	return judgeRoutes(s, a.tunnels(), routes)
}

// mayHaveAddress reports whether the asker is near, or may have been given this peer's address by its user. A far peer that this
// one has dialled, for example for a link, was not. No address helps behind mobile data or a tunnel that has come up later.
func (a Asker) mayHaveAddress(s report.Share) bool {
	switch way := a.findPassage(s); {
	case way == passageClosed:
		return false
	case a.Via != node.ViaLAN:
		return !isTrue(a.wasCalled)
	case way == passageByAddress:
		return !isTrue(a.wasHeard) && !isTrue(a.wasCalled)
	}
	return true
}

// isIn reports whether the asker is in an area. That is in doubt only while this peer is also on a network outside it.
func (a Asker) isIn(now Situation, area report.Area) bool {
	return a.addrs == nil || len(now.networksOutside(area)) == 0 || a.addrIn(now, area).IsValid()
}

// addrIn returns the asker's address in an area, or the zero address.
func (a Asker) addrIn(now Situation, area report.Area) netip.Addr {
	if a.addrs == nil {
		return netip.Addr{}
	}
	for _, addr := range a.addrs() {
		if now.isInArea(area, addr) {
			return addr
		}
	}
	return netip.Addr{}
}

// Audiences returns the audiences of the catalog's lists that the asker belongs to.
func (a Asker) Audiences() []catalog.Audience {
	if a.terms.Now().IsPaused && !a.mayCopyPins() {
		return nil
	}
	to := []catalog.Audience{{}, {To: a.ID}}
	if a.isLocal() {
		to = append(to, catalog.Audience{LAN: true}, catalog.Audience{LAN: true, To: a.ID})
	}
	if a.IsOutsider {
		return slices.DeleteFunc(to, func(audience catalog.Audience) bool { return audience.To == "" })
	}
	return to
}

func (a Asker) mayCopyPins() bool { return a.knowsID && isTrue(a.isMember) }

func (a Asker) isLocal() bool { return a.Via == node.ViaLAN && !isTrue(a.isProxied) }

func isTrue(fact func() bool) bool { return fact != nil && fact() }
