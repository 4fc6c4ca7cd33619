package node

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/discovery/mainline"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
	"github.com/p2pshare/p2pshare/node/kit/retry"
)

const (
	// knownEvery is the interval at which the known devices are listed.
	knownEvery = 2 * time.Second
	// absentMax is for how many absent devices this peer waits in the Mainline DHT. Each costs some megabytes a day.
	absentMax = 32
	// knownEagerFor is long enough for a device that has waited for hours to read its board, and to dial.
	knownEagerFor = 30 * time.Second
	// guessingTakes is how much longer a first meeting may take if a port must be guessed.
	guessingTakes = 20 * time.Second
)

// AddKnownDevices adds a function that lists devices which may know this one too, the most important first. While this
// peer uses the Mainline DHT, it meets them there, and stays connected to them.
func (n *Node) AddKnownDevices(list func(context.Context) []peer.ID) { n.meetings.addList(list) }

// NextMeeting returns a channel that is closed when a known device is next connected after a wait in the Mainline DHT.
func (n *Node) NextMeeting() <-chan struct{} { return n.meetings.met.Next() }

// AwaitFirstMeeting gives a known device the time to notice in the Mainline DHT that this peer has begun to look for it.
// It returns false at once if that time is over.
func (n *Node) AwaitFirstMeeting(ctx context.Context, p peer.ID) (hasWaited bool) {
	if !n.meetings.isFirstMeetingDue(p) {
		return false
	}
	n.meetings.awaitKnownDevice(p)(ctx, func(peer.AddrInfo) {})
	return true
}

func (m *meetings) addList(list func(context.Context) []peer.ID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.lists = append(m.lists, list)
}

// appointment is a meeting with a known device.
type appointment struct {
	with peer.ID
	day  string
}

// run waits for the absent known devices, until ctx ends.
func (m *meetings) run(ctx context.Context) error {
	client := m.awaitClient(ctx)
	if client == nil {
		return nil
	}

	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { client.Run(ctx) })

	kept := map[appointment]context.CancelFunc{}
	for range retry.Attempts(ctx, retry.Plan{Min: knownEvery}) {
		due := m.listAppointments(ctx)
		for a, cancel := range kept {
			if !slices.Contains(due, a) {
				cancel()
				delete(kept, a)
			}
		}
		for _, a := range due {
			if kept[a] == nil {
				ctx, cancel := context.WithCancel(ctx)
				kept[a] = cancel
				running.Go(func() { m.keepAppointment(ctx, client, a) })
			}
		}
	}
	return nil
}

func (m *meetings) listAppointments(ctx context.Context) (due []appointment) {
	absent := slices.DeleteFunc(m.updateKnown(ctx), func(p peer.ID) bool {
		return p == m.Host.ID() || isConnected(m.Host, p) || m.IsNeighbor(p)
	})

	for _, p := range absent[:min(len(absent), absentMax)] {
		for _, day := range mainline.ListDays(time.Now()) {
			due = append(due, appointment{p, day})
		}
	}
	return due
}

func (m *meetings) keepAppointment(ctx context.Context, client *mainline.Client, a appointment) {
	secret, err := mainline.PairSecret(m.Key, a.with, a.day)
	if err != nil {
		return // that ID belongs to no p2pshare
	}

	meeting := m.newMeeting(secret)
	meeting.IsHost = m.Host.ID() < a.with
	meeting.Only = a.with
	meeting.EagerFor = knownEagerFor
	meeting.Failed = m.recordFailureOfKnown
	client.Meet(ctx, meeting)

	if isConnected(m.Host, a.with) {
		m.met.Ring()
	}
}

// updateKnown returns the known devices. The lists take turns, so that many absent contacts do not use up absentMax before
// the members of a group.
func (m *meetings) updateKnown(ctx context.Context) (all []peer.ID) {
	m.mu.Lock()
	lists := m.lists
	before := m.known
	m.mu.Unlock()
	known := map[peer.ID]time.Time{}
	rank := map[peer.ID]int{} // best position in a list
	for _, list := range lists {
		for i, p := range list(ctx) {
			if known[p].IsZero() {
				all = append(all, p)
				known[p] = cmp.Or(before[p], time.Now())
				rank[p] = i
			}
			rank[p] = min(rank[p], i)
		}
	}
	slices.SortStableFunc(all, func(a, b peer.ID) int { return rank[a] - rank[b] })

	m.mu.Lock()
	defer m.mu.Unlock()
	m.known = known
	return all
}

func (m *meetings) knownSince(p peer.ID) time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.known[p]
}

// isFirstMeetingDue reports whether a known device may not have had the time to connect yet.
func (m *meetings) isFirstMeetingDue(p peer.ID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	wait := knownEagerFor
	if m.mustGuess[p] {
		wait += guessingTakes
	}
	return time.Since(m.known[p]) < wait
}

// awaitKnownDevice returns a search that waits for the first meeting with a device, because this peer may just have started.
func (m *meetings) awaitKnownDevice(p peer.ID) lifecycle.Search[peer.AddrInfo] {
	return func(ctx context.Context, found func(peer.AddrInfo)) {
		if m.client.Load().AwaitStatus(ctx).Nodes == 0 {
			return
		}

		for m.isFirstMeetingDue(p) && lifecycle.Sleep(ctx, knownEvery/10) == nil {
			if addr := remoteAddrOf(m.Host, p); addr != nil {
				found(peer.AddrInfo{ID: p, Addrs: []ma.Multiaddr{addr}})
				return
			}
		}
	}
}
