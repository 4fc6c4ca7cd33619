package control

import (
	"log/slog"
	"slices"
	"sync"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share"
)

// Stays owns the open requests POST /stay, and the reason why the peer stops. It pauses and resumes the shares of a
// temporary peer as these requests come and go.
type Stays struct {
	library   *share.Library
	tasks     *Tasks
	service   api.Service
	temporary bool
	log       *slog.Logger
	stopping  <-chan struct{} // closed when Server.Run begins to end; set before the first request

	mu    sync.Mutex     // also held while the shares are paused or resumed, so that this happens in the order of the changes
	open  []*StayRequest // guarded by mu
	end   StayEnded      // guarded by mu: why the peer stops
	ended []share.Upload // guarded by mu: the latest uploads that have ended, because the library returns each only once
	count int            // guarded by mu: the number of uploads that have ever been in ended

	changed chans.Bell // rings when open has changed
}

func newStays(cfg Config, tasks *Tasks) *Stays {
	return &Stays{library: cfg.Library, tasks: tasks, service: cfg.Service, temporary: cfg.Temporary, log: cfg.Log}
}

// changeStays changes the open requests. A temporary peer then serves the shares if one of them asks for that.
func (st *Stays) changeStays(change func([]*StayRequest) []*StayRequest) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.open = change(st.open)
	st.changed.Ring()
	if !slices.ContainsFunc(st.open, isPassingOn) {
		st.library.EndPassingOn()
	}
	if !st.temporary || st.isStopping() {
		return
	}

	st.library.ResumeStopped(slices.ContainsFunc(st.open, isResuming))
	if slices.ContainsFunc(st.open, isSharing) {
		st.library.ResumeShares()
	} else {
		st.library.PauseShares()
	}
}

func isSharing(req *StayRequest) bool   { return req.Shares }
func isResuming(req *StayRequest) bool  { return req.Shares && req.Command == "" }
func isAdding(req *StayRequest) bool    { return req.Shares && req.Command != "" }
func isPassingOn(req *StayRequest) bool { return req.PassesOn }

func (st *Stays) countOpen(match func(*StayRequest) bool) (n int) {
	st.mu.Lock()
	defer st.mu.Unlock()
	for _, req := range st.open {
		if match(req) {
			n++
		}
	}
	return n
}

func (st *Stays) listAddingCommands() (commands []string) {
	st.mu.Lock()
	defer st.mu.Unlock()
	for _, req := range st.open {
		if isAdding(req) {
			commands = append(commands, req.Command)
		}
	}
	return commands
}

// servesShares reports whether other peers can download the shares now.
func (st *Stays) servesShares() bool {
	return st.service >= api.ServiceServing && !st.library.SharesPaused()
}

// recordReach must be called before the user of a command is told how far its shares reach.
func (st *Stays) recordReach(command string, reach share.LinkReach) {
	if reach != share.LinkAnywhere {
		return
	}
	if err := st.library.RecordFarReach(command); err != nil {
		st.log.Warn("a daemon will resume these shares only on the local network", "err", err)
	}
}

func (st *Stays) endCommand(id string) {
	if !st.isStopping() {
		st.library.EndCommand(id)
	}
}

// isStopping reports whether the peer is about to close. Its commands may continue with the next peer, so it must not
// answer that their shares have ended.
func (st *Stays) isStopping() bool {
	select {
	case <-st.stopping:
		return true
	default:
		return false
	}
}

// handOverShares keeps the shares of the running commands for the daemon that replaces this peer, so that their downloads meet no
// gap. Each command also asks that daemon itself. If it finds a temporary peer instead, its shares end with it again.
func (st *Stays) handOverShares(commands []string) {
	for _, command := range commands {
		if err := st.library.KeepCommand(command, true); err != nil {
			st.log.Warn("handing shares over to the daemon failed", "err", err)
		}
	}
}

func (st *Stays) setEnd(end StayEnded) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.end = end
}

// describeEnd returns the last event of POST /stay.
func (st *Stays) describeEnd() *StayEnded {
	st.mu.Lock()
	end := st.end
	st.mu.Unlock()

	end.Replaced = end.Replaced || st.tasks.IsReplaced()
	return &end
}

// HasSuccessor reports whether another peer will serve the shares when this one stops: it restarts or is replaced, or another
// command that serves will start one.
func (st *Stays) HasSuccessor() bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	goesOn := func(req *StayRequest) bool { return !req.isOwn && (req.Shares || req.PassesOn) }
	return st.tasks.IsReplaced() || st.end.Replaced || (!st.end.Quit && slices.ContainsFunc(st.open, goesOn))
}

// uploadsEndedAfter returns the uploads that have ended after the first skip ones, and how many have ended in all.
func (st *Stays) uploadsEndedAfter(skip int) (ended []share.Upload, count int) {
	st.mu.Lock()
	defer st.mu.Unlock()
	news, _ := st.library.EndedUploads() // as in newUploadsReporter
	st.ended = append(st.ended, news...)
	st.count += len(news)
	st.ended = st.ended[max(0, len(st.ended)-endedKept):]
	return slices.Clone(st.ended[max(0, len(st.ended)-(st.count-skip)):]), st.count
}
