package control

import (
	"context"
	"net/http"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// Without a daemon, the commands add, ui, follow and sync run until Ctrl-C. Each keeps a request POST /stay open meanwhile,
// whichever process runs the peer. A temporary peer serves the shares only while such a request asks for that.
//
// The shares of add end with its request, unless a daemon takes that command over.

// StayRequest is the body of POST /stay. It lasts until the client closes the connection, or the peer stops.
type StayRequest struct {
	Activity string `json:"activity"`           // what the command does, for example "syncing a folder"
	Shares   bool   `json:"shares,omitempty"`   // true: serve the shares meanwhile
	IPFS     bool   `json:"ipfs,omitempty"`     // true: use the public IPFS network; with shares, also announce them there
	Mainline bool   `json:"mainline,omitempty"` // true: also use BitTorrent's Mainline DHT
	Reports  bool   `json:"reports,omitempty"`  // true: report uploads, and changes of the shares and of their reach
	// true: serve the downloads that have the option pass_on meanwhile
	PassesOn bool `json:"passes_on,omitempty"`
	// random letters and digits; the shares and downloads with this command are served meanwhile. With shares, a daemon also
	// serves them afterwards. With shares and without a command, the shares that a daemon has taken over are served, too.
	Command string `json:"command,omitempty"`
	// true: the shares of the command stay on the local network, because they did so with its earlier peer
	Nearby bool `json:"nearby,omitempty"`

	isOwn bool // the command runs the peer
}

// Staying is sent when POST /stay has taken effect, and again whenever a command comes or goes.
type Staying struct {
	Sharers int  `json:"sharers"`          // number of commands for which the peer serves the shares
	Nearby  bool `json:"nearby,omitempty"` // the value for the request with which this command continues at another peer
}

// Emptied reports that the last share was removed.
type Emptied struct{}

// FoldersChanged reports that GET /sync or GET /follow may have a new answer.
type FoldersChanged struct{}

// Uploads reports the traffic to other peers.
type Uploads struct {
	Ended   []PeerUpload `json:"ended,omitempty"`   // uploads that have ended since the last event
	Running []PeerUpload `json:"running,omitempty"` // uploads in progress, the largest first
}

// Crowds reports that the devices which download the shares have changed, or have come further.
type Crowds struct {
	Crowds []share.Crowd `json:"crowds,omitempty"` // all, as from GET /crowds
}

// PeerUpload is the traffic to one peer.
type PeerUpload struct {
	Peer     peer.ID    `json:"peer"`
	Alias    string     `json:"alias,omitempty"`  // name that the peer gives itself; untrusted text: escape it before showing
	ID       content.ID `json:"id"`               // the last content that the peer has requested
	Name     share.Name `json:"name,omitempty"`   // name of that content; left out: unknown
	Size     int64      `json:"size,omitempty"`   // bytes of that content; left out: unknown
	Contents int        `json:"contents"`         // number of different contents that were sent
	Bytes    int64      `json:"bytes"`            // bytes that were sent
	Rate     int64      `json:"rate"`             // current bytes per second
	Looked   bool       `json:"looked,omitempty"` // true: only the list of a directory was sent
	// bytes that the peer reports to have got from the other peers that download the same share
	FromOthers int64 `json:"from_others,omitempty"`

	Share     share.Name `json:"share,omitempty"`      // name of the share that has all files that were sent; left out: there is none
	ShareSize int64      `json:"share_size,omitempty"` // bytes of that share
}

// StayEnded is the last event of POST /stay. If neither field is true, the command should start a peer of its own.
type StayEnded struct {
	Replaced bool `json:"replaced,omitempty"` // true: another peer is about to start
	Quit     bool `json:"quit,omitempty"`     // true: the user has quit, so the command should end as well
}

func (*Staying) Event() string        { return "staying" }
func (*Emptied) Event() string        { return "emptied" }
func (*FoldersChanged) Event() string { return "folders" }
func (*Uploads) Event() string        { return "uploads" }
func (*Crowds) Event() string         { return "crowds" }
func (*StayEnded) Event() string      { return "stay_ended" }

const (
	stayEvery    = 500 * time.Millisecond // how often uploads, the shares and their reach are checked
	foldersEvery = 50 * time.Millisecond  // shortest time between two events FoldersChanged of one kind
	reachSettles = 3 * time.Second        // how long a peer that has just started may need for a relay or a forwarded port
	endedKept    = 100                    // how many ended uploads are kept for slow clients
)

// stayServer answers POST /stay. It records each request in Stays, and sends the events that the command asks for.
type stayServer struct {
	node        *node.Node
	library     *share.Library
	service     api.Service
	temporary   bool
	started     time.Time
	stays       *Stays
	connections *connectionServer
	findAlias   func(peer.ID) string // returns the name that a peer gives itself, or ""
}

func newStayServer(cfg Config, started time.Time, stays *Stays, connections *connectionServer, findAlias func(peer.ID) string) *stayServer {
	return &stayServer{
		node:        cfg.Node,
		library:     cfg.Library,
		service:     cfg.Service,
		temporary:   cfg.Temporary,
		started:     started,
		stays:       stays,
		connections: connections,
		findAlias:   findAlias,
	}
}

func (s *stayServer) routes() []api.Route {
	return []api.Route{
		api.On("POST", pathStay, api.Runs(s.serveStayRequest)),
	}
}

// serveStayRequest answers POST /stay.
func (s *stayServer) serveStayRequest(r *http.Request, req StayRequest, out *api.Stream) (api.Event, error) {
	if s.service < api.ServiceServing {
		return nil, fault.Errorf(fault.Refused, "p2pshare runs for one command only, and serves nothing").WithHint("start p2pshare daemon")
	}
	if err := checkCommand(req.Command); err != nil {
		return nil, err
	}
	if isAdding(&req) {
		if err := s.library.KeepCommand(req.Command, !s.temporary); err != nil {
			return nil, err
		}
	}

	ctx := r.Context()
	req.isOwn = api.NewTask(r).Own
	api.DescribeTask(ctx, fault.OneLine(req.Activity), true)
	s.stays.changeStays(func(open []*StayRequest) []*StayRequest { return append(open, &req) })
	defer s.stays.changeStays(func(open []*StayRequest) []*StayRequest {
		return slices.DeleteFunc(open, func(other *StayRequest) bool { return other == &req })
	})
	if req.Mainline {
		s.node.UseMainline()
	}
	if req.IPFS && s.node.HasDHT() {
		use := s.node.UseIPFS
		if req.Shares {
			use = s.library.UseIPFS
		}
		if err := s.connections.joinIPFS(ctx, use); err != nil {
			return nil, err
		}
	}
	if req.Command != "" {
		req.Nearby = req.Nearby || !s.library.GoesFar()
		s.library.BeginCommand(req.Command, !req.Nearby)
		defer s.stays.endCommand(req.Command)
	}
	out.Begin(api.ContentTypeLines)
	if api.WantsObject(r) { // such a client can't follow events
		return &StayEnded{}, nil
	}
	s.streamStayEvents(ctx, &req, out)
	out.Send(s.stays.describeEnd())
	return nil, nil
}

// streamStayEvents sends the events of POST /stay until ctx ends.
func (s *stayServer) streamStayEvents(ctx context.Context, req *StayRequest, out *api.Stream) {
	library := s.library
	var wg sync.WaitGroup
	defer wg.Wait()
	if req.Reports { // before the first event, so that the client misses nothing
		changes := library.Changes(ctx)
		reporters := []func(){s.newUploadsReporter(out), s.newCrowdsReporter(out), s.newReachReporter(req.Command, out), s.newEmptiedReporter(out)}
		wg.Go(func() {
			for change := range changes {
				out.Send(NewChanged(change))
			}
		})
		wg.Go(func() {
			for tick := time.Tick(stayEvery); chans.Await(ctx, tick) == nil; {
				for _, report := range reporters {
					report()
				}
			}
		})
	}
	if req.Shares {
		states := library.StateChanges(ctx)
		wg.Go(func() {
			for sh := range states {
				out.Send(NewStateChanged(sh))
			}
		})
		wg.Go(func() { s.streamReachQuestions(ctx, out) })
	}
	if isAdding(req) {
		wg.Go(func() { s.keepExaminingShares(ctx, req.Command) })
	}
	for _, changed := range []func() <-chan struct{}{library.SyncingChanged, library.FollowingChanged} {
		next := changed()
		wg.Go(func() {
			for chans.Await(ctx, next) == nil {
				next = changed()
				out.Send(&FoldersChanged{})
				chans.Await(ctx, time.After(foldersEvery)) // the loop also ends with ctx
			}
		})
	}

	for range retry.OnChange(ctx, s.stays.changed.Next) {
		out.Send(&Staying{Sharers: s.stays.countOpen(isSharing), Nearby: req.Nearby})
	}
}

// streamReachQuestions sends ReachQuestionsNow whenever the machine has moved, until ctx ends.
func (s *stayServer) streamReachQuestions(ctx context.Context, out *api.Stream) {
	hasMoved := false
	for limits := range WatchReachLimits(ctx, s.node, s.library) {
		if hasMoved {
			out.Send(&ReachQuestionsNow{Questions: limits})
		}
		hasMoved = true
	}
}

// keepExaminingShares looks for changed files of a command until ctx ends. It looks less often if there are many.
func (s *stayServer) keepExaminingShares(ctx context.Context, command string) {
	for rest := time.Second; chans.Await(ctx, time.After(rest)) == nil; {
		began := time.Now()
		s.library.ExamineSharesOf(ctx, command) // if the catalog can't be read, the peer stops and reports that
		rest = min(max(time.Second, 100*time.Since(began)), time.Minute)
	}
}

// newReachReporter returns a function that sends an event if the reach of links has changed since its last call.
func (s *stayServer) newReachReporter(command string, out *api.Stream) func() {
	last := share.LinkReach("")
	return func() {
		if time.Since(s.started) < reachSettles {
			return
		}
		now := s.library.ReachOf(share.Share{Term: AddTerms{Command: command}.term()})
		if now != last {
			last = now
			s.stays.recordReach(command, now)
			out.Send(&offers.Reach{Reach: now})
		}
	}
}

// newEmptiedReporter returns a function that sends Emptied if the shares have changed since its last call, and none is left.
func (s *stayServer) newEmptiedReporter(out *api.Stream) func() {
	revision := s.library.Revision()
	return func() {
		if now := s.library.Revision(); now != revision {
			revision = now
			if stats, err := s.library.Stats(); err == nil && stats.Shares == 0 {
				out.Send(&Emptied{})
			}
		}
	}
}

// newUploadsReporter returns a function that sends the event Uploads, unless nothing has moved since its last call.
func (s *stayServer) newUploadsReporter(out *api.Stream) func() {
	_, reported := s.stays.uploadsEndedAfter(0)
	wasRunning := false
	return func() {
		var ended []share.Upload
		ended, reported = s.stays.uploadsEndedAfter(reported)
		running, _ := s.library.Uploads() // if the catalog can't be read, the peer stops and reports that
		if len(ended)+len(running) > 0 || wasRunning {
			out.Send(&Uploads{Ended: s.describeUploads(ended), Running: s.describeUploads(running)})
		}
		wasRunning = len(running) > 0
	}
}

// newCrowdsReporter returns a function that sends the event Crowds if it has changed since its last call.
func (s *stayServer) newCrowdsReporter(out *api.Stream) func() {
	list := func() []share.Crowd {
		crowds, _ := s.library.Crowds() // as in newUploadsReporter
		for i := range crowds {
			crowds[i].Downloaders = nil // their order is random
		}
		return crowds
	}

	last := list()
	return func() {
		if now := list(); !reflect.DeepEqual(now, last) {
			last = now
			out.Send(&Crowds{now})
		}
	}
}

func (s *stayServer) describeUploads(list []share.Upload) (all []PeerUpload) {
	for _, u := range list {
		one := PeerUpload{Peer: u.Peer, Alias: s.findAlias(u.Peer), ID: u.ID, Name: u.Name, Contents: u.Contents, Bytes: u.Bytes, Rate: u.Rate,
			Share: u.Share, ShareSize: u.ShareSize, Looked: u.OnlyLooked, FromOthers: u.FromOthers}
		if whole, err := s.library.Lookup(u.ID.String()); err == nil && len(whole) > 0 {
			one.Size = whole[0].Size
		}
		all = append(all, one)
	}
	return all
}

// Stay keeps a temporary peer working for this command until ctx ends or the peer stops. It calls on(e) for each event.
func (c *Client) Stay(ctx context.Context, req StayRequest, on func(api.Event)) (*StayEnded, error) {
	return api.Run[*StayEnded](ctx, c.Client, http.MethodPost, pathStay, req, on, nil)
}
