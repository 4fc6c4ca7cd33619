package fetch

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/claims"
	"github.com/p2pshare/p2pshare/share/internal/transfer/swarm"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
)

// A download that seeds names its share to each source. While it is alone there, it requests data as usual. Once the source
// introduces another download of the share, that source becomes a guide: it says from which peer each chunk group should be
// requested. For the picker and for SmallFetch, a guide and its holders together are one source.

// membership is the state of a download in the swarms of its sources.
type membership struct {
	// startGuide asks a source to guide the download. The caller holds SourceSet.mu.
	startGuide func(*Remote)
	fetches    atomic.Int64 // number of running Fetches that may use a guide

	toldFromOthers map[peer.ID]int64 // guarded by SourceSet.mu; see takeBytesFromOthers

	mu        sync.Mutex // guards all below
	holders   map[peer.ID]*holder
	dials     int              // number of holders so far
	met       map[peer.ID]bool // these holders, and the sources that have named them
	departed  map[peer.ID]bool // for each of these holders, whether its guide has reported that it has left
	held      []wire.GroupKey  // the latest chunk groups that this download serves
	forgotten int              // number of earlier ones
}

// JoinSwarm lets the download exchange data with other peers that download this share from the same sources. The caller
// must serve them what it saves. ctx is the context of the download. Only the first call has an effect.
func (ss *SourceSet) JoinSwarm(ctx context.Context, share wire.ShareRef) {
	s := &membership{holders: map[peer.ID]*holder{}, met: map[peer.ID]bool{}, departed: map[peer.ID]bool{}, toldFromOthers: map[peer.ID]int64{}}
	s.startGuide = func(r *Remote) {
		if !ss.closed && ss.engine.node.Speaks(r.id, wire.SwarmProtocol) {
			ss.group.Go(func() { ss.followGuide(ctx, r, share) })
		}
	}
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if !ss.membership.CompareAndSwap(nil, s) {
		return
	}
	for _, source := range ss.live {
		if r, ok := source.(*Remote); ok {
			s.startGuide(r)
		}
	}
}

// ListSwarm returns the holders that the download has met, and their guides. It is empty if the download has always been alone.
func (ss *SourceSet) ListSwarm() []peer.ID {
	s := ss.membership.Load()
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.met))
}

// ListUnfinished returns the holders that may still be downloading. A guide also reports a holder as gone if only its own
// connection to it has ended, so those that are still connected count.
func (ss *SourceSet) ListUnfinished() (ids []peer.ID) {
	s := ss.membership.Load()
	if s == nil {
		return nil
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for id, hasLeft := range s.departed {
		wasReached := ss.Table.Row(id).State != claims.Unreached
		if wasReached && (!hasLeft || ss.engine.node.Connected(id)) {
			ids = append(ids, id)
		}
	}
	return ids
}

func (m *membership) recordDeparture(id peer.ID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.departed[id] = true
}

// CountCrowd returns how many downloads, including this one, share what a source sends to one of them. With as many holders as a
// guide names, it assumes a full swarm.
func (ss *SourceSet) CountCrowd() int {
	s := ss.membership.Load()
	if s == nil {
		return 1
	}
	s.mu.Lock()
	defer s.mu.Unlock()

	connected := 0
	for _, h := range s.holders {
		if h.remote.Load() != nil {
			connected++
		}
	}
	if connected >= wire.HoldersMax {
		return swarm.DevicesMax
	}
	return 1 + connected
}

// announceGroup tells the guides that other peers can download a chunk group from this one.
func (ss *SourceSet) announceGroup(id content.ID, index int64) {
	s := ss.membership.Load()
	if s == nil {
		return
	}
	s.mu.Lock()
	s.held = append(s.held, wire.KeyOfGroup(id, index))
	if len(s.held) > swarm.GroupsMax/2 {
		s.held = s.held[1:]
		s.forgotten++
	}
	s.mu.Unlock()

	ss.mu.Lock()
	defer ss.mu.Unlock()
	for _, source := range ss.live {
		if g := guideOf(source); g != nil {
			g.wakeWriter()
		}
	}
}

// appendHaves appends a message for each announced group after the first told ones, and returns the number of all.
func (m *membership) appendHaves(b []byte, told int) (_ []byte, all int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, key := range m.held[max(0, told-m.forgotten):] {
		b = wire.SwarmMessage{Kind: wire.SwarmHave, Key: key}.Append(b)
	}
	return b, m.forgotten + len(m.held)
}

// takeBytesFromOthers returns how many bytes other peers than source have sent since the last call for that source.
func (ss *SourceSet) takeBytesFromOthers(source peer.ID) (bytes int64) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for p, stat := range ss.tallies {
		if p != source && stat.Via != report.ViaLocal {
			bytes += stat.Bytes
		}
	}
	told := ss.membership.Load().toldFromOthers
	bytes -= told[source]
	told[source] += bytes
	return bytes
}

// markIncomplete records that s lacks something that the download needs.
func (ss *SourceSet) markIncomplete(s Source) {
	if r, ok := s.(*Remote); ok && !r.isIncomplete.Swap(true) {
		ss.changed.Ring()
	}
}

// askHoldersDirectly makes ordinary sources of the holders of each guide that lacks something. It reports whether there
// was a new such guide.
func (ss *SourceSet) askHoldersDirectly(ctx context.Context) (isChanged bool) {
	live, _, _ := ss.Current()
	for _, s := range live {
		g := guideOf(s)
		if g != nil && g.source.isIncomplete.Load() {
			g.bypassing.Do(func() {
				g.addHoldersToSources(ctx)
				isChanged = true
			})
		}
	}
	return isChanged
}
