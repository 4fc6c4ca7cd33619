// Package running has the commands that run a peer and look at it: daemon, stop, bootstrap, ui, status, peers, doctor, repair, id
// and lan. The command web, which writes the page for links, is in linkpage.go.
//
// Begin reading at daemon.go. Package connect starts and stops the peer. doors.go has the ways from the desktop into the
// web interface, and attendant.go the notifications and the tray icon.
package running

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/commands/following"
	"github.com/p2pshare/p2pshare/cli/internal/commands/sending"
	"github.com/p2pshare/p2pshare/cli/internal/commands/syncing"
	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/service"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

// DaemonCommand returns the command p2pshare daemon.
func DaemonCommand(con *console.Console) *cobra.Command {
	var background bool
	cmd := &cobra.Command{
		Use:   "daemon",
		Short: "Keep p2pshare running, for your shares, folders and groups",
		Long: `It runs until Ctrl-C, p2pshare stop or SIGTERM. It serves your shares, keeps them announced, and does
the work of all other commands with the same data directory (--home).`,
		Example: `  p2pshare daemon               # in this terminal
  p2pshare daemon --background  # without a terminal
  p2pshare daemon --internet    # also find devices on other networks`,
		Args: console.ExpectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if background {
				return alertWithoutTerminal(cmd.Context(), con, runDaemonInBackground(con, cmd))
			}
			outliveStderr()
			return runDaemon(con, cmd)
		},
	}
	cmd.Flags().BoolVar(&background, "background", false, "start the daemon without a terminal, and return when it is ready")
	config.AddDaemonFlags(cmd)
	return cmd
}

// runDaemon returns nil if the running peer is interrupted, because this is the normal way to stop it.
func runDaemon(con *console.Console, cmd *cobra.Command) error {
	return connect.RunWithRestarts(con, cmd, func(ctx context.Context, s *config.Settings, again bool) (bool, error) {
		return runDaemonUntilRestart(ctx, con, s, connect.NeedDaemon, again, func(ready *control.Ready) {
			printReady(con, ready)
			if con.IsBrief() {
				con.PrintInfo("until  Ctrl-C, or p2pshare stop")
			}
		})
	})
}

func runDaemonUntilRestart(ctx context.Context, con *console.Console, s *config.Settings, need connect.Need, restarted bool, onReady func(*control.Ready)) (started bool, err error) {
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
	ownsProcess := con.IO.Machine == nil // simulated machines share one process
	if ownsProcess && !restarted {
		sending.RemoveAbandonedSpools(os.TempDir())
	}
	if ownsProcess {
		defer service.ScheduleStartupMemoryRelease()()
	}
	if ownsProcess && need == connect.NeedHelper {
		debug.SetMemoryLimit(node.GoMemoryOfBootstrapPeer())
	}
	err = connect.RunOwnPeer(ctx, con, s, own, func(ctx context.Context, use *connect.Session) error {
		states := use.Own.Library.StateChanges(ctx)
		onReady(use.Own.ReadyEvent())
		noteTakenPort(con, use.Own)
		noteExposedAPI(con, s, use.Own)
		if err := use.Own.Node.LANStatus().Err; err != nil && !errors.Is(err, node.ErrNoLAN) {
			con.PrintNote("the local network can't be used, see p2pshare doctor: %s", fault.OneLine(err.Error()))
		}
		connect.NoteBrokenTrustBook(con, s.Home)
		started = true
		if need == connect.NeedDaemon {
			defer attendDesktop(ctx, con, use)()
		}
		service.NotifySystemd(con, "READY=1")
		if err := connect.NoteEarlierShares(ctx, con, use, nil); err != nil && ctx.Err() == nil {
			con.Logger().Warn("listing the shares failed", "err", err)
		}
		connect.NoteLastingFolders(con, use.Own.Library, "")
		noteNews(ctx, con, s, use.Own, states)
		return nil
	})
	if started && err != nil && ctx.Err() != nil {
		con.Logger().Warn("p2pshare did not stop cleanly", "err", err)
		return started, nil
	}
	if errors.Is(err, node.ErrListen) && strings.Contains(err.Error(), "permission denied") { // libp2p keeps only the text
		return started, fault.Of(err).WithHint("ports below 1024 need privileges: run sudo p2pshare service install --system, or choose another port with --listen")
	}
	return started, err
}

func noteTakenPort(con *console.Console, p *connect.OwnPeer) {
	if port := p.Control.Listeners.TakenPort(); port != 0 {
		con.PrintNote("another program uses port %d, so the web interface and the API are at %s for this run; bookmarks and drives with the old address work again when that port is free", port, p.Control.Listeners.URL())
	}
}

func printReady(con *console.Console, r *control.Ready) {
	con.PrintResult(r, "ready  %s", r.PeerID)
	if !con.IsBrief() {
		for _, addr := range r.Addrs {
			con.PrintInfo("addr   %s", addr)
		}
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
	at := p.Control.Listeners.Open()
	if !at.IsValid() {
		return
	}
	token := "the token that was set"
	if !s.IsSet("api_token") && !s.IsSet("api_token_file") {
		token = "the token in api.token of " + share.Escape(s.Home)
	}
	address := cmp.Or(p.Control.Listeners.NetworkURL(), fmt.Sprintf("port %d of this device", at.Port()))
	con.PrintNote("other devices can open %s in a browser and log in with %s; the connection is not encrypted", address, token)
}

// syncNoteDelay is the time from a change of the synced folders to the daemon's look at them. One look covers many changes.
const syncNoteDelay = 2 * time.Second

// noteNews prints the offers, synced folders and shares that need the user, until ctx ends.
func noteNews(ctx context.Context, con *console.Console, s *config.Settings, own *connect.OwnPeer, states <-chan share.Share) {
	library := own.Library
	limits := make(chan []share.ReachQuestion)
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() {
		for now := range control.WatchReachLimits(ctx, own.Node, library) {
			select {
			case limits <- now:
			case <-ctx.Done():
			}
		}
	})
	offersChanged := library.OffersChanged()
	offers := sending.NoteNewOffers(con, s, library, nil)
	followedChanged := library.FollowingChanged()
	questions := following.NoteFollowQuestions(con, library.Following(), nil)
	notes := syncing.NewNotes(con)
	var foldersChanged <-chan struct{} // nil while a look is due
	look := time.After(syncNoteDelay)
	for {
		select {
		case sh, ok := <-states:
			if ok && sh.State != share.StateRemoved { // the user has done that, and it needs no remedy
				connect.NoteStateChange(con, control.NewStateChanged(sh))
			}
		case now := <-limits:
			connect.NoteReachQuestions(con, now)
		case <-offersChanged:
			offersChanged = library.OffersChanged()
			offers = sending.NoteNewOffers(con, s, library, offers)
		case <-followedChanged:
			followedChanged = library.FollowingChanged()
			questions = following.NoteFollowQuestions(con, library.Following(), questions)
		case <-foldersChanged:
			foldersChanged = nil
			look = time.After(syncNoteDelay)
		case <-look:
			foldersChanged = library.SyncingChanged()
			if notes.PrintNews(library.Syncing(), time.Now()) {
				foldersChanged = nil
				look = time.After(syncNoteDelay)
			}
		case <-ctx.Done():
			return
		}
	}
}
