package swarm

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

// The simulation runs the real Dispatcher. Its network is simple: a machine divides its uplink evenly among those who wait
// for it, and each message takes one step. On Wi-Fi, all of them divide the air instead.

const (
	step     = ReviewEvery
	homeRate = 5e6 // 40 Mbit/s
)

type machine struct {
	rate     float64 // of the uplink, in bytes per second
	joinsAt  time.Duration
	freezeAt time.Duration // 0: never
	isApart  bool          // it reaches only the source
	lies     bool          // it reports groups that it does not send

	member  *Member
	holders map[wire.Holder]*machine
	reports []wire.SwarmMessage
	asked   map[wire.GroupKey]*upload
	wanted  int
	has     map[wire.GroupKey]bool
	queues  [][]*upload // one for each receiver
	sent    float64
	hasLeft bool
}

type upload struct {
	to          *machine
	advice      wire.SwarmMessage
	left        float64
	isCancelled bool
}

type network struct {
	t          *testing.T
	source     *machine
	devices    []*machine
	byID       map[peer.ID]*machine
	groups     int
	groupBytes int
	random     *rand.Rand
	dispatcher Dispatcher
	now        time.Duration

	airRate       float64 // of the Wi-Fi that all devices share; 0: they have cables
	isSourceOnAir bool
	leaveWhenDone bool // a device ends its membership with its download
}

func newNetwork(t *testing.T, seed uint64, devices, groups, groupBytes int) *network {
	n := &network{t: t, source: &machine{rate: homeRate}, byID: map[peer.ID]*machine{}, groups: groups, groupBytes: groupBytes}
	n.random = rand.New(rand.NewPCG(seed, 0))
	for range devices {
		n.devices = append(n.devices, &machine{
			rate: homeRate, joinsAt: time.Duration(n.random.Int64N(int64(time.Second))),
			holders: map[wire.Holder]*machine{}, asked: map[wire.GroupKey]*upload{}, has: map[wire.GroupKey]bool{},
		})
	}
	return n
}

func (n *network) isFrozen(m *machine) bool { return m.freezeAt > 0 && n.now > m.freezeAt }

func (n *network) isDownloading(m *machine) bool { return len(m.has) < n.groups && !n.isFrozen(m) }

// run returns the copies that the source has sent, and the time in units of one copy.
func (n *network) run() (copies, took float64) {
	size := float64(n.groups * n.groupBytes)
	for ; slices.ContainsFunc(n.devices, n.isDownloading); n.now += step {
		if n.now > time.Hour {
			n.t.Fatal("the downloads do not end")
		}
		n.advance()
	}
	return n.source.sent / size, n.now.Seconds() * n.source.rate / size
}

func (n *network) advance() {
	if n.airRate > 0 {
		n.divideAir()
	} else {
		n.upload(n.source, n.source.rate*step.Seconds())
	}

	for _, m := range n.devices {
		if n.now < m.joinsAt || n.isFrozen(m) {
			continue
		}
		if n.airRate == 0 {
			n.upload(m, m.rate*step.Seconds())
		}
		n.talkToSource(m)
	}
}

// countCrossings returns how often a byte from this machine crosses the air.
func (n *network) countCrossings(from *machine) float64 {
	if from == n.source && !n.isSourceOnAir {
		return 1
	}
	return 2
}

// divideAir lets each pair of a sender and a receiver move the same number of bytes.
func (n *network) divideAir() {
	all := append([]*machine{n.source}, n.devices...)
	for left := n.airRate * step.Seconds(); left > 1000; {
		demand := 0.0
		for _, m := range all {
			demand += float64(len(m.queues)) * n.countCrossings(m)
		}
		if demand == 0 {
			return
		}

		part := left / demand
		for _, m := range all {
			before := m.sent
			n.upload(m, part*float64(len(m.queues)))
			left -= (m.sent - before) * n.countCrossings(m)
		}
	}
}

func (m *machine) report(kind wire.SwarmKind, h wire.Holder, key wire.GroupKey, count int) {
	m.reports = append(m.reports, wire.SwarmMessage{Kind: kind, Holder: h, Key: key, Count: uint32(count)})
}

// join returns false if the swarm is full.
func (n *network) join(m *machine) bool {
	id := peer.ID(fmt.Sprint(n.random.Uint64()))
	m.member = n.dispatcher.Join("share", id, string(id))
	if m.member == nil {
		return false
	}
	n.byID[id] = m
	m.holders[wire.TheSource] = n.source

	for _, u := range m.asked {
		u.isCancelled = true
	}
	m.wanted = 0
	m.reports = nil
	m.report(wire.SwarmFar, wire.TheSource, 0, 192)
	for key := range wire.GroupKey(n.groups) {
		if m.has[key] {
			m.report(wire.SwarmHave, 0, key, 0)
		}
	}
	return true
}

// downloadAlone requests one group after the other from the source.
func (n *network) downloadAlone(m *machine) {
	if len(m.asked) == 0 && m.wanted < n.groups {
		n.request(m, n.source, wire.SwarmMessage{Key: wire.GroupKey(m.wanted)})
		m.wanted++
	}
}

func (n *network) talkToSource(m *machine) {
	const rejoinEvery = 50 * step
	switch {
	case m.hasLeft:
		return
	case m.member != nil:
	case (n.now-m.joinsAt)%rejoinEvery >= step || !n.join(m):
		n.downloadAlone(m)
		return
	}

	const ahead = 1024 // as in package fetch
	for ; m.wanted < min(n.groups, len(m.has)+ahead); m.wanted++ {
		if !m.has[wire.GroupKey(m.wanted)] {
			m.report(wire.SwarmWant, 0, wire.GroupKey(m.wanted), n.groupBytes)
		}
	}
	for _, msg := range m.reports {
		m.member.Record(msg, n.now)
	}
	m.reports = nil
	for _, msg := range m.member.Advise(n.now) {
		n.followAdvice(m, msg)
	}

	if n.leaveWhenDone && !n.isDownloading(m) {
		n.leave(m)
	}
}

func (n *network) leave(m *machine) {
	if m.member != nil && !m.hasLeft {
		m.member.Leave(n.now, true)
	}
	m.hasLeft = true
}

func (n *network) followAdvice(m *machine, msg wire.SwarmMessage) {
	switch msg.Kind {
	case wire.SwarmMeet:
		m.holders[msg.Holder] = n.byID[msg.Peer]
		requests := 192
		if m.isApart || n.byID[msg.Peer].isApart {
			requests = 0
		}
		m.report(wire.SwarmFar, msg.Holder, 0, requests)
		if len(m.holders) > wire.HoldersMax+1 {
			n.t.Fatalf("a download has %d holders", len(m.holders)-1)
		}
	case wire.SwarmPart:
		delete(m.holders, msg.Holder)
	case wire.SwarmAsk:
		n.request(m, m.holders[msg.Holder], msg)
	}
}

func (n *network) request(m, from *machine, msg wire.SwarmMessage) {
	if from != n.source && !from.has[msg.Key] {
		n.t.Fatalf("group %d is requested from a holder that lacks it", msg.Key)
	}
	if earlier := m.asked[msg.Key]; earlier != nil {
		earlier.isCancelled = true
	}
	if from.lies {
		m.report(wire.SwarmFailed, msg.Holder, msg.Key, 0)
		return
	}
	u := &upload{to: m, advice: msg, left: float64(n.groupBytes)}
	m.asked[msg.Key] = u
	if i := slices.IndexFunc(from.queues, func(q []*upload) bool { return q[0].to == m }); i >= 0 {
		from.queues[i] = append(from.queues[i], u)
	} else {
		from.queues = append(from.queues, []*upload{u})
	}
}

// upload also completes a cancelled request if it has begun.
func (n *network) upload(from *machine, budget float64) {
	for budget > 1 && len(from.queues) > 0 {
		part := budget / float64(len(from.queues))
		for i, q := range from.queues {
			u := q[0]
			if n.isFrozen(u.to) || (u.isCancelled && u.left == float64(n.groupBytes)) {
				from.queues[i] = q[1:]
				continue
			}
			bytes := min(part, u.left)
			u.left -= bytes
			budget -= bytes
			from.sent += bytes
			if from == n.source && u.to.member != nil {
				u.to.member.RecordSent(int64(math.Ceil(bytes)))
			}
			if u.left == 0 {
				from.queues[i] = q[1:]
				u.arrive()
			}
		}
		from.queues = slices.DeleteFunc(from.queues, func(q []*upload) bool { return len(q) == 0 })
	}
}

func (u *upload) arrive() {
	if u.isCancelled {
		return
	}
	delete(u.to.asked, u.advice.Key)
	u.to.has[u.advice.Key] = true
	u.to.report(wire.SwarmGot, u.advice.Holder, u.advice.Key, 0)
	u.to.report(wire.SwarmHave, 0, u.advice.Key, 0)
}

func TestCopiesThatTheSourceSends(t *testing.T) {
	testset.Slow(t)
	const large, small = content.GroupSize, 25_000
	forAll := func(change func(*machine)) func(*network) {
		return func(n *network) {
			for _, m := range n.devices {
				change(m)
			}
		}
	}
	for _, c := range []struct {
		name                        string
		devices, groups, groupBytes int
		prepare                     func(*network)
		most                        float64 // copies, and also the time
	}{
		{"12 devices, large files", 12, 400, large, nil, 1.25},
		{"12 devices, small files", 12, 4000, small, nil, 1.25},
		{"200 devices, 100 MiB", 200, 400, large, nil, 1.75},
		{"200 devices, 500 MiB", 200, 2000, large, nil, 1.25},
		{"200 devices, small files", 200, 4000, small, nil, 1.5},
		{"2 devices", 2, 400, large, nil, 1.1},
		{"an office", 4, 400, large, forAll(func(m *machine) { m.rate = 100e6 }), 1.1},
		{"one is slow", 12, 400, large, func(n *network) { n.devices[0].rate = homeRate / 20 }, 1.3},
		{"one freezes", 12, 400, large, func(n *network) { n.devices[0].freezeAt = 8 * time.Second }, 1.25},
		{"one lies", 12, 400, large, func(n *network) { n.devices[0].lies = true }, 1.25},
		{"one is late", 12, 400, large, func(n *network) { n.devices[0].joinsAt = 17 * time.Second }, 1.25},
		{"all are apart", 4, 400, large, forAll(func(m *machine) { m.isApart = true }), 4.1},
		{"the source is much faster", 4, 400, large, forAll(func(m *machine) { m.rate = homeRate / 40 }), 4.1},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.devices*c.groups > 100_000 {
				testset.Long(t, "computes for seconds")
			}
			n := newNetwork(t, 1, c.devices, c.groups, c.groupBytes)
			if c.prepare != nil {
				c.prepare(n)
			}
			copies, took := n.run()
			t.Logf("%.2f copies, in the time of %.2f", copies, took)
			if max(copies, took) > c.most {
				t.Errorf("want at most %.2f", c.most)
			}
			for _, m := range n.devices {
				n.leave(m)
			}
			if d := n.dispatcher; len(d.swarms)+len(d.ledger.groups)+d.wants > 0 {
				t.Errorf("%d swarms, %d groups and %d wants are left", len(d.swarms), len(d.ledger.groups), d.wants)
			}
		})
	}
}

func TestSharedAirIsNoSlowerThanWithoutHolders(t *testing.T) {
	const large, small = content.GroupSize, 40_000
	for _, c := range []struct {
		name                        string
		devices, groups, groupBytes int
		isSourceOnAir               bool
		lastJoinAt                  time.Duration // of all but two devices
	}{
		{"large files", 6, 100, large, false, 0},
		{"small files", 6, 600, small, false, 0},
		{"30 devices", 30, 100, large, false, 0},
		{"2 devices", 2, 400, large, false, 0},
		{"most are late", 12, 200, large, false, 5 * time.Second},
		{"the source is on the air", 6, 100, large, true, 0},
		{"the source is on the air, with small files", 6, 600, small, true, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			for seed := range uint64(5) {
				n := newNetwork(t, seed, c.devices, c.groups, c.groupBytes)
				n.airRate = homeRate
				n.isSourceOnAir = c.isSourceOnAir
				for _, m := range n.devices[2:] {
					m.joinsAt += c.lastJoinAt
				}

				_, took := n.run()
				ratio := took / (float64(c.devices) * n.countCrossings(n.source))
				t.Logf("%.2f times as long as without holders", ratio)
				if ratio > 1.1 {
					t.Errorf("seed %d: want at most 1.1", seed)
				}
			}
		})
	}
}

func TestHoldersReturnWhenTheAirIsNoLongerTheLimit(t *testing.T) {
	n := newNetwork(t, 1, 6, 800, content.GroupSize)
	for n.airRate = homeRate; n.now < 10*time.Second; n.now += step {
		n.advance()
	}
	if state := n.dispatcher.swarms["share"].help.state; state != paused {
		t.Fatalf("on Wi-Fi, the holders are in state %d", state)
	}

	n.airRate = 0
	if copies, _ := n.run(); copies > 2 {
		t.Errorf("the source has sent %.2f copies of 6, want at most 2", copies)
	}
}

func TestAllOf600DevicesFinish(t *testing.T) {
	testset.Long(t, "computes for seconds")
	n := newNetwork(t, 1, 600, 40, content.GroupSize)
	n.leaveWhenDone = true

	copies, took := n.run()
	t.Logf("%.0f copies, in the time of %.0f", copies, took)
	if copies > 600-255 {
		t.Errorf("want no more than the devices beyond the limit need")
	}
}
