package swarm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

// The simulation runs the real Dispatcher. Its network is simple: a machine divides its uplink evenly among those who wait
// for it, and each message takes one step.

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
		n.upload(n.source)
		for _, m := range n.devices {
			if n.now >= m.joinsAt && !n.isFrozen(m) {
				n.upload(m)
				n.talkToSource(m)
			}
		}
	}
	return n.source.sent / size, n.now.Seconds() * n.source.rate / size
}

func (m *machine) report(kind wire.SwarmKind, h wire.Holder, key wire.GroupKey, count int) {
	m.reports = append(m.reports, wire.SwarmMessage{Kind: kind, Holder: h, Key: key, Count: uint32(count)})
}

func (n *network) talkToSource(m *machine) {
	if m.member == nil {
		id := peer.ID(fmt.Sprint(n.random.Uint64()))
		m.member, n.byID[id] = n.dispatcher.Join("share", id, string(id)), m
		m.holders[wire.TheSource] = n.source
		m.report(wire.SwarmFar, wire.TheSource, 0, 192)
	}
	const ahead = 1024 // as in package fetch
	for ; m.wanted < min(n.groups, len(m.has)+ahead); m.wanted++ {
		m.report(wire.SwarmWant, 0, wire.GroupKey(m.wanted), n.groupBytes)
	}
	for _, msg := range m.reports {
		m.member.Record(msg, n.now)
	}
	m.reports = nil
	for _, msg := range m.member.Advise(n.now) {
		n.followAdvice(m, msg)
	}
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
func (n *network) upload(from *machine) {
	for budget := from.rate * step.Seconds(); budget > 1 && len(from.queues) > 0; {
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
				m.member.Leave(n.now, true)
			}
			if d := n.dispatcher; len(d.swarms)+len(d.ledger.groups)+d.wants > 0 {
				t.Errorf("%d swarms, %d groups and %d wants are left", len(d.swarms), len(d.ledger.groups), d.wants)
			}
		})
	}
}
