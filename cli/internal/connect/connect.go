// Package connect gives a command a peer. At most one peer runs for each data directory. A command uses the running one if
// that meets its [Need], and otherwise starts a temporary peer in its own process, which later commands use as well. In
// both cases the command gets a [Session], and sends the same requests of package control.
//
// Most commands call [RunCommand], or [Run] if they need the settings first. A command whose work lasts until Ctrl-C calls
// [RunAndStay]. start.go decides which peer is used, turn.go which command starts the next one, and peer.go puts a peer together
// from the packages node, share, coord and control.
package connect

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/node"
)

// Session is a connection of a command to a peer.
type Session struct {
	*control.Client
	// Own is the peer in this process, or nil if another process runs the peer.
	Own *OwnPeer
	// Settings are those of the command, and those that its peer has inherited.
	Settings *config.Settings

	ipfsObstacle error // why the peer must not join the IPFS network for this command; see config.Settings.FindIPFSObstacle
}

// RunCommand reads the settings of cmd, and calls Run with the time limit --timeout.
func RunCommand(con *console.Console, cmd *cobra.Command, need Need, fn func(context.Context, *Session) error) error {
	s, err := config.Read(con, cmd)
	if err != nil {
		return err
	}
	ctx, cancel := WithTimeout(cmd.Context(), s.Timeout)
	defer cancel()
	return Run(ctx, con, s, need, fn)
}

// Run calls fn with the running peer. If there is none, it starts one, which other commands can then use as well.
// If the peer stops and fn returns fault.ErrGone, fn is called again with another peer; a download then resumes from its
// partial file. If fn can't be repeated safely, it must return another error.
func Run(ctx context.Context, con *console.Console, s *config.Settings, need Need, fn func(context.Context, *Session) error) error {
	var earlier config.PeerSettings // of the last peer that the command has used
	var last api.Hello              // of that peer, if another command has started it
	for retries := 1; ; retries++ {
		use, err := connectOrStartPeer(ctx, con, s, need, earlier)
		if err != nil {
			return err
		}
		began := time.Now()
		replaced := false
		s = use.Settings
		if use.Own != nil {
			if need.service == api.ServiceServing && !s.SyncsAll {
				NoteLastingFolders(con, use.Own.Library, s.OwnFolder)
			}
			err = RunOwnPeer(ctx, con, s, use.Own, fn)
			replaced = use.Own.Control.Tasks.IsReplaced()
			if !replaced {
				return err
			}
		} else {
			con.Self = use.Hello().PeerID
			con.OwnAliases = nil
			if err = checkNetworkKey(ctx, use, need); err == nil {
				earlier, err = reconcileSettings(ctx, con, use, need.service == api.ServiceHome && !need.checks)
			}
			if err == nil {
				err = fn(ctx, use)
			}
			use.Close()
			replaced = errors.Is(err, errPeerReplaced)

			hello := use.Hello()
			if hello.Temporary && (hello.PID != last.PID || !hello.Started.Equal(last.Started)) {
				retries = 0 // it has ended with its command, and any number of commands may do so
			}
			last = hello
		}
		if time.Since(began) > homeWait {
			retries = 0
		}
		switch {
		case !IsDaemonStopped(err) || ctx.Err() != nil || retries == retriesMax:
			return err
		case !replaced && use.Hello().Service > api.ServiceHome: // print no note about an offline peer, which runs only for one short command
			con.PrintNote("the running p2pshare (process %d) stopped; continuing without it", use.Hello().PID)
		}
		s = config.Reread(con, s)
	}
}

// retriesMax is how many attempts in a row may break off within homeWait before a command gives up, for example because its
// request crashes a daemon.
const retriesMax = 10

// RunOwnPeer runs a peer from OpenPeer or OpenExclusivePeer, and calls fn with it. It closes the peer when fn has
// returned and no other command needs the peer.
func RunOwnPeer(ctx context.Context, con *console.Console, s *config.Settings, p *OwnPeer, fn func(context.Context, *Session) error) error {
	return p.run(ctx, func(ctx context.Context) error {
		client, err := control.ConnectOn(ctx, con.IO.Machine, s.Home, true)
		if err != nil {
			return err
		}
		defer client.Close()
		con.Self = p.Node.ID()
		con.OwnAliases = p.Aliases
		if con.IsBrief() && p.Node.Role() == node.RoleVisitor {
			p.Node.Greet() // a visitor learns the names of neighbors only from their answers
		}
		return fn(ctx, &Session{Client: client, Own: p, Settings: s})
	}, func(running context.Context) { awaitOtherCommands(running, con, p.Control.Tasks) })
}

// RunWithDaemon calls fn with the running daemon. If there is none, it returns an error. It does not start a
// temporary peer as Run does, because that peer would have no transfers.
func RunWithDaemon(con *console.Console, cmd *cobra.Command, fn func(context.Context, *control.Client) error) error {
	s, err := config.Read(con, cmd)
	if err != nil {
		return err
	}
	ctx, cancel := WithTimeout(cmd.Context(), s.Timeout)
	defer cancel()
	client, err := con.Connect(ctx, s.Home)
	if errors.Is(err, api.ErrNoPeer) {
		return fault.Errorf(fault.Failed, "no daemon is running").
			WithHint("start one with p2pshare daemon")
	}
	if err != nil {
		return err
	}
	defer client.Close()
	return fn(ctx, client)
}

// RunInBackground calls fn with the running daemon, for a command with --background. It does not start a peer,
// because that peer would stop with this command.
func RunInBackground(ctx context.Context, con *console.Console, s *config.Settings, fn func(*control.Client) error) error {
	client, err := con.Connect(ctx, s.Home)
	if err != nil && !errors.Is(err, api.ErrNoPeer) {
		return err
	}
	if err != nil || client.Hello().Service < api.ServiceServing {
		return console.GeneralUsageError("--background needs a running daemon").WithHint("start one with p2pshare daemon")
	}
	defer client.Close()
	use := &Session{Client: client, Settings: s}
	if err := checkNetworkKey(ctx, use, NeedServing); err != nil {
		return err
	}
	if _, err := reconcileSettings(ctx, con, use, false); err != nil {
		return err
	}
	if client.Hello().Temporary {
		con.PrintNote("this pauses when process %d ends, until p2pshare runs again; to continue in the background, run p2pshare daemon", client.Hello().PID)
	}
	return fn(client)
}

// IsDaemonStopped reports whether a request has failed because the peer has stopped.
func IsDaemonStopped(err error) bool { return errors.Is(err, fault.ErrGone) }

// WithTimeout applies the setting timeout to ctx. 0 means no limit.
func WithTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	if d == 0 {
		return context.WithCancel(ctx)
	}
	return api.WithUserTimeout(ctx, d)
}

// ExplainMax is the extra time after --timeout for the output of --explain.
const ExplainMax = 2 * time.Second
