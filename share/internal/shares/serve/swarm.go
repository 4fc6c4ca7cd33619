package serve

import (
	"bufio"
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/transfer/swarm"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"golang.org/x/sync/errgroup"
)

// swarmAccessEvery is how often the access of a swarm's member is checked again.
const swarmAccessEvery = time.Second

// swarms gives the dispatcher a lock and a clock.
type swarms struct {
	began   time.Time
	changed chans.Bell // a download has joined or left

	mu         sync.Mutex
	dispatcher swarm.Dispatcher // guarded by mu, as are its members
}

// swarmServer answers the swarm stream of one download.
type swarmServer struct {
	*Server
	stream network.Stream
	from   access.Asker
	share  wire.ShareRef
	key    string // of the swarm
	member *swarm.Member
	tally  *swarmTally
	sent   int64 // the last result of uploads.sentTo
}

// serveSwarm closes the stream without an answer if the peer may not join, as it does for an unknown share.
func (s *Server) serveSwarm(ctx context.Context, stream network.Stream) error {
	if err := stream.SetReadDeadline(time.Now().Add(metaIdle)); err != nil {
		return err
	}
	in := bufio.NewReader(stream)
	share, err := wire.ReadShareRef(in)
	if err != nil {
		return err
	}
	from := s.Access.Asker(stream.Conn().RemotePeer(), node.ViaStream(stream))
	w := &swarmServer{Server: s, stream: stream, from: from, share: share}
	if !w.joinSwarm() {
		return nil
	}
	w.tally = s.beginSwarmTally(share, from)
	defer w.tally.end()
	defer w.leaveSwarm()

	batches := make(chan []wire.SwarmMessage)
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return w.readReports(ctx, in, batches) })
	g.Go(func() error {
		defer stream.Reset() // ends readReports
		return w.sendAdvice(ctx, batches)
	})
	if err := g.Wait(); !errors.Is(err, io.EOF) {
		return err
	}
	return nil
}

func (w *swarmServer) findSwarm() (key string, isAllowed bool) {
	if w.Visitor || w.Book.Blocked(w.from.ID, content.ID{}) {
		return "", false
	}
	return w.Access.FindSwarm(w.share, w.from)
}

// mayStay reports whether the peer still belongs to the swarm that it has joined.
func (w *swarmServer) mayStay() bool {
	key, isAllowed := w.findSwarm()
	return isAllowed && key == w.key
}

func (w *swarmServer) joinSwarm() (hasJoined bool) {
	key, isAllowed := w.findSwarm()
	if !isAllowed {
		return false
	}
	w.key = key
	site, _ := node.IPOf(w.stream.Conn().RemoteMultiaddr())
	w.swarms.mu.Lock()
	defer w.swarms.mu.Unlock()
	w.member = w.swarms.dispatcher.Join(key, w.from.ID, site.String())
	w.swarms.changed.Ring()
	return w.member != nil
}

func (w *swarmServer) leaveSwarm() {
	isAllowed := w.mayStay()
	w.swarms.mu.Lock()
	defer w.swarms.mu.Unlock()
	w.member.Leave(time.Since(w.swarms.began), isAllowed)
	w.swarms.changed.Ring()
}

func (w *swarmServer) readReports(ctx context.Context, in *bufio.Reader, batches chan<- []wire.SwarmMessage) error {
	for {
		if err := w.stream.SetReadDeadline(time.Now().Add(wire.SwarmIdle)); err != nil {
			return err
		}
		batch, err := wire.ReadSwarmMessages(in)
		if err != nil {
			return err
		}
		if err := chans.Send(ctx, batches, batch); err != nil {
			return err
		}
	}
}

func (w *swarmServer) sendAdvice(ctx context.Context, batches <-chan []wire.SwarmMessage) error {
	check := time.Tick(swarmAccessEvery)
	var reports []wire.SwarmMessage
	for {
		changed := w.swarms.changed.Next()
		advice, isWaiting := w.recordAndAdvise(reports)
		w.tally.countFromHolders(countBytesFromOthers(reports))

		// At the end of a share, the devices leave one by one. The others must keep those holders, because they now need them.
		if slices.ContainsFunc(advice, isParting) && !w.mayStay() {
			return errBlocked
		}
		if err := w.writeAdvice(advice); err != nil {
			return err
		}

		var review <-chan time.Time
		if isWaiting {
			review = time.After(swarm.ReviewEvery)
		}
		reports = nil
		select {
		case reports = <-batches:
		case <-changed:
		case <-review:
		case <-check:
			if !w.mayStay() {
				return errBlocked
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func isParting(m wire.SwarmMessage) bool { return m.Kind == wire.SwarmPart }

func (w *swarmServer) recordAndAdvise(reports []wire.SwarmMessage) (advice []wire.SwarmMessage, isWaiting bool) {
	sentBefore := w.sent
	w.sent = w.uploads.sentTo(w.from.ID)

	w.swarms.mu.Lock()
	defer w.swarms.mu.Unlock()
	w.member.RecordSent(max(0, w.sent-sentBefore))
	now := time.Since(w.swarms.began)
	for _, m := range reports {
		w.member.Record(m, now)
	}
	return w.member.Advise(now), w.member.IsWaiting()
}

func countBytesFromOthers(reports []wire.SwarmMessage) (bytes int64) {
	for _, m := range reports {
		if m.Kind == wire.SwarmOthers {
			bytes += int64(m.Count)
		}
	}
	return bytes
}

func (w *swarmServer) writeAdvice(advice []wire.SwarmMessage) error {
	if len(advice) == 0 {
		return nil
	}
	var b []byte
	for _, m := range advice {
		b = m.Append(b)
	}
	if err := w.stream.SetWriteDeadline(time.Now().Add(writeStall)); err != nil {
		return err
	}
	_, err := w.stream.Write(b)
	return err
}
