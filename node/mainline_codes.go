package node

import (
	"context"
	"errors"
	"iter"
	"maps"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/internal/discovery/mainline"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
	"github.com/p2pshare/p2pshare/node/kit/limit"
)

const (
	// codeEagerFor is the usual lifetime of a code. The board of an older one is read less often.
	codeEagerFor = time.Hour
	// searchLingers is how long a search continues after its caller's deadline. Callers search in rounds, and an attempt to
	// connect may take longer than a round.
	searchLingers = 5 * time.Second
	hostsMax      = 8 // of one search; everybody with the secret can claim to be the host
)

// Hosting describes a code for HostCodeInMainline.
type Hosting struct {
	// Secrets is called once this peer uses the Mainline DHT, which may be never.
	Secrets func() [][]byte
	// Posted is called when a node has confirmed that guests can find this peer. It may be nil.
	Posted func()
	// Failed is called when a guest was found, and could not be connected. Everybody with a secret can cause any number of
	// calls, and they may overlap. It may be nil.
	Failed func(guest peer.ID, why *NoRouteError)
}

// HostInMainline is HostCodeInMainline for a caller that needs no news.
func (n *Node) HostInMainline(ctx context.Context, secrets func() [][]byte) {
	n.HostCodeInMainline(ctx, Hosting{Secrets: secrets})
}

// HostCodeInMainline dials each peer that calls FindInMainline with one of the secrets, until ctx ends.
func (n *Node) HostCodeInMainline(ctx context.Context, h Hosting) { n.meetings.hostCode(ctx, h) }

func (m *meetings) hostCode(ctx context.Context, h Hosting) {
	if h.Secrets == nil {
		return
	}

	ctx, cancel := m.Life.Within(ctx)
	defer cancel()
	client := m.awaitClient(ctx)
	if client == nil {
		return
	}

	var hosting sync.WaitGroup
	defer hosting.Wait()
	for _, secret := range h.Secrets() {
		hosting.Go(func() { client.Meet(ctx, m.newHostMeeting(h, secret)) })
	}
}

func (m *meetings) newHostMeeting(h Hosting, secret []byte) mainline.Meeting {
	meeting := m.newMeeting(secret)
	meeting.IsHost = true
	meeting.Posted = h.Posted
	if h.Failed != nil {
		meeting.Failed = func(f mainline.Failure) { h.Failed(f.Other.ID, new(explainFailure(f))) }
	}

	dial := meeting.Reach
	meeting.Reach = func(ctx context.Context, guest mainline.Card) {
		m.EndDead(ctx, guest.ID) // a guest that comes back has noticed the loss of its connection before this peer
		dial(ctx, guest)
	}
	return meeting
}

// hostSearch is the guest's side of a meeting, which all callers of FindInMainline with its secret share.
type hostSearch struct {
	stop  context.CancelFunc
	found chans.Bell

	callers int                       // guarded by meetings.mu
	hosts   map[peer.ID]peer.AddrInfo // guarded by meetings.mu
}

// FindInMainline yields the peer that calls HostInMainline, when that has connected or should be dialled. It searches
// until ctx ends, and may yield a peer several times. It calls secret once this peer uses the Mainline DHT. WhyNotMet
// reports if the attempt to connect to a yielded peer has failed.
func (n *Node) FindInMainline(ctx context.Context, secret func() []byte) iter.Seq[peer.AddrInfo] {
	return runSearches(n, ctx, n.meetings.findHosts(ctx, secret))
}

// findHosts returns the search for the hosts of a secret. If the deadline of caller ends it, the meeting continues for
// searchLingers.
func (m *meetings) findHosts(caller context.Context, secret func() []byte) lifecycle.Search[peer.AddrInfo] {
	return func(ctx context.Context, found func(peer.AddrInfo)) {
		client := m.awaitClient(ctx)
		if client == nil {
			return
		}

		s, leave := m.joinHostSearch(client, secret())
		for ctx.Err() == nil {
			news := s.found.Next()
			for _, host := range m.copyHosts(s) {
				found(host)
			}
			chans.Await(ctx, news)
		}

		if caller != nil && errors.Is(caller.Err(), context.DeadlineExceeded) {
			time.AfterFunc(searchLingers, leave)
		} else {
			leave()
		}
	}
}

// joinHostSearch starts the search for a secret unless it runs. It ends when its last caller leaves, or this peer closes.
func (m *meetings) joinHostSearch(client *mainline.Client, secret []byte) (_ *hostSearch, leave func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.searches == nil {
		m.searches = map[string]*hostSearch{}
	}

	s := m.searches[string(secret)]
	if s == nil {
		ctx, stop := context.WithCancel(context.Background())
		s = &hostSearch{stop: stop, hosts: map[peer.ID]peer.AddrInfo{}}
		m.searches[string(secret)] = s
		if ctx, end, err := m.Life.Use(ctx); err == nil {
			go func() {
				defer end(&err)
				client.Meet(ctx, m.newGuestMeeting(s, secret))
			}()
		}
	}

	s.callers++
	return s, func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		s.callers--
		if s.callers == 0 {
			s.stop()
			delete(m.searches, string(secret))
		}
	}
}

func (m *meetings) newGuestMeeting(s *hostSearch, secret []byte) mainline.Meeting {
	meeting := m.newMeeting(secret)
	meeting.Failed = m.recordFailure
	meeting.Reach = func(ctx context.Context, host mainline.Card) {
		m.forgetFailure(host.ID)
		m.recordCard(host)
		m.addHost(s, host.AddrInfo)
		m.Dial(ctx, host.AddrInfo) // the callers get the result from their own dials, but the verdict must wait for it
	}
	return meeting
}

func (m *meetings) addHost(s *hostSearch, host peer.AddrInfo) {
	defer s.found.Ring()
	m.mu.Lock()
	defer m.mu.Unlock()
	limit.MakeRoom(s.hosts, hostsMax)
	s.hosts[host.ID] = host
}

func (m *meetings) copyHosts(s *hostSearch) map[peer.ID]peer.AddrInfo {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(s.hosts)
}
