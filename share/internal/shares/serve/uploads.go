package serve

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
)

// endedMax is the number of ended uploads that are remembered.
const endedMax = 100

// uploads counts the traffic to each peer that has a data stream open. Its methods are safe for concurrent
// use.
type uploads struct {
	servingReports *servingReports // nil: there is no Config.Serving

	mu     sync.Mutex
	byPeer map[peer.ID]*upload // guarded by mu, which also guards the fields of each upload
	ended  []report.Upload     // guarded by mu: the latest uploads that have ended, until takeEnded returns them
}

type upload struct {
	report.Upload
	streams int
	askers  report.Window
	sent    map[[8]byte]bool // the beginnings of the content IDs
	listing content.ID       // the last directory whose listing the peer has requested
	hasFile bool             // the peer has requested a file, so Share is set
}

func (u *upload) hasProgress() bool { return u.Bytes > 0 || u.FromOthers > 0 }

// beginStream records that a stream to p was opened, and endStream records that it was closed.
func (u *uploads) beginStream(p peer.ID, via node.Via) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.byPeer[p] == nil {
		u.byPeer[p] = &upload{Upload: report.Upload{Peer: p, OnlyLooked: true}, sent: map[[8]byte]bool{}}
	}
	u.byPeer[p].streams++
	u.byPeer[p].Via = via
}

func (u *uploads) endStream(p peer.ID) {
	u.mu.Lock()
	defer u.mu.Unlock()
	to := u.byPeer[p]
	to.streams--
	if to.streams > 0 {
		return
	}
	delete(u.byPeer, p)
	u.servingReports.markPeerGone(p)
	if to.hasProgress() {
		u.ended = append(u.ended, to.Upload)
		u.ended = u.ended[max(0, len(u.ended)-endedMax):]
	}
}

func (u *uploads) takeEnded() []report.Upload {
	u.mu.Lock()
	defer u.mu.Unlock()
	ended := u.ended
	u.ended = nil
	return ended
}

// countSent counts bytes that were sent to p, which has a stream open, with their size before compression. The
// parameter id is the ID of the content to which they belong.
func (u *uploads) countSent(p peer.ID, id content.ID, bytes int, isFile bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	to := u.byPeer[p]
	to.ID = id
	to.Bytes += int64(bytes)
	if isFile && bytes > 0 {
		to.OnlyLooked = false
	}
	to.sent[[8]byte(id[:])] = true
	to.Contents = len(to.sent)
	now := time.Now()
	if n := len(to.askers); n == 0 || now.Sub(to.askers[n-1].At) >= report.ProgressEvery {
		to.askers.Rate(now, to.Bytes)
	}
}

// sentTo returns the bytes that were sent to p since it last had no stream.
func (u *uploads) sentTo(p peer.ID) int64 {
	u.mu.Lock()
	defer u.mu.Unlock()
	if to := u.byPeer[p]; to != nil {
		return to.Bytes
	}
	return 0
}

// countFromOthers counts bytes of a share that p, which has a stream open, has got from other peers.
func (u *uploads) countFromOthers(p peer.ID, share content.ID, bytes int64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	to := u.byPeer[p]
	to.ID = cmp.Or(to.ID, share)
	to.FromOthers += bytes
}

// Uploads returns the running uploads, the largest first.
func (s *Server) Uploads() ([]report.Upload, error) {
	running := s.uploads.listRunning(time.Now())
	for i, u := range running {
		running[i].Yielding = s.paths.IsYielding(u.Peer)
	}
	return s.addNamesToUploads(running)
}

// EndedUploads returns the uploads that have ended since the last call, 100 at most.
func (s *Server) EndedUploads() ([]report.Upload, error) {
	return s.addNamesToUploads(s.uploads.takeEnded())
}

// UploadsTo reports whether p has a data stream open.
func (s *Server) UploadsTo(p peer.ID) bool {
	s.uploads.mu.Lock()
	defer s.uploads.mu.Unlock()
	return s.uploads.byPeer[p] != nil
}

// CountUploads returns the number of peers that have a data stream open.
func (s *Server) CountUploads() int64 {
	s.uploads.mu.Lock()
	defer s.uploads.mu.Unlock()
	return int64(len(s.uploads.byPeer))
}

func (s *Server) addNamesToUploads(list []report.Upload) ([]report.Upload, error) {
	for i := range list {
		var err error
		list[i].Name, err = s.Catalog.NameOf(list[i].ID)
		if err != nil {
			return nil, err
		}
	}
	return list, nil
}

func (u *uploads) listRunning(now time.Time) []report.Upload {
	u.mu.Lock()
	defer u.mu.Unlock()
	var list []report.Upload
	for _, to := range u.byPeer {
		if to.hasProgress() {
			running := to.Upload
			running.Rate = to.askers.Rate(now, to.Bytes)
			list = append(list, running)
		}
	}
	slices.SortFunc(list, func(a, b report.Upload) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Peer, b.Peer))
	})
	return list
}
