package connect

import (
	"cmp"
	"context"
	"net/netip"
	"sync"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
)

// RunPeerFunc runs a peer until ctx ends. The argument again is true after a restart. The result up is true if
// the peer has started.
type RunPeerFunc func(ctx context.Context, s *config.Settings, again bool) (up bool, err error)

// RunWithRestarts calls run with the settings, and again whenever the user restarts the peer through the API. The
// process stays the same, so a restart works under every service manager and in every terminal. If the peer can't start with
// the new settings, it starts with the earlier ones.
func RunWithRestarts(con *console.Console, cmd *cobra.Command, run RunPeerFunc) error {
	s, err := config.Read(con, cmd)
	if err != nil {
		return err
	}
	turn := findTurn(s)
	defer turn.release()

	var earlier *config.Settings
	for again := false; ; again = true {
		ctx, stop := context.WithCancel(cmd.Context())
		r := &restarter{read: func() (*config.Settings, error) { return config.Read(con, cmd) }, running: s, turn: turn, stop: stop}
		s.Turn = turn.lock
		s.PrepareStop = r.prepareStop
		up, err := run(ctx, s, again)
		stop()
		next, same := r.restartSettings()
		switch {
		case cmd.Context().Err() != nil:
			return err
		case next != nil:
			s = next
			earlier = same
		case !up && err != nil && earlier != nil:
			con.PrintWarning("the device keeps its earlier settings, because it can't start with the new ones: %s", fault.Of(err).Message)
			s, earlier = earlier, nil
		default:
			return err
		}
	}
}

// restarter stops one run of a peer, and keeps the settings for the next one.
type restarter struct {
	read    func() (*config.Settings, error)
	running *config.Settings
	turn    turn
	stop    func()

	mu         sync.Mutex
	next, same *config.Settings // guarded by mu: the new settings and the earlier ones; nil: no restart
}

// prepareStop implements control.Config.PrepareStop.
func (r *restarter) prepareStop(restart bool, apiPort uint16) (stop func(), err error) {
	var next *config.Settings
	if restart {
		next, err = r.read()
		if err == nil {
			_, err = next.ReadAPIToken()
		}
		if err != nil {
			return nil, err
		}
	}
	same := *r.running
	same.API = netip.AddrPortFrom(cmp.Or(same.API.Addr(), netip.AddrFrom4([4]byte{127, 0, 0, 1})), apiPort)
	if restart && next.Values["api"].Text() == same.Values["api"].Text() {
		next.API = same.API // an open web interface knows this port, which may have been a random one
	}
	return func() {
		if restart {
			r.turn.take() // if another command has it, that one is about to find or to replace this peer
		}

		r.mu.Lock()
		defer r.mu.Unlock()
		r.next = next
		r.same = &same
		r.stop()
	}, nil
}

func (r *restarter) restartSettings() (next, earlier *config.Settings) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.next, r.same
}
