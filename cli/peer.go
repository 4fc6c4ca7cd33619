package cli

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	madns "github.com/multiformats/go-multiaddr-dns"
	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/control/groups"
	"github.com/p2pshare/p2pshare/cli/web"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/sealed"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"
)

// ownPeer is a peer in this process: a node, its library, its groups, and the control API, which this command
// and other commands with the same data directory use.
type ownPeer struct {
	node    *node.Node
	library *share.Library
	coord   *coord.Coord
	sealed  *sealed.Index
	control *control.Server
	peers   []peer.AddrInfo // dialed as soon as the peer is running
	// runsGroups is true if the peer takes part in its groups.
	runsGroups bool
}

// openPeer returns node.ErrHomeLocked if another process uses the data directory.
func (a *app) openPeer(ctx context.Context, s *settings, need need) (_ *ownPeer, err error) {
	p := &ownPeer{peers: s.peers}
	defer func() {
		if err != nil {
			p.close()
		}
	}()
	if err := share.CheckMounted(s.home, s.home); err != nil {
		return nil, err
	}
	log := a.ownLogger()
	offline := need.service == api.ServiceHome
	var entries []peer.AddrInfo
	if !offline {
		entries = a.resolveBootstrap(ctx, s.bootstrap)
	}
	serving := need.service == api.ServiceServing
	var registerer prometheus.Registerer
	var gatherer prometheus.Gatherer
	var metricsAddr netip.AddrPort
	if serving { // only a peer that serves has metrics
		registry := prometheus.NewRegistry()
		registerer, gatherer, metricsAddr = registry, registry, s.metrics
	}
	missing := control.FindMissingFiles(s.home)
	p.node, err = node.New(ctx, node.Config{Dir: s.home, Role: need.role, Offline: offline,
		Listen: s.listen, Announce: s.announce, Bootstrap: entries, NoDHT: s.noDHT, NoMulticast: s.noLAN,
		NoRelay: s.noRelay, Relay: s.relay, NoBrowsers: s.noBrowsers, Router: s.router,
		IPFS: s.ipfs && (!s.noDHT || s.values["ipfs"].isFromFlag()), IPFSPeers: s.ipfsPeers,
		LANPort: s.lanPort, Alias: s.alias, Values: share.ValueRecords(),
		UserAgent: "p2pshare/" + programVersion(), Metrics: registerer, Log: log})
	if err != nil {
		return nil, err
	}
	for _, f := range missing {
		a.printNote("warning: %s", f.Message)
		if err := f.LeaveNote(s.home); err != nil {
			return nil, err
		}
	}
	acceptLeft := s.acceptLeft
	if !need.stays {
		acceptLeft = 0
	}
	inbox := s.inbox
	if s.receivesOffers && inbox == share.InboxOff {
		inbox = share.InboxAsk
	}
	if p.library, err = share.Open(p.node, share.Config{UpMax: s.maxUp, DownMax: s.maxDown, CacheMax: s.cacheMax, KeepOld: s.keepOld, Inbox: inbox, Sync: s.sync,
		AcceptLeft: acceptLeft, MayLeave: p.isInGroupWith, NoWatch: !serving, Paused: !need.shares, IsMember: p.isInGroupWith, Log: log}); err != nil {
		return nil, err
	}
	if !offline || need.groups {
		if p.coord, err = coord.Open(p.node, coord.Config{Store: p.library, Scrub: s.scrub, FetchMax: s.maxRepair,
			Capacity: s.capacity, Log: log}); err != nil {
			return nil, err
		}
		p.sealed = sealed.New(sealed.Config{Node: p.node, Library: p.library, Coord: p.coord, Dir: filepath.Join(s.home, "sealed"), Recovery: s.recovery})
		p.runsGroups = !offline && p.node.Role() != node.RoleVisitor
	}
	if !offline {
		p.library.SetIndex(p.sealed.Resolve, func() bool { return len(p.coord.Known()) > 0 })
		p.library.SetSealed(p.sealed.ByID)
		p.library.SetSearchIndex(p.coord.Search)
	}
	token, err := s.daemonAPIToken(need)
	if err != nil {
		return nil, err
	}
	defaultFolder, _ := a.findDownloadFolder("") // only a relative path can cause an error
	p.control, err = control.Listen(control.Config{Home: s.home, Node: p.node, Library: p.library, Coord: p.coord, Sealed: p.sealed,
		Service: need.service, Temporary: !need.stays, TCP: serving, API: s.api, Hosts: s.apiHosts, Token: token, Peers: s.peers,
		Metrics: gatherer, MetricsAddr: metricsAddr, Pprof: s.pprof,
		Values: s.describeForPeer(need), Settings: settingsStore{s, a, need == needHelper}, PrepareStop: s.prepareStop, ShowFile: a.findFileManager(), Language: s.language, DefaultFolder: defaultFolder, UserHome: a.userHome(),
		Bootstrap: s.values["bootstrap"].texts, IPFSPeers: s.values["ipfs_peer"].texts, SwitchIPFS: s.readOrSaveIPFSSetting, AskIPFS: s.lacksWANChoice(), Folder: s.folder, Page: web.Files(), WebPage: s.webPage, Alias: s.alias, Version: programVersion(), Log: log})
	return p, err
}

// isInGroupWith reports whether q is in a group that this peer is a member of.
func (p *ownPeer) isInGroupWith(q peer.ID) bool {
	return slices.Contains(groups.OtherMembers(context.Background(), p.node.ID(), p.coord), q)
}

// run runs the peer, and closes it at the end. When the peer is listening, run calls fn and then finish. The contexts of
// both end if the peer fails; only that of fn also ends with ctx. If the peer fails, run returns the peer's error instead of
// fn's. If another peer replaces this one, fn's requests fail with fault.ErrGone.
func (p *ownPeer) run(ctx context.Context, fn func(context.Context) error, finish func(context.Context)) error {
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	g, running := errgroup.WithContext(running)
	answering, endAnswering := context.WithCancel(running)
	// The node and the library stop after the control API, because a canceled transfer still has to report
	// its end to the other peer.
	lasting, end := context.WithCancel(context.WithoutCancel(ctx))
	g.Go(func() error { return p.node.Run(lasting) })
	g.Go(func() error { return p.library.Run(lasting) })
	if p.runsGroups {
		g.Go(func() error { return p.coord.Run(answering) })
	}
	g.Go(func() error {
		defer end()
		defer endAnswering()
		return p.control.Run(answering)
	})
	var fnErr error
	g.Go(func() error {
		defer stop()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(running, cancel)()
		select {
		case <-p.node.Listening():
		case <-ctx.Done():
			fnErr = ctx.Err()
			return nil
		}
		for _, q := range p.peers {
			g.Go(func() error {
				p.node.Connect(running, q) // errors are ignored: a search dials the peer again if needed, and reports errors
				return nil
			})
		}
		fnErr = fn(ctx)
		finish(running)
		return nil
	})
	ended := make(chan error, 1)
	go func() { ended <- g.Wait() }()
	err, hangs := p.waitStopped(ended)
	if hangs {
		return err
	}
	return cmp.Or(err, fnErr, p.close())
}

// stopTimeout is how long a peer with a failed disk may take to stop. The wait needs a limit, because some goroutines may
// block on the disk forever. Meanwhile the other group members wait for this member to go offline.
const stopTimeout = 500 * time.Millisecond

// waitStopped waits until the peer has stopped, and returns its error. The second result is true if the peer
// hangs because a disk has failed. The process should then exit anyway.
func (p *ownPeer) waitStopped(ended <-chan error) (err error, hangs bool) {
	var failed <-chan error // nil if there are no groups, so that select ignores it
	if p.coord != nil {
		failed = p.coord.Failed()
	}
	select {
	case err := <-ended:
		return err, false
	case why := <-failed:
		select {
		case err := <-ended:
			return err, false
		case <-time.After(stopTimeout):
			return why, true
		}
	}
}

func (p *ownPeer) close() error {
	var errs []error
	if p.control != nil {
		errs = append(errs, p.control.Close())
	}
	if p.coord != nil {
		errs = append(errs, p.coord.Close())
	}
	if p.library != nil {
		errs = append(errs, p.library.Close())
	}
	if p.node != nil {
		errs = append(errs, p.node.Close())
	}
	return errors.Join(errs...)
}

func (p *ownPeer) readyEvent() *control.Ready {
	return &control.Ready{PeerID: p.node.ID(), Addrs: control.FullAddrs(p.node.AddrInfo()), API: p.control.URL(), Metrics: p.control.MetricsURL()}
}

// resolveTimeout limits the DNS lookups of bootstrap addresses without a peer ID. The other addresses are
// resolved when they are dialed.
const resolveTimeout = 3 * time.Second

// resolveBootstrap converts bootstrap addresses to peers. An address without a peer ID is looked up in the DNS. If that
// fails, it prints a note and returns the address without an ID. The node then repeats the lookup, because the network may
// not be up yet.
func (a *app) resolveBootstrap(ctx context.Context, addrs []ma.Multiaddr) []peer.AddrInfo {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	found := make([][]ma.Multiaddr, len(addrs))
	var wg sync.WaitGroup
	for i, addr := range addrs {
		if hasProtocol(addr, ma.P_P2P) {
			found[i] = []ma.Multiaddr{addr}
			continue
		}
		if !hasProtocol(addr, ma.P_DNSADDR) {
			continue // HOST:PORT; the node asks that peer for its ID
		}
		wg.Go(func() {
			answers, err := madns.DefaultResolver.Resolve(ctx, addr)
			if err != nil {
				a.ownLogger().Warn("bootstrap address does not resolve", "addr", addr, "err", err)
			}
			for _, answer := range answers {
				if hasProtocol(answer, ma.P_P2P) {
					found[i] = append(found[i], answer)
				}
			}
		})
	}
	wg.Wait()
	var all []ma.Multiaddr
	var unknown []peer.AddrInfo
	for i, answers := range found {
		if len(answers) == 0 {
			if hasProtocol(addrs[i], ma.P_DNSADDR) {
				a.printNote("the bootstrap address %s does not resolve yet", addrs[i])
			}
			unknown = append(unknown, peer.AddrInfo{Addrs: addrs[i : i+1]})
		}
		all = append(all, answers...)
	}
	peers, err := peer.AddrInfosFromP2pAddrs(all...)
	if err != nil { // can't happen: each address has a /p2p part
		panic(err)
	}
	return append(peers, unknown...)
}
