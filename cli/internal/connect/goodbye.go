package connect

import (
	"context"
	"errors"
	"fmt"
)

// ErrTerminated is the cause of a command's context if a signal other than Ctrl-C has ended it, as at a reboot.
var ErrTerminated = fmt.Errorf("terminated: %w", context.Canceled)

// sayGoodbyeIfMeant tells the devices that download from this peer if a person has stopped it, and nothing takes its place. command
// is the context of the command that runs the peer.
func (p *OwnPeer) sayGoodbyeIfMeant(command context.Context) {
	isByPerson := errors.Is(command.Err(), context.Canceled) && context.Cause(command) != ErrTerminated
	if isByPerson && !p.Control.Stays.HasSuccessor() {
		p.Node.SayGoodbye(context.WithoutCancel(command))
	}
}
