package connect

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"path/filepath"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/aliases"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/web"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"
)

// OwnPeer is a peer in this process: a node, its library, its groups, and the control API, which this command
// and other commands with the same data directory use.
type OwnPeer struct {
	Node    *node.Node
	Library *share.Library
	Coord   *coord.Coord
	Sealed  *sealed.Index
	Control *control.Server
	Aliases *aliases.Book

	peers []peer.AddrInfo // dialed as soon as the peer is running
	// runsGroups is true if the peer takes part in its groups.
	runsGroups bool
}

// OpenPeer opens a peer in this process. It returns node.ErrHomeLocked if another process uses the data directory.
func OpenPeer(ctx context.Context, con *console.Console, s *config.Settings, need Need) (_ *OwnPeer, err error) {
	p := &OwnPeer{peers: s.Peers}
	defer func() {
		if err != nil {
			p.close()
		}
	}()
	if err := share.CheckMounted(s.Home, s.Home); err != nil {
		return nil, err
	}
	log := con.Logger()
	offline := need.service == api.ServiceHome
	var entries []peer.AddrInfo
	if !offline {
		entries = resolveBootstrap(ctx, con, s.Bootstrap)
	}
	serving := need.service == api.ServiceServing
	var registerer prometheus.Registerer
	var gatherer prometheus.Gatherer
	var metricsAddr netip.AddrPort
	if serving { // only a peer that serves has metrics
		registry := prometheus.NewRegistry()
		registerer = registry
		gatherer = registry
		metricsAddr = s.Metrics
	}
	missing := control.FindMissingFiles(s.Home)
	p.Node, err = node.New(ctx, node.Config{Dir: s.Home, Role: need.role, Offline: offline,
		Listen: s.Listen, Announce: s.Announce, Bootstrap: entries, NoDHT: s.NoDHT, NoMulticast: s.NoLAN,
		NoRelay: s.NoRelay, Relay: s.Relay, NoBrowsers: s.NoBrowsers, Router: s.Router,
		IPFS: s.IPFS && (!s.NoDHT || s.Values["ipfs"].IsFromFlag()), IPFSPeers: s.IPFSPeers,
		Mainline: s.Internet, MainlineNodes: s.MainlineNodes,
		NetworkKey: s.NetworkKey, Proxy: s.FindProxy(con), BootstrapChanged: func(c node.BootstrapChange) { noteBootstrapChange(con, c) },
		LANPort: s.LANPort, Alias: s.Alias, Values: share.ValueRecords(),
		UserAgent: "p2pshare/" + con.Version, Metrics: registerer, Machine: con.IO.Machine, Log: log})
	if err != nil {
		return nil, err
	}
	for _, f := range missing {
		con.PrintWarning("%s", f.Message)
		if err := f.LeaveNote(s.Home); err != nil {
			return nil, err
		}
	}
	acceptLeft := s.AcceptLeft
	if !need.stays {
		acceptLeft = 0
	}
	inbox := s.Inbox
	if s.ReceivesOffers && inbox == share.InboxOff {
		inbox = share.InboxAsk
	}
	p.Aliases = aliases.Open(aliases.Config{Home: s.Home, Node: p.Node, Members: p.listOtherMembers, Log: log})
	libraryConfig := share.Config{UpMax: s.MaxUp, DownMax: s.MaxDown, NoCompression: s.NoCompression, NoYielding: s.NoYielding,
		CacheMax: s.CacheMax, KeepOld: s.KeepOld,
		Inbox: inbox, Networks: config.ReadNetworkHistory(s.Home), AcceptLeft: acceptLeft,
		ProbedAddrs: p.Aliases.ListProbedAddrs, Temporary: !need.stays,
		NoWatch: !serving, NoActivity: s.NoActivity, NoServe: s.NoServe, Paused: !need.shares, Log: log}
	openGroups := coord.Connect(&libraryConfig, coord.Config{Scrub: s.Scrub, FetchMax: s.MaxRepair, Capacity: s.Capacity, Log: log}, offline)
	p.Library, err = share.Open(p.Node, libraryConfig)
	if err != nil {
		return nil, err
	}
	if !offline || need.groups {
		p.Coord, err = openGroups(p.Node, p.Library)
		if err != nil {
			return nil, err
		}
		p.Sealed = sealed.New(sealed.Config{Node: p.Node, Library: p.Library, Coord: p.Coord, Dir: filepath.Join(s.Home, "sealed"), Recovery: s.Recovery})
		p.runsGroups = !offline && p.Node.Role() != node.RoleVisitor
	}
	if !offline { // these indexes add the sealed pins to those of the groups
		p.Library.SetIndex(p.Sealed.Resolve, func() bool { return len(p.Coord.Known()) > 0 })
		p.Library.SetSealed(p.Sealed.ByID)
		p.Library.SetVersionIndex(p.Sealed.Versions)
	}
	token := ""
	if serving {
		token, err = s.ReadAPIToken()
		if err != nil {
			return nil, err
		}
	}
	store := settingsStore{s, con, need == NeedHelper}
	p.Control, err = control.Listen(control.Config{
		Home: s.Home, Node: p.Node, Library: p.Library, Coord: p.Coord, Sealed: p.Sealed, Aliases: p.Aliases,
		Service: need.service, Temporary: !need.stays, PrepareStop: s.PrepareStop,
		SharesGoFar: s.SharesGoFar(),
		TCP:         serving, API: s.API, Hosts: s.APIHosts, Token: token,
		Metrics: gatherer, MetricsAddr: metricsAddr, Pprof: s.Pprof,
		Values: s.DescribeForPeer(need.stays), Settings: store, TryNetwork: store.tryNetwork, RestoreSealed: store.restoreSealed,
		Peers: s.Peers, Bootstrap: s.Values["bootstrap"].Texts,
		IPFSPeers: s.Values["ipfs_peer"].Texts, SwitchIPFS: s.SwitchIPFS, AskIPFS: s.LacksWANChoice(),
		MainlineNodes: s.MainlineNodes, SaveInternet: s.SaveInternet,
		Folder: s.Folder, DefaultFolder: config.DefaultFolder(con), UserHome: con.UserHome(), ShowFile: con.FindFileManager(),
		Web: web.Files(), Language: s.Language, WebPage: s.WebPage,
		Alias: s.Alias, Version: con.Version, Machine: con.IO.Machine, Log: log,
	})
	if err == nil {
		p.Control.Doors.Muted.Store(s.Muted)
	}
	return p, err
}

// listOtherMembers returns nothing for a peer that does not run its groups, because it would have to ask other peers.
func (p *OwnPeer) listOtherMembers(ctx context.Context) []peer.ID {
	if !p.runsGroups {
		return nil
	}
	return groups.OtherMembers(ctx, p.Node.ID(), p.Coord)
}

// run runs the peer, and closes it at the end. When the peer is listening, run calls fn and then finish. The contexts of
// both end if the peer fails; only that of fn also ends with ctx. If the peer fails, run returns the peer's error instead of
// fn's. If another peer replaces this one, fn's requests fail with fault.ErrGone.
func (p *OwnPeer) run(ctx context.Context, fn func(context.Context) error, finish func(context.Context)) error {
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	g, running := errgroup.WithContext(running)
	answering, endAnswering := context.WithCancel(running)
	// The node and the library stop after the control API, because a canceled transfer still has to report
	// its end to the other peer.
	lasting, end := context.WithCancel(context.WithoutCancel(ctx))
	g.Go(func() error { return p.Node.Run(lasting) })
	g.Go(func() error { return p.Library.Run(lasting) })
	g.Go(func() error {
		p.Aliases.Run(answering)
		return nil
	})
	if p.runsGroups {
		g.Go(func() error { return p.Coord.Run(answering) })
	}
	g.Go(func() error {
		defer end()
		defer endAnswering()
		return p.Control.Run(answering)
	})
	var fnErr error
	g.Go(func() error {
		defer stop()
		defer p.sayGoodbyeIfMeant(ctx)
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(running, cancel)()
		select {
		case <-p.Node.Listening():
		case <-ctx.Done():
			fnErr = ctx.Err()
			return nil
		}
		for _, q := range p.peers {
			g.Go(func() error {
				p.Node.Connect(running, q) // errors are ignored: a search dials the peer again if needed, and reports errors
				return nil
			})
		}
		fnErr = fn(ctx)
		finish(running)
		return nil
	})
	err := g.Wait()
	return cmp.Or(err, fnErr, p.close())
}

func (p *OwnPeer) close() error {
	var errs []error
	if p.Control != nil {
		errs = append(errs, p.Control.Close())
	}
	if p.Coord != nil {
		errs = append(errs, p.Coord.Close())
	}
	if p.Library != nil {
		errs = append(errs, p.Library.Close())
	}
	if p.Node != nil {
		errs = append(errs, p.Node.Close())
	}
	return errors.Join(errs...)
}

// ReadyEvent returns the ID and the addresses of the peer.
func (p *OwnPeer) ReadyEvent() *control.Ready {
	return &control.Ready{PeerID: p.Node.ID(), Addrs: control.FullAddrs(p.Node.AddrInfo()), API: p.Control.Listeners.URL(), Metrics: p.Control.Listeners.MetricsURL()}
}
