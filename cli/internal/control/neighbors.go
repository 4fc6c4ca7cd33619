package control

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/aliases"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/health"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
)

// ProbeRequest is the body of POST /neighbors/probe.
type ProbeRequest struct {
	Range string `json:"range"`           // range of IP addresses to search for peers, such as 192.168.1.0/24
	Watch bool   `json:"watch,omitempty"` // true: report each change until the connection closes, instead of one list
	// further devices to list, for example in another subnet: IP:PORT or multiaddrs, with spaces between them
	Peers string `json:"peers,omitempty"`
	// true: the list begins with this peer, as its neighbors see it; no effect with watch
	Self bool `json:"self,omitempty"`
}

// Neighbor is one line of GET /neighbors. With watch=true, it is an event, and State is set.
type Neighbor struct {
	State   NeighborState `json:"state,omitempty"` // what has changed; set only in events
	Peer    peer.ID       `json:"peer"`
	Name    string        `json:"name"`              // name that the peer gives itself; untrusted text: escape it before showing
	Addrs   []string      `json:"addrs"`             // complete addresses for other peers: multiaddrs that end in /p2p/PEERID
	Links   []string      `json:"links"`             // network interfaces on which this peer has received messages of the neighbor
	Shares  int           `json:"shares"`            // number of files and directories that the neighbor shares
	First   []Shared      `json:"first"`             // the newest shares of the neighbor, at most 20
	Problem string        `json:"problem,omitempty"` // reason why the neighbor did not list its shares
	Blocked bool          `json:"blocked,omitempty"` // true: the user has blocked the neighbor; POST /names/unblock reverts that
	Seen    time.Time     `json:"seen"`              // time of the last message from the neighbor

	ProblemKey string `json:"problem_key,omitempty"` // key of Problem, for programs that show their own messages
}

func (*Neighbor) Event() string { return "neighbor" }

type NeighborState string

const (
	NeighborJoined  NeighborState = "joined"
	NeighborChanged NeighborState = "changed"
	NeighborLeft    NeighborState = "left"
)

// Shared is one share of another peer.
type Shared struct {
	Name string     `json:"name"` // untrusted text: escape it before showing
	ID   content.ID `json:"id"`
	Kind share.Kind `json:"kind"`
	Size int64      `json:"size"`           // bytes, according to the publisher
	Note string     `json:"note,omitempty"` // note of the publisher; untrusted text: escape it before showing
	// peer that published the share. The other peer may only have downloaded it.
	Publisher peer.ID `json:"publisher"`
	Watched   *bool   `json:"watched,omitempty"` // for a directory: true if its publisher shares changes automatically; left out: unknown
}

const (
	// lanListen is how long a peer that has just started listens for neighbors after its discovery message.
	lanListen = health.LANListen
	// browseMax is how long a neighbor may take to list its shares.
	browseMax = 3 * time.Second
	// browseAgain is how often neighbors that did not list their shares are asked again while a client watches them.
	browseAgain = 10 * time.Second
	// browseParallel is how many neighbors are asked at the same time.
	browseParallel = 16
	// firstMax is how many of a neighbor's shares are listed.
	firstMax = 20
	// deviceSharesMax is how many are listed if the user asks for one device. The protocol allows no more.
	deviceSharesMax = 10_000
)

// neighborServer lists the devices on the local network, and the shares of other devices. Each request keeps its state
// in a neighborBrowser.
type neighborServer struct {
	node      *node.Node
	library   *share.Library
	aliases   *aliases.Book
	peers     []peer.AddrInfo // see Config.Peers
	service   api.Service
	started   time.Time
	nextBlock func() <-chan struct{} // returns a channel that is closed at the next block or unblock
}

func newNeighborServer(cfg Config, started time.Time, nextBlock func() <-chan struct{}) *neighborServer {
	return &neighborServer{
		node:      cfg.Node,
		library:   cfg.Library,
		aliases:   cfg.Aliases,
		peers:     cfg.Peers,
		service:   cfg.Service,
		started:   started,
		nextBlock: nextBlock,
	}
}

func (s *neighborServer) routes() []api.Route {
	return []api.Route{
		api.On("GET", pathDevice+"/shares", api.Objects(s.listDeviceShares)),
		api.On("GET", pathNeighbors, api.Streams(s.listNeighbors)).Listing("neighbors", ""),
		api.On("POST", pathNeighbors+"/probe", api.Runs(s.probeNeighbors)).Listing("neighbors", ""),
	}
}

// listNeighbors answers GET /neighbors with the peers on the local network and their shares. With watch=true
// it sends a line for each change instead.
func (s *neighborServer) listNeighbors(r *http.Request, out *api.Stream) error {
	watch := api.QueryFlag(r, "watch")
	if watch {
		api.DescribeTask(r.Context(), "watching the network", true)
	}
	return s.sendNeighbors(r, out, neighborQuery{watch: watch, self: api.QueryFlag(r, "self"), peers: r.URL.Query()["peer"]})
}

// probeNeighbors is like listNeighbors, but first sends a discovery message to each address in a range. It is
// a POST operation because it sends up to 65,536 packets.
func (s *neighborServer) probeNeighbors(r *http.Request, req ProbeRequest, out *api.Stream) (api.Event, error) {
	probe, err := netip.ParsePrefix(req.Range)
	if err == nil {
		err = node.CheckProbe(probe)
	}
	if err != nil {
		return nil, fault.Errorf(fault.Usage, "%s", fault.OneLine(err.Error()))
	}
	return nil, s.sendNeighbors(r, out, neighborQuery{watch: req.Watch, self: req.Self, probe: probe, peers: strings.Fields(req.Peers)})
}

// neighborQuery has the options of GET /neighbors and POST /neighbors/probe; see ProbeRequest.
type neighborQuery struct {
	watch, self bool
	probe       netip.Prefix // if it is valid, each of its addresses first gets a discovery message
	peers       []string
}

// sendNeighbors answers with the neighbors, and with the peers that the request or the settings name.
func (s *neighborServer) sendNeighbors(r *http.Request, out *api.Stream, q neighborQuery) error {
	named, err := share.ParsePeers(q.peers)
	if err != nil {
		return err
	}
	if err := s.node.LANStatus().Err; err != nil {
		return lanError(err)
	}
	if q.watch && api.WantsObject(r) {
		return api.ErrEndless
	}
	out.Begin(api.ContentTypeLines)
	g, ctx := errgroup.WithContext(r.Context())
	listening, over := context.WithCancel(ctx)
	defer over()
	g.Go(func() error {
		if !q.watch {
			defer over()
		}
		return s.discoverNeighbors(ctx, q.probe)
	})
	b := &neighborBrowser{server: s, known: map[peer.ID]*Neighbor{}, turn: map[peer.ID]int{}, tell: func(n *Neighbor) {
		if q.watch {
			s.rememberSeen(n)
			out.Send(n)
		}
	}}
	b.watchNeighbors(ctx, listening, slices.Concat(named, s.peers))
	err = g.Wait()
	out.AbortIfCutOff()
	if err != nil {
		return err
	}
	lines := b.sortedNeighbors()
	s.rememberSeen(lines...)
	if q.self && !q.watch {
		lines = slices.Insert(lines, 0, s.describeSelf())
	}
	return api.SendLines(out, lines)
}

// streamNeighbors sends the event "neighbor" of GET /events for each change, until ctx ends.
func (s *neighborServer) streamNeighbors(ctx context.Context, out *api.EventStream) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	b := &neighborBrowser{server: s, known: map[peer.ID]*Neighbor{}, turn: map[peer.ID]int{}, tell: func(n *Neighbor) {
		if err := out.Send("neighbor", n); err != nil {
			cancel(err)
		}
	}}
	b.watchNeighbors(ctx, ctx, s.peers)
	return context.Cause(ctx)
}

// rememberSeen records the shares in these lines, so that the user is not asked about them again.
func (s *neighborServer) rememberSeen(lines ...*Neighbor) {
	var seen []share.Listed
	for _, n := range lines {
		for _, sh := range n.First {
			seen = append(seen, share.Listed{Name: share.Name(sh.Name), ID: sh.ID})
		}
	}
	s.library.RememberSeen(seen)
}

// describeSelf returns the line that a neighbor would list for this peer.
func (s *neighborServer) describeSelf() *Neighbor {
	line := newNeighbor(node.Neighbor{ID: s.node.ID(), Alias: s.node.Alias(), Addrs: s.node.Addrs(), Seen: time.Now()})
	line.setShares(s.library.ListNearby(firstMax))
	return line
}

// setShares enters a peer's answer to the request for its shares.
func (n *Neighbor) setShares(shared share.Shared, err error) {
	if err != nil {
		n.Problem, n.ProblemKey = neighborProblemText(err)
	}
	n.Shares = shared.Total
	n.First = describeShares(shared)
}

func describeShares(shared share.Shared) []Shared {
	shares := []Shared{}
	for _, sh := range shared.First {
		shares = append(shares, Shared{Name: string(sh.Name), ID: sh.ID, Kind: sh.Kind, Size: report.SizeWithLinks(sh.Size, sh.LinkedSize), Note: sh.Note, Publisher: sh.Publisher, Watched: sh.Watched})
	}
	return shares
}

func lanError(err error) *fault.Error {
	if errors.Is(err, node.ErrNoLAN) {
		return fault.Errorf(fault.Refused, "the local network is switched off for this device").WithKey("doctor.lan_off", nil).
			WithHint("run it without --no-lan (no_lan in config.toml, P2PSHARE_NO_LAN)")
	}
	return fault.Errorf(fault.Failed, "no local network: %s", fault.OneLine(err.Error())).WithHint("p2pshare doctor says what to do")
}

// meetNeighbors returns when the neighbors are known. It returns an error if this machine has no local network.
func (s *neighborServer) meetNeighbors(ctx context.Context) error {
	if err := s.node.LANStatus().Err; err != nil {
		return err
	}
	return s.discoverNeighbors(ctx, netip.Prefix{})
}

// discoverNeighbors returns when the neighbors are known. A daemon knows them one second after its start. Any other
// peer sends a discovery message, and then listens for a second. If probe is valid, the wait is replaced by a probe of
// each address in that range.
func (s *neighborServer) discoverNeighbors(ctx context.Context, probe netip.Prefix) error {
	stays := s.service == api.ServiceServing
	if !stays {
		s.node.Greet()
	}
	if probe.IsValid() {
		defer s.aliases.RecordProbe(probe)
		return s.node.Probe(ctx, probe)
	}
	listen := lanListen
	if stays { // a daemon has been listening since its start
		listen -= time.Since(s.started)
	}
	heard := make(chan struct{})
	patience.AfterFunc(listen, func() { close(heard) })
	return chans.Await(ctx, heard)
}

// neighborBrowser keeps track of the neighbors, and asks each of them for its shares.
type neighborBrowser struct {
	server *neighborServer
	tell   func(*Neighbor) // called for each change, in order

	mu    sync.Mutex            // guards the fields below
	known map[peer.ID]*Neighbor // the last reported state of each neighbor
	turn  map[peer.ID]int       // sequence number of the latest request to each neighbor that is online
	turns int                   // number of requests so far
}

// watchNeighbors asks new and changed neighbors for their shares, until the context listening ends. It then finishes asking the
// neighbors that it knows, and returns. When ctx ends, it returns immediately.
func (b *neighborBrowser) watchNeighbors(ctx, listening context.Context, named []peer.AddrInfo) {
	g := new(errgroup.Group)
	g.SetLimit(browseParallel)
	var blocks sync.WaitGroup
	blocks.Go(func() { b.keepRelistingShares(ctx, listening, g) })
	seen := map[peer.ID]node.Neighbor{}
	take := func(now []node.Neighbor) {
		for _, n := range now {
			before, ok := seen[n.ID]
			seen[n.ID] = n
			if ok && before.Rev == n.Rev && before.First.Equal(n.First) && before.Alias == n.Alias {
				continue
			}
			b.startListingShares(ctx, g, n)
		}
		for id := range seen {
			if !slices.ContainsFunc(now, func(n node.Neighbor) bool { return n.ID == id }) {
				delete(seen, id)
				b.reportNeighborLeft(id)
			}
		}
	}
	b.server.watchDevices(ctx, listening, named, take)
	blocks.Wait()
	g.Wait()
}

// watchDevices calls take with the neighbors and the named peers that answer, after each change and when listening has ended.
// The calls do not overlap.
func (s *neighborServer) watchDevices(ctx, listening context.Context, named []peer.AddrInfo, take func([]node.Neighbor)) {
	heard := make(chan struct{}, 1)
	answered := make(chan []node.Neighbor)
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		for range s.node.WatchNeighbors(listening) {
			chans.TrySend(heard, struct{}{})
		}
	})
	wg.Go(func() {
		defer close(answered)
		answered <- s.library.MeetPeers(ctx, named)
		for tick := time.Tick(browseAgain); chans.Await(listening, tick) == nil; {
			answered <- s.library.MeetPeers(ctx, named)
		}
	})
	var met []node.Neighbor
	for {
		select {
		case <-heard:
		case now, isListening := <-answered:
			if !isListening {
				take(s.addNeighbors(met))
				return
			}
			met = now
		}
		take(s.addNeighbors(met))
	}
}

// addNeighbors returns the neighbors and the other devices, each once.
func (s *neighborServer) addNeighbors(others []node.Neighbor) []node.Neighbor {
	all := s.node.Neighbors()
	for _, other := range others {
		if !slices.ContainsFunc(all, func(n node.Neighbor) bool { return n.ID == other.ID }) {
			all = append(all, other)
		}
	}
	return all
}

// keepRelistingShares asks neighbors for their shares again, until the context listening ends. It asks all neighbors
// when the user blocks or unblocks a peer or content. It also regularly asks the neighbors that did not answer, because
// they may only have been busy.
func (b *neighborBrowser) keepRelistingShares(ctx, listening context.Context, g *errgroup.Group) {
	tick := time.Tick(browseAgain)
	for {
		all := true
		select {
		case <-b.server.nextBlock():
		case <-tick:
			all = false
		case <-listening.Done():
			return
		}
		for _, n := range b.server.node.Neighbors() {
			if all || b.hasListingFailed(n.ID) {
				b.startListingShares(ctx, g, n)
			}
		}
	}
}

func (b *neighborBrowser) hasListingFailed(id peer.ID) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	line := b.known[id]
	return line != nil && line.Problem != ""
}

// startListingShares asks a neighbor for its shares in a goroutine of g. The results of earlier requests to this
// neighbor are then ignored.
func (b *neighborBrowser) startListingShares(ctx context.Context, g *errgroup.Group, n node.Neighbor) {
	b.mu.Lock()
	b.turns++
	turn := b.turns
	b.turn[n.ID] = turn
	b.mu.Unlock()
	g.Go(func() error {
		b.fetchAndReportShares(ctx, n, turn)
		return nil
	})
}

// fetchAndReportShares asks a neighbor for its shares and reports the result, unless there is a newer request or the
// neighbor has left.
func (b *neighborBrowser) fetchAndReportShares(ctx context.Context, n node.Neighbor, turn int) {
	line := newNeighbor(n)
	ctx, cancel := patience.WithTimeout(ctx, browseMax)
	defer cancel()
	line.setShares(b.server.library.SharesOf(ctx, peer.AddrInfo{ID: n.ID, Addrs: n.Addrs}, firstMax))
	line.Blocked = isBlocked(b.server.library, n.ID)
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.turn[n.ID] != turn {
		return
	}
	before := b.known[n.ID]
	b.known[n.ID] = line
	if before == nil {
		line.State = NeighborJoined
	} else {
		line.State = NeighborChanged
		if line.Problem != "" && line.Problem == before.Problem && line.Blocked == before.Blocked && line.Name == before.Name {
			return // it was asked again, with the same result
		}
	}
	b.tell(line)
}

func (b *neighborBrowser) reportNeighborLeft(id peer.ID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.turn, id)
	if line := b.known[id]; line != nil {
		delete(b.known, id)
		gone := *line
		gone.State = NeighborLeft
		gone.First = []Shared{}
		b.tell(&gone)
	}
}

func (b *neighborBrowser) sortedNeighbors() []*Neighbor {
	b.mu.Lock()
	defer b.mu.Unlock()
	var all []*Neighbor
	for _, n := range b.known {
		line := *n
		line.State = ""
		all = append(all, &line)
	}
	slices.SortFunc(all, func(a, b *Neighbor) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), cmp.Compare(a.Peer, b.Peer))
	})
	return all
}

// DeviceShares is the answer of GET /device/shares.
type DeviceShares struct {
	Shares []Shared `json:"shares"`         // the shares that the device lists for this peer, the newest first
	More   bool     `json:"more,omitempty"` // true: it has older ones, which exceed the limit of 10,000
}

// listDeviceShares answers GET /device/shares. Unlike GET /entries, it never takes the device for a share of the same name.
func (s *neighborServer) listDeviceShares(r *http.Request) (*DeviceShares, error) {
	trust, err := s.library.Trust()
	if err != nil {
		return nil, err
	}
	device, err := trust.ParsePublisher(r.URL.Query().Get("peer"))
	if err != nil {
		return nil, err
	}

	shared, err := s.fetchDeviceShares(r.Context(), device, share.ShortPeer(device))
	if err != nil {
		return nil, err
	}
	return &DeviceShares{Shares: describeShares(shared), More: shared.More}, nil
}

// fetchDeviceShares asks a device for all its shares, which the user is about to see. Errors call the device name.
func (s *neighborServer) fetchDeviceShares(ctx context.Context, device peer.ID, name string) (share.Shared, error) {
	shared, err := s.library.SharesOf(ctx, s.findNeighborAddrs(device), deviceSharesMax)
	if errors.Is(err, share.ErrUnreachable) {
		silent := fault.Errorf(fault.Unreachable, "the device %s does not answer", name).WithKey("device.no_answer", nil)
		return share.Shared{}, silent.WithHint("try again when it is online")
	}
	if err != nil {
		return share.Shared{}, err
	}
	s.library.RememberSeen(shared.First)
	return shared, nil
}

// findNeighborAddrs returns a device with the addresses that it announces on the local network, if it is a neighbor.
func (s *neighborServer) findNeighborAddrs(device peer.ID) peer.AddrInfo {
	for _, n := range s.node.Neighbors() {
		if n.ID == device {
			return peer.AddrInfo{ID: device, Addrs: n.Addrs}
		}
	}
	return peer.AddrInfo{ID: device}
}

func neighborProblemText(err error) (problem, key string) {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, share.ErrUnreachable) {
		return "does not answer: it has gone, or a firewall there keeps its port closed", "neighbor.no_answer"
	}
	return fault.OneLine(err.Error()), fault.Of(err).PlainKey()
}

func newNeighbor(n node.Neighbor) *Neighbor {
	return &Neighbor{Peer: n.ID, Name: n.Alias, Links: append([]string{}, n.Links...), Seen: n.Seen.UTC().Truncate(time.Millisecond),
		Addrs: FullAddrs(peer.AddrInfo{ID: n.ID, Addrs: n.Addrs}), First: []Shared{}}
}
