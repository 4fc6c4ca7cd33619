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

// ReplaceRequest is the body of POST /replace. A command sends it if it needs a peer that can do more than the running
// one, which another command has started for itself.
type ReplaceRequest struct {
	Service api.Service `json:"service"`         // what the new peer will do
	Stays   bool        `json:"stays,omitempty"` // true: the new peer runs until it is stopped
}

// Replaced reports whether the running peer stops now, so that the sender of the request can start another one.
type Replaced struct {
	Replaced bool   `json:"replaced"`
	Busy     string `json:"busy,omitempty"` // what the peer has to finish first, for example "sending photo.jpg"
}

func (*Replaced) Event() string { return "replaced" }

// stopServer answers the requests that stop this peer. It refuses them while a command needs the peer.
type stopServer struct {
	service     api.Service
	temporary   bool
	prepareStop func(again bool, port uint16) (stop func(), err error) // see Config.PrepareStop
	listeners   *Listeners
	tasks       *Tasks
	stays       *Stays
}

func newStopServer(cfg Config, listeners *Listeners, tasks *Tasks, stays *Stays) *stopServer {
	return &stopServer{
		service:     cfg.Service,
		temporary:   cfg.Temporary,
		prepareStop: cfg.PrepareStop,
		listeners:   listeners,
		tasks:       tasks,
		stays:       stays,
	}
}

func (s *stopServer) routes() []api.Route {
	return []api.Route{
		api.On("POST", pathRestart, api.Answers(s.restartDaemon)),
		api.On("POST", pathQuit, api.Answers(s.quitDaemon)),
		api.On("POST", pathReplace, api.Answers(s.serveReplaceRequest)),
	}
}

// restartDaemon answers POST /restart.
func (s *stopServer) restartDaemon(r *http.Request, _ StopRequest) (api.Event, error) {
	return &Restarting{}, s.stopAfterAnswer(r, true)
}

// quitDaemon answers POST /quit.
func (s *stopServer) quitDaemon(r *http.Request, _ StopRequest) (api.Event, error) {
	return &Quitting{}, s.stopAfterAnswer(r, false)
}

// stopAfterAnswer stops the peer when r has been answered.
func (s *stopServer) stopAfterAnswer(r *http.Request, restart bool) error {
	if s.prepareStop == nil || s.listeners.tcp == nil {
		return fault.Errorf(fault.Refused, "this device belongs to a command, and ends with it").OfKind(fault.KindNoRestart)
	}
	// A command's own request on the socket would count as work for others.
	api.DescribeTask(r.Context(), "stopping", true)
	if what, _ := s.tasks.NextForOthers(); what != "" {
		return fault.Errorf(fault.Refused, "this device is still %s for a command", what).OfKind(fault.KindNoRestart).
			WithHint("end that command first").WithKey(fault.KeyCommandRuns, nil)
	}
	stop, err := s.prepareStop(restart, access.LocalDialAddr(s.listeners.tcp).Port())
	if err == nil {
		s.stays.setEnd(StayEnded{Replaced: restart, Quit: !restart})
		context.AfterFunc(r.Context(), stop)
	}
	return err
}

// serveReplaceRequest answers POST /replace.
func (s *stopServer) serveReplaceRequest(_ *http.Request, req ReplaceRequest) (api.Event, error) {
	if !s.temporary || req.Service < s.service || (req.Service == s.service && !req.Stays) {
		return &Replaced{}, nil // this peer can do it itself
	}

	commands := s.stays.listAddingCommands()
	return s.tasks.stopIfTasksCanMove(func() {
		if req.Stays {
			s.stays.handOverShares(commands)
		}
	}), nil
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
