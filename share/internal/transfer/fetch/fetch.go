package fetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/bitfield"
	"github.com/p2pshare/p2pshare/share/internal/transfer/claims"
	"github.com/p2pshare/p2pshare/share/internal/transfer/picker"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Sink receives verified chunk groups. Several goroutines may call its methods, but Write is called only once
// for each index.
type Sink interface {
	// Admit is called first, with the size that a source claims. An error ends the download before any large
	// request is sent.
	Admit(size int64) error
	// Prepare is called once before the first Write, with the verified size and outboard (nil for one chunk
	// group). It returns the groups that the sink already has; nil: none.
	Prepare(size int64, o *content.Outboard) (*bitfield.Bitfield, error)
	Write(index int64, data []byte) error
}

// Prover is a Sink that may already have the last chunk group. This group then proves the size without a
// download.
type Prover interface {
	// Proof returns the verified last chunk group, or nil. from is the source that claims this size.
	Proof(ctx context.Context, from Source, size int64, o *content.Outboard) ([]byte, error)
}

// SizeMax is the maximum size of content to download. The list of chunk group hashes (the outboard) takes 128
// KiB of memory per GiB, so 512 MiB at this size. A source must not make this peer use more memory by
// claiming a larger size.
const SizeMax = 4 << 40

// Fetch downloads one file, or the listing of a directory, from a SourceSet into a Sink. Set the exported fields
// and call Run, or call Open to get only the size and the outboard. The Sink only receives data that was
// verified against ID.
type Fetch struct {
	Sources *SourceSet
	Meter   *report.Meter
	ID      content.ID
	Size    int64 // size from a directory's listing, or -1; verified after Run or Open
	Hint    int64 // unverified size, for example from a manifest; 0: unknown
	Sink    Sink
	// TrustsSize saves the download of the last chunk group, which proves Size. It is for callers that need only some groups, each of
	// which is still verified.
	TrustsSize bool
	// Window is how many chunk groups after the first missing one may be written; 0: any number.
	Window int64
	// If OnDemand is true, only the chunk groups that Focus selects are downloaded, until the context ends.
	// Opened is called as soon as Focus and MarkLost may be called.
	OnDemand bool
	Opened   func()

	// Dials is the context for the connections to further sources. They must outlast the Fetch if the SourceSet also
	// downloads other content. nil: the context of Run.
	Dials context.Context

	// Outboard verifies the content; nil if the content is a single chunk group. It is set by Run or Open.
	// Have is the set of groups in the sink. A caller that knows Size, Outboard and Have may set them all, so
	// that they are not requested.
	Outboard *content.Outboard
	Have     *bitfield.Bitfield

	Seeding *Seeding // lets other peers download the chunk groups in the sink; nil: none may
	Entry   string   // see SavedFile.Entry

	begun     time.Time
	live      *Transfer // makes the data of f available to other downloads; may be nil
	abandoned *Transfer // a transfer from which f no longer copies, because no data arrived; may be nil

	mu           sync.Mutex       // guards all below
	download     *picker.Download // decides which source is asked for which chunk groups; nil until the size is known
	progress     chans.Bell       // wakes goroutines that wait for the end of a request
	participants map[Source]*participant
	cancels      map[picker.Request]context.CancelFunc // running requests
	next         picker.Source                         // number of the source that was added last
	lastNews     time.Duration                         // time when a chunk group last arrived or became available
	sinkErr      error                                 // error from the sink; nothing more can be written

	unprovenMax int64 // Open accepts a reported size up to this one without a proof; 0: none. See Engine.Probe
}

// Run downloads the content and returns its size. If this peer is already downloading the same content, Run
// copies the data from that download. It only uses the sources if that download fails. It returns
// names.ErrBadListing if the size in the listing is wrong.
func (f *Fetch) Run(ctx context.Context) (int64, error) {
	f.begun = time.Now()
	f.Dials = cmp.Or(f.Dials, ctx)

	if f.OnDemand { // package reader itself reads from other downloads, so f need not copy from them
		return f.Size, f.downloadFromSources(ctx)
	}

	for {
		t := f.joinOrRegisterTransfer(ctx)
		if t == nil {
			err := f.downloadFromSources(ctx)
			f.endTransfer(err)
			return f.Size, err
		}

		whole, err := f.copyFromDownload(ctx, t)
		t.Release()
		if whole || err != nil {
			return f.Size, err
		}
	}
}

// downloadFromSources downloads the content from the sources. Meanwhile, other downloads may copy from f.
func (f *Fetch) downloadFromSources(ctx context.Context) error {
	f.participants = map[Source]*participant{}
	f.cancels = map[picker.Request]context.CancelFunc{}
	if f.seeds() {
		fetches := &f.Sources.membership.Load().fetches
		fetches.Add(1)
		defer fetches.Add(-1)
	}

	if f.Have != nil { // keep the chunk groups copied from another download
		if err := f.startPicker(); err != nil {
			return err
		}
		return f.downloadMissingGroups(ctx, nil)
	}

	opener, proved, err := f.openWithProof(ctx)
	if err != nil {
		return err
	}

	if err := f.prepareSink(); err != nil {
		return err
	}
	if a, ok := f.Sink.(Assembler); ok && f.Outboard != nil {
		if err := a.Assemble(ctx, opener, f.Outboard, f.Have); err != nil {
			return err
		}
	}

	if err := f.startPicker(); err != nil {
		return err
	}

	// Write the chunk group that proved the size, so that it is not requested again.
	last := f.Have.Len() - 1
	if proved.sender != nil && !f.Have.Has(last) && (f.Window == 0 || last == 0) {
		if err := f.writeGroupIfNew(proved.sender, 0, last, proved.last); err != nil {
			return err
		}
	}

	return f.downloadMissingGroups(ctx, opener)
}

func (f *Fetch) prepareSink() (err error) {
	f.Have, err = f.Sink.Prepare(f.Size, f.Outboard)
	if err != nil {
		return err
	}
	if f.Have == nil {
		f.Have = bitfield.New(content.GroupCount(f.Size))
	}

	f.Meter.Begin(report.PhaseFetching, f.Size)
	for i := f.Have.NextSet(0); i < f.Have.Len(); i = f.Have.NextSet(i + 1) {
		f.Meter.Held(int64(content.GroupLen(f.Size, i)))
	}
	return nil
}

// startPicker creates the picker and lets other downloads copy the chunk groups.
func (f *Fetch) startPicker() error {
	c := picker.Config{Window: f.Window, OnDemand: f.OnDemand, Seed: rand.Uint64()}
	f.download = picker.New(f.Have, c)
	f.lastNews = f.elapsedTime() // sources have not reported their chunk groups yet, so newsTimeout starts now
	if f.Opened != nil {
		f.Opened()
	}

	if err := f.offerGroupsToDownloads(); err != nil {
		return err
	}
	if f.seeds() {
		for i := f.Have.NextSet(0); i < f.Have.Len(); i = f.Have.NextSet(i + 1) {
			f.Sources.announceGroup(f.ID, i)
		}
	}
	return nil
}

// cancelUnneededRequests cancels requests that are no longer needed. The caller holds f.mu.
func (f *Fetch) cancelUnneededRequests() {
	for _, r := range f.download.TakeObsolete() {
		if cancel := f.cancels[r]; cancel != nil {
			cancel()
		}
	}
}

// Focus sets which chunk groups are downloaded next, in the order of spans. It only applies to a Fetch with
// OnDemand.
func (f *Fetch) Focus(spans []content.Span) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.download.Focus(spans)
	f.cancelUnneededRequests()
	f.progress.Ring()
}

// MarkLost records that the sink has lost a chunk group.
func (f *Fetch) MarkLost(index int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.download.MarkLost(index)
}

func (f *Fetch) elapsedTime() time.Duration { return time.Since(f.begun) }

func (f *Fetch) writeGroupIfNew(s Source, number picker.Source, index int64, data []byte) error {
	f.mu.Lock()
	fresh := false
	if f.sinkErr == nil {
		f.lastNews = f.elapsedTime()
		fresh = f.download.MarkArrived(number, index, f.lastNews)
	}
	f.cancelUnneededRequests()
	err := f.sinkErr
	f.mu.Unlock()
	if !fresh {
		return err
	}

	if err := f.Sink.Write(index, data); err != nil {
		f.mu.Lock()
		f.sinkErr = err
		f.mu.Unlock()
		return err
	}

	f.live.MarkWritten(index)
	if f.seeds() {
		f.Sources.announceGroup(f.ID, index)
	}

	f.Sources.CountReceived(s, int64(len(data)))
	f.Meter.Add(int64(len(data)))
	return nil
}

// Engine has the common state of all downloads of this peer. Its fields are safe for concurrent use.
type Engine struct {
	Down       Limiter      // limits the rate of all downloads
	Transfers  Transfers    // content that is partly on this machine
	Distrusted DistrustList // peers that sent invalid data
	Log        *slog.Logger // nil: nothing is logged
	// NoCompression makes this peer request all content uncompressed. Set it before the first download.
	NoCompression bool
	// NoYielding makes the sources send as fast as the connections allow. Set it before the first download.
	NoYielding bool
	// DisplayName is that of each claims.Table. Set it before the first download.
	DisplayName func(p peer.ID, alias string) string

	began   time.Time
	node    *node.Node
	blocked func(peer.ID) bool
	local   func(unscoped bool) Source
}

// NewEngine returns an Engine that dials through n and does not use peers for which blocked returns true.
// here(false) returns a source with this peer's own files, and here(true) one with only the files that every
// peer may download. Equal calls must return equal sources, because a SourceSet compares them.
func NewEngine(n *node.Node, blocked func(peer.ID) bool, here func(unscoped bool) Source) *Engine {
	return &Engine{
		Transfers:  Transfers{byID: map[content.ID]*Transfer{}},
		Distrusted: newDistrustList(),
		began:      time.Now(),
		node:       n,
		blocked:    blocked,
		local:      here,
	}
}

// Learn returns p with its peer ID. If the ID was unknown, Learn shows it to the user, because only the user
// can tell whether this is the intended peer.
func (e *Engine) Learn(ctx context.Context, p peer.AddrInfo, m *report.Meter) (peer.AddrInfo, error) {
	known, err := e.node.Learn(ctx, p)
	if err != nil || p.ID != "" {
		return known, err
	}

	if _, at, err := manet.DialArgs(known.Addrs[0]); err == nil {
		m.NoteOncef("device %s is %s", names.Escape(at), known.ID)
	}
	return known, nil
}

// Source is a possible source of content: another peer, a mirror or this peer's own files. Its answers are
// not verified, but bounded in size and time. Its methods are safe for concurrent use.
//
// The methods return ErrNotHeld for content that the source does not have, ErrBusy if it should be asked
// again later (busy.go), and a *report.CorruptError for an invalid answer. After any other error, except one
// from the context, the source is no longer used.
type Source interface {
	Peer() peer.ID
	Via() node.Via
	Size(ctx context.Context, id content.ID) (int64, error)
	// Values returns the chaining values of consecutive chunk groups (level 0) or 1 GiB segments (level 1).
	// The parameter first is the index of the first group or segment.
	Values(ctx context.Context, id content.ID, level byte, first, count int64) ([]byte, error)
	// Span requests chunk groups and calls fn with each one in order. fn must not retain data. An error from
	// fn ends the request and is returned.
	Span(ctx context.Context, id content.ID, size int64, span content.Span, fn func(index int64, data []byte) error) error
	Close()
}

var ErrNotHeld = errors.New("this source does not have it")

// errRestricted is returned if the source sends the content only to peers that do not share it with others.
var errRestricted = fmt.Errorf("%w for others", ErrNotHeld)

// ErrBusy is returned if a source has too many requests. The source is asked again later.
var ErrBusy = errors.New("busy, try again later")

// ErrAnswered is returned if a peer answers a request with an error code for which this package has no other
// error.
var ErrAnswered = claims.Mark(errors.New("device responded"), claims.ErrRefusal)

// NotHeldText is the error text in the answer to wire.OpHaves for content that the peer does not have.
const NotHeldText = "not held here"

func maxRequestsPerSource(s Source) int {
	switch s := s.(type) {
	case *mirror:
		return 1 // a mirror has one connection; further requests would only reserve chunk groups that other sources could send
	case *Remote:
		return max(requestsPerSource, s.maxPendingRequests())
	}
	return requestsPerSource
}
