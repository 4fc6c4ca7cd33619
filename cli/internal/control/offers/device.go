package offers

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

// FindDevice finds the peer that the user has named: a contact or an ID, else an address, else the name that a device gives
// itself. That name comes last, because any device can choose it.
func (s *Server) FindDevice(ctx context.Context, name string) (peer.ID, error) {
	return s.findDeviceAmong(ctx, name, nil)
}

// findDeviceAmong is FindDevice for a request that names further peers.
func (s *Server) findDeviceAmong(ctx context.Context, name string, named []peer.AddrInfo) (peer.ID, error) {
	named = slices.Concat(named, s.cfg.Peers)
	if p, err := s.cfg.Library.ParsePublisher(name); err == nil {
		s.cfg.Library.CallDevice(ctx, p.String(), nil)
		return p, nil
	}
	if ip, err := netip.ParseAddr(name); err == nil {
		return s.findDeviceAtIP(ctx, ip.Unmap(), named)
	}
	if at, err := share.ParsePeer(name); err == nil {
		return s.dialDevice(ctx, at)
	}

	s.cfg.Library.CallDevice(ctx, name, named)
	return s.resolveDeviceName(ctx, name)
}

// resolveDeviceName waits for the neighbors before it gives up, because this peer may have just started.
func (s *Server) resolveDeviceName(ctx context.Context, name string) (peer.ID, error) {
	if _, err := s.cfg.Library.FindDevice(name); errors.Is(err, share.ErrNotFound) {
		s.cfg.MeetNeighbors(ctx) // ignore the error, because the name may be known from an earlier command
	}

	p, err := s.cfg.Library.ResolveReceiver(name)
	if errors.Is(err, share.ErrRefused) && s.cfg.MeetNeighbors(ctx) == nil { // a namesake may have answered first
		p, err = s.cfg.Library.ResolveReceiver(name)
	}

	if namesake, ok := errors.AsType[*report.NamesakeError](err); ok {
		return "", explainNamesake(namesake)
	}
	if errors.Is(err, share.ErrNotFound) {
		return "", fault.Of(err).WithHint("%s", s.adviseOnUnknownDevice(name)).OfKind("no_such_device")
	}
	return p, err
}

func explainNamesake(e *report.NamesakeError) error {
	petname := "NAME"
	if _, err := share.ParsePetname(e.Name); err == nil {
		petname = fault.QuoteForShell(e.Name)
	}

	refusal := fault.Of(e)
	for _, p := range e.Others {
		refusal = refusal.AddHint("if you mean the new device: p2pshare trust " + p.String() + " --as " + petname)
	}
	return refusal
}

const addressHint = "name it as IP:PORT; p2pshare id shows both there, while for example p2pshare receive runs"

func (s *Server) dialDevice(ctx context.Context, at peer.AddrInfo) (peer.ID, error) {
	at, err := s.cfg.Node.Learn(ctx, at)
	if err != nil {
		return "", cmp.Or[error](ctx.Err(), fault.Errorf(fault.Unreachable, "%s", fault.OneLine(err.Error())).
			WithHint("check that p2pshare runs there, for example p2pshare receive; p2pshare id shows its address and port"))
	}
	s.cfg.DialPeers(ctx, []peer.AddrInfo{at})
	return at.ID, nil
}

// findDeviceAtIP dials the ports that it learns for ip, because a neighbor can announce any address as its own.
func (s *Server) findDeviceAtIP(ctx context.Context, ip netip.Addr, named []peer.AddrInfo) (peer.ID, error) {
	var found []peer.ID
	for _, a := range s.findAddrsWithIP(ctx, ip, named) {
		p, err := s.dialDevice(ctx, peer.AddrInfo{Addrs: []ma.Multiaddr{a}})
		if err == nil && !slices.Contains(found, p) {
			found = append(found, p)
		}
	}
	switch {
	case ctx.Err() != nil:
		return "", ctx.Err()
	case len(found) == 0:
		return "", fault.Errorf(fault.Unreachable, "no device answers at %s", ip.WithZone("")).WithHint(addressHint)
	case len(found) > 1:
		return "", fault.Errorf(fault.Usage, "%d devices answer at %s", len(found), ip.WithZone("")).WithHint(addressHint)
	}
	return found[0], nil
}

func (s *Server) findAddrsWithIP(ctx context.Context, ip netip.Addr, named []peer.AddrInfo) (addrs []ma.Multiaddr) {
	s.cfg.Node.Probe(ctx, netip.PrefixFrom(ip, ip.BitLen())) // ignore the error, because a named peer may have the address
	for _, n := range s.cfg.Node.Neighbors() {
		addrs = append(addrs, n.Addrs...)
	}
	for _, p := range named {
		addrs = append(addrs, p.Addrs...)
	}
	return ma.FilterAddrs(ma.Unique(addrs), func(a ma.Multiaddr) bool {
		at, ok := node.IPOf(a)
		return ok && at == ip
	})
}

// adviseOnUnknownDevice only suggests a similar name, because a guess could give private files to a stranger.
func (s *Server) adviseOnUnknownDevice(name string) string {
	known := map[string]string{}      // by the name in lower case
	trust, _ := s.cfg.Library.Trust() // without it, there are no contacts
	for _, contact := range trust.Friends {
		known[strings.ToLower(string(contact.Name))] = string(contact.Name)
	}
	if s.cfg.Neighbors != nil {
		for _, n := range s.cfg.Neighbors() {
			known[strings.ToLower(n.Alias)] = share.Escape(n.Alias)
		}
	}
	if near := fault.Nearest(strings.ToLower(name), slices.Sorted(maps.Keys(known))); len(near) > 0 {
		return "did you mean " + fault.QuoteForShell(known[near[0]]) + "?"
	}
	return "p2pshare lan shows the devices that are here; one appears only while p2pshare runs on it, for example p2pshare receive"
}
