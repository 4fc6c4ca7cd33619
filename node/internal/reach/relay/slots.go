package relay

import (
	"net/netip"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/record"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/pb"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/proto"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node/internal/reach/capacity"
)

// slots has the peers that can be reached through this relay. A slot lasts until its peer disconnects.
type slots struct {
	quota capacity.Quota
	held  map[peer.ID]netip.Prefix // the network of each peer
}

func newSlots(count int) slots {
	return slots{capacity.NewQuota(count, capacity.Most), map[peer.ID]netip.Prefix{}}
}

func (s *slots) takeSlot(p peer.ID, in netip.Prefix) (renewed, ok bool) {
	renewed = s.freeSlot(p)
	if !renewed && !s.quota.Allows(in) {
		return false, false
	}

	s.quota.Take(in)
	s.held[p] = in
	return renewed, true
}

func (s *slots) hasSlot(p peer.ID) bool {
	_, ok := s.held[p]
	return ok
}

func (s *slots) freeSlot(p peer.ID) (hadSlot bool) {
	in, ok := s.held[p]
	if ok {
		delete(s.held, p)
		s.quota.Release(in)
	}
	return ok
}

// HasSlot reports whether a peer can be reached through this relay.
func (r *Relay) HasSlot(p peer.ID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.slots.hasSlot(p)
}

// CountSlots returns how many peers have a slot.
func (r *Relay) CountSlots() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.slots.held)
}

func (r *Relay) answerReservationRequest(s network.Stream, from asker) pb.Status {
	r.mu.Lock()
	renewed, ok := r.slots.takeSlot(from.id, from.network)
	if ok {
		r.host.ConnManager().Protect(from.id, slotTag)
	}
	r.mu.Unlock()
	if !ok {
		r.config.Refusals.Add()
		return pb.Status_RESERVATION_REFUSED
	}
	r.config.Tracer.ReservationAllowed(renewed)
	if r.host.Network().Connectedness(from.id) != network.Connected { // it has disconnected before it got the slot
		r.endReservation(from.id)
		return pb.Status_RESERVATION_REFUSED
	}
	until := time.Now().Add(slotTime)
	terms := r.computeCircuitLimits()
	m := &pb.HopMessage{Reservation: r.signReservation(from.id, until), Limit: terms.limitMessage()}
	if err := writeStatus(s, m, pb.Status_OK); err != nil {
		s.Reset() // the peer keeps its reservation, and can request the answer again
	}
	return pb.Status_OK
}

// signReservation returns the proof of a peer's slot. It contains this relay's addresses, through which other peers
// can reach that peer.
func (r *Relay) signReservation(p peer.ID, until time.Time) *pb.Reservation {
	v := &pb.Reservation{Expire: new(uint64(until.Unix()))}
	self := ma.StringCast("/p2p/" + r.host.ID().String())
	for _, a := range r.host.Addrs() {
		if manet.IsPublicAddr(a) {
			v.Addrs = append(v.Addrs, a.Encapsulate(self).Bytes())
		}
	}
	key := r.host.Peerstore().PrivKey(r.host.ID())
	e, err := record.Seal(&proto.ReservationVoucher{Relay: r.host.ID(), Peer: p, Expiration: until}, key)
	if err == nil {
		v.Voucher, _ = e.Marshal() // the slot also works without a voucher
	}
	return v
}
