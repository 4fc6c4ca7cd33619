package fetch

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"golang.org/x/sync/errgroup"
)

const (
	// Reports are collected for reportEvery, unless they concern urgentBytes or urgentFiles. A packet for each small file
	// would take a tenth of the source's line.
	reportEvery = 60 * time.Millisecond
	urgentBytes = content.GroupSize
	urgentFiles = 32
	// farewellMax is how long an ending download waits until the guide has read its last reports.
	farewellMax = 250 * time.Millisecond
)

var rejoins = retry.Plan{Min: time.Second, Max: time.Minute}

var errMisled = errors.New("the guide's advice brings no data")

// guide is the swarm stream to one source. Its advice is never trusted: all data is verified, and without progress the
// download goes back to ordinary requests.
type guide struct {
	sources    *SourceSet
	membership *membership
	source     *Remote
	stream     network.Stream

	contact   atomic.Int32 // a contact; only the writer changes it
	bypassing sync.Once    // see askHoldersDirectly

	wake chan struct{} // capacity 1; there is something to report
	urge chan struct{} // the same, and it should not wait

	told      int          // number of announced groups that were reported; only the writer uses it
	skipsLeft atomic.Int64 // each reported group allows one wire.SwarmSkip

	mu          sync.Mutex // guards all below
	holders     map[wire.Holder]*holder
	reach       map[wire.Holder]wire.SwarmMessage // the last report about each link
	wants       map[wire.GroupKey]*want           // nil after the end
	reports     []byte
	reportBytes int64         // size of the chunk groups that the reports concern
	waited      time.Duration // since correct data last arrived, or nothing was wanted
}

// followGuide keeps a swarm stream to r until r is dropped or the download ends. It opens none through a relay.
func (ss *SourceSet) followGuide(download context.Context, r *Remote, share wire.ShareRef) {
	ctx, cancel := context.WithCancel(download)
	defer cancel()
	ss.group.Go(func() {
		defer cancel()
		select {
		case <-r.monitor.removed:
		case <-ss.closing:
		case <-ctx.Done():
		}
	})
	for range retry.Attempts(ctx, rejoins) {
		g, err := ss.openGuide(ctx, r, share)
		if err != nil {
			continue
		}
		r.guide.Store(g)
		err = g.run(ctx)
		g.endAdvice(download)
		if errors.Is(err, errMisled) || errors.Is(err, wire.ErrMalformed) {
			return
		}
	}
}

func (ss *SourceSet) openGuide(ctx context.Context, r *Remote, share wire.ShareRef) (*guide, error) {
	if r.Via() == node.ViaRelay {
		return nil, node.ErrRelayOnly
	}
	ctx, cancel := patience.WithTimeout(ctx, openTimeout)
	defer cancel()
	stream, err := ss.engine.node.Open(ctx, r.id, wire.SwarmProtocol, node.OpenOptions{})
	if err != nil {
		return nil, err
	}
	stream.SetWriteDeadline(time.Now().Add(RequestWrite)) // if this fails, so does the write
	if err := wire.WriteLine(stream, share); err != nil {
		stream.Reset()
		return nil, err
	}
	return &guide{
		sources: ss, membership: ss.membership.Load(), source: r, stream: stream,
		wake: make(chan struct{}, 1), urge: make(chan struct{}, 1),
		holders: map[wire.Holder]*holder{}, reach: map[wire.Holder]wire.SwarmMessage{}, wants: map[wire.GroupKey]*want{},
	}, nil
}

func (g *guide) run(ctx context.Context) error {
	both, running := errgroup.WithContext(ctx)
	hungUp := make(chan struct{})
	both.Go(func() error {
		defer close(hungUp)
		return g.readAdvice(running)
	})
	err := g.writeReports(running)
	if ctx.Err() != nil && len(g.listHolders()) > 0 {
		g.sendLastReports(hungUp)
	}
	g.stream.Reset() // ends readAdvice
	return errors.Join(err, both.Wait())
}

// sendLastReports lets the guide know of the last chunk groups, which the other downloads are probably waiting for.
func (g *guide) sendLastReports(hungUp <-chan struct{}) {
	if g.flushReports(farewellMax) != nil || g.stream.CloseWrite() != nil {
		return
	}
	select {
	case <-hungUp:
	case <-time.After(farewellMax):
	}
}

// endAdvice gives the wanted groups back. The holders become ordinary sources, because the source may be gone.
func (g *guide) endAdvice(download context.Context) {
	if download.Err() == nil {
		g.addHoldersToSources(download)
	}
	g.source.guide.Store(nil)
	g.mu.Lock()
	wants := g.wants
	holders := g.holders
	g.wants = nil
	g.holders = nil
	g.mu.Unlock()
	for _, w := range wants {
		g.giveBack(w)
	}
	for _, h := range holders {
		g.partFromHolder(h)
	}
	g.sources.changed.Ring()
}

func (g *guide) listHolders() []*holder {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Collect(maps.Values(g.holders))
}

func (g *guide) hasHolder(id peer.ID) bool {
	return slices.ContainsFunc(g.listHolders(), func(h *holder) bool { return h.id == id })
}

// listReachedHolders includes those whose connection has ended, because one interruption may have ended the guide's too.
func (g *guide) listReachedHolders() (peers []peer.AddrInfo) {
	for _, h := range g.listHolders() {
		if h.wasReached.Load() {
			peers = append(peers, peer.AddrInfo{ID: h.id})
		}
	}
	return peers
}

// addHoldersToSources makes ordinary sources of the holders, even beyond SourcesMax.
func (g *guide) addHoldersToSources(ctx context.Context) {
	for _, p := range g.listReachedHolders() {
		g.sources.offerPeer(ctx, p, fromGuide)
	}
}

// readAdvice has no deadline, because a guide is silent while the download is alone; see countWait.
func (g *guide) readAdvice(ctx context.Context) error {
	in := bufio.NewReader(g.stream)
	for {
		batch, err := wire.ReadSwarmMessages(in)
		if err != nil {
			return err
		}
		frames := map[*lane][]byte{}
		for _, m := range batch {
			switch m.Kind {
			case wire.SwarmMeet:
				err = cmp.Or(err, g.addHolder(ctx, m.Holder, m.Peer))
			case wire.SwarmPart:
				g.removeHolder(m.Holder)
			case wire.SwarmAsk:
				g.requestGroup(ctx, m, frames)
			case wire.SwarmSkip:
				err = cmp.Or(err, g.skipWant(m.Key))
			}
		}
		for l, requests := range frames {
			l.writeFrames(requests)
		}
		if err != nil {
			return err
		}
	}
}

func (g *guide) skipWant(key wire.GroupKey) error {
	if g.skipsLeft.Add(-1) < 0 {
		return errMisled
	}
	g.giveBack(g.findWant(key))
	return nil
}

func (g *guide) addHolder(ctx context.Context, number wire.Holder, id peer.ID) error {
	g.removeHolder(number)
	if number == wire.TheSource || g.hasHolder(id) || len(g.listHolders()) == wire.HoldersMax {
		return fmt.Errorf("%w: one holder too many", wire.ErrMalformed)
	}
	h := g.meetHolder(ctx, id)
	if h == nil {
		return nil // it is never reported as reachable
	}
	g.mu.Lock()
	g.holders[number] = h
	g.mu.Unlock()
	chans.TrySend(g.urge, struct{}{})
	return nil
}

func (g *guide) removeHolder(number wire.Holder) {
	g.mu.Lock()
	h := g.holders[number]
	delete(g.holders, number)
	delete(g.reach, number)
	g.mu.Unlock()
	if h != nil {
		g.membership.recordDeparture(h.id)
		g.partFromHolder(h)
		g.sources.changed.Ring()
	}
}

func (g *guide) wakeWriter() { chans.TrySend(g.wake, struct{}{}) }

// queueReport adds a message that concerns so many bytes. The caller holds g.mu.
func (g *guide) queueReport(m wire.SwarmMessage, bytes int64) {
	g.reports = m.Append(g.reports)
	g.reportBytes += max(bytes, urgentBytes/urgentFiles)
	g.wakeWriter()
	if g.reportBytes >= urgentBytes {
		chans.TrySend(g.urge, struct{}{})
	}
}

func (g *guide) writeReports(ctx context.Context) error {
	check := time.Tick(checkInterval)
	heartbeat := time.Tick(wire.SwarmIdle / 3)
	for {
		g.reviewLinks()
		if err := g.flushReports(RequestWrite); err != nil {
			return err
		}
		select {
		case <-g.urge:
		case <-g.wake:
			select {
			case <-g.urge:
			case <-time.After(reportEvery):
			}
		case <-heartbeat:
			g.mu.Lock()
			delete(g.reach, wire.TheSource) // so that it is reported again
			g.mu.Unlock()
		case <-check:
			if g.countWait(checkInterval) > answerStall {
				return errMisled
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// reviewLinks reports the connections that have changed, and decides whether the download follows the guide.
func (g *guide) reviewLinks() {
	g.mu.Lock()
	g.reportReach(wire.TheSource, g.source)
	failed := 0
	for number, h := range g.holders {
		if h.hasFailed.Load() {
			failed++
			g.reportReach(number, nil)
		} else if r := h.remote.Load(); r != nil {
			g.reportReach(number, r)
		}
	}
	reached := judgeContact(len(g.holders), failed)
	g.mu.Unlock()

	hasLed := g.role().leads()
	g.contact.Store(int32(reached))
	leads := g.role().leads()
	if leads == hasLed {
		return
	}

	if leads {
		g.source.recallRequests()
	}
	g.sources.changed.Ring()
}

// reportReach is called with nil for a holder that can't be reached. The caller holds g.mu.
func (g *guide) reportReach(number wire.Holder, r *Remote) {
	m := wire.SwarmMessage{Kind: wire.SwarmFar, Holder: number}
	if r != nil {
		m.Count = uint32(r.maxRequestsOnLanes())
		if r.Via() == node.ViaLAN {
			m.Kind = wire.SwarmNear
		}
	}
	if g.reach[number] != m {
		g.reach[number], g.reports = m, m.Append(g.reports)
	}
}

func (g *guide) flushReports(within time.Duration) error {
	var haves []byte // collected first, so that none comes before the report of its arrival
	if g.sources.roleOf(g.source).leads() {
		before := g.told
		haves, g.told = g.membership.appendHaves(nil, before)
		g.skipsLeft.Add(int64(g.told - before))
	}
	if len(g.listHolders()) > 0 {
		haves = g.appendBytesFromOthers(haves)
	}
	g.mu.Lock()
	b := append(g.reports, haves...)
	g.reports = nil
	g.reportBytes = 0
	g.mu.Unlock()
	if len(b) == 0 {
		return nil
	}
	if err := g.stream.SetWriteDeadline(time.Now().Add(within)); err != nil {
		return err
	}
	_, err := g.stream.Write(b)
	return err
}

// appendBytesFromOthers lets the source's screens show how much the download has, although the source has sent only a part.
func (g *guide) appendBytesFromOthers(b []byte) []byte {
	for bytes := g.sources.takeBytesFromOthers(g.source.id); bytes > 0; bytes -= content.GroupSize {
		b = wire.SwarmMessage{Kind: wire.SwarmOthers, Count: uint32(min(bytes, content.GroupSize))}.Append(b)
	}
	return b
}

// countWait returns how long the download has waited for useful advice. It counts in steps, so that a pause of this machine
// is not held against the guide. Requests to the source itself have their own deadline.
func (g *guide) countWait(step time.Duration) time.Duration {
	isAsked := slices.ContainsFunc(g.source.listLanes(), func(l *lane) bool { return l.pendingBytes.Load() > 0 })
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.wants) == 0 {
		g.waited = 0
	} else if !isAsked {
		g.waited += step
	}
	return g.waited
}
