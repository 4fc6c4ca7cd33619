// Package swarm decides from which peer each of the simultaneous downloads of a share gets each chunk group. It runs at
// their source, because only the source knows which groups are already on their way.
//
// A download reports what it wants and has. It has a link to the source, and one to each of several other downloading peers,
// its holders. One rule fills all links: the rarest group first. So the source sends first copies as long as any is wanted,
// and the holders send the others. The source repeats a group only if its link would otherwise be idle.
//
// Each link has its own window, and a report about a holder changes only the links of the download that sent it. So a slow
// or lying peer can't take the source away from the others. All holders pause while the swarm is faster without them (help.go).
// leave.go tells whether the downloads can finish without the source.
//
// The package has no goroutines, clock or I/O, and is not safe for concurrent use. Times are measured from any fixed moment.
// It knows neither files nor permissions: package access decides who may join, and the content moves by ordinary requests.
// Begin with Member.Advise in advise.go.
package swarm

import (
	"cmp"
	"hash/fnv"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

// goneAfter is how long a peer is introduced to new downloads after its own has ended.
const goneAfter = time.Minute

// Dispatcher has all swarms of a source. Its zero value is ready for use.
type Dispatcher struct {
	swarms map[string]*swarm
	ledger ledger
	wants  int // of all members
}

// swarm has the downloads of one share. It ends with the last of them.
type swarm struct {
	key     string
	devices [holderNumbers]*device // by number
	members []*Member
	changes int // how often a device has come or gone
	help    help

	sorting [ranks][]*want // memory for listRarestFirst
}

// device is a peer in a swarm. It may have several downloads, and remains a holder after them.
type device struct {
	id      peer.ID
	site    string
	hash    uint64
	number  wire.Holder
	members int
	leftAt  time.Duration
}

// Join adds a download to the swarm with this key. Peers with the same site, such as a public IP address, are introduced
// to each other first. The result is nil if the swarm is full. Otherwise the caller must call Leave.
func (d *Dispatcher) Join(key string, p peer.ID, site string) *Member {
	if d.swarms == nil {
		d.swarms = map[string]*swarm{}
	}
	if d.swarms[key] == nil {
		d.swarms[key] = &swarm{key: key}
	}
	s := d.swarms[key]
	dev := d.findOrAddDevice(s, p, site)
	if dev == nil {
		return nil
	}
	dev.members++
	s.changes++
	m := &Member{dispatcher: d, swarm: s, device: dev, source: newLink(nil), wants: map[wire.GroupKey]*want{}}
	s.members = append(s.members, m)
	return m
}

// findOrAddDevice makes room in a full swarm by forgetting the device that left first.
func (d *Dispatcher) findOrAddDevice(s *swarm, p peer.ID, site string) *device {
	var firstGone *device
	for _, dev := range s.listDevices() {
		if dev.id == p {
			return dev
		}
		if dev.members == 0 && (firstGone == nil || dev.leftAt < firstGone.leftAt) {
			firstGone = dev
		}
	}
	number := slices.Index(s.devices[1:], nil) + 1
	if number == 0 {
		if firstGone == nil {
			return nil
		}
		number = int(firstGone.number)
		d.forgetDevice(s, firstGone)
	}
	hash := fnv.New64a()
	hash.Write([]byte(p))
	s.devices[number] = &device{id: p, site: site, hash: hash.Sum64(), number: wire.Holder(number)}
	return s.devices[number]
}

func (s *swarm) listDevices() []*device {
	return slices.DeleteFunc(slices.Clone(s.devices[:]), func(dev *device) bool { return dev == nil })
}

func (d *Dispatcher) forgetDevice(s *swarm, dev *device) {
	s.devices[dev.number] = nil
	s.changes++
	d.ledger.forgetHolder(s, dev.number)
}

// Leave ends the download. The argument mayStay is false if its peer has lost access to the share. That peer is then no
// longer a holder.
func (m *Member) Leave(now time.Duration, mayStay bool) {
	d := m.dispatcher
	s := m.swarm
	for _, w := range m.wants {
		m.endRequest(w)
		m.removeWant(w)
	}
	s.members = slices.DeleteFunc(s.members, func(other *Member) bool { return other == m })
	m.device.members--
	m.device.leftAt = now
	switch {
	case len(s.members) == 0:
		delete(d.swarms, s.key)
		d.ledger.forgetSwarm(s)
	case m.device.members == 0 && !mayStay:
		d.forgetDevice(s, m.device)
	}
}

// chooseHolders returns the devices to which m should have links. In a large swarm they are a random choice that both sides
// mostly agree on, and that a new device hardly changes. Source: Thaler and Ravishankar 1998, rendezvous hashing.
func (m *Member) chooseHolders(now time.Duration) []*device {
	others := slices.DeleteFunc(m.swarm.listDevices(), func(dev *device) bool {
		isGone := dev.members == 0 && now-dev.leftAt > goneAfter
		return dev == m.device || (isGone && m.findLink(dev.number) == nil)
	})
	distance := func(dev *device) uint64 {
		random := mixBits(m.device.hash+dev.hash) >> 1
		if dev.site == m.device.site {
			return random
		}
		return random | 1<<63
	}
	slices.SortFunc(others, func(a, b *device) int { return cmp.Compare(distance(a), distance(b)) })
	return others[:min(len(others), wire.HoldersMax)]
}

// mixBits returns a hash of x. Source: Steele et al. 2014, SplitMix64's finalizer.
func mixBits(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
