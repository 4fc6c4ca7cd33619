package control

import (
	"context"
	"net/http"
	"slices"
	"sync"

	"github.com/p2pshare/p2pshare/cli/internal/control/access"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// Tasks are the requests of commands that this peer is working on. If a command has started the peer for itself, it
// must know whether other commands still need the peer, and whether another peer can replace it.
type Tasks struct {
	temporary bool // see Config.Temporary

	mu      sync.Mutex
	open    []*api.Task // guarded by mu
	changed chans.Bell  // guarded by mu

	running context.Context // ends when another peer replaces this one
	stop    context.CancelFunc
}

func newTasks(cfg Config) *Tasks {
	running, stop := context.WithCancel(context.Background())
	return &Tasks{temporary: cfg.Temporary, running: running, stop: stop}
}

// trackMutatingRequests returns a handler that records each request of a browser as a task, and passes it to next. Requests that
// change nothing, such as GET /events, are not recorded. The tasks belong to the command that has started the peer, because that
// command shows the web interface.
func (t *Tasks) trackMutatingRequests(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if access.IsMutatingRequest(r) {
			defer t.addTask(&api.Task{Own: true})()
		}
		next.ServeHTTP(w, r)
	})
}

// trackCommandRequests returns a handler that records each request of a command as a task, and passes it to next.
func (t *Tasks) trackCommandRequests(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == api.PathID || r.URL.Path == pathReplace || r.URL.Path == pathConfig { // these requests need no peer
			next.ServeHTTP(w, r)
			return
		}
		task := api.NewTask(r)
		defer t.addTask(task)()
		if t.running.Err() != nil || r.Context().Err() != nil {
			panic(http.ErrAbortHandler) // this peer stops, so the command must begin its work with the next one
		}
		next.ServeHTTP(w, r.WithContext(api.WithTask(r.Context(), task)))
	})
}

func (t *Tasks) addTask(task *api.Task) (end func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open = append(t.open, task)
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.open = slices.DeleteFunc(t.open, func(other *api.Task) bool { return other == task })
		t.changed.Ring()
	}
}

// stopIfTasksCanMove stops this peer if every open task can continue with another peer. Otherwise the result names a
// task that can't. A peer without tasks is not replaced, because it is about to stop anyway.
func (t *Tasks) stopIfTasksCanMove(beforeStop func()) *Replaced {
	t.mu.Lock()
	defer t.mu.Unlock()
	if i := slices.IndexFunc(t.open, func(task *api.Task) bool { return !task.CanMove() }); i >= 0 {
		return &Replaced{Busy: t.open[i].What()}
	}

	beforeStop()
	for _, task := range t.open {
		task.Move()
	}
	if len(t.open) > 0 {
		t.stop()
	}
	return &Replaced{Replaced: t.running.Err() != nil}
}

// describeOldest returns what the peer has been working on for the longest time, or "".
func (t *Tasks) describeOldest() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.open) == 0 {
		return ""
	}
	return t.open[0].What()
}

// NextForOthers describes a task for which this peer must keep running, or returns "". Such a task belongs to a command that did
// not start the peer, and that can't continue without it. The channel is closed when any task ends. The result is always "" for a
// daemon, which stops when it is told to.
func (t *Tasks) NextForOthers() (what string, changed <-chan struct{}) {
	if !t.temporary || t.IsReplaced() {
		return "", nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, task := range t.open {
		if !task.Own && !task.Reads && !task.Resumes() {
			return task.What(), t.changed.Next()
		}
	}
	return "", nil
}

// Hold records a task for a program that serves others with its own peer. Another peer may replace this one during the task. The
// returned context ends with ctx, or when the peer is replaced. The caller calls end when it no longer serves.
func (t *Tasks) Hold(ctx context.Context, what string) (_ context.Context, end func()) {
	task := &api.Task{Own: true}
	task.Describe(what, true)
	endTask := t.addTask(task)
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(t.running, cancel)
	return ctx, func() {
		stop()
		cancel()
		endTask()
	}
}

// IsReplaced reports whether another peer of the same data directory replaces this one.
func (t *Tasks) IsReplaced() bool { return t.running.Err() != nil }
