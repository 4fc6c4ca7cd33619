// Package withdraw makes the removal of a share, and its later restriction, reach the peers that seed a download of it. It never
// removes a file, and uses no DHT.
//
// The seeder asks, because only it knows what it has. It shows the publisher the manifests of its downloads after each download,
// at each new connection, and when the publisher requests it; see wire.WithdrawalsProtocol. The catalog records what the
// publisher has revoked, and access.Rules.JudgeCopy decides what that means for one copy.
//
// Begin with Service.Run in this file. publisher.go answers, and seeder.go asks.
package withdraw

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	"github.com/p2pshare/p2pshare/node/kit/strictjson"
	"github.com/p2pshare/p2pshare/share/internal/add"
	"github.com/p2pshare/p2pshare/share/internal/lookup/publish"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/trust"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
)

// Config has the parts of a peer that a Service uses.
type Config struct {
	Node      *node.Node
	Catalog   *catalog.Catalog
	Book      *trust.Book
	Access    *access.Rules
	Publisher *publish.Publisher
	Adder     *add.Adder
	Log       *slog.Logger

	// ScheduleExpiry is called after a download has got this term.
	ScheduleExpiry func(report.Term)
	// ListFollowed returns the followed directories, which are seeded again if their publisher shares them again.
	ListFollowed func() []report.Followed
}

// Service has both sides of the protocol. Its methods are safe for concurrent use.
type Service struct {
	Config
	seeders    seeders
	publishers publishers
}

const (
	// exchangeMax is the time for one request and its answer.
	exchangeMax = 30 * time.Second
	// roundPause is the least time between two rounds with one peer, so that many changes need few rounds.
	roundPause = 500 * time.Millisecond
	// streamsMax is how many streams of one peer are served at the same time. A peer needs one for each of its two roles.
	streamsMax = 4
)

// New registers the handler of the protocol. From now on, the Service learns of each new download.
func New(c Config) *Service {
	s := &Service{Config: c}
	s.seeders.ids = map[peer.ID]bool{}
	s.publishers.byID = map[peer.ID]*publisher{}
	s.publishers.wake = make(chan struct{}, 1)

	c.Catalog.Seeded = s.publishers.addCopy
	c.Node.Handle(wire.WithdrawalsProtocol, node.HandlerConfig{PerPeer: streamsMax}, s.serveStream)
	return s
}

// Run notifies the seeders of this peer's shares, and asks the publishers of its downloads, until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	s.loadCopies(ctx)

	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return s.keepNotifyingSeeders(ctx) })
	g.Go(func() error { return s.keepAskingPublishers(ctx) })
	g.Go(func() error { return s.keepMeetingNeighbors(ctx) })
	g.Go(func() error { return s.Node.WatchArrivals(ctx, s.publishers.doubtCopies) })
	return g.Wait()
}

// serveStream also answers a blocked peer, and while the shares are paused, because an answer can only take rights away.
func (s *Service) serveStream(_ context.Context, stream network.Stream) error {
	in := wire.NewLineReader(stream)
	from := s.Access.Asker(stream.Conn().RemotePeer(), node.ViaStream(stream))

	for {
		if err := stream.SetDeadline(time.Now().Add(exchangeMax)); err != nil {
			return err
		}
		line, err := wire.ReadLine(in)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}

		var q wire.WithdrawalsRequest
		if err := strictjson.Decode(line, &q); err != nil {
			return err
		}
		if q.AskAgain {
			s.publishers.doubtCopies(from.ID)
			return nil
		}

		answer, err := s.judgeCopies(q.Manifests, from)
		if err != nil {
			return err
		}
		if err := wire.WriteLine(stream, answer); err != nil {
			return err
		}
	}
}

// openStream uses only an existing connection. The end of ctx resets the stream. The caller must call end.
func (s *Service) openStream(ctx context.Context, p peer.ID) (stream network.Stream, end func(), err error) {
	opening, cancel := context.WithTimeout(network.WithNoDial(ctx, "withdrawals"), exchangeMax)
	defer cancel()
	stream, err = s.Node.Open(opening, p, wire.WithdrawalsProtocol, node.OpenOptions{Relay: true})
	if err != nil {
		return nil, nil, err
	}

	stop := context.AfterFunc(ctx, func() { stream.Reset() })
	return stream, func() {
		stream.Close()
		stop()
	}, nil
}

// listConnected includes the peers behind a relay, unlike node.Node.Connected.
func (s *Service) listConnected() map[peer.ID]bool {
	connected := map[peer.ID]bool{}
	for _, c := range s.Node.Conns() {
		connected[c.Peer] = true
	}
	return connected
}

// repeatWhileConnected calls exchange until it succeeds. It gives up when p disconnects, because the next connection begins a new
// round. It does nothing for a peer of an earlier release.
func (s *Service) repeatWhileConnected(ctx context.Context, p peer.ID, exchange func(context.Context, peer.ID) error) {
	for range retry.Attempts(ctx, retry.Plan{Min: time.Second, Max: time.Minute}) {
		if !s.listConnected()[p] || !s.Node.Speaks(p, wire.WithdrawalsProtocol) {
			return
		}

		err := exchange(ctx, p)
		if err == nil {
			return
		}
		s.Log.Debug("exchanging withdrawals failed", "peer", p, "err", err)
	}
}
