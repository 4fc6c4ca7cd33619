package connect

import (
	"context"
	"errors"
	"fmt"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
)

// StayingCommand is a command whose work lasts: add, ui, follow or sync. It leaves this work to a daemon if one runs.
// Otherwise it runs until Ctrl-C, also if another command has started the peer. If that command ends first, this one starts
// the peer again.
type StayingCommand struct {
	// Need is what the command needs of a peer.
	Need Need
	// Request tells a temporary peer what the command does.
	Request control.StayRequest

	// Begin does the command's own work. It is repeated with another peer if this one stops too early. If it returns
	// ErrNothingToStayFor, the command ends.
	Begin func(ctx context.Context, use *Session) error
	// Notice prints that the command runs until Ctrl-C.
	Notice func(ctx context.Context, use *Session) error
	// Watch prints what happens until ctx ends. It is called for each peer. If it is nil, the command prints nothing.
	Watch func(ctx context.Context, use *Session, events <-chan api.Event) error
	// Leave prints what remains after Ctrl-C. It may be nil.
	Leave func(use *Session)

	// WithDaemon is called after Begin if a daemon does the work. It may be nil.
	WithDaemon func(ctx context.Context, use *Session) error

	// Noticed is set when Notice has succeeded.
	Noticed   bool
	begun     bool
	hasStayed bool // it has used a temporary peer
}

// ErrNothingToStayFor is returned by StayingCommand.Begin to end the command without another error.
var ErrNothingToStayFor = errors.New("nothing to stay for")

// errPeerReplaced tells Run that the peer has stopped, and that another one is about to start.
var errPeerReplaced = fmt.Errorf("%w, and is replaced", fault.ErrGone)

// RunAndStay runs a command until Ctrl-C, which is its normal end, or until a daemon does its work.
func RunAndStay(ctx context.Context, con *console.Console, s *config.Settings, c *StayingCommand) error {
	s.Stays = true
	err := Run(ctx, con, s, c.Need, func(ctx context.Context, use *Session) error {
		switch {
		case use.Hello().Temporary:
			c.hasStayed = true
			return stayWithPeer(ctx, con, use, c)
		case c.hasStayed:
			if err := handOver(ctx, con, use, c); err != nil || c.begun {
				return err
			}
		}
		if err := c.beginOnce(ctx, use); err != nil || c.WithDaemon == nil {
			return err
		}
		return c.WithDaemon(ctx, use)
	})
	if errors.Is(err, ErrNothingToStayFor) || (c.begun && errors.Is(ctx.Err(), context.Canceled)) {
		return nil
	}
	return err
}

// handOver leaves to a daemon what a command has done with a temporary peer.
func handOver(ctx context.Context, con *console.Console, use *Session, c *StayingCommand) error {
	note := "a daemon starts, and continues this"
	if c.Request.Command != "" {
		req := control.StayRequest{Activity: c.Request.Activity, Command: c.Request.Command, Shares: true, Nearby: c.Request.Nearby}
		stay, err := openStay(ctx, use, req)
		if err != nil {
			return err
		}
		stay.close()
		note += "; it shares the files until p2pshare rm NAME"
	}

	if c.begun {
		con.PrintNote("%s", note)
	}
	return nil
}

func (c *StayingCommand) beginOnce(ctx context.Context, use *Session) (err error) {
	if !c.begun {
		err = c.Begin(ctx, use)
		c.begun = err == nil
	}
	return err
}

// stayWithPeer runs a command with a temporary peer, until ctx ends or that peer stops.
func stayWithPeer(ctx context.Context, con *console.Console, use *Session, c *StayingCommand) error {
	req := c.Request
	req.Shares = c.Need.shares
	req.IPFS = use.Settings.IPFS && use.ipfsObstacle == nil
	req.Mainline = req.IPFS && use.Settings.Internet
	stay, err := openStay(ctx, use, req)
	if err != nil {
		return err
	}
	defer stay.close()
	if err := c.beginOnce(ctx, use); err != nil {
		return err
	}
	if !c.Noticed {
		err := c.Notice(ctx, use)
		if err != nil && ctx.Err() == nil { // after Ctrl-C, the command still says what remains
			return err
		}
		c.Noticed = err == nil
	}
	if c.Watch != nil {
		err = c.Watch(stay.ctx, use, stay.events)
	}
	if err != nil && stay.ctx.Err() == nil && !IsDaemonStopped(err) {
		return err
	}
	for range stay.events { // ends with the request
	}
	c.Request.Nearby = req.Nearby || stay.last.Nearby
	return explainEndOfStay(ctx, con, use, c, stay)
}

// explainEndOfStay prints why a stay has ended. It returns fault.ErrGone if the command continues with another peer.
func explainEndOfStay(ctx context.Context, con *console.Console, use *Session, c *StayingCommand, stay *stayStream) error {
	switch {
	case ctx.Err() != nil:
		if c.Leave != nil {
			c.Leave(use)
		}
		return ctx.Err()
	case stay.end != nil && stay.end.Quit:
		con.PrintNote("p2pshare was quit, in the web interface or by p2pshare stop")
		return nil
	case stay.end != nil && stay.end.Replaced:
		return errPeerReplaced
	}
	return fault.ErrGone
}

// stayStream is an open request POST /stay.
type stayStream struct {
	ctx    context.Context // ends with the request
	cancel context.CancelFunc
	events chan api.Event // closed when the request has ended

	first control.Staying

	// Read these fields only after events is closed.
	last control.Staying
	end  *control.StayEnded // nil: the connection has ended without it
	err  error
}

// openStay sends the request, and waits until the peer has accepted it. The caller closes the result.
func openStay(ctx context.Context, use *Session, req control.StayRequest) (*stayStream, error) {
	st := &stayStream{events: make(chan api.Event)}
	st.ctx, st.cancel = context.WithCancel(ctx)
	go func() {
		defer close(st.events)
		defer st.cancel()
		st.end, st.err = use.Stay(st.ctx, req, func(e api.Event) {
			if now, ok := e.(*control.Staying); ok {
				st.last = *now
			}
			st.events <- e
		})
	}()
	first, accepted := <-st.events
	if !accepted {
		if st.err == nil {
			return nil, fault.ErrGone
		}
		return nil, st.err
	}
	if now, ok := first.(*control.Staying); ok {
		st.first = *now
	}
	return st, nil
}

func (st *stayStream) close() {
	st.cancel()
	for range st.events { // wait for the goroutine
	}
}

// AwaitFoldersChanged waits until the followed or synced folders may have changed. It returns false if the events end first.
func AwaitFoldersChanged(events <-chan api.Event) bool {
	for e := range events {
		if _, ok := e.(*control.FoldersChanged); ok {
			return true
		}
	}
	return false
}
