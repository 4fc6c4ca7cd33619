// Package running has the commands that run a peer and look at it: daemon, bootstrap, ui, status, peers, doctor, repair, id
// and lan. The command web, which writes the page for links, is in linkpage.go.
//
// Begin reading at daemon.go. Package connect starts and stops the peer.
package running

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	ma "github.com/multiformats/go-multiaddr"
	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/cli/internal/config"
	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/console"
	"github.com/p2pshare/p2pshare/cli/internal/sending"
	"github.com/p2pshare/p2pshare/cli/internal/service"
	"github.com/p2pshare/p2pshare/cli/internal/syncing"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// DaemonCommand returns the command p2pshare daemon.
func DaemonCommand(con *console.Console) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "daemon",
		Short: "Run a peer until it is stopped",
		Long: `It runs until Ctrl-C or SIGTERM. It serves your shares, keeps them announced, and does
the work of all other commands with the same data directory (--home).`,
		Args: console.ExpectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error { return runDaemon(con, cmd, connect.NeedDaemon) },
	}
	config.AddDaemonFlags(cmd)
	return cmd
}

// BootstrapCommand returns the command p2pshare bootstrap.
func BootstrapCommand(con *console.Console) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "bootstrap",
		Short: "Run a public peer through which others find each other",
		Long: `It runs until Ctrl-C or SIGTERM. It is a DHT server, and tests for others whether they
can be reached. Others name it with --bootstrap. It also carries files between peers
that can't connect directly, 512 KiB a second unless --relay says otherwise.`,
		Example: "  p2pshare bootstrap --listen /ip4/0.0.0.0/tcp/4001\n  p2pshare bootstrap --relay 10M --relay-daily 20G",
		Args:    console.ExpectArgs("", 0, 0),
		RunE:    func(cmd *cobra.Command, _ []string) error { return runDaemon(con, cmd, connect.NeedHelper) },
	}
	config.AddDaemonAndRelayFlags(cmd)
	return cmd
}

// runDaemon returns nil if the running peer is interrupted, because this is the normal way to stop it.
func runDaemon(con *console.Console, cmd *cobra.Command, need connect.Need) error {
	return connect.RunWithRestarts(con, cmd, func(ctx context.Context, s *config.Settings, again bool) (bool, error) {
		return runDaemonUntilRestart(ctx, con, s, need, again)
	})
}

func runDaemonUntilRestart(ctx context.Context, con *console.Console, s *config.Settings, need connect.Need, restarted bool) (started bool, err error) {
	if s.LogFile != "" {
		if err := share.CheckMounted(s.Home, filepath.Dir(s.LogFile)); err != nil {
			return false, err
		}
	}
	closeLog, err := con.OpenLog(s.LogFile, s.LogLevel)
	if err != nil {
		return false, err
	}
	defer closeLog()
	own, err := connect.OpenExclusivePeer(ctx, con, s, need)
	if err != nil {
		return false, err
	}
	if !restarted {
		service.LimitHeapGrowth()
		sending.RemoveAbandonedSpools(os.TempDir())
	}
	defer service.ScheduleStartupMemoryRelease()()
	err = connect.RunOwnPeer(ctx, con, s, own, func(ctx context.Context, use *connect.Session) error {
		ready := use.Own.ReadyEvent()
		printReady(con, ready)
		noteTakenPort(con, use.Own)
		noteExposedAPI(con, s, use.Own)
		if need == connect.NeedHelper && use.Own.Node.HasDHT() {
			noteIfAddrsPrivate(con, ready)
		}
		if err := use.Own.Node.LANStatus().Err; err != nil && !errors.Is(err, node.ErrNoLAN) {
			con.PrintNote("the local network can't be used, see p2pshare doctor: %s", fault.OneLine(err.Error()))
		}
		connect.NoteBrokenTrustBook(con, s.Home)
		started = true
		service.NotifySystemd(con, "READY=1")
		if err := connect.NoteEarlierShares(ctx, con, use, nil); err != nil && ctx.Err() == nil {
			con.Logger().Warn("listing the shares failed", "err", err)
		}
		connect.NoteLastingFolders(con, use.Own.Library, "")
		noteOffersAndFolders(ctx, con, s, use.Own.Library)
		return nil
	})
	if started && err != nil && ctx.Err() != nil {
		con.Logger().Warn("peer did not stop cleanly", "err", err)
		return started, nil
	}
	return started, err
}

func noteTakenPort(con *console.Console, p *connect.OwnPeer) {
	if port := p.Control.TakenPort(); port != 0 {
		con.PrintNote("another program uses port %d, so the web interface and the API are at %s for this run; bookmarks and drives with the old address work again when that port is free", port, p.Control.URL())
	}
}

func noteIfAddrsPrivate(con *console.Console, r *control.Ready) {
	for _, addr := range r.Addrs {
		m, err := ma.NewMultiaddr(addr)
		if ip, ok := node.IPOf(m); err != nil || !ok || !ip.IsPrivate() {
			return
		}
	}
	con.PrintNote("these addresses are private: if this machine also has a public one, for example in a cloud, others must use that instead")
}

func printReady(con *console.Console, r *control.Ready) {
	con.PrintResult(r, "ready  %s", r.PeerID)
	for _, addr := range r.Addrs {
		con.PrintInfo("addr   %s", addr)
	}
	if r.API != "" {
		con.PrintInfo("api    %s", r.API)
	}
	if r.Metrics != "" {
		con.PrintInfo("stats  %s", r.Metrics)
	}
}

// noteExposedAPI prints a note if other machines can reach the web interface and the API, with the address and
// the token that they need.
func noteExposedAPI(con *console.Console, s *config.Settings, p *connect.OwnPeer) {
	at := p.Control.Open()
	if !at.IsValid() {
		return
	}
	token := "the token that was set"
	if !s.IsSet("api_token") && !s.IsSet("api_token_file") {
		token = "the token in api.token of " + share.Escape(s.Home)
	}
	address := cmp.Or(p.Control.NetworkURL(), fmt.Sprintf("port %d of this machine", at.Port()))
	con.PrintNote("other machines can open %s in a browser and log in with %s; the connection is not encrypted", address, token)
}

// syncNoteDelay is the time from a change of the synced folders to the daemon's look at them. One look covers many changes.
const syncNoteDelay = 2 * time.Second

// noteOffersAndFolders prints the offers and the synced folders that need the user, until ctx ends.
func noteOffersAndFolders(ctx context.Context, con *console.Console, s *config.Settings, library *share.Library) {
	offersChanged := library.OffersChanged()
	offers := sending.NoteNewOffers(con, s, library, nil)
	notes := syncing.NewNotes(con)
	var foldersChanged <-chan struct{} // nil while a look is due
	look := time.After(syncNoteDelay)
	for {
		select {
		case <-offersChanged:
			offersChanged = library.OffersChanged()
			offers = sending.NoteNewOffers(con, s, library, offers)
		case <-foldersChanged:
			foldersChanged, look = nil, time.After(syncNoteDelay)
		case <-look:
			foldersChanged = library.SyncingChanged()
			if notes.PrintNews(library.Syncing(), time.Now()) {
				foldersChanged, look = nil, time.After(syncNoteDelay)
			}
		case <-ctx.Done():
			return
		}
	}
}
