package cli

import (
	"cmp"
	"context"
	"net/netip"
	"sync"

	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/spf13/cobra"
)

// runPeerFunc runs a peer until ctx ends. The argument again is true after a restart. The result up is true if
// the peer has started.
type runPeerFunc func(ctx context.Context, s *settings, again bool) (up bool, err error)

// runPeerWithRestarts calls run with the settings, and again whenever the user restarts the peer through the API. The
// process stays the same, so a restart works under every service manager and in every terminal. If the peer can't start with
// the new settings, it starts with the earlier ones.
func (a *app) runPeerWithRestarts(cmd *cobra.Command, run runPeerFunc) error {
	s, err := a.readSettings(cmd)
	if err != nil {
		return err
	}
	var earlier *settings
	for again := false; ; again = true {
		ctx, stop := context.WithCancel(cmd.Context())
		r := &restarter{read: func() (*settings, error) { return a.readSettings(cmd) }, running: s, stop: stop}
		s.prepareStop = r.prepareStop
		up, err := run(ctx, s, again)
		stop()
		next, same := r.restartSettings()
		switch {
		case cmd.Context().Err() != nil:
			return err
		case next != nil:
			s, earlier = next, same
		case !up && err != nil && earlier != nil:
			a.printNote("warning: the peer keeps its earlier settings, because it can't start with the new ones: %s", fault.Of(err).Message)
			s, earlier = earlier, nil
		default:
			return err
		}
	}
}

// restarter stops one run of a peer, and keeps the settings for the next one.
type restarter struct {
	read    func() (*settings, error)
	running *settings
	stop    func()

	mu         sync.Mutex
	next, same *settings // guarded by mu: the new settings and the earlier ones; nil: no restart
}

// prepareStop implements control.Config.PrepareStop.
func (r *restarter) prepareStop(restart bool, apiPort uint16) (stop func(), err error) {
	var next *settings
	if restart {
		if next, err = r.read(); err == nil {
			_, err = next.daemonAPIToken(needDaemon)
		}
		if err != nil {
			return nil, err
		}
	}
	same := *r.running
	same.api = netip.AddrPortFrom(cmp.Or(same.api.Addr(), netip.AddrFrom4([4]byte{127, 0, 0, 1})), apiPort)
	if restart && next.values["api"].joinedText() == same.values["api"].joinedText() {
		next.api = same.api // open pages know this port, which may have been a random one
	}
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.next, r.same = next, &same
		r.stop()
	}, nil
}

func (r *restarter) restartSettings() (next, earlier *settings) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.next, r.same
}
