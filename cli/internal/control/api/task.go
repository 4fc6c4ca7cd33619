package api

import (
	"context"
	"net/http"
	"sync/atomic"
)

// Task is a request of a command that the peer is working on. The tasks tell a command that has started the peer for itself
// whether other commands still need that peer.
type Task struct {
	Own   bool // the command that has started the peer has sent the request
	Reads bool // the request changes nothing, so it can be repeated
	about atomic.Pointer[about]

	canMove atomic.Pointer[func() bool] // see AllowMove
	moved   atomic.Bool
}

type about struct {
	what    string
	resumes bool
}

// NewTask returns the task of a request.
func NewTask(r *http.Request) *Task {
	return &Task{Own: r.Header.Get(ownHeader) != "", Reads: r.Method == http.MethodGet}
}

// What describes the task for users, for example "sending photo.jpg".
func (t *Task) What() string {
	if a := t.about.Load(); a != nil {
		return a.what
	}
	return "working"
}

// Resumes reports whether the command continues with another peer if this one stops.
func (t *Task) Resumes() bool {
	a := t.about.Load()
	return a != nil && a.resumes
}

// Describe sets the results of What and Resumes.
func (t *Task) Describe(what string, resumes bool) { t.about.Store(&about{what, resumes}) }

type taskKey struct{}

func WithTask(ctx context.Context, t *Task) context.Context {
	return context.WithValue(ctx, taskKey{}, t)
}

// DescribeTask describes the task to which the context of a request belongs. It does nothing for requests over TCP.
func DescribeTask(ctx context.Context, what string, resumes bool) {
	if t, ok := ctx.Value(taskKey{}).(*Task); ok {
		t.Describe(what, resumes)
	}
}

// AllowMove lets another peer replace this one during a request, whenever canMove returns true. The command then continues with
// the new peer. This promises less than Task.Resumes: the command can't continue if this peer stops without a replacement. The
// returned function reports whether this peer was replaced.
func AllowMove(ctx context.Context, canMove func() bool) (isMoved func() bool) {
	t, ok := ctx.Value(taskKey{}).(*Task)
	if !ok {
		return func() bool { return false }
	}
	t.canMove.Store(&canMove)
	return t.moved.Load
}

// CanMove reports whether the command continues with a peer that replaces this one now.
func (t *Task) CanMove() bool {
	canMove := t.canMove.Load()
	return t.Resumes() || (canMove != nil && (*canMove)())
}

// Move records that another peer replaces this one.
func (t *Task) Move() { t.moved.Store(true) }

// ownHeader marks the requests of the command that runs the peer in its own process.
const ownHeader = "P2pshare-Own"
