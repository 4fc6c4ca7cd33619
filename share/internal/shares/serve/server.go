// Package serve answers the requests of other peers. On meta streams it sends manifests, lists of shares, and
// which parts of some content this peer has; on data streams it sends the content. Package wire defines both
// protocols.
//
// It does not decide which peers may download a share: package access does. Begin with Server.Handle. data.go
// reads and writes a data stream, and content.go answers one request. recipes.go answers peers that have an old version
// of a file, thumbnail.go those that only look at a picture, and swarm.go those that download a share at the same time.
// progress.go reads their reports, and crowds.go sums these up for each share.
package serve

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/netip"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/lookup/publish"
	"github.com/p2pshare/p2pshare/share/internal/shares/local"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/store/replicas"
	"github.com/p2pshare/p2pshare/share/internal/store/trust"
	"github.com/p2pshare/p2pshare/share/internal/system/thumbnail"
	"github.com/p2pshare/p2pshare/share/internal/transfer/compression"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/internal/transfer/yielding"
	"github.com/p2pshare/p2pshare/share/report"
)

type Config struct {
	Node      *node.Node
	Catalog   *catalog.Catalog
	Files     *local.Files
	Listings  *listing.Dir
	Access    *access.Rules
	Book      *trust.Book
	Publisher *publish.Publisher
	Store     *replicas.Store
	Limit     *fetch.Limiter // limits the rate at which content is sent
	// NoCompression makes this peer send all content uncompressed.
	NoCompression bool
	// NoYielding makes this peer send as fast as the connection allows.
	NoYielding bool
	// Visitor is true if this peer serves only the content that it is downloading.
	Visitor bool
	// Serving, if set, receives reports about the downloads of other peers; see share.Config.
	Serving func(report.Serving)
	// SendsOffered, if set, is called before bytes of an offered file are sent; see offer.Desk.CountSent.
	SendsOffered func(offerIDs []string, to peer.ID, bytes int64)
	// Uploaded, if set, is called at the end of a stream, for each share of whose files the stream has sent bytes.
	// At the end of a swarm's stream, it gets the bytes that the peer reports to have got from other peers.
	Uploaded func(to peer.ID, s report.Share, bytes, fromOthers int64)
	// DownloadEnded, if set, is called when a peer reports the end of a download for which this one has sent something.
	DownloadEnded func(by peer.ID, s report.Share, hasAll bool)
	// StaysFor reports whether a finished download of this share stays for a swarm that the peer belongs to.
	StaysFor func(wire.ShareRef, peer.ID) bool
	// RecordEnd is called on a visitor when a peer has ended its download of a share.
	RecordEnd func(wire.ShareRef, peer.ID)
	Log       *slog.Logger
}

// Server answers the requests of other peers. Its methods are safe for concurrent use.
type Server struct {
	Config
	uploads  uploads
	paths    yielding.Paths
	encoders *compression.Encoders
	cursors  cursorMaker
	lists    throttle      // creates pages of the list of shares one at a time
	searches throttle      // runs searches one at a time
	scans    *fairThrottle // runs the searches inside directories one at a time
	asking   recentAskers
	swarms   swarms
	crowds   crowds
	recipes  recipeCache
	decoding thumbnail.Budget     // for the thumbnails that other peers request
	gate     atomic.Pointer[Gate] // nil, except in tests
}

// New returns a Server. It answers no requests before Handle is called.
func New(c Config) *Server {
	return &Server{Config: c, encoders: compression.NewEncoders(), decoding: thumbnail.NewBudget(), swarms: swarms{began: time.Now()},
		uploads: uploads{servingReports: newServingReports(c.Serving), byPeer: map[peer.ID]*upload{}},
		cursors: newCursorMaker(), lists: newThrottle(), searches: newThrottle(), scans: newFairThrottle(), asking: recentAskers{byID: map[content.ID][]askedAt{}}}
}

// Run reports the downloads by other peers to Config.Serving until ctx ends. If Config.Serving is nil, Run
// returns immediately.
func (s *Server) Run(ctx context.Context) error {
	s.installGate(ctx)
	if t := s.uploads.servingReports; t != nil {
		return t.run(ctx, s)
	}
	return nil
}

// Deadlines, and limits for the load that other peers can cause.
const (
	metaIdle   = 30 * time.Second // maximum time without a request on a meta stream, which is used for manifests and lists
	DataIdle   = 2 * time.Minute  // maximum time without a request on a data stream
	writeStall = 30 * time.Second // timeout for writing one frame or answer; data gets more time, depending on writeRate
	writeRate  = 2 << 10          // lowest rate at which a peer must receive data, in bytes per second; this is a quarter of a 64 kbit/s line
	// MetaStreamsMax and DataStreamsMax are how many streams of one peer are served at the same time; further
	// streams wait in a queue (package node). A p2pshare peer has at most 24 active downloads, with one
	// stream of each kind. A data stream takes 600 KiB of memory if the peer does not read from it.
	MetaStreamsMax = 64
	DataStreamsMax = 48
	// A peer can open additional connections for data only (bulk connections). BulkConnsMax and
	// bulkConnsInAll limit their number, for one peer and for all peers together. BulkConnsMax is enough for
	// one download over a lossy line (16 connections) and two other downloads (2 each). When half of
	// bulkConnsInAll are in use, one peer gets at most bulkConnsSure, so that some remain for other peers. A
	// download also works without bulk connections.
	BulkConnsMax   = 20
	bulkConnsSure  = 4
	bulkConnsInAll = 256
	// serveBatch is the maximum size of one write: the frame of a chunk group or a bundle, and small frames before it.
	serveBatch = wire.HeaderLen + wire.AnswerMax + 64<<10
)

// Handle registers the handlers of the protocols with the node.
func (s *Server) Handle() {
	s.Node.AdmitOutsiders(wire.MetaProtocol, wire.DataProtocol, wire.RecipeProtocol, wire.PassedOnProtocol, wire.CompressionProtocol,
		wire.BundleProtocol, wire.ConfirmProtocol)
	s.handleRecipes()
	s.handleThumbnails()
	s.Node.Handle(wire.MetaProtocol, node.HandlerConfig{PerPeer: MetaStreamsMax, Busy: answerMetaBusy}, s.serveMeta)
	s.Node.HandleBulk(wire.DataProtocol, node.HandlerConfig{PerPeer: DataStreamsMax, Busy: answerDataBusy}, node.HandlerConfig{PerPeer: BulkConnsMax, Sure: bulkConnsSure, Total: bulkConnsInAll}, s.ServeData)
	s.Node.Handle(wire.SwarmProtocol, node.HandlerConfig{PerPeer: DataStreamsMax}, s.serveSwarm)
	s.Node.Handle(wire.ProgressProtocol, node.HandlerConfig{PerPeer: DataStreamsMax}, s.serveProgress)
	refuse := func(context.Context, network.Stream) error { return report.ErrRefused }
	s.Node.Handle(wire.PassedOnProtocol, node.HandlerConfig{}, refuse)
	if !s.NoYielding {
		s.Node.Handle(wire.ConfirmProtocol, node.HandlerConfig{}, refuse)
	}
	if !s.NoCompression {
		s.Node.Handle(wire.CompressionProtocol, node.HandlerConfig{}, refuse)
		s.Node.Handle(wire.BundleProtocol, node.HandlerConfig{}, refuse)
	}
}

// openForPeer opens content that a peer may download.
func (s *Server) openForPeer(ctx context.Context, id content.ID, found catalog.Holders, from access.Asker, allow func(catalog.Record) bool) (local.Content, error) {
	var c local.Content
	err := report.ErrNotShared
	found = s.Access.DropWithheld(found, from)
	if slices.ContainsFunc(found.Shares, allow) || s.Access.MayReadReplica(id, from) {
		c, err = s.Files.OpenForPeer(ctx, id, found, allow)
	}
	if err != nil && !s.Book.Blocked("", id) {
		if lent := s.Files.OpenLent(id, from.ID, allow); lent != nil {
			return lent, nil
		}
	}
	return c, err
}

// Matches answers a neighbor's request on the local network. It reports whether the shares that the neighbor
// may know of include a name, word or file whose digest begins with prefix.
func (s *Server) Matches(who peer.ID, from netip.Addr, prefix []byte) bool {
	if s.Book.Blocked(who, content.ID{}) {
		return false
	}
	allow := s.Access.NeighborAskerAt(who, from).ByID().Allows
	found, err := s.Catalog.HasDigestPrefix(prefix, allow)
	if err == nil && !found && !s.Visitor {
		found, err = s.Catalog.Replicas.StoresPrefix(prefix)
	}
	if err != nil {
		s.Log.Warn("looking up a neighbor's request failed", "err", err)
	}
	return found || s.Access.HasTransfer(prefix, allow)
}

const (
	// busyAgain is the time after which a refused peer should ask again.
	busyAgain = 4 * time.Second
	// busyQuiet is how long answerDataBusy waits for another request after the first one.
	busyQuiet = 100 * time.Millisecond
)

// answerDataBusy answers a data stream for which there is no free slot. It answers each request with the error
// "busy", until no more requests arrive. It returns an error if the stream has ended.
func answerDataBusy(_ context.Context, s network.Stream) error {
	buf := make([]byte, wire.RequestMax)
	var first [1]byte
	for wait := DataIdle; ; wait = busyQuiet {
		if err := s.SetReadDeadline(time.Now().Add(wait)); err != nil {
			return err
		}
		if _, err := io.ReadFull(s, first[:]); errors.Is(err, os.ErrDeadlineExceeded) && wait == busyQuiet {
			return s.SetReadDeadline(time.Time{})
		} else if err != nil {
			return err
		}
		if err := s.SetDeadline(time.Now().Add(writeStall)); err != nil {
			return err
		}
		h, _, err := wire.ReadFrame(io.MultiReader(bytes.NewReader(first[:]), s), buf)
		if err != nil {
			return err
		}
		if h.Kind == wire.FrameCancel {
			continue
		}
		text := wire.BusyText(busyAgain)
		answer := append(wire.AppendHeader(nil, wire.FrameError, h.Tag, 1+len(text)), byte(wire.CodeBusy))
		if _, err := s.Write(append(answer, text...)); err != nil {
			return err
		}
	}
}

// answerMetaBusy answers a meta stream, which is used for manifests and lists, if there is no free slot for it. It
// answers one request with the error "busy", because a peer only sends one at a time.
func answerMetaBusy(_ context.Context, s network.Stream) error {
	if err := s.SetDeadline(time.Now().Add(metaIdle)); err != nil {
		return err
	}
	if _, err := wire.ReadLine(wire.NewLineReader(s)); err != nil {
		return err
	}
	return wire.WriteLine(s, wire.MetaAnswer{End: true, Error: wire.BusyText(busyAgain)})
}
