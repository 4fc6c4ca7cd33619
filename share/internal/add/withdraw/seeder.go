package withdraw

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/strictjson"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
)

// publishers has the peers whose shares this one seeds.
type publishers struct {
	wake chan struct{} // has a value when a publisher may have become due; capacity 1

	mu   sync.Mutex
	byID map[peer.ID]*publisher // guarded by mu, like the fields of its values
}

type publisher struct {
	copies   map[string]bool // paths of its seeded downloads; true: it must be asked about this one
	isDue    bool            // a copy has become doubtful since the last round began
	isAsking bool            // a round is running
}

// loadCopies finds the downloads of earlier runs. It only logs an error, because the catalog reports its own damage.
func (s *Service) loadCopies(ctx context.Context) {
	for r, err := range s.Catalog.Shares() {
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			s.Log.Warn("listing the seeded downloads failed", "err", err)
			return
		}
		if r.IsSeeded() {
			s.publishers.addCopy(r)
		}
	}
}

// addCopy schedules a request for a new download, because its source may have missed a withdrawal.
func (all *publishers) addCopy(r catalog.Record) {
	all.mu.Lock()
	defer all.mu.Unlock()

	p := all.byID[r.Envelope.Sender]
	if p == nil {
		p = &publisher{copies: map[string]bool{}}
		all.byID[r.Envelope.Sender] = p
	}
	p.copies[r.Path] = true
	p.isDue = true
	chans.TrySend(all.wake, struct{}{})
}

// doubtCopies schedules a request for all downloads from a peer, if there are any.
func (all *publishers) doubtCopies(id peer.ID) {
	all.mu.Lock()
	defer all.mu.Unlock()

	p := all.byID[id]
	if p == nil {
		return
	}
	for path := range p.copies {
		p.copies[path] = true
	}
	p.isDue = true
	chans.TrySend(all.wake, struct{}{})
}

// forgetCopy drops a path that is no longer seeded, unless it has been added again during the round.
func (all *publishers) forgetCopy(id peer.ID, path string) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if copies := all.byID[id].copies; !copies[path] {
		delete(copies, path)
	}
}

func (all *publishers) has(id peer.ID) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.byID[id] != nil
}

// beginRounds returns the doubtful copies of each publisher that is due. The caller must call endRound for each publisher.
func (all *publishers) beginRounds() map[peer.ID][]string {
	all.mu.Lock()
	defer all.mu.Unlock()

	due := map[peer.ID][]string{}
	for id, p := range all.byID {
		if !p.isDue || p.isAsking {
			continue
		}
		p.isDue = false
		p.isAsking = true

		due[id] = nil
		for _, path := range slices.Sorted(maps.Keys(p.copies)) {
			if p.copies[path] {
				due[id] = append(due[id], path)
			}
			p.copies[path] = false
		}
	}
	return due
}

func (all *publishers) endRound(id peer.ID) {
	all.mu.Lock()
	defer all.mu.Unlock()

	p := all.byID[id]
	p.isAsking = false
	if len(p.copies) == 0 {
		delete(all.byID, id)
	}
	if p.isDue {
		chans.TrySend(all.wake, struct{}{})
	}
}

// keepAskingPublishers asks each publisher in a goroutine of its own, so that a slow one delays no other.
func (s *Service) keepAskingPublishers(ctx context.Context) error {
	var rounds sync.WaitGroup
	defer rounds.Wait()

	for chans.Await(ctx, s.publishers.wake) == nil {
		for id, paths := range s.publishers.beginRounds() {
			rounds.Go(func() {
				defer s.publishers.endRound(id)
				s.repeatWhileConnected(ctx, id, func(ctx context.Context, id peer.ID) error { return s.askPublisher(ctx, id, paths) })
				chans.Await(ctx, time.After(roundPause)) // the outer loop notices the end of ctx
			})
		}
	}
	return nil
}

// keepMeetingNeighbors dials a publisher that appears on the local network, or announces a change there, until ctx ends.
func (s *Service) keepMeetingNeighbors(ctx context.Context) error {
	var dials sync.WaitGroup
	defer dials.Wait()

	revisions := map[peer.ID]int64{}
	for neighbors := range s.Node.WatchNeighbors(ctx) {
		before := revisions
		revisions = map[peer.ID]int64{}

		for _, n := range neighbors {
			revisions[n.ID] = n.Rev
			revision, wasHere := before[n.ID]
			hasNews := !wasHere || revision != n.Rev
			if hasNews && s.publishers.has(n.ID) && !s.Node.Connected(n.ID) {
				dials.Go(func() { s.dialNeighbor(ctx, n.ID) })
			}
		}
	}
	return nil
}

func (s *Service) dialNeighbor(ctx context.Context, p peer.ID) {
	if s.Book.Blocked(p, content.ID{}) {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, exchangeMax)
	defer cancel()
	if err := s.Node.Dial(ctx, peer.AddrInfo{ID: p}); err != nil {
		s.Log.Debug("dialling a publisher failed", "peer", p, "err", err)
	}
}

// askPublisher shows p the manifests of the downloads at these paths, and applies its answers.
func (s *Service) askPublisher(ctx context.Context, p peer.ID, paths []string) error {
	if s.Book.Blocked(p, content.ID{}) {
		return nil
	}
	batches, err := s.loadBatches(p, paths)
	if err != nil || len(batches) == 0 {
		return err
	}

	stream, end, err := s.openStream(ctx, p)
	if err != nil {
		return err
	}
	defer end()

	in := wire.NewLineReader(stream)
	var failed error // one copy must not hold up the others
	for _, batch := range batches {
		changes, err := requestChanges(stream, in, batch)
		if err != nil {
			return err
		}
		for _, change := range changes {
			failed = errors.Join(failed, s.applyChange(batch[change.Index], change.Scope))
		}
	}
	return failed
}

// batchBytesMax limits the envelopes of one request, so that it fits into a line.
const batchBytesMax = wire.MetaLineMax - 1024

// loadBatches returns the seeded downloads from p at these paths, with one batch for each request.
func (s *Service) loadBatches(p peer.ID, paths []string) (batches [][]catalog.Record, _ error) {
	bytes := 0
	for _, path := range paths {
		r, _, err := s.Catalog.ByPath(path)
		if err != nil {
			return nil, err
		}
		if !r.IsSeeded() || r.Envelope.Sender != p {
			s.publishers.forgetCopy(p, path)
			continue
		}

		size := len(r.Envelope.Encode())
		last := len(batches) - 1
		if last < 0 || len(batches[last]) == wire.MetaManifestsMax || bytes+size > batchBytesMax {
			batches = append(batches, nil)
			last++
			bytes = 0
		}
		batches[last] = append(batches[last], r)
		bytes += size
	}
	return batches, nil
}

// requestChanges returns changes whose indexes are valid for batch.
func requestChanges(stream network.Stream, in *bufio.Reader, batch []catalog.Record) ([]wire.ChangeOfTerms, error) {
	var q wire.WithdrawalsRequest
	for _, r := range batch {
		q.Manifests = append(q.Manifests, r.Envelope.Encode())
	}
	if err := stream.SetDeadline(time.Now().Add(exchangeMax)); err != nil {
		return nil, err
	}
	if err := wire.WriteLine(stream, q); err != nil {
		return nil, err
	}

	line, err := wire.ReadLine(in)
	if err != nil {
		return nil, err
	}
	var answer wire.WithdrawalsAnswer
	if err := strictjson.Decode(line, &answer); err != nil {
		return nil, err
	}

	isOutside := func(c wire.ChangeOfTerms) bool { return c.Index < 0 || c.Index >= len(batch) }
	if len(answer.Changes) > len(batch) || slices.ContainsFunc(answer.Changes, isOutside) {
		return nil, fmt.Errorf("the changes do not fit the %d manifests of the request", len(batch))
	}
	return answer.Changes, nil
}

// applyChange restricts or ends the seeding of a download, unless the user has replaced or added it since it was read.
func (s *Service) applyChange(asked catalog.Record, told *wire.Scope) error {
	scope, err := told.Parse()
	if err != nil {
		return err
	}
	r, _, err := s.Catalog.Share(asked.Key)
	if err != nil || !r.IsSeeded() || r.Seq != asked.Seq {
		return err
	}

	if scope == nil {
		return s.endSeeding(r)
	}
	return s.restrictSeeding(r, *scope)
}

func (s *Service) endSeeding(r catalog.Record) error {
	isFollowed := func(f report.Followed) bool { return f.Dir == r.Path }
	if slices.ContainsFunc(s.ListFollowed(), isFollowed) {
		if err := s.Catalog.MarkUnseeded(r.Path, r.Seq); err != nil {
			return err
		}
	}
	if err := s.Catalog.MarkVersionWithdrawn(r.Envelope.Sender, r.Name, r.Seq); err != nil {
		return err
	}

	done, err := s.Adder.End(r, report.StateRemoved)
	if done {
		s.Log.Info("a download is no longer seeded, because its publisher has withdrawn it", "path", r.Path)
	}
	return err
}

// restrictSeeding adds restrictions to a download. It never removes one.
func (s *Service) restrictSeeding(old catalog.Record, told report.Scope) error {
	scope := *report.Both(old.ScopeOfCopies(), new(s.Access.ScopeOfCopy(&told)))
	if scope == *old.ScopeOfCopies() {
		return nil
	}

	r := old
	r.Share = old.InheritScope(scope)
	r.Kept = s.Access.IsPrivate(scope)
	if err := s.Publisher.Replace(old, func() error { return s.Catalog.Update(r) }); err != nil {
		return err
	}

	s.ScheduleExpiry(r.Term)
	return s.Publisher.AnnounceLater(r.Path)
}
