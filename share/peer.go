package share

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
)

// Peer is a running node with a running Library; see Start. Do not call its method Run, because Start has
// called it.
type Peer struct {
	*Library
	Node *node.Node

	ended context.Context // ends when a task fails, at Close, and with the context of Start
	parts []Part
	close func() error // stops the tasks and calls closeAll; a second call only returns the same error

	unwatch func() bool // prevents the automatic call of close after the tasks have ended
}

// Part is an additional service that runs on a peer, such as a *coord.Coord or a protocol of your own. Run is
// called once, runs until its context ends, and then returns nil. Close releases its resources.
type Part interface {
	Run(context.Context) error
	Close() error
}

// Start opens and runs a peer, and returns when the peer listens. With the zero values of n and c, it finds
// the other peers on the local network and can be found by them. It stores nothing permanently, and has a new
// identity each time: set n.Dir to keep the identity and the shares. Nothing is printed: see Config.Log.
//
// The peer runs until ctx ends, Close is called, or a part of it fails: see Wait. The parts are opened before
// the peer runs, so that they can register their protocols on the node.
//
// Errors: node.ErrListen if it can't listen on an address, node.ErrHomeLocked if another process uses n.Dir,
// and the errors of parts.
func Start(ctx context.Context, n node.Config, c Config, parts ...func(*node.Node, *Library) (Part, error)) (_ *Peer, err error) {
	if ctx == nil {
		ctx = context.Background()
	}
	if n.Values == nil {
		n.Values = ValueRecords()
	}
	p := &Peer{}
	defer func() {
		if err != nil {
			p.closeAll()
		}
	}()
	p.Node, err = node.New(ctx, n)
	if err != nil {
		return nil, err
	}
	p.Library, err = Open(p.Node, c)
	if err != nil {
		return nil, err
	}
	for _, open := range parts {
		part, err := open(p.Node, p.Library)
		if err != nil {
			return nil, err
		}
		p.parts = append(p.parts, part)
	}
	if err := errors.Join(ctx.Err(), p.Node.Listen()); err != nil {
		return nil, err
	}
	p.startTasks(ctx)
	<-p.Node.Listening()
	return p, nil
}

// startTasks starts the node, the library and the additional services (see Part). If one of them fails, all are
// closed.
func (p *Peer) startTasks(ctx context.Context) {
	ctx, stop := context.WithCancel(ctx)
	var tasks *errgroup.Group
	tasks, p.ended = errgroup.WithContext(ctx)
	p.close = sync.OnceValue(func() error {
		stop()
		return errors.Join(tasks.Wait(), p.closeAll())
	})
	run := []func(context.Context) error{p.Node.Run, p.Library.Run}
	for _, part := range p.parts {
		run = append(run, part.Run)
	}
	for _, task := range run {
		tasks.Go(func() error { return task(p.ended) })
	}
	p.unwatch = context.AfterFunc(p.ended, func() { p.close() })
}

func (p *Peer) closeAll() error {
	var errs []error
	for _, part := range slices.Backward(p.parts) {
		errs = append(errs, part.Close())
	}
	if p.Library != nil {
		errs = append(errs, p.Library.Close())
	}
	if p.Node != nil {
		errs = append(errs, p.Node.Close())
	}
	return errors.Join(errs...)
}

// Close ends the peer and all running calls of its methods, waits for them, and returns the same error as
// Wait. Later calls return ErrClosed. Close may be called twice, but not from a callback such as
// Config.Serving. A callback can cancel Start's context instead.
func (p *Peer) Close() error {
	p.unwatch()
	return p.close()
}

// Wait waits until the peer has ended and everything is released. It returns nil after the end of Start's
// context or after Close, and otherwise the error that ended the peer.
func (p *Peer) Wait() error {
	<-p.ended.Done()
	return p.close()
}

// Add shares the file or directory at path in place. The peer then announces it in the background, so that peers
// beyond the local network can find it. Announce waits for that. Library.Add does not announce the share.
func (p *Peer) Add(ctx context.Context, path string, o AddOptions) (report.Share, error) {
	s, err := p.Library.Add(ctx, path, o)
	if err != nil {
		return s, err
	}
	return s, p.publisher.AnnounceLater(s.Path)
}

// Share is like Add, but waits for the announcement for at most a second, and returns a link with which other
// peers can download the file or directory. The link's method String returns the text to pass on.
func (p *Peer) Share(ctx context.Context, path string, o AddOptions) (names.Link, error) {
	s, err := p.Library.Add(ctx, path, o)
	if err != nil {
		return names.Link{}, err
	}
	p.Announce(ctx, s)
	return p.Link(s), nil
}
