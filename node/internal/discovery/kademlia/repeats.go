package kademlia

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"time"

	dht "github.com/libp2p/go-libp2p-kad-dht"
	pb "github.com/libp2p/go-libp2p-kad-dht/pb"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/limit"
	"golang.org/x/sync/errgroup"
)

// Callers repeat their records after every event that may need it, so a peer that joins would send each one about five
// times. In a large DHT that reaches further servers. In a small one the same servers get all records, and a thousand such
// peers would keep their bootstrap peer busy until its answers time out, which causes more repetitions.

const (
	// repeatAfter is how long a record is not sent again to the same servers over the same connections.
	repeatAfter = 10 * time.Minute
	// lookUpAfter is how long the result of a lookup is used, if it has found only bootstrap peers.
	lookUpAfter = time.Minute
	// sendSure is the longest time of a send that counts as successful. kad-dht hides that a server has timed out.
	sendSure = 5 * time.Second
	// validFor is how long a value counts as valid after its check.
	validFor = 10 * time.Second
	// digestsMax limits a recentDigests, to about 600 KiB.
	digestsMax = 4096
)

type digest = [sha256.Size]byte

// recentDigests remembers the last record of each key, and when it was sent or checked. The zero value is ready.
type recentDigests struct {
	mu    sync.Mutex
	byKey map[digest]datedDigest // guarded by mu
}

type datedDigest struct {
	record digest
	at     time.Time
}

// checkRecent reports whether record is the last one of key, and is recent. Any other record of key is forgotten, because the
// caller is about to replace it.
func (r *recentDigests) checkRecent(key, record digest, within time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	last := r.byKey[key]
	if last.record != record {
		delete(r.byKey, key)
	}
	return last.record == record && time.Since(last.at) < within
}

func (r *recentDigests) add(key, record digest) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byKey == nil {
		r.byKey = map[digest]datedDigest{}
	}
	limit.MakeRoom(r.byKey, digestsMax)
	r.byKey[key] = datedDigest{record, time.Now()}
}

// outgoingRecord is a provider record or a value, and the two ways to send it.
type outgoingRecord struct {
	key     string
	content any // the addresses or the value
	// lookUpAndSend is kad-dht's way, and sendTo sends the record to one server.
	lookUpAndSend func() error
	sendTo        func(*pb.ProtocolMessenger, peer.ID) error
}

// sendUnlessRepeated sends a record, unless it has just been sent to all servers of a small DHT. It skips the lookup if
// the last one has found only the bootstrap peers.
func (r *DHT) sendUnlessRepeated(ctx context.Context, d *dht.IpfsDHT, o outgoingRecord) error {
	conns, small := r.listServerConns(d)
	servers := sha256.Sum256(fmt.Appendf(nil, "%s", conns))
	place := sha256.Sum256(fmt.Appendf(nil, "%t %s", d == r.Dual.LAN, o.key))
	record := sha256.Sum256(fmt.Appendf(servers[:], "%s", o.content))
	if r.sent.checkRecent(place, record, repeatAfter) {
		return nil
	}
	entries := r.listEntriesIfOnlyServers(d)
	if small && entries != nil && r.lookups.checkRecent(digest{}, servers, lookUpAfter) {
		if sendToServers(d, entries, o.sendTo) {
			r.sent.add(place, record)
		}
		return ctx.Err() // like kad-dht, which does not report the failure of a server
	}
	began := time.Now()
	err := o.lookUpAndSend()
	if !small || err != nil || ctx.Err() != nil {
		return err
	}
	if entries != nil { // if the lookup has found another server, the table no longer matches
		r.lookups.add(digest{}, servers)
	}
	if time.Since(began) < sendSure {
		r.sent.add(place, record)
	}
	return nil
}

// listEntriesIfOnlyServers returns the servers of the wide DHT if all of them are distant bootstrap peers, and this peer is none.
func (r *DHT) listEntriesIfOnlyServers(d *dht.IpfsDHT) []peer.ID {
	if d != r.Dual.WAN || d.RoutingTable().Size() >= correctorCopies || slices.Contains(r.Host.Mux().Protocols(), protocolWAN) {
		return nil
	}
	servers := d.RoutingTable().ListPeers()
	needsLookup := func(p peer.ID) bool { return !r.IsEntry(p) || r.Dual.LAN.RoutingTable().Find(p) != "" }
	if slices.ContainsFunc(servers, needsLookup) {
		return nil
	}
	return servers
}

func sendToServers(d *dht.IpfsDHT, servers []peer.ID, sendTo func(*pb.ProtocolMessenger, peer.ID) error) (reachedAll bool) {
	messenger, err := pb.NewProtocolMessenger(d.MessageSender())
	if err != nil {
		return false
	}
	var sends errgroup.Group
	for _, p := range servers {
		sends.Go(func() error { return sendTo(messenger, p) })
	}
	return sends.Wait() == nil
}

// listServerConns returns the IDs of the connections to all servers of d, which change when a server restarts. small is
// false if not every server stores every record, or if one is not connected.
func (r *DHT) listServerConns(d *dht.IpfsDHT) (ids []string, small bool) {
	if d.RoutingTable().Size() >= correctorCopies {
		return nil, false
	}
	for _, p := range d.RoutingTable().ListPeers() {
		conns := r.Host.Network().ConnsToPeer(p)
		if len(conns) == 0 {
			return nil, false
		}
		for _, c := range conns {
			ids = append(ids, c.ID())
		}
	}
	slices.Sort(ids)
	return ids, true
}

// thriftyValidator checks the signature of a value once. kad-dht would check it four times when a value is stored again,
// three of them under a lock.
type thriftyValidator struct {
	ValueValidator
	valid recentDigests
}

func (v *thriftyValidator) Validate(key string, value []byte) error {
	place := sha256.Sum256([]byte(key))
	record := sha256.Sum256(value)
	if v.valid.checkRecent(place, record, validFor) {
		return nil
	}
	err := v.ValueValidator.Validate(key, value)
	if err == nil {
		v.valid.add(place, record)
	}
	return err
}

func (v *thriftyValidator) Select(key string, values [][]byte) (int, error) {
	if len(values) == 2 && slices.Equal(values[0], values[1]) {
		return 0, nil
	}
	return v.ValueValidator.Select(key, values)
}
