// Package lan sends and receives datagrams on the local network by UDP multicast. It does not know their
// contents; see package neighbors.
//
// A Beacon has two sockets for each IP family. One is bound to the group's port, which several processes of a
// machine share. It receives multicasts, and datagrams of peers that only know this machine's IP address. The
// other socket belongs to this process only. It sends all datagrams, so that the answers return to it. If
// possible its port is in a short range, which users can allow in a firewall.
//
// A Beacon joins the groups on each interface separately, and selects the interface for each datagram.
// Otherwise the system would use a single interface, or none without a default route. It checks the
// interfaces every two seconds, to join the groups on new ones.
//
// A Beacon drops datagrams whose source address is not on the link; see Link.OnLink.
package lan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
)

const (
	// DefaultPort is the default UDP port of both multicast groups, for IPv4 and for IPv6.
	DefaultPort = 42042
	// DatagramMax is the length of the longest datagram. It fits the smallest MTU of IPv6 (1,280) with all
	// headers, so that no datagram is fragmented.
	DatagramMax = 1200

	// rescanEvery is how often the interfaces are checked. A check takes about 100 µs.
	rescanEvery = 2 * time.Second
	// rejoinEvery is how often the multicast groups are joined again. Some switches only forward multicasts
	// to members of the group. These switches forget a member after about 260 s, unless a router regularly asks
	// for members.
	rejoinEvery = 2 * time.Minute
	readPause   = 100 * time.Millisecond
	// socketBuffer is the requested size of a socket's receive buffer. Two hundred neighbors may answer a
	// question at the same time.
	socketBuffer = 1 << 20
	// ownPorts is how many ports after the multicast port are tried for the sockets that only this process
	// uses.
	ownPorts = 16
)

// The multicast groups. 239.192/14 is the organisation-local scope of RFC 2365, and ff02 the link-local scope
// of RFC 4291.
var (
	group4 = netip.MustParseAddr("239.192.42.42")
	group6 = netip.MustParseAddr("ff02::4242")
)

type Datagram struct {
	Data []byte         // valid until the handler returns
	From netip.AddrPort // the sender's address, with the zone if it is link-local
	// Link is the link on which the datagram arrived. If the datagram is from this machine itself, Link is
	// the link that has its source address.
	Link Link
	// Group is true if the datagram was sent to the multicast group, and false if it was sent to an address
	// of this machine.
	Group bool
	// Own is true if this Beacon has sent the datagram.
	Own bool

	answerFrom *socket
}

// Beacon sends and receives datagrams on all local networks of a machine. Its methods are safe for concurrent
// use.
type Beacon struct {
	machine  netaddr.Machine
	port     int
	usable   func(netip.Addr) bool
	families []*family
	missing4 error         // why IPv4 is not available
	missing6 error         // why IPv6 is not available
	changed  chan struct{} // returned by Changed; capacity 1, so that signals are merged
	system   *Changes
	found    []Link    // the interfaces at the last check; nil if that check failed; only used by rescanAndJoinGroups
	joinedAt time.Time // when all multicast groups were last joined; only used by rescanAndJoinGroups

	mu     sync.Mutex        // guards the fields below
	links  []Link            // the slice may be replaced, but its elements are never modified
	failed map[sendKey]error // result of the last multicast, by link and IP family
}

type sendKey struct {
	link int // the interface index
	v6   bool
}

// Open opens the sockets, and joins the groups on all current interfaces. There may be none yet. It returns
// an error if neither IPv4 nor IPv6 is available. port is the UDP port of the multicast groups; 0:
// DefaultPort. The function usable reports whether other machines may send to an address of this machine.
// Only interfaces with such an address are used.
func Open(m netaddr.Machine, port int, usable func(netip.Addr) bool) (*Beacon, error) {
	b := &Beacon{
		machine: m,
		system:  WatchChanges(m),
		port:    cmp.Or(port, DefaultPort),
		usable:  usable,
		changed: make(chan struct{}, 1),
		failed:  map[sendKey]error{},
	}

	v4, err4 := b.openIPv4()
	v6, err6 := b.openIPv6()
	if err4 != nil && err6 != nil {
		return nil, errors.Join(err4, err6)
	}
	b.families = slices.DeleteFunc([]*family{v4, v6}, func(f *family) bool { return f == nil })
	b.missing4 = err4
	b.missing6 = err6

	b.rescanAndJoinGroups()
	select {
	case <-b.changed: // the links at the start do not count as a change
	default:
	}
	return b, nil
}

func (b *Beacon) openIPv4() (*family, error) {
	if b.machine != nil {
		return openSimulatedSockets(b.machine, b.port)
	}
	return openIPFamilySockets("udp4", group4, b.port, newPacketConn4)
}

func (b *Beacon) openIPv6() (*family, error) {
	if b.machine != nil {
		return nil, ErrNoAddress
	}
	return openIPFamilySockets("udp6", group6, b.port, newPacketConn6)
}

func (b *Beacon) Port() int { return b.port }

// Links returns the links in use. The caller must not modify them.
func (b *Beacon) Links() []Link {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.links
}

// Changed returns a channel that gets a signal when a link was added or has other addresses. Unread signals
// are merged. Only one goroutine may read the channel.
func (b *Beacon) Changed() <-chan struct{} { return b.changed }

// Run calls handle for each datagram until ctx ends, from one goroutine for each socket, and keeps the links
// up to date. The sockets remain open for a last datagram; Close closes them.
func (b *Beacon) Run(ctx context.Context, handle func(Datagram)) {
	var readers sync.WaitGroup
	defer readers.Wait()
	for _, f := range b.families {
		for _, s := range []*socket{f.group, f.own} {
			readers.Go(func() { b.readDatagrams(ctx, f, s, handle) })
			defer s.interruptReads()
		}
	}

	for lifecycle.Sleep(ctx, rescanEvery) == nil {
		b.rescanAndJoinGroups()
	}
}

func (b *Beacon) readDatagrams(ctx context.Context, f *family, s *socket, handle func(Datagram)) {
	buf := make([]byte, DatagramMax+1)
	for ctx.Err() == nil {
		p, err := s.read(buf)
		if err != nil {
			lifecycle.Sleep(ctx, readPause)
			continue
		}
		if p.n > DatagramMax {
			continue // the datagram was truncated
		}

		group := f.isSentToMulticastGroup(s, p.dst)
		if p.dst.IsMulticast() && !group {
			continue // the datagram was sent to another multicast group, which another program on this machine has joined
		}
		link, ok := b.findArrivalLink(p)
		if !ok {
			continue
		}

		from := s
		if group || p.dst == loopbackBroadcast {
			from = f.own
		}
		handle(Datagram{
			Data:       buf[:p.n],
			From:       p.src,
			Link:       link,
			Group:      group,
			Own:        p.src.Port() == f.port && link.hasAddr(p.src.Addr()),
			answerFrom: from,
		})
	}
}

// isSentToMulticastGroup reports whether a datagram on s was sent to the multicast group. If the system does not report
// its destination, isSentToMulticastGroup returns true for each datagram on the group's port.
func (f *family) isSentToMulticastGroup(s *socket, dst netip.Addr) bool {
	return dst == f.address || (!dst.IsValid() && s == f.group)
}

// findArrivalLink returns the link on which p arrived, or false if the source address of p does not belong to this
// link.
func (b *Beacon) findArrivalLink(p packet) (Link, bool) {
	for _, l := range b.Links() {
		mayHaveArrivedHere := p.ifIndex == 0 || l.Index == p.ifIndex
		if mayHaveArrivedHere && l.OnLink(p.src.Addr()) {
			return l, true
		}
	}

	// A datagram of this machine to one of its own addresses arrives over loopback. Return the link that has
	// its source address.
	for _, l := range b.Links() {
		if l.hasAddr(p.src.Addr()) {
			return l, true
		}
	}
	return Link{}, false
}

// Multicast sends a datagram on each link, once for each IP family that the link has. build returns the
// datagram for a link, or nil to send none. The error contains the errors of all links that failed.
func (b *Beacon) Multicast(build func(Link) []byte) error {
	var errs []error
	for _, l := range b.Links() {
		for _, f := range b.families {
			if l.Joined(f.isIPv6()) != nil {
				continue
			}
			data := build(l)
			if data == nil {
				continue
			}

			err := f.own.write(data, netip.AddrPortFrom(f.address, uint16(b.port)), &l)
			b.mu.Lock()
			b.failed[sendKey{l.Index, f.address.Is6()}] = err
			b.mu.Unlock()
			if err != nil {
				errs = append(errs, fmt.Errorf("send to %s on %s: %w", f.address, l.Name, err))
			}
		}
	}
	return errors.Join(errs...)
}

// SendError returns the error of the last datagram to a link's IPv4 group, or to its IPv6 group if v6 is
// true. It is nil if that datagram was sent, or if there was none yet.
func (b *Beacon) SendError(l Link, v6 bool) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.failed[sendKey{l.Index, v6}]
}

func (b *Beacon) Send(data []byte, to netip.AddrPort) error {
	f := b.socketsForIPFamily(to.Addr())
	if f == nil {
		return fmt.Errorf("send to %s: %w", to, errors.ErrUnsupported)
	}
	return f.own.write(data, to, nil)
}

// Answer sends a datagram to the source of d. It uses the socket that has received d, so that the receiver's
// firewall recognises the answer. An answer to a multicast or broadcast uses the process's own socket.
func (b *Beacon) Answer(d Datagram, data []byte) error { return d.answerFrom.write(data, d.From, nil) }

// Close closes the sockets. Run must have returned. It may be called twice.
func (b *Beacon) Close() error {
	b.system.Close()

	var errs []error
	for _, f := range b.families {
		for _, s := range append([]*socket{f.own}, f.joined.sockets...) {
			if err := s.close(); !errors.Is(err, net.ErrClosed) {
				errs = append(errs, err)
			}
		}
	}
	return errors.Join(errs...)
}

// rescanAndJoinGroups checks the interfaces, joins the multicast groups on new ones, and leaves them on removed ones.
func (b *Beacon) rescanAndJoinGroups() {
	before := map[linkKey]Link{}
	for _, l := range b.Links() {
		before[l.key()] = l
	}

	if b.system.Any() || b.found == nil {
		var err error
		b.found, err = usableLinks(b.machine, b.usable)
		if err != nil {
			return // try again at the next check
		}
	}
	found := slices.Clone(b.found)

	rejoin := time.Since(b.joinedAt) > rejoinEvery
	if rejoin {
		b.joinedAt = time.Now()
	}

	hasChanged := false
	for i := range found {
		l := &found[i]
		old, known := before[l.key()]
		delete(before, l.key())

		l.join4 = cmp.Or(b.missing4, errNotTried)
		l.join6 = cmp.Or(b.missing6, errNotTried)
		if known {
			l.join4 = old.join4
			l.join6 = old.join6
		}
		for _, f := range b.families {
			b.updateMulticastMembership(l, f, rejoin)
		}

		if !known || !old.hasSameAddrsAndGroups(*l) {
			hasChanged = true
		}
	}

	for _, gone := range before {
		isRenamed := slices.ContainsFunc(found, func(l Link) bool { return l.Index == gone.Index })
		if isRenamed {
			continue
		}
		for _, f := range b.families {
			f.joined.leave(gone.netInterface())
		}
	}

	b.mu.Lock()
	b.links = found
	for _, gone := range before {
		delete(b.failed, sendKey{gone.Index, false})
		delete(b.failed, sendKey{gone.Index, true})
	}
	b.mu.Unlock()

	if hasChanged {
		lifecycle.Signal(b.changed)
	}
}

// updateMulticastMembership joins or leaves the multicast group of f on the interface l, depending on the addresses of
// l. A failed join is repeated at the next check. If rejoin is true, a group that is already joined is left and
// joined again.
func (b *Beacon) updateMulticastMembership(l *Link, f *family, rejoin bool) {
	state := l.joinErrorField(f.isIPv6())
	hasAddr := l.sourceAddr(f.isIPv6()).IsValid()
	mustJoin := *state != nil || rejoin

	if mustJoin || !hasAddr {
		f.joined.leave(l.netInterface())
	}

	if !hasAddr {
		*state = ErrNoAddress
	} else if mustJoin {
		*state = f.joined.join(l.netInterface())
	}
}
