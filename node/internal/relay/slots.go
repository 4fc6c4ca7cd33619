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
)

// slotsMax is how many peers can have a slot at the same time. Only these peers can be reached through this
// relay.
const slotsMax = 2048

type slots struct {
	quota networkQuota
	held  map[peer.ID]slot
}

type slot struct {
	network netip.Prefix
	until   time.Time
}

func newSlots() slots { return slots{newNetworkQuota(slotsMax), map[peer.ID]slot{}} }

func (s *slots) takeSlot(p peer.ID, in netip.Prefix, now time.Time) (renewed, ok bool) {
	if len(s.held) >= slotsMax/2 {
		s.freeExpired(now)
	}
	renewed = s.freeSlot(p)
	if renewed {
		s.quota.reserveIgnoringLimit(in)
	} else if !s.quota.reserveIfUnderLimit(in) {
		return false, false
	}
	s.held[p] = slot{in, now.Add(slotTime)}
	return renewed, true
}

func (s *slots) hasSlot(p peer.ID, now time.Time) bool { return now.Before(s.held[p].until) }

func (s *slots) freeSlot(p peer.ID) (hadSlot bool) {
	of, ok := s.held[p]
	if ok {
		delete(s.held, p)
		s.quota.releaseForNetwork(of.network)
	}
	return ok
}

func (s *slots) freeExpired(now time.Time) {
	for p, of := range s.held {
		if !now.Before(of.until) {
			s.freeSlot(p)
		}
	}
}

func (r *Relay) answerReservationRequest(s network.Stream, from asker) pb.Status {
	r.mu.Lock()
	renewed, ok := r.slots.takeSlot(from.id, from.network, time.Now())
	r.mu.Unlock()
	if !ok {
		return pb.Status_RESERVATION_REFUSED
	}
	r.config.Tracer.ReservationAllowed(renewed)
	if r.host.Network().Connectedness(from.id) != network.Connected { // it has disconnected before it got the slot
		r.endReservation(from.id)
		return pb.Status_RESERVATION_REFUSED
	}
	r.host.ConnManager().TagPeer(from.id, "relay-reservation", tagSlot)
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
