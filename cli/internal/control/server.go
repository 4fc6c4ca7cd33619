// Package control implements the control API, through which commands and other programs use the running peer
// of a data directory. The API is HTTP with JSON below /api/v1/. It is available on a unix socket in the data
// directory and, for browsers and other programs, on loopback TCP.
//
// Every command is a client of this API. If no peer is running, the command runs a temporary one and uses it
// in the same way, so that there is only one code path.
//
// openapi.json describes the operations, with their requests and all lines of their answers. GET /events
// sends server-sent events: see Server.streamEvents. There are also /metrics for Prometheus, /healthz and, with
// --pprof, Go's profiles below /debug/pprof/.
//
// Shared files are at /b3/HASH and /name/NAME, and as a WebDAV tree at /dav: see package gateway.
//
// Lines are JSON objects; see api.Event. In an answer of the type application/vnd.p2pshare.frames, each data
// line is followed by the number of raw bytes that it announces. Clients that send Accept: application/json,
// or use /json/api/v1/…, get one object instead of lines, and errors with an HTTP status: see api/object.go.
// A list ends with the response or with an error line. If the peer can't finish an answer, it breaks the
// connection before the end of the chunked encoding. When the client closes the connection, the peer cancels
// the operation, unless the request is detached.
//
// Only the user who runs the peer can use the unix socket. On TCP, every request needs a Host header that
// names this machine. If it has an Origin header, that must be this peer's own origin. It also needs the
// bearer token from the file api.token in the data directory, or the key of a session. There are two
// exceptions: / needs neither, and requests from this machine need neither for /b3/HASH, unless a proxy
// is expected or the content is restricted. No GET request
// changes anything. The port and the token stay the same after a restart. Other machines can connect only if
// Config.API allows that.
//
// Begin reading at newServer, which builds the parts of the server. No part knows the Server. The method routes
// of a part lists its operations, which lie next to their requests and events. Server.routeTable adds those of
// the packages groups, folder, links, offers and jobs. Package access opens the listeners and decides who may use
// them, and package localfiles reads the files of this machine for the web interface.
package control

import (
	"cmp"
	"context"
	"io/fs"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/aliases"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/doors"
	"github.com/p2pshare/p2pshare/cli/internal/control/folder"
	"github.com/p2pshare/p2pshare/cli/internal/control/gateway"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/control/health"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/control/links"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/control/syncfiles"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"
)

type Config struct {
	// Home is the absolute path of the data directory. The caller holds its lock. The socket and the token
	// are saved there.
	Home string
	// Node and Library perform the operations.
	Node    *node.Node
	Library *share.Library
	// Coord manages the groups of this peer. It is nil if the peer can't take part in groups.
	Coord *coord.Coord
	// Sealed finds and creates sealed pins. It is nil if Coord is nil.
	Sealed *sealed.Index
	// Service is what this peer can do for other commands.
	Service api.Service
	// Temporary is true if a command runs the peer for itself, and not as a daemon.
	Temporary bool
	// SharesGoFar is true if the settings take shares to other networks. It counts only for a peer that is offline.
	SharesGoFar bool
	// TCP adds a TCP listener, at the address in the field API. If API is zero, a random loopback port is
	// chosen once and saved in Home.
	TCP bool
	API netip.AddrPort
	// Hosts are additional host names of this machine. CheckHostName must accept them.
	Hosts []string
	// Token is the bearer token that requests over TCP need. CheckToken must accept it. If it is empty, a
	// random token is chosen once and saved in Home.
	Token string
	// Metrics has the metrics of libp2p, for GET /metrics. It may be nil.
	Metrics prometheus.Gatherer
	// MetricsAddr is an additional address that serves /metrics and /healthz without a token. If it is zero,
	// there is none.
	MetricsAddr netip.AddrPort
	// Pprof also serves Go's profiles under /debug/pprof/. They need the token.
	Pprof bool
	// Peers are asked in every search, after the peers that the request names and before all others. If a
	// peer has no ID here, its ID is learned when it is dialled.
	Peers []peer.AddrInfo
	// Folder is the absolute path of the directory for downloads and uploads of the web interface. The
	// directory is created when it is needed. If the path is "", there is no such directory.
	Folder string
	// DefaultFolder replaces Folder if the user resets that setting. UserHome is the user's home directory. Both
	// may be empty.
	DefaultFolder, UserHome string
	// Language is the tag of the web interface's language, such as "fr". If it is empty, the browser decides.
	Language string
	// Values are the settings with which the peer was started, for GET /config.
	Values []ConfigValue
	// Settings saves the settings of POST /settings. It is nil if they can't be saved.
	Settings SettingsStore
	// TryNetwork tries the line of POST /network. It is nil if settings can't be saved.
	TryNetwork func(ctx context.Context, line string) (JoinAttempt, error)
	// RestoreSealed is groups.Config.RestoreSealed.
	RestoreSealed groups.RestoreFunc
	// PrepareStop returns a function that stops this peer. If again is true, the peer then starts again, with the API at the
	// given port. PrepareStop returns an error if such a restart is not possible. PrepareStop is nil if the peer ends with
	// another command's work.
	PrepareStop func(again bool, port uint16) (stop func(), err error)
	// ShowFile shows an absolute path in the file manager of this machine. It is nil if there is none.
	ShowFile func(ctx context.Context, path string) error
	// Bootstrap and IPFSPeers are the settings "bootstrap" and "ipfs_peer" of this peer. Receivers of its offers need
	// the same.
	Bootstrap, IPFSPeers []string
	// SwitchIPFS reports whether the next run will be a client of the public IPFS network. If the argument is
	// not nil, SwitchIPFS first saves it as the user's choice. SwitchIPFS is nil if choices can't be saved.
	SwitchIPFS func(on *bool) (next bool, err error)
	// AskIPFS is true if no setting decides how this peer finds others beyond its networks; see IPFSSwitch.Ask.
	AskIPFS bool
	// MainlineNodes is the setting "mainline_nodes".
	MainlineNodes []string
	// SaveInternet saves the setting "internet". It may be nil.
	SaveInternet func(on bool) error
	// Web has the files of the web interface: index.html, login.html, and the files that they load from
	// /ui/. It is nil if there is no web interface.
	Web fs.FS
	// Page is the earlier name of Web, and is used if Web is nil.
	Page fs.FS
	// WebPage is the URL of the web page that opens links in any browser, as returned by api.ParsePage. It is
	// empty if there is none.
	WebPage string
	// Alias and Version are reported by GET /status.
	Alias, Version string
	Aliases        *aliases.Book // the names of other devices; may be nil
	// Machine is the simulated computer of a test, or nil. There, API is ignored.
	Machine node.Machine
	// Log receives messages, such as the results of background transfers. It may be nil.
	Log *slog.Logger
}

// Server serves the control API of one data directory. It builds and runs the parts, and answers the requests that
// report on all of them.
type Server struct {
	Doors     doors.Server // connects the web interface with the desktop
	Listeners *Listeners
	Tasks     *Tasks
	Stays     *Stays
	Settings  *SettingsServer

	folder    *folder.Folder
	links     *links.Server
	groups    *groups.Server
	offers    *offers.Server
	jobs      *jobs.Server
	reach     *reachChecker
	neighbors *neighborServer
	doctor    *doctor

	cfg      Config
	started  time.Time
	routes   []api.Route  // the operations of the parts in this package
	watchers atomic.Int32 // number of clients of GET /events
}

// Listen opens the listeners. Connections wait until Run is called.
func Listen(cfg Config) (_ *Server, err error) {
	cfg.Log = cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))
	if cfg.Web == nil {
		cfg.Web = cfg.Page
	}

	s := newServer(cfg)
	defer func() {
		if err != nil {
			s.Close()
		}
	}()

	if err := s.Listeners.openSocket(cfg.Machine); err != nil {
		return nil, err
	}
	health.SetAsideDamagedLists(cfg.Home)
	if err := s.Listeners.openPorts(cfg); err != nil {
		return nil, err
	}
	return s, nil
}

// newServer builds the parts, each from the ones before it.
func newServer(cfg Config) *Server {
	s := &Server{cfg: cfg, started: time.Now()}
	s.groups = newGroupServer(cfg)
	s.folder = folder.New(cfg.Folder, cfg.Library, cfg.Log)
	s.Listeners = newListeners(cfg)
	s.Tasks = newTasks(cfg)
	s.Stays = newStays(cfg, s.Tasks)

	connections := newConnectionServer(cfg, s.started)
	checks := newHealthChecks(cfg, s.folder)
	s.reach = newReachChecker(cfg, checks, connections.isConnecting)
	s.Settings = newSettingsServer(cfg, s.folder, &s.Doors.Muted, connections, s.Stays)

	contacts := newContactServer(cfg, s.Settings.readAlias)
	s.neighbors = newNeighborServer(cfg, s.started, contacts.blocks.Next)
	hints := newExplainer(cfg, s.groups, s.reach)
	s.doctor = newDoctor(cfg, checks, s.groups, s.reach)

	s.links = links.New(links.Config{
		Contents: newGatewayConfig(cfg),
		Alias:    s.Settings.readAlias,
		Home:     cfg.Home,
		WebPage:  cfg.WebPage,
		Folder:   s.folder,
		Machine:  cfg.Machine,
		Log:      cfg.Log,
		Explain:  hints.explainSearchError,
	})
	s.offers = s.newOfferServer(connections)
	s.jobs = jobs.New(jobs.Config{
		Home:    cfg.Home,
		Node:    cfg.Node,
		Library: cfg.Library,
		Folder:  s.folder,
		Offers:  s.offers,
		Serves:  cfg.Service >= api.ServiceServing,
		Peers:   cfg.Peers,
		Explain: hints.explainDownloadError,
		Log:     cfg.Log,
	})
	shares := &shareServer{
		node:    cfg.Node,
		library: cfg.Library,
		folder:  s.folder,
		links:   s.links,
		offers:  s.offers,
		health:  checks,
		terms:   newTermsChecker(cfg),
		reach:   s.reach,
		stays:   s.Stays,
	}

	s.routes = slices.Concat(
		s.Listeners.routes(),
		newStopServer(cfg, s.Listeners, s.Tasks, s.Stays).routes(),
		connections.routes(),
		s.reach.routes(),
		newLastAudienceServer(cfg.Home).routes(),
		s.Settings.routes(),
		contacts.routes(),
		s.neighbors.routes(),
		newStayServer(cfg, s.started, s.Stays, connections, contacts.findNeighborAlias).routes(),
		newSearchServer(cfg, s.neighbors, hints).routes(),
		newFollowServer(cfg, s.folder, hints.explainSearchError).routes(),
		newSyncServer(cfg, s.folder, s.offers, s.reach).routes(),
		shares.routes(),
		newStorageServer(cfg, s.groups).routes(),
		newLocalFileServer(cfg, s.folder).routes(),
		s.doctor.routes(),
	)
	return s
}

// Groups returns the server of the groups.
func (s *Server) Groups() *groups.Server { return s.groups }

// Links returns the server of the links for browsers.
func (s *Server) Links() *links.Server { return s.links }

// Run answers requests until ctx ends or another peer replaces this one. It then cancels open requests, waits for them, and
// returns nil. Run can be called only once.
func (s *Server) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.Tasks.running, cancel)()
	g, ctx := errgroup.WithContext(api.WithLog(ctx, s.cfg.Log, s.cfg.Home))
	s.Stays.stopping = ctx.Done()

	if s.cfg.Service >= api.ServiceServing {
		s.folder.RemoveTemps()
		s.cfg.Node.AddKnownDevices(func(ctx context.Context) []peer.ID {
			members := groups.OtherMembers(ctx, s.cfg.Node.ID(), s.cfg.Coord)
			return slices.DeleteFunc(members, func(p peer.ID) bool { return isBlocked(s.cfg.Library, p) })
		})
		g.Go(func() error { return s.folder.RemoveSentCopies(ctx) })
		g.Go(func() error {
			s.links.ReopenKeptLinks(ctx, g)
			return s.links.AnswerEnded(ctx)
		})
		g.Go(func() error {
			s.groups.Run(ctx)
			return nil
		})
		g.Go(func() error {
			repointSharesToUserHome(ctx, s.cfg)
			return nil
		})
	}

	s.jobs.Run(ctx, g)
	g.Go(func() error { return s.doctor.forMetrics.Run(ctx) })
	if s.cfg.Service > api.ServiceHome { // wait until the node listens: until then, requests for neighbors fail, and the web interface does not repeat them
		chans.Await(ctx, s.cfg.Node.Listening())
	}

	operations := s.apiHandler(ctx, g)
	s.Listeners.serveAPI(ctx, g, s.Tasks.trackCommandRequests(operations), s.Tasks.trackMutatingRequests(operations))
	if l := s.Listeners.metrics; l != nil {
		api.Serve(ctx, g, l, s.publicMetricsHandler(l))
	}
	return g.Wait()
}

// Close closes the listeners and removes the socket. Run must have returned, or never have been called. It
// may be called twice.
func (s *Server) Close() error {
	s.Listeners.close()
	return nil
}

// apiHandler returns the handler of the API. Detached transfers continue after their request, in goroutines of g,
// until ctx ends.
func (s *Server) apiHandler(ctx context.Context, g *errgroup.Group) http.Handler {
	mux := http.NewServeMux()
	for _, r := range s.routeTable(ctx, g) {
		r.AddTo(mux)
	}
	if s.cfg.Web != nil {
		newWebInterface(s.cfg.Web, s.Listeners, s.Settings).serveOn(mux)
	}
	contents := gateway.New(newGatewayConfig(s.cfg))
	contents.ServeOn(mux)
	s.registerMonitoringRoutes(mux)
	if s.cfg.Pprof {
		registerProfilingRoutes(mux)
	}
	return s.Settings.withConfiguredLanguage(contents.WithDrive(mux))
}

// routeTable returns the operations. openapi.json describes each of them.
func (s *Server) routeTable(ctx context.Context, g *errgroup.Group) []api.Route {
	own := []api.Route{
		api.On("POST", pathTyped, api.Answers(judgeTyped)),
		api.On("GET", pathStatus, api.Objects(s.getStatus)),
		api.On("GET", api.PathID, api.Objects(func(*http.Request) (*api.Hello, error) { return s.helloEvent(), nil })),
		api.On("GET", pathEvents, s.streamEvents),
		api.On("GET", pathQR, serveQR),
		api.On("GET", pathOpenAPI, s.serveOpenAPI),
	}

	return slices.Concat(
		s.groups.Routes(),
		s.folder.Routes(),
		s.Doors.Routes(s.Listeners.issueLoginURL),
		s.links.Routes(ctx, g),
		s.offers.Routes(ctx, g),
		s.jobs.Routes(ctx, g),
		syncfiles.Routes(s.cfg.Library),
		s.routes,
		own,
	)
}
