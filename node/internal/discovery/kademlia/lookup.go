package kademlia

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"sync"
	"time"

	dht "github.com/libp2p/go-libp2p-kad-dht"
	pb "github.com/libp2p/go-libp2p-kad-dht/pb"
	kb "github.com/libp2p/go-libp2p-kbucket"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/libp2p/go-libp2p/core/protocol"
	circuit "github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/proto"
	ma "github.com/multiformats/go-multiaddr"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"google.golang.org/protobuf/proto"
)

const (
	lookupParallel = 3  // concurrent requests in one DHT; α of the Kademlia paper
	lookupPeersMax = 20 // maximum number of peers used from one answer; a correct answer has no more
	// lookupWait is how long a connected peer may take to answer: three round trips between opposite ends of
	// the Earth. A peer that is not connected may take lookupDialWait, because TCP, TLS and identify need
	// four more round trips.
	lookupWait     = time.Second
	lookupDialWait = 2500 * time.Millisecond
	// lookupRequestMax limits a whole request, as in kad-dht. An answer that has begun may take that long, because one with a
	// thousand providers has some hundred kilobytes.
	lookupRequestMax = 10 * time.Second
	// lookupAnswerMax limits the size of an answer, as network.MessageSizeMax in kad-dht.
	lookupAnswerMax = 4 << 20
)

// FindProvidersWithin asks both DHTs for the providers of key with a limited number of requests; see
// node.Node.FindProvidersWithin.
//
// Source: Maymounkov and Mazières, "Kademlia", 2002, section 2.3; FIND_VALUE with libp2p's GET_PROVIDERS
// (specs, kad-dht).
func (r *DHT) FindProvidersWithin(ctx context.Context, key mh.Multihash, closest int, sent func() bool) iter.Seq[peer.AddrInfo] {
	return func(yield func(peer.AddrInfo) bool) {
		if r == nil {
			return
		}

		var searches []lifecycle.Search[peer.AddrInfo]
		for _, l := range r.newLookups(key) {
			l.Closest = closest
			l.Parallel = lookupParallel
			l.sent = sent
			if l.DHT == r.Dual.LAN && slices.ContainsFunc(l.DHT.RoutingTable().ListPeers(), r.isPlainEntry) {
				l.Closest = lookupPeersMax // around such a peer, each one answers only for itself
				l.sent = nil
			}
			searches = append(searches, l.Run)
		}

		seen := map[peer.ID]bool{r.Host.ID(): true}
		for p := range lifecycle.Gather(ctx, searches...) {
			if seen[p.ID] {
				continue
			}
			seen[p.ID] = true
			if !yield(p) {
				return
			}
		}
	}
}

// newLookups returns a lookup for each of the two DHTs. The caller sets their limits.
func (r *DHT) newLookups(key mh.Multihash) []*Lookup {
	return []*Lookup{
		{DHT: r.Dual.WAN, Protocol: protocolWAN, Accept: publicAddrs, filterProvider: r.filterWideAddrs, Key: key},
		{DHT: r.Dual.LAN, Protocol: protocolLAN, Accept: netaddr.PreferNonLoopback, Key: key, alsoAsks: r.isPlainEntry},
	}
}

// isPlainEntry reports whether an ordinary peer was given as a bootstrap peer. No other server may know its keys: see answers.go.
func (r *DHT) isPlainEntry(p peer.ID) bool {
	return r.IsEntry(p) && !netaddr.Supports(r.Host, p, circuit.ProtoIDv2Hop)
}

func publicAddrs(addrs []ma.Multiaddr) []ma.Multiaddr {
	return slices.DeleteFunc(slices.Clone(addrs), func(a ma.Multiaddr) bool {
		s, _, ok := netaddr.ScopeOf(a)
		return !ok || s != netaddr.ScopePublic
	})
}

// Lookup asks the servers of one DHT that are closest to a key. Unlike the lookups of kad-dht, it does not wait for slow
// and unreachable servers before it asks others, it can be repeated, and it keeps which providers a server is connected to.
type Lookup struct {
	DHT      *dht.IpfsDHT
	Protocol protocol.ID                         // of the DHT
	Accept   func([]ma.Multiaddr) []ma.Multiaddr // returns the addresses that are valid in this DHT
	Key      mh.Multihash
	Closest  int // number of the closest servers that must answer
	Parallel int // maximum number of concurrent requests; late answers don't count
	// Record returns the addresses of this peer. If it is set, the closest servers also get a record that this peer
	// provides the key.
	Record func() []ma.Multiaddr

	sent       func() bool
	isThorough bool               // see askServerThoroughly
	alsoAsks   func(peer.ID) bool // selects servers that are asked although others are closer; may be nil
	// filterProvider returns the addresses of a provider that may be dialled; nil: all.
	filterProvider func([]ma.Multiaddr) []ma.Multiaddr

	mu     sync.Mutex // guards the fields below
	state  map[peer.ID]peerState
	stored map[peer.ID]bool // servers that have got the record
	extra  []peer.ID        // the servers of alsoAsks
	over   bool             // no further request is allowed
}

type peerState int

const (
	stateKnown peerState = iota
	stateAsked
	stateLate // no answer within lookupWait; another peer is asked, but a late answer is still used
	stateAnswered
	stateFailed
)

// Run calls found for each provider in an answer, first for those that the server is connected to. It returns when the closest
// servers have answered. If it is called again, it begins with the servers that are already known.
func (l *Lookup) Run(ctx context.Context, found func(peer.AddrInfo)) {
	l.resetAndSeedServers()

	own, _ := l.DHT.ProviderStore().GetProviders(ctx, l.Key)
	for _, p := range l.newAnswer(pb.PeerInfosToPBPeers(l.DHT.Host().Network(), own), nil).providers {
		found(p)
	}

	var asks sync.WaitGroup
	defer asks.Wait()
	news := make(chan struct{}, 1)
	for {
		next, awaited := l.claimNextServers()
		for _, p := range next {
			asks.Go(func() {
				defer lifecycle.Signal(news)
				patience.AfterFunc(lookupWait, func() {
					l.markServerLate(p)
					lifecycle.Signal(news)
				})
				for _, p := range l.askServerAndUpdateState(ctx, p) {
					found(p)
				}
			})
		}

		if len(next)+awaited == 0 {
			return
		}
		if chans.Await(ctx, news) != nil {
			return
		}
	}
}

func (l *Lookup) resetAndSeedServers() {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.state == nil {
		l.state = map[peer.ID]peerState{}
		l.stored = map[peer.ID]bool{}
	}

	clear(l.stored)
	for p, s := range l.state {
		if s == stateAnswered {
			l.state[p] = stateKnown
		}
	}

	for _, p := range l.DHT.RoutingTable().NearestPeers(kb.ConvertKey(string(l.Key)), lookupPeersMax) {
		if _, known := l.state[p]; !known {
			l.state[p] = stateKnown
		}
	}

	l.extra = nil
	if l.alsoAsks != nil {
		l.extra = slices.DeleteFunc(l.DHT.RoutingTable().ListPeers(), func(p peer.ID) bool { return !l.alsoAsks(p) })
	}
}

// Stored returns how many servers have got the record.
func (l *Lookup) Stored() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.stored)
}

// markServerLate marks p as late if it has not answered yet, so that another peer is asked.
func (l *Lookup) markServerLate(p peer.ID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.state[p] == stateAsked {
		l.state[p] = stateLate
	}
}

// claimNextServers returns the peers to ask now, and marks them as asked. A lookup asks the closest peers. If one of
// them fails or is late, it asks the next closest one instead. The result awaited is the number of peers that
// may still answer.
func (l *Lookup) claimNextServers() (next []peer.ID, awaited int) {
	l.mu.Lock()
	defer l.mu.Unlock()

	room := l.Parallel
	for _, s := range l.state {
		switch s {
		case stateAsked:
			room--
			awaited++
		case stateLate:
			awaited++
		}
	}

	for _, p := range append(l.closestServers(), l.extra...) {
		lacksRecord := l.state[p] == stateAnswered && l.Record != nil && !l.stored[p]
		needsRequest := l.state[p] == stateKnown || lacksRecord
		hasRoom := len(next) < room && !l.over
		if !needsRequest || !hasRoom {
			continue
		}

		if l.sent != nil && !l.sent() {
			l.over = true
			break
		}
		l.state[p] = stateAsked
		next = append(next, p)
	}
	return next, awaited
}

// closestServers returns the closest servers that have not failed and are not late. The caller holds l.mu.
func (l *Lookup) closestServers() []peer.ID {
	var alive []peer.ID
	for p, s := range l.state {
		if s != stateLate && s != stateFailed {
			alive = append(alive, p)
		}
	}

	alive = kb.SortClosestPeers(alive, kb.ConvertKey(string(l.Key)))
	return alive[:min(len(alive), l.Closest)]
}

// shouldStoreRecordAt reports whether p is one of the closest servers, which get the record.
func (l *Lookup) shouldStoreRecordAt(p peer.ID) bool {
	if l.Record == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Contains(l.closestServers(), p)
}

// askServerAndUpdateState asks p for providers, and for peers that are closer to the key.
func (l *Lookup) askServerAndUpdateState(ctx context.Context, p peer.ID) (providers []peer.AddrInfo) {
	ask := l.askServerBriefly
	if l.isThorough {
		ask = l.askServerThoroughly
	}

	reportQuery(ctx, l.Key, Query{Server: p})
	a, err := ask(ctx, p)
	if err == nil {
		reportQuery(ctx, l.Key, Query{Server: p, Answered: true, Referred: len(a.closer), Connected: a.connected})
	}

	h := l.DHT.Host()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.state[p] = stateAnswered
	if err != nil {
		l.state[p] = stateFailed
	}

	for _, q := range a.closer[:min(len(a.closer), lookupPeersMax)] {
		addrs := l.Accept(q.Addrs)
		_, known := l.state[q.ID]
		if known || q.ID == h.ID() || len(addrs) == 0 {
			continue
		}
		l.state[q.ID] = stateKnown
		h.Peerstore().AddAddrs(q.ID, addrs, peerstore.TempAddrTTL)
	}
	return a.providers
}

func (l *Lookup) isConnected(p peer.ID) bool {
	return l.DHT.Host().Network().Connectedness(p) == network.Connected
}

// askServerBriefly gives up on a server that does not begin to answer soon.
func (l *Lookup) askServerBriefly(ctx context.Context, p peer.ID) (answer, error) {
	if l.isConnected(p) {
		return l.getProvidersAndStoreRecord(ctx, p, lookupWait)
	}
	return l.getProvidersAndStoreRecord(ctx, p, lookupDialWait)
}

// askServerThoroughly treats a server as kad-dht does. It waits for a slow one, and removes one that has left from the routing
// table. It keeps the addresses of the providers, because those from an earlier answer may be outdated.
func (l *Lookup) askServerThoroughly(ctx context.Context, p peer.ID) (answer, error) {
	wasConnected := l.isConnected(p)
	a, err := l.getProvidersAndStoreRecord(ctx, p, lookupRequestMax)
	if err != nil && wasConnected && ctx.Err() == nil { // the server may have restarted since
		a, err = l.getProvidersAndStoreRecord(ctx, p, lookupRequestMax)
	}
	if err != nil && ctx.Err() == nil && !l.isConnected(p) {
		l.DHT.RoutingTable().RemovePeer(p)
	}

	for _, q := range a.providers {
		if q.ID != l.DHT.PeerID() && !l.isConnected(q.ID) {
			l.DHT.Host().Peerstore().AddAddrs(q.ID, q.Addrs, peerstore.TempAddrTTL)
		}
	}
	return a, err
}

// answer is what a server knows about a key.
type answer struct {
	providers []peer.AddrInfo // begins with connected
	connected []peer.AddrInfo // the providers that the server says it is connected to
	closer    []peer.AddrInfo // other servers
}

// newAnswer puts the connected providers first. A record outlives its provider by up to two days, so most others may have left.
func (l *Lookup) newAnswer(providers, closer []*pb.Message_Peer) answer {
	var connected, others []*pb.Message_Peer
	for _, p := range providers {
		if p.GetConnection() == pb.Message_CONNECTED {
			connected = append(connected, p)
		} else {
			others = append(others, p)
		}
	}

	all := addrInfos(slices.Concat(connected, others))
	if l.filterProvider != nil {
		for i := range all {
			all[i].Addrs = l.filterProvider(all[i].Addrs)
		}
	}
	return answer{providers: all, connected: slices.Clone(all[:len(connected)]), closer: addrInfos(closer)}
}

// getProvidersAndStoreRecord sends GET_PROVIDERS to p, and then the record if p should store it. The answer must begin within wait.
func (l *Lookup) getProvidersAndStoreRecord(ctx context.Context, p peer.ID, wait time.Duration) (answer, error) {
	ctx, cancel := patience.WithTimeout(ctx, lookupRequestMax)
	defer cancel()
	beginning, endBeginning := patience.WithTimeout(ctx, wait)
	defer endBeginning()
	keepWaiting := context.AfterFunc(beginning, cancel)

	s, err := l.DHT.Host().NewStream(beginning, p, l.Protocol)
	if err != nil {
		return answer{}, err
	}
	end := s.Reset
	defer func() { end() }()
	defer context.AfterFunc(ctx, func() { s.Reset() })()

	if err := writeKadMessage(s, pb.NewMessage(pb.Message_GET_PROVIDERS, l.Key, 0)); err != nil {
		return answer{}, err
	}
	in := bufio.NewReader(s)
	if _, err := in.Peek(1); err != nil {
		return answer{}, err
	}
	keepWaiting()
	m, err := readKadMessage(in)
	if err != nil {
		return answer{}, fmt.Errorf("answer of %s: %w", p, err)
	}

	if l.shouldStoreRecordAt(p) {
		record := pb.NewMessage(pb.Message_ADD_PROVIDER, l.Key, 0)
		record.ProviderPeers = pb.RawPeerInfosToPBPeers([]peer.AddrInfo{{ID: l.DHT.PeerID(), Addrs: l.Record()}})
		if err := writeKadMessage(s, record); err != nil {
			return answer{}, err
		}
		end = s.Close // a reset could discard the record

		l.mu.Lock()
		l.stored[p] = true
		l.mu.Unlock()
	}

	return l.newAnswer(m.GetProviderPeers(), m.GetCloserPeers()), nil
}

func writeKadMessage(w io.Writer, m *pb.Message) error {
	b, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	_, err = w.Write(append(binary.AppendUvarint(nil, uint64(len(b))), b...))
	return err
}

var errKadMessage = errors.New("malformed DHT message")

func readKadMessage(r *bufio.Reader) (*pb.Message, error) {
	size, err := binary.ReadUvarint(r)
	if err != nil {
		return nil, err
	}
	if size > lookupAnswerMax {
		return nil, fmt.Errorf("%w: it has %d bytes", errKadMessage, size)
	}

	var b bytes.Buffer // grows with the data, not with the announced size
	if _, err := io.CopyN(&b, r, int64(size)); err != nil {
		return nil, err
	}

	var m pb.Message
	if err := pb.Unmarshal(b.Bytes(), &m); err != nil {
		return nil, fmt.Errorf("%w: %w", errKadMessage, err)
	}
	return &m, nil
}

func addrInfos(peers []*pb.Message_Peer) []peer.AddrInfo {
	infos := make([]peer.AddrInfo, 0, len(peers))
	for _, p := range pb.PBPeersToPeerInfos(peers) {
		infos = append(infos, *p)
	}
	return infos
}
