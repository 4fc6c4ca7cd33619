package offers

import (
	"sync"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/report"
)

// MeetingWarning returns the event for a problem of a code, with what helps if that is a failed meeting.
func MeetingWarning(problem, key string) *api.Warning {
	if report.IsFailedMeeting(key) {
		problem += "; " + fault.MeetingRemedy(key)
	}
	return &api.Warning{Message: problem, Key: key}
}

// WarnOfMisses returns a function for share.ReceiveOptions.Missed. It reports each cause once, because a stranger can cause
// any number of calls.
func WarnOfMisses(tell func(*api.Warning)) func(*node.NoRouteError) {
	var told sync.Map
	return func(why *node.NoRouteError) {
		if _, isOld := told.LoadOrStore(why.Key(), true); !isOld {
			tell(MeetingWarning(why.Error(), why.Key()))
		}
	}
}
