package serve

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/swarm"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// A crowd is forgotten crowdKept after its last download. Shares and devices beyond the limits are served, but not counted.
	crowdKept    = time.Hour
	crowdsMax    = 64
	receiversMax = 2048

	// silenceMax is how long a device counts as being there after its last report.
	silenceMax = 3 * wire.ProgressEvery
	// slowdown is how many times as long the downloads may take as they estimate.
	slowdown = 2
)

// crowds remembers who downloads each share. Its zero value is ready for use.
type crowds struct {
	mu      sync.Mutex // also guards each crowd and receiver; locked before swarms.mu
	byShare map[crowdKey]*crowd
}

type crowdKey struct {
	path string
	id   content.ID
}

type crowd struct {
	share     report.Share
	swarm     string // its key; empty: none
	receivers map[peer.ID]*receiver
	streams   int       // of all receivers
	activeAt  time.Time // when a stream last ended
	allowedAt time.Time // when the user was last told that this peer can leave

	listGroups func() []wire.GroupKey // remembers its result; nil while nobody downloads
}

// receiver is a device in a crowd.
type receiver struct {
	crowd   *crowd
	last    wire.Progress
	heardAt time.Time
	hasAll  bool

	reportStreams, dataStreams int
	wasServed                  bool // this peer has sent it data or advice
}

func (r *receiver) isReporting() bool { return r.reportStreams > 0 && r.last.End == "" }

func (r *receiver) isDownloading() bool {
	return r.isReporting() || (r.dataStreams > 0 && r.last.End == "")
}

// supply returns what the receiver, which may be nil, gives to downloads that need so many seconds.
func (r *receiver) supply(needed int64) swarm.Supply {
	switch {
	case r == nil || !r.last.Serves:
		return swarm.SuppliesNothing
	case r.last.Lasts > 0 && r.last.Lasts/slowdown < needed:
		return swarm.SuppliesNothing
	case r.last.End == wire.EndedWithAll:
		return swarm.SuppliesAll
	case r.isReporting() && time.Since(r.heardAt) < silenceMax:
		return swarm.SuppliesItsGroups
	}
	return swarm.SuppliesNothing
}

// enter returns nil if there is no room. Otherwise the caller must call leave. The caller holds mu.
func (cs *crowds) enter(share report.Share, p peer.ID) *receiver {
	c := cs.findOrAdd(share)
	if c == nil || (c.receivers[p] == nil && len(c.receivers) == receiversMax) {
		return nil
	}
	if c.receivers[p] == nil {
		c.receivers[p] = &receiver{crowd: c}
	}
	c.streams++
	return c.receivers[p]
}

// The caller holds crowds.mu.
func (r *receiver) leave() {
	c := r.crowd
	c.streams--
	c.activeAt = time.Now()
	if c.streams == 0 {
		c.listGroups = nil
	}
}

// findOrAdd makes room by forgetting the crowd that has been idle for the longest time. The caller holds mu.
func (cs *crowds) findOrAdd(share report.Share) *crowd {
	key := crowdKey{share.Path, share.ID}
	if c := cs.byShare[key]; c != nil && !c.isIdleFor(crowdKept) {
		return c
	}

	delete(cs.byShare, key)
	if len(cs.byShare) == crowdsMax {
		idle := slices.DeleteFunc(slices.Collect(maps.Values(cs.byShare)), func(c *crowd) bool { return c.streams > 0 })
		if len(idle) == 0 {
			return nil
		}
		oldest := slices.MinFunc(idle, func(a, b *crowd) int { return a.activeAt.Compare(b.activeAt) })
		delete(cs.byShare, crowdKey{oldest.share.Path, oldest.share.ID})
	}

	if cs.byShare == nil {
		cs.byShare = map[crowdKey]*crowd{}
	}
	cs.byShare[key] = &crowd{share: share, receivers: map[peer.ID]*receiver{}}
	return cs.byShare[key]
}

func (c *crowd) isIdleFor(d time.Duration) bool {
	return c.streams == 0 && time.Since(c.activeAt) >= d
}

func (cs *crowds) forgetIdle(d time.Duration) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	maps.DeleteFunc(cs.byShare, func(_ crowdKey, c *crowd) bool { return c.isIdleFor(d) })
}

// beginServing records that a stream sends data or advice for a share, until the caller calls end.
func (cs *crowds) beginServing(share report.Share, to peer.ID) (end func()) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	r := cs.enter(share, to)
	if r == nil {
		return func() {}
	}
	r.dataStreams++
	r.wasServed = true

	return func() {
		cs.mu.Lock()
		defer cs.mu.Unlock()
		r.dataStreams--
		r.leave()
	}
}

// ForgetCrowds forgets those in which nobody downloads.
func (s *Server) ForgetCrowds() { s.crowds.forgetIdle(0) }

// Crowds returns the crowds of the present shares in which at least one device reports, sorted by name.
func (s *Server) Crowds() (all []report.Crowd, _ error) {
	s.crowds.forgetIdle(crowdKept)
	s.crowds.mu.Lock()
	list := slices.Collect(maps.Values(s.crowds.byShare))
	s.crowds.mu.Unlock()

	for _, c := range list {
		now, isShared, err := s.Catalog.ByPath(c.share.Path)
		if err != nil {
			return nil, err
		}
		if !isShared {
			continue
		}

		counts, anyReports := s.crowds.count(c)
		isOutdated := now.ID != c.share.ID && counts.Downloading == 0
		if anyReports && !isOutdated {
			counts.CanLeave = s.allowLeaving(c)
			all = append(all, counts)
		}
	}

	slices.SortFunc(all, func(a, b report.Crowd) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Path, b.Path), slices.Compare(a.ID[:], b.ID[:]))
	})
	return all, nil
}

func (cs *crowds) count(c *crowd) (counts report.Crowd, anyReports bool) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	counts = report.Crowd{Name: c.share.Name, ID: c.share.ID, Path: c.share.Path, Size: c.share.Size, Devices: len(c.receivers)}

	var progress []int64
	for p, r := range c.receivers {
		anyReports = anyReports || !r.heardAt.IsZero()
		if r.isDownloading() {
			counts.Downloaders = append(counts.Downloaders, p)
		}

		switch {
		case r.hasAll:
			counts.Have++
		case r.isReporting():
			progress = append(progress, min(max(0, r.last.Bytes), c.share.Size))
		case r.last.End == "":
			counts.Unknown++
		}
	}

	counts.Downloading = len(counts.Downloaders)
	if len(progress) > 0 {
		counts.Slowest = slices.Min(progress)
	}
	return counts, anyReports
}

// allowLeaving is canLeave for an answer that the user gets.
func (s *Server) allowLeaving(c *crowd) bool {
	groups := s.listGroupsOnce(c)

	s.crowds.mu.Lock()
	defer s.crowds.mu.Unlock()
	isAllowed := len(c.listWaiting()) > 0 && s.canLeave(c, groups)
	if isAllowed {
		c.allowedAt = time.Now()
	}
	return isAllowed
}

// canLeave reports whether the downloads of a crowd can finish without this peer. The caller holds crowds.mu.
func (s *Server) canLeave(c *crowd, groups []wire.GroupKey) bool {
	needed := c.estimateSecondsLeft()

	s.swarms.mu.Lock()
	defer s.swarms.mu.Unlock()
	return s.swarms.dispatcher.CanLeave(swarm.Departure{
		Swarm:    c.swarm,
		Waiting:  c.listWaiting(),
		Groups:   groups,
		SupplyOf: func(p peer.ID) swarm.Supply { return c.receivers[p].supply(needed) },
	})
}

// The caller holds crowds.mu.
func (c *crowd) listWaiting() (waiting []peer.ID) {
	for p, r := range c.receivers {
		if r.isDownloading() {
			waiting = append(waiting, p)
		}
	}
	return waiting
}

// estimateSecondsLeft returns how long the slowest download needs without this peer. The caller holds crowds.mu.
func (c *crowd) estimateSecondsLeft() (seconds int64) {
	for _, r := range c.receivers {
		switch {
		case !r.isDownloading():
		case r.last.Needs <= 0:
			return math.MaxInt64
		default:
			seconds = max(seconds, r.last.Needs)
		}
	}
	return seconds
}

// listGroupsOnce returns nil if there is no swarm that the groups could matter for.
func (s *Server) listGroupsOnce(c *crowd) []wire.GroupKey {
	s.crowds.mu.Lock()
	if c.listGroups == nil && c.streams > 0 && len(c.receivers) > 1 {
		c.listGroups = sync.OnceValue(func() []wire.GroupKey { return s.listGroups(c.share) })
	}
	list := c.listGroups
	s.crowds.mu.Unlock()

	if list == nil {
		return nil
	}
	return list()
}

// listGroups returns the chunk groups of a share. The result is nil after an error, and if a swarm can't remember so many.
func (s *Server) listGroups(share report.Share) (keys []wire.GroupKey) {
	addFile := func(id content.ID, size int64) (fits bool) {
		for i := int64(0); i*content.GroupSize < size && len(keys) <= swarm.GroupsMax; i++ {
			keys = append(keys, wire.KeyOfGroup(id, i))
		}
		return len(keys) <= swarm.GroupsMax
	}
	if share.Kind != names.KindDir {
		if !addFile(share.ID, share.Size) {
			return nil
		}
		return keys
	}

	list, err := s.Listings.Open(share.ID)
	if err != nil {
		return nil
	}
	defer list.Close()
	for e, err := range list.Entries() {
		if err != nil || (e.Kind == names.KindFile && !addFile(e.ID, e.Size)) {
			return nil
		}
	}
	return keys
}
