package connect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/retry"
)

// homeWait is how long a command waits for a locked data directory. The lock may belong to a peer that is
// starting or stopping, or that runs only for another command.
const homeWait = 10 * time.Second

// homeRetry is how often the data directory is checked, because there is no notification when a process releases the lock.
var homeRetry = retry.Plan{Min: 5 * time.Millisecond, Max: 250 * time.Millisecond}

// waitNoteAfter is how long a command waits for the work of another one before it says so.
const waitNoteAfter = time.Second

// connectOrStartPeer returns the running peer if it meets the need, and otherwise opens one in this process. A temporary peer
// that can do too little is replaced. If its commands can't continue with the new peer, connectOrStartPeer waits for them.
// While another command has the turn, it waits for the peer of that one.
// earlier has the settings of a peer whose work the new one continues, or is nil.
func connectOrStartPeer(ctx context.Context, con *console.Console, s *config.Settings, need Need, earlier config.PeerSettings) (*Session, error) {
	began := time.Now()
	noted := false
	deadline := began.Add(homeWait)
	turn := findTurn(s)
	defer turn.release()

	for range retry.Attempts(ctx, homeRetry) {
		client, err := con.Connect(ctx, s.Home)
		mayWait := time.Now().Before(deadline)
		switch {
		case err == nil && need.isMetBy(client.Hello()):
			return &Session{Client: client, Settings: s}, nil
		case err == nil && !turn.take() && mayWait:
			client.Close()
			continue
		case err == nil:
			replaced, busy := replaceTemporaryPeer(ctx, client, s, need)
			client.Close()
			if busy != "" {
				turn.release()
				if !noted && time.Since(began) >= waitNoteAfter {
					noted = true
					con.PrintNote("p2pshare starts when process %d, which is still %s", client.Hello().PID, busy)
				}
				deadline = time.Now().Add(homeWait)
				continue
			}
			if replaced != nil {
				earlier = replaced
			}
		case !errors.Is(err, api.ErrNoPeer):
			return nil, err
		case !turn.takeIfInUse() && mayWait:
			continue
		}

		use, err := startPeer(ctx, con, s, need, earlier)
		if !errors.Is(err, node.ErrHomeLocked) || time.Now().After(deadline) {
			return use, err
		}
	}
	return nil, ctx.Err()
}

// replaceTemporaryPeer asks a peer to stop, so that this command can start one. If it stops, replaced has its settings. If it
// has to continue, busy says why, as the end of a sentence. Neither is set if the peer is about to stop anyway.
func replaceTemporaryPeer(ctx context.Context, client *control.Client, s *config.Settings, need Need) (replaced config.PeerSettings, busy string) {
	hello := client.Hello()
	var running config.PeerSettings
	if hello.Service > api.ServiceHome {
		running, _ = client.Config(ctx) // after an error, the peer has stopped, or has an earlier version that decides itself
	}
	if obstacle := s.FindTakeoverObstacle(running, need.stays); obstacle != "" {
		return nil, fmt.Sprintf("%s, has ended, because that runs %s; with the same settings, it starts now", cmp.Or(hello.Activity, "working"), obstacle)
	}
	answer, err := client.Replace(ctx, control.ReplaceRequest{Service: need.service, Stays: need.stays})
	switch {
	case errors.Is(err, fault.ErrGone) || (err == nil && answer.Replaced): // the peer may stop before it has answered
		return running, ""
	case err == nil && answer.Busy != "":
		return nil, answer.Busy + ", has ended"
	}
	return nil, ""
}

// startPeer opens a peer in this process. Unless it is a daemon, it inherits the flags of the earlier peer.
func startPeer(ctx context.Context, con *console.Console, s *config.Settings, need Need, earlier config.PeerSettings) (_ *Session, err error) {
	var inherited []string
	if !need.stays && need.service > api.ServiceHome {
		s, inherited, err = s.InheritSettings(earlier)
		if err != nil {
			return nil, err
		}
	}
	own, err := OpenPeer(ctx, con, s, need)
	if err != nil {
		return nil, err
	}
	if len(inherited) > 0 {
		con.PrintNote("this device keeps the settings of the one that it replaces: %s", strings.Join(inherited, " "))
	}
	return &Session{Own: own, Settings: s}, nil
}

// OpenExclusivePeer opens a peer in this process, and never uses a running one. If a daemon is running, it returns an error
// immediately.
func OpenExclusivePeer(ctx context.Context, con *console.Console, s *config.Settings, need Need) (*OwnPeer, error) {
	use, err := connectOrStartPeer(ctx, con, s, need, nil)
	if err != nil {
		return nil, err
	}
	if use.Own != nil {
		return use.Own, nil
	}
	use.Close()
	return nil, fault.Of(&node.HomeLockedError{Dir: s.Home, PID: use.Hello().PID}).
		WithHint("all commands use that device; to run another one, give it a data directory of its own with --home DIR")
}

// awaitOtherCommands waits until no other command needs the peer that this command has started, or until the user interrupts
// the wait. ctx ends if the peer fails. Closing the terminal does not end the wait, because the other commands may run in
// other terminals.
func awaitOtherCommands(ctx context.Context, con *console.Console, tasks *control.Tasks) {
	what, changed := tasks.NextForOthers()
	if what == "" {
		return
	}
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	for noted := ""; what != ""; what, changed = tasks.NextForOthers() {
		if what != noted {
			noted = what
			con.PrintNote("still %s for another command; Ctrl-C ends that too", what)
		}
		if chans.Await(ctx, changed) != nil {
			return
		}
	}
}
