package cli

import (
	"context"
	"errors"
	"net"
	"os"

	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/spf13/cobra"
)

func (a *app) daemonCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "daemon",
		Short: "Run a peer until it is stopped",
		Long: `It runs until Ctrl-C or SIGTERM. It serves your shares, keeps them announced, and does
the work of all other commands with the same data directory (--home).`,
		Args: expectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error { return a.runDaemon(cmd, needDaemon) },
	}
	addDaemonFlags(cmd)
	return cmd
}

func (a *app) bootstrapCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "bootstrap",
		Short: "Run a public peer through which others find each other",
		Long: `It runs until Ctrl-C or SIGTERM. It is a DHT server, and tests for others whether they
can be reached. Others name it with --bootstrap. It also carries files between peers
that can't connect directly, 512 KiB a second unless --relay says otherwise.`,
		Example: "  p2pshare bootstrap --listen /ip4/0.0.0.0/tcp/4001\n  p2pshare bootstrap --relay 10M --relay-daily 20G",
		Args:    expectArgs("", 0, 0),
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.runDaemon(cmd, needHelper) },
	}
	addDaemonAndRelayFlags(cmd)
	return cmd
}

// runDaemon returns nil if the running peer is interrupted, because this is the normal way to stop it.
func (a *app) runDaemon(cmd *cobra.Command, need need) error {
	return a.runPeerWithRestarts(cmd, func(ctx context.Context, s *settings, again bool) (bool, error) {
		return a.runDaemonUntilRestart(ctx, s, need, again)
	})
}

func (a *app) runDaemonUntilRestart(ctx context.Context, s *settings, need need, restarted bool) (started bool, err error) {
	if restarted {
		a.log = nil // its file is closed
	}
	closeLog, err := a.openLog(s)
	if err != nil {
		return false, err
	}
	defer closeLog()
	own, err := a.openExclusivePeer(ctx, s, need)
	if err != nil {
		return false, err
	}
	if !restarted {
		limitHeapGrowth()
		removeAbandonedSpools(os.TempDir())
	}
	defer scheduleStartupMemoryRelease()()
	err = a.runOwnPeer(ctx, s, own, func(ctx context.Context, use *session) error {
		ready := use.own.readyEvent()
		a.printReady(ready)
		a.noteTakenPort(use.own)
		a.noteExposedAPI(s, use.own)
		if need == needHelper && use.own.node.HasDHT() {
			a.noteIfAddrsPrivate(ready)
		}
		if err := use.own.node.LANStatus().Err; err != nil && !errors.Is(err, node.ErrNoLAN) {
			a.printNote("the local network can't be used, see p2pshare doctor: %s", fault.OneLine(err.Error()))
		}
		a.noteBrokenTrustBook(s.home)
		started = true
		a.notifySystemd("READY=1")
		if err := a.noteEarlierShares(ctx, use, nil); err != nil && ctx.Err() == nil {
			a.ownLogger().Warn("listing the shares failed", "err", err)
		}
		a.noteLastingFolders(use.own.library, "")
		a.noteOffersAndFolders(ctx, s, use.own.library)
		return nil
	})
	if started && err != nil && ctx.Err() != nil {
		a.ownLogger().Warn("peer did not stop cleanly", "err", err)
		return started, nil
	}
	return started, err
}

func (a *app) noteTakenPort(p *ownPeer) {
	if port := p.control.TakenPort(); port != 0 {
		a.printNote("another program uses port %d, so the web interface and the API are at %s for this run; bookmarks and drives with the old address work again when that port is free", port, p.control.URL())
	}
}

func (a *app) noteIfAddrsPrivate(r *control.Ready) {
	for _, addr := range r.Addrs {
		m, err := ma.NewMultiaddr(addr)
		if ip, ok := node.IPOf(m); err != nil || !ok || !ip.IsPrivate() {
			return
		}
	}
	a.printNote("these addresses are private: if this machine also has a public one, for example in a cloud, others must use that instead")
}

func (a *app) printReady(r *control.Ready) {
	a.printResult(r, "ready  %s", r.PeerID)
	for _, addr := range r.Addrs {
		a.printInfo("addr   %s", addr)
	}
	if r.API != "" {
		a.printInfo("api    %s", r.API)
	}
	if r.Metrics != "" {
		a.printInfo("stats  %s", r.Metrics)
	}
}

// notifySystemd reports the state of the daemon to systemd: see sd_notify(3). It does nothing if systemd did
// not start this process.
func (a *app) notifySystemd(state string) {
	path := a.io.Env("NOTIFY_SOCKET") // a leading @ means an abstract socket; net.DialUnix also accepts this form
	if path == "" {
		return
	}
	c, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: path, Net: "unixgram"})
	if err == nil {
		defer c.Close()
		_, err = c.Write([]byte(state))
	}
	if err != nil {
		a.ownLogger().Warn("notifying systemd failed", "err", err)
	}
}
