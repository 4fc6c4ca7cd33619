package fetch

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/claims"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
)

const (
	// havesInterval is how often a source with partial content is asked which chunk groups it has, and which
	// other peers download the content. Short intervals let downloading peers share new groups quickly.
	havesInterval = 250 * time.Millisecond
	// havesIntervalComplete is how often this peer asks a source with the complete content which other peers
	// are downloading it. The second request is sent earlier, after havesInterval, because by then the source
	// knows the peers that started at the same time as this one.
	havesIntervalComplete = time.Second
	// havesTimeout limits the complete answer, which may take several requests.
	havesTimeout = 5 * time.Second
	// havesRetriesMax is how often in a row a source without any chunk groups is asked again. The delay
	// doubles each time. Such a source may be a downloading peer that has not started yet.
	havesRetriesMax = 6
	// HavesMin is the minimum size of content, in chunk groups, for which sources are asked which groups they
	// have. Smaller content is complete before the answer arrives.
	HavesMin = 9
)

// shouldAskAvailability reports whether sources are asked which chunk groups they have.
func (f *Fetch) shouldAskAvailability() bool {
	return f.Sources.engine != nil && !f.Sources.options.Private && content.GroupCount(f.Size) >= HavesMin
}

// pollGroupsAndPeers repeatedly asks the source which chunk groups it has, until the source is removed. It also dials
// the other peers that the source reports. A source that does not support the request is assumed to have all groups.
func (p *participant) pollGroupsAndPeers(ctx context.Context) {
	ask := &havesStream{engine: p.fetch.Sources.engine, peer: p.remote.id}
	defer ask.close()
	for asked, empty := 0, 0; p.awaitNeedToPoll(ctx) == nil; asked++ {
		h, err := ask.askAvailableGroups(ctx, p.fetch.ID, p.fetch.Size)
		var wait time.Duration
		switch {
		case ctx.Err() != nil:
			return
		case errors.Is(err, ErrNotHeld):
			empty++
			if empty > havesRetriesMax {
				p.cancel()
				return
			}
			p.recordAvailableGroups(havesAnswer{})
			wait = havesInterval << (empty - 1)
		case errors.Is(err, wire.ErrMalformed):
			p.fetch.Sources.Drop(p.source, p.remote.corruptError(p.fetch.ID, "its list of available data is invalid"))
			p.cancel()
			return
		case err != nil: // its answers to data requests will show what it has
			p.recordAvailableGroups(havesAnswer{all: true, size: p.fetch.Size})
			if !claims.IsInterruption(err) {
				return // it does not support wire.OpHaves
			}
			ask.close()
			wait = havesTimeout
		default:
			empty = 0
			p.recordAvailableGroups(h)
			p.fetch.Sources.dropImplausibleAddrs(h.peers, p.remote)
			if !p.fetch.roleOf(p.source).introducesPeers() {
				p.fetch.Sources.dialReportedPeers(p.fetch.Dials, h.peers, p.remote)
			}
			wait = havesInterval
			if h.all && asked > 0 {
				wait = havesIntervalComplete
			}
		}
		select {
		case <-time.After(wait):
		case <-p.lacks: // the source lacks a chunk group that it has reported, so ask again soon
			chans.Await(ctx, time.After(havesInterval))
		case <-ctx.Done():
			return
		}
	}
}

// awaitNeedToPoll waits while a guide decides what the source is asked for.
func (p *participant) awaitNeedToPoll(ctx context.Context) error {
	for ctx.Err() == nil {
		role := p.fetch.roleOf(p.source)
		if role.isPolled() {
			return nil
		}
		if role == roleGuide {
			p.recordAvailableGroups(havesAnswer{all: true, size: p.fetch.Size})
		}
		chans.Await(ctx, time.After(havesInterval))
	}
	return ctx.Err()
}

func (p *participant) recordAvailableGroups(h havesAnswer) {
	f := p.fetch
	if !h.all {
		f.Sources.markIncomplete(p.source)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	p.answered = true
	before := f.download.CountGroupsOf(p.number)
	switch {
	case h.size != f.Size: // the source reports another size for this ID, or does not have the content
		f.download.RecordLack(p.number, content.Span{Count: content.GroupCount(f.Size)})
	case h.all:
		f.download.RecordHaveAll(p.number)
	default:
		if before == content.GroupCount(f.Size) {
			f.download.RecordLack(p.number, content.Span{Count: before})
		}
		for _, s := range h.spans {
			f.download.RecordHave(p.number, s)
		}
	}
	if after := f.download.CountGroupsOf(p.number); after != before {
		if after > before {
			f.lastNews = f.elapsedTime()
		}
		f.progress.Ring()
	}
}

// lackingStreams is how many questions FindLacking has open at a time.
const lackingStreams = 8

// FindLacking asks a peer about files, and returns those that it does not have, or knows to be damaged. A file for which there
// is no answer is not among them.
func (e *Engine) FindLacking(ctx context.Context, p peer.ID, files []names.Entry) []names.Entry {
	lacking := make([][]names.Entry, lackingStreams)
	var asking sync.WaitGroup
	for n := range lacking {
		asking.Go(func() {
			ask := &havesStream{engine: e, peer: p}
			defer ask.close()

			for i := n; i < len(files); i += lackingStreams {
				h, err := ask.askAvailableGroups(ctx, files[i].ID, files[i].Size)
				if err != nil && !errors.Is(err, ErrNotHeld) {
					return
				}
				if !h.all {
					lacking[n] = append(lacking[n], files[i])
				}
			}
		})
	}

	asking.Wait()
	return slices.Concat(lacking...)
}

// havesAnswer lists the parts of some content that a peer has.
type havesAnswer struct {
	size  int64
	all   bool
	spans []content.Span // ascending
	peers []peer.AddrInfo
}

// havesStream sends wire.OpHaves requests to one peer over one stream.
type havesStream struct {
	engine *Engine
	peer   peer.ID
	stream network.Stream // nil until the first request
	in     *bufio.Reader
}

func (s *havesStream) close() {
	if s.stream != nil {
		s.stream.Reset()
		s.stream = nil
	}
}

// askAvailableGroups asks which chunk groups of id the peer has, in as many requests as needed. If the peer reports
// another size, the result has no groups. It returns ErrNotHeld if the peer does not have the content, and
// wire.ErrMalformed for an invalid answer.
func (s *havesStream) askAvailableGroups(ctx context.Context, id content.ID, size int64) (h havesAnswer, err error) {
	ctx, cancel := patience.WithTimeout(ctx, havesTimeout)
	defer cancel()
	if s.stream == nil {
		s.stream, err = s.engine.node.Open(ctx, s.peer, wire.MetaProtocol, node.OpenOptions{})
		if err != nil {
			s.stream = nil
			return h, err
		}
		s.in = wire.NewLineReader(s.stream)
	}
	stream := s.stream
	stop := context.AfterFunc(ctx, func() { stream.Reset() })
	defer stop()
	for first := int64(0); ; {
		a, err := s.sendRequest(wire.MetaRequest{Op: wire.OpHaves, ID: id.String(), First: first})
		if err != nil {
			return h, err
		}
		more, err := h.mergeAnswer(a, first)
		if err != nil || more == 0 {
			return h, err
		}
		if h.size != size {
			h.spans = nil
			return h, nil
		}
		first = more
	}
}

func (s *havesStream) sendRequest(q wire.MetaRequest) (wire.MetaAnswer, error) {
	if err := wire.WriteLine(s.stream, q); err != nil {
		return wire.MetaAnswer{}, err
	}
	line, err := wire.ReadLine(s.in)
	if err != nil {
		return wire.MetaAnswer{}, err
	}
	a, err := wire.DecodeMetaAnswer(line)
	switch {
	case err != nil || !a.End:
		return a, wire.ErrMalformed
	case a.Error == NotHeldText:
		return a, ErrNotHeld
	case a.Error != "":
		return a, fmt.Errorf("%w: %q", ErrAnswered, names.Escape(a.Error[:min(len(a.Error), wire.ErrorTextMax)]))
	}
	return a, nil
}

// mergeAnswer merges an answer into h. The parameter first is the chunk group at which the request began. The
// result nextFirst is the first group of the next request, or 0 if no more requests are needed.
func (h *havesAnswer) mergeAnswer(a wire.MetaAnswer, first int64) (nextFirst int64, err error) {
	if a.Size < 0 || a.Size > content.SizeMax || len(a.Haves) > wire.HavesMax || len(a.Peers) > wire.PeersMax {
		return 0, wire.ErrMalformed
	}
	groups := content.GroupCount(a.Size)
	h.size = a.Size
	h.all = a.All
	next := first
	for _, r := range a.Haves {
		if r[0] < next || r[1] < 1 || r[0] >= groups || r[1] > groups-r[0] {
			return 0, wire.ErrMalformed
		}
		h.spans = append(h.spans, content.Span{First: r[0], Count: r[1]})
		next = r[0] + r[1] + 1
	}
	if h.peers == nil {
		h.peers = parseReportedPeers(a.Peers)
	}
	if a.More != 0 && (len(a.Haves) == 0 || a.More < next || a.More >= groups) {
		return 0, wire.ErrMalformed
	}
	return a.More, nil
}

// parseReportedPeers converts the peers that a source reported. It leaves out invalid peer IDs and addresses.
func parseReportedPeers(named []wire.Peer) (peers []peer.AddrInfo) {
	for _, t := range named {
		id, err := peer.Decode(t.ID)
		if err != nil {
			continue
		}
		p := peer.AddrInfo{ID: id}
		for _, text := range t.Addrs[:min(len(t.Addrs), wire.PeerAddrsMax)] {
			if a, err := ma.NewMultiaddr(text); err == nil {
				p.Addrs = append(p.Addrs, a)
			}
		}
		peers = append(peers, p)
	}
	return peers
}
