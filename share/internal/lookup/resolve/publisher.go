package resolve

import (
	"context"
	"encoding/hex"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// inquiry is the result of asking a known publisher.
type inquiry struct {
	answered bool  // the publisher itself answered
	err      error // why the publisher did not answer
}

// askKnownPublishers asks the known publishers, and looks for their records of the name in the DHTs, until all have
// answered or ctx ends. It asks all at once, because in a queue, those that are offline would use up the time of the others.
func (s *search) askKnownPublishers(ctx context.Context) {
	var g sync.WaitGroup
	for _, p := range s.known {
		g.Go(func() {
			q := s.askPublisher(ctx, p)
			s.mu.Lock()
			defer s.mu.Unlock()
			s.inquiries[p] = q
		})
	}
	g.Wait()
}

// askPublisher asks one publisher, and looks for its record of the name in the DHTs. The publisher's own answer is
// sufficient if it is as new as the record. If the record is found first, askPublisher still waits up to
// searchAfterFirst for the publisher's answer, which may be newer.
func (s *search) askPublisher(ctx context.Context, p peer.ID) (q inquiry) {
	if p == s.resolver.Node.ID() {
		return inquiry{answered: true}
	}
	s.trail.Found(peer.AddrInfo{ID: p}, report.FoundPublisher)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	record, recordEnd := context.WithCancel(ctx)
	defer recordEnd()
	var g sync.WaitGroup
	g.Go(func() {
		if !s.resolver.Node.WaitDHT(record) {
			return
		}
		late := sync.OnceFunc(func() {
			patience.AfterFunc(s.resolver.AfterFirst, func() {
				if !s.isAnswerOlderThanRecord(p) {
					cancel()
				}
			})
		})
		key := "record of " + p.String()
		s.trail.Note(key, func(e *report.Tried) { e.Found = report.FoundDHT })
		manifest.FindRecord(record, s.resolver.Node, p, s.name, func(w manifest.NameRecord) {
			s.trail.Note(key, func(t *report.Tried) {
				t.Count++
				t.Issued = w.Manifest.Issued
			})
			if w.Withdrawn {
				s.recordWithdrawal(p, w.Manifest.Seq)
			} else {
				s.recordClaim(claim{manifest: w.Manifest, envelope: w.Envelope, scope: w.Manifest.Allowed(nil)})
			}
			late()
		})
	})
	at := peer.AddrInfo{ID: p}
	for _, given := range s.peers {
		if given.ID == p {
			at.Addrs = append(at.Addrs, given.Addrs...)
		}
	}
	q.err = s.askPeer(ctx, at, false, nil)
	if q.err != nil {
		at.Addrs = s.greetAndFindNeighbor(ctx, p)
		if at.Addrs != nil {
			q.err = s.askPeer(ctx, at, false, nil)
		}
	}
	q.answered = q.err == nil
	if q.answered && s.markAnsweredIfCurrent(p) {
		recordEnd()
	}
	g.Wait()
	return q
}

// meetMax is how long a neighbor may take to answer a greeting.
const meetMax = time.Second

// greetAndFindNeighbor sends a hello to the local network, and returns the addresses of p there, or nil if p does not
// answer. Only a node with node.RoleVisitor does this, because every other peer greets its neighbors at the
// start.
func (s *search) greetAndFindNeighbor(ctx context.Context, p peer.ID) (addrs []ma.Multiaddr) {
	if s.resolver.Node.Role() != node.RoleVisitor {
		return nil
	}
	ctx, cancel := patience.WithTimeout(ctx, meetMax)
	defer cancel()
	s.resolver.Node.Greet()
	for all := range s.resolver.Node.WatchNeighbors(ctx) {
		if i := slices.IndexFunc(all, func(n node.Neighbor) bool { return n.ID == p }); i >= 0 {
			return all[i].Addrs
		}
	}
	return nil
}

// markAnsweredIfCurrent reports whether the answer of p is as new as the manifests of p from other sources. If so,
// DHT records of p that are found later are ignored, because p may have withdrawn them.
func (s *search) markAnsweredIfCurrent(p peer.ID) (current bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	known := s.newest[p]
	own := s.itself[p]
	if len(known) > 0 && (len(own) == 0 || own[0].manifest.Seq < known[0].manifest.Seq) {
		return false
	}
	s.answered[p] = true
	return true
}

// isAnswerOlderThanRecord reports whether p has answered with an older manifest than the one in its DHT record. Then
// the lookup of the record continues, because a newer record may withdraw the name.
func (s *search) isAnswerOlderThanRecord(p peer.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	known := s.newest[p]
	own := s.itself[p]
	return len(known) > 0 && len(own) > 0 && own[0].manifest.Seq < known[0].manifest.Seq
}

// publisherInquiryResult returns the current result of asking p. If askPublisher did not reach p, the result may come
// from askAllSources, which also asks p if the local network or a DHT reports it.
func (s *search) publisherInquiryResult(p peer.ID) inquiry {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := s.inquiries[p]
	if q := s.asked[p]; q != nil && !i.answered {
		select {
		case <-q.done:
			i.answered = q.err == nil
			i.err = q.err
		default:
		}
	}
	return i
}

// hasOnlyOlderVersions reports whether peers offer only versions of p's content that are older than the version that
// this peer has downloaded.
func (s *search) hasOnlyOlderVersions(p peer.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.outdated[p] > 0 && len(s.newest[p]) == 0
}

// recordWithdrawal records that p has withdrawn its manifests with a sequence number below seq. If the newest known
// manifests are among them, it keeps only those that p itself has sent.
func (s *search) recordWithdrawal(p peer.ID, seq int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.withdrawn[p] = max(s.withdrawn[p], seq)
	known := s.newest[p]
	if len(known) == 0 || known[0].manifest.Seq >= seq {
		return
	}
	if own := s.itself[p]; len(own) > 0 {
		s.newest[p] = own
	} else {
		delete(s.newest, p)
	}
}

// firstUnwithdrawnSeq returns the sequence number below which p has withdrawn its manifests for the name; 0: none are
// withdrawn.
func (s *search) firstUnwithdrawnSeq(p peer.ID) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.withdrawn[p]
}

// Newest asks a publisher for its manifest of a name, over an open connection. It returns ErrUnreachable if
// there is no connection, and ErrNotFound if the publisher has no such name.
func (r *Resolver) Newest(ctx context.Context, publisher peer.ID, name names.Name) (newest report.Manifest, err error) {
	if !r.Node.Connected(publisher) {
		return newest, report.ErrUnreachable
	}
	ctx, cancel := patience.WithTimeout(ctx, manifest.AskMax)
	defer cancel()
	request := wire.MetaRequest{Op: wire.OpName, Key: hex.EncodeToString(name.Key())}
	_, err = manifest.AskConnected(ctx, r.Node, peer.AddrInfo{ID: publisher}, request, func(m report.Manifest, _ node.Envelope, _ manifest.Provenance) error {
		if m.Publisher == publisher && m.Name.Lookup() == name.Lookup() && m.Seq > newest.Seq {
			newest = m
		}
		return nil
	})
	if err == nil && newest.Seq == 0 {
		err = report.ErrNotFound
	}
	return newest, err
}

// ConfirmEdit asks a publisher, over an open connection, whether it has seen programs turn one content into another. An earlier release
// answers with an error.
func (r *Resolver) ConfirmEdit(ctx context.Context, publisher peer.ID, was, now content.ID) (bool, error) {
	if !r.Node.Connected(publisher) {
		return false, report.ErrUnreachable
	}
	ctx, cancel := patience.WithTimeout(ctx, manifest.AskMax)
	defer cancel()
	request := wire.MetaRequest{Op: wire.OpEdit, ID: now.String(), Was: was.String()}
	ignore := func(report.Manifest, node.Envelope, manifest.Provenance) error { return nil }
	end, err := manifest.AskConnected(ctx, r.Node, peer.AddrInfo{ID: publisher}, request, ignore)
	return err == nil && end.Edited, err
}
