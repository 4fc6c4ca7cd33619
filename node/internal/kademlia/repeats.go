package kademlia

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"time"

	dht "github.com/libp2p/go-libp2p-kad-dht"
	"github.com/p2pshare/p2pshare/node/limit"
)

// Callers repeat their records after every event that may need it, so a peer that joins would send each one about five
// times. In a large DHT that reaches further servers. In a small one the same servers get all records, and a thousand such
// peers would keep their bootstrap peer busy until its answers time out, which causes more repetitions.

const (
	// repeatAfter is how long a record is not sent again to the same servers over the same connections.
	repeatAfter = 10 * time.Minute
	// sendSure is the longest time of a send that counts as successful. kad-dht hides that a server has timed out.
	sendSure = 5 * time.Second
	// validFor is how long a value counts as valid after its check.
	validFor = 10 * time.Second
	// digestsMax limits a recentDigests, to about 300 KiB.
	digestsMax = 4096
)

type digest = [sha256.Size]byte

// recentDigests remembers when something was last done. The zero value is ready.
type recentDigests struct {
	mu sync.Mutex
	at map[digest]time.Time // guarded by mu
}

func (r *recentDigests) has(d digest, within time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	at, ok := r.at[d]
	return ok && time.Since(at) < within
}

func (r *recentDigests) add(d digest) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.at == nil {
		r.at = map[digest]time.Time{}
	}
	limit.MakeRoom(r.at, digestsMax)
	r.at[d] = time.Now()
}

// sendUnlessRepeated calls send, unless the same key and content have just been sent to all servers of a small DHT.
func (r *DHT) sendUnlessRepeated(ctx context.Context, d *dht.IpfsDHT, key string, content any, send func() error) error {
	conns, small := r.listServerConns(d)
	if !small {
		return send()
	}
	record := sha256.Sum256(fmt.Appendf(nil, "%t %q %s %q", d == r.Dual.LAN, key, conns, content))
	if r.sent.has(record, repeatAfter) {
		return nil
	}
	began := time.Now()
	err := send()
	if err == nil && ctx.Err() == nil && time.Since(began) < sendSure {
		r.sent.add(record)
	}
	return err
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
	record := sha256.Sum256(fmt.Appendf(nil, "%d %s%s", len(key), key, value))
	if v.valid.has(record, validFor) {
		return nil
	}
	err := v.ValueValidator.Validate(key, value)
	if err == nil {
		v.valid.add(record)
	}
	return err
}

func (v *thriftyValidator) Select(key string, values [][]byte) (int, error) {
	if len(values) == 2 && slices.Equal(values[0], values[1]) {
		return 0, nil
	}
	return v.ValueValidator.Select(key, values)
}
