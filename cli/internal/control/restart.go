package control

import (
	"context"
	"net/http"

	"github.com/p2pshare/p2pshare/cli/internal/control/access"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
)

// StopRequest is the body of POST /restart and POST /quit.
type StopRequest struct{}

// Restarting reports that the peer stops now, and starts again with its saved settings. The address of the API
// and the sessions stay the same, unless these settings change them.
type Restarting struct{}

// Quitting reports that the peer stops now.
type Quitting struct{}

func (*Restarting) Event() string { return "restarting" }
func (*Quitting) Event() string   { return "quitting" }

// restartDaemon answers POST /restart.
func (s *Server) restartDaemon(r *http.Request, _ StopRequest) (api.Event, error) {
	return &Restarting{}, s.stopAfterAnswer(r, true)
}

// quitDaemon answers POST /quit.
func (s *Server) quitDaemon(r *http.Request, _ StopRequest) (api.Event, error) {
	return &Quitting{}, s.stopAfterAnswer(r, false)
}

// stopAfterAnswer stops the peer when r has been answered.
func (s *Server) stopAfterAnswer(r *http.Request, restart bool) error {
	if s.cfg.PrepareStop == nil || s.Listeners.tcp == nil {
		return fault.Errorf(fault.Refused, "this device belongs to a command, and ends with it").OfKind(fault.KindNoRestart)
	}
	// A command's own request on the socket would count as work for others.
	api.DescribeTask(r.Context(), "stopping", true)
	if what, _ := s.Tasks.NextForOthers(); what != "" {
		return fault.Errorf(fault.Refused, "this device is still %s for a command", what).OfKind(fault.KindNoRestart).
			WithHint("end that command first").WithKey(fault.KeyCommandRuns, nil)
	}
	stop, err := s.cfg.PrepareStop(restart, access.LocalDialAddr(s.Listeners.tcp).Port())
	if err == nil {
		s.Stays.setEnd(StayEnded{Replaced: restart, Quit: !restart})
		context.AfterFunc(r.Context(), stop)
	}
	return err
}

// Restart makes a daemon stop, and start again with its saved settings. It does not wait for that.
func (c *Client) Restart(ctx context.Context) error {
	_, err := api.Call[*Restarting](ctx, c.Client, http.MethodPost, pathRestart, StopRequest{})
	return err
}

// Quit makes a daemon stop. It does not wait for that.
func (c *Client) Quit(ctx context.Context) error {
	_, err := api.Call[*Quitting](ctx, c.Client, http.MethodPost, pathQuit, StopRequest{})
	return err
}
