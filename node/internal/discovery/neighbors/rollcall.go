package neighbors

import (
	"net/netip"
	"slices"
	"time"
)

// Silent returns the neighbors from which nothing has arrived since the given time.
func (l *Network) Silent(since time.Time) []Neighbor {
	return slices.DeleteFunc(l.Neighbors(), func(n Neighbor) bool { return !n.Seen.Before(since) })
}

// CallSilent asks the neighbors that Silent returns for an answer. It uses unicast, because a known neighbor ignores a
// multicast hello.
func (l *Network) CallSilent(since time.Time) {
	if l == nil {
		return
	}
	to := map[netip.AddrPort]bool{}
	now := time.Now()
	l.mu.Lock()
	for _, k := range l.table.byID {
		if k.Seen.Before(since) && l.limits.allowUnicastTo(k.from.Addr(), now) {
			to[k.from] = true
		}
	}
	l.mu.Unlock()
	for a := range to {
		l.sendPresence(presence{Type: presenceHello, Ask: l.currentNonce("", now)}, a, l.beacon.LinkTo(a.Addr()))
	}
}

// Works reports whether this peer has received its own multicast on the link since the given time.
func (l LANLink) Works(since time.Time) bool {
	return l.Joined == nil && l.Sent == nil && !l.Echo.Before(since)
}

// LinkLocal reports whether the link has only an address in fe80::/10, which libp2p does not dial.
func (l LANLink) LinkLocal() bool { return l.V6 && l.Addr.Addr().IsLinkLocalUnicast() }

// MainLinks returns the IP families of the interface that leads to the local network, or nothing if the machine has
// only loopback. Other interfaces usually lead to containers or into tunnels.
func (s LANStatus) MainLinks() []LANLink {
	i := slices.IndexFunc(s.Links, func(l LANLink) bool { return !l.Loopback })
	return slices.DeleteFunc(slices.Clone(s.Links), func(l LANLink) bool { return i < 0 || l.Name != s.Links[i].Name })
}

// Blocked reports whether this peer is cut off from the local network: the main interface has no carrier or no usable
// address, or no multicast was heard there since the given time, not even this peer's own.
func (l *Network) Blocked(since time.Time) bool {
	main := l.Status().MainLinks()
	if len(main) == 0 {
		return false
	}
	if main[0].NoCarrier || main[0].LinkLocal() { // IPv4 would come first
		return true
	}
	if slices.ContainsFunc(main, func(link LANLink) bool { return link.Works(since) && !link.LinkLocal() }) {
		return false
	}
	if main[0].Echo.IsZero() { // some systems never echo, and neighbors multicast only now and then
		since = since.Add(-neighborAge)
	}
	return !l.hasHeardMulticast(main[0].Name, since)
}

// hasHeardMulticast reports whether a neighbor's multicast has arrived on a link since the given time. Its unicasts prove
// nothing, because a firewall lets answers through.
func (l *Network) hasHeardMulticast(link string, since time.Time) bool {
	l.echoes.mu.Lock()
	defer l.echoes.mu.Unlock()
	return l.echoes.others[link].After(since)
}
