package kademlia

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	dht "github.com/libp2p/go-libp2p-kad-dht"
	pb "github.com/libp2p/go-libp2p-kad-dht/pb"
	kb "github.com/libp2p/go-libp2p-kbucket"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

const (
	// correctorCopies is how many peers should store a record. It is k in the Kademlia paper.
	correctorCopies = 20
	// correctorRegionMax is how many peers near a key are considered as receivers of its record.
	correctorRegionMax = 3 * correctorCopies
	// correctorKnown is how long a list of the DHT's known members is reused.
	correctorKnown = 2 * time.Second
)

// sweepCorrector corrects kad-dht's SweepingProvider, called the sweep here. Records must go to the 20 peers that are
// closest to their keys, where lookups search for them.
//
// In networks of more than about 40 peers, the sweep of kad-dht 0.42.2 sends some records to other peers. It
// divides the keyspace into regions of 20 or more peers, and chooses 20 peers of a region for each key. To
// find the closest ones, it compares the wrong bits: the first bits of the key with the bits of a peer that
// follow the region's prefix (AllocateToKClosest, called with a subtrie).
//
// When the sweep sends a record to a peer that is not among the 20 closest, sweepCorrector also sends the record to
// one of those 20. A record for the 21st closest peer also goes to the closest one, a record for the 22nd
// closest peer also goes to the second closest one, and so on. If the sweep has chosen the right peers,
// sweepCorrector sends nothing more. It never takes a record away from a peer that the sweep has chosen.
type sweepCorrector struct {
	pb.MessageSender
	host     host.Host
	protocol protocol.ID // the DHT's protocol

	mu      sync.Mutex
	members []member  // guarded by mu: the known members of the DHT, sorted by their position in the keyspace
	looked  time.Time // guarded by mu: when the list of members was last updated
}

// NewSweepCorrector returns a message sender for a SweepingProvider that announces keys in the DHT d; see sweepCorrector. All
// servers of this DHT support the given protocol.
func NewSweepCorrector(d *dht.IpfsDHT, protocol protocol.ID) pb.MessageSender {
	return &sweepCorrector{MessageSender: d.MessageSender(), host: d.Host(), protocol: protocol}
}

// member is a peer with its position in the keyspace.
type member struct {
	peer.ID
	position kb.ID // 32 bytes
}

func (c *sweepCorrector) SendMessage(ctx context.Context, to peer.ID, m *pb.Message) error {
	err := c.MessageSender.SendMessage(ctx, to, m)
	if m.GetType() == pb.Message_ADD_PROVIDER {
		closer := c.chooseSecondRecipient(to, kb.ConvertKey(string(m.GetKey())))
		if closer != to && c.MessageSender.SendMessage(ctx, closer, m) == nil {
			return nil
		}
	}
	return err
}

// chooseSecondRecipient returns a second peer to which a record should be sent, in addition to the peer that kad-dht
// has chosen. If no second peer is necessary, chooseSecondRecipient returns the chosen peer.
func (c *sweepCorrector) chooseSecondRecipient(first peer.ID, key kb.ID) peer.ID {
	near := nearestMembers(c.knownMembers(), key, correctorRegionMax)
	rank := slices.IndexFunc(near, func(m member) bool { return m.ID == first })
	if rank < correctorCopies {
		return first
	}
	return near[rank%correctorCopies].ID
}

// knownMembers returns the known peers that support the DHT's protocol, sorted by their position in the keyspace.
// All peers of a region are known, because kad-dht's SweepingProvider contacts them before it sends records
// there.
func (c *sweepCorrector) knownMembers() []member {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.looked) < correctorKnown {
		return c.members
	}
	var members []member
	for _, id := range c.host.Peerstore().PeersWithAddrs() {
		if netaddr.Supports(c.host, id, c.protocol) && id != c.host.ID() {
			members = append(members, member{id, kb.ConvertPeerID(id)})
		}
	}
	slices.SortFunc(members, func(a, b member) int { return bytes.Compare(a.position, b.position) })
	c.members = members
	c.looked = time.Now()
	return members
}

// nearestMembers returns the members closest to key, the closest first. The result has atLeast members or more,
// if that many exist. The argument members must be sorted by their position in the keyspace.
func nearestMembers(members []member, key kb.ID, atLeast int) []member {
	low, high := 0, len(members)
	for bit := 0; bit < 8*len(key) && high-low > atLeast; bit++ { // keep only the half of the keyspace that contains key
		one := low + countZerosAtBit(members[low:high], bit)
		if key[bit/8]&(0x80>>(bit%8)) == 0 {
			if one-low < atLeast {
				break
			}
			high = one
		} else {
			if high-one < atLeast {
				break
			}
			low = one
		}
	}
	near := slices.Clone(members[low:high])
	slices.SortFunc(near, func(a, b member) int {
		for i := range key {
			if c := cmp.Compare(a.position[i]^key[i], b.position[i]^key[i]); c != 0 {
				return c
			}
		}
		return 0
	})
	return near
}

// countZerosAtBit returns how many members have 0 at this bit. The members must be sorted, and all their bits
// before this one must be equal.
func countZerosAtBit(members []member, bit int) int {
	n, _ := slices.BinarySearchFunc(members, byte(1), func(m member, one byte) int {
		return cmp.Compare(m.position[bit/8]>>(7-bit%8)&1, one)
	})
	return n
}
