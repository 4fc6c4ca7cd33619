package fetch

import (
	"errors"

	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

// errRecalled ends a request that may be sent again at once, because its source has begun or ceased to be a guide.
var errRecalled = errors.New("the request was taken back")

// recallRequests asks the peer to end the pending requests for chunk groups early. Groups on their way are still used.
func (r *Remote) recallRequests() {
	for _, l := range r.listLanes() {
		l.recallRequests()
	}
}

func (r *Remote) listLanes() []*lane {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.lanes.listInUse()
}

func (l *lane) recallRequests() {
	var frames []byte
	l.mu.Lock()
	for tag, q := range l.pending {
		if q.span {
			q.isRecalled.Store(true)
			frames = wire.DataRequest{Kind: wire.FrameCancel}.Append(frames, tag)
		}
	}
	l.mu.Unlock()
	if len(frames) > 0 {
		l.writeFrames(frames)
	}
}
