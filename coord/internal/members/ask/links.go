// Package ask sends requests to members of groups. It uses one stream for each member, with many requests at
// the same time. It also remembers writes whose result is unknown, so that a retry repeats the write instead
// of making a second one.
//
// coord.Client chooses the member to ask.
//
// Start reading with Links.Ask in this file.
package ask

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/limit"
	"github.com/p2pshare/p2pshare/node/kit/strictjson"
	"github.com/p2pshare/p2pshare/share/content"
)

// streamKey identifies a stream of requests. There is one for each member of each group.
type streamKey struct {
	group record.GroupID
	peer  peer.ID
}

// Links has the open streams. The first request to a member opens a stream, and later ones reuse it.
type Links struct {
	Node      wire.Opener
	onRefused func(record.GroupID, *wire.RefusedError) // called when a member does not admit this peer

	mu     sync.Mutex
	open   map[streamKey]*Conn        // guarded by mu
	dials  map[streamKey]*dialAttempt // guarded by mu: streams that are being opened
	silent map[peer.ID]time.Time      // guarded by mu: when a peer last failed to answer
	closed bool                       // guarded by mu
	wg     sync.WaitGroup
}

func NewLinks(n wire.Opener, onRefused func(record.GroupID, *wire.RefusedError)) *Links {
	return &Links{Node: n, onRefused: onRefused, open: map[streamKey]*Conn{}, dials: map[streamKey]*dialAttempt{}, silent: map[peer.ID]time.Time{}}
}

// Read the other fields only after the channel done was closed.
type dialAttempt struct {
	done      chan struct{}
	conn      *Conn
	err       error
	cancelled bool // true if the caller that opened the stream gave up; then another caller tries again
}

// Ask sends a request to a member, on a new stream if necessary, and returns the answer.
func (l *Links) Ask(ctx context.Context, to peer.AddrInfo, o wire.Opening, r wire.Request) (wire.Answer, error) {
	var a wire.Answer
	c, err := l.getOrDialMember(ctx, to, o)
	if err == nil {
		a, err = c.Ask(ctx, r)
		if err != nil {
			err = raftnode.HandedOnError{Err: err}
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil {
		delete(l.silent, to.ID)
	} else if !errors.Is(ctx.Err(), context.Canceled) {
		l.silent[to.ID] = time.Now()
	}
	return a, err
}

// SortSilentLast moves members whose last request failed to the end of the list, the latest failure last. A device that is
// off, or a process that hangs, would otherwise use up the time of each request.
func (l *Links) SortSilentLast(members []peer.AddrInfo) []peer.AddrInfo {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.SortedStableFunc(slices.Values(members), func(a, b peer.AddrInfo) int {
		return l.silent[a.ID].Compare(l.silent[b.ID])
	})
}

// getOrDialMember returns the stream to a member, and opens it if there is none. Concurrent callers wait for the same
// stream, because a member limits the streams of each peer.
func (l *Links) getOrDialMember(ctx context.Context, to peer.AddrInfo, o wire.Opening) (*Conn, error) {
	k := streamKey{o.Group, to.ID}
	for {
		l.mu.Lock()
		if c := l.open[k]; c != nil && c.Alive() {
			l.mu.Unlock()
			return c, nil
		}
		d := l.dials[k]
		if d == nil {
			d = &dialAttempt{done: make(chan struct{})}
			l.dials[k] = d
			l.mu.Unlock()
			l.dialMember(ctx, k, to, o, d)
			return d.conn, d.err
		}
		l.mu.Unlock()
		if err := chans.Await(ctx, d.done); err != nil {
			return nil, err
		}
		if !d.cancelled {
			return d.conn, d.err
		}
	}
}

// dialMember opens a stream, and stores the result in d. The caller has added d to l.dials.
func (l *Links) dialMember(ctx context.Context, k streamKey, to peer.AddrInfo, o wire.Opening, d *dialAttempt) {
	s, a, err := wire.DialGroup(ctx, l.Node, to, wire.GroupProtocol, o)
	if refused, is := errors.AsType[*wire.RefusedError](err); is {
		l.onRefused(k.group, refused)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.dials, k)
	defer close(d.done)
	if err == nil && l.closed {
		s.Reset()
		err = wire.ErrStopped
	}
	if err != nil {
		d.cancelled = ctx.Err() != nil
		d.err = err
		return
	}
	c := NewConn(s, a.Nonce)
	d.conn = c
	l.open[k] = c
	l.wg.Go(func() {
		c.Read()
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.open[k] == c {
			delete(l.open, k)
		}
	})
}

// Drop closes the streams of a group, because they were opened for the previous epoch.
func (l *Links) Drop(group record.GroupID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for k, c := range l.open {
		if k.group == group {
			c.Stream.Reset()
		}
	}
}

// Close closes all streams, and waits for their readers.
func (l *Links) Close() {
	l.mu.Lock()
	l.closed = true
	for _, c := range l.open {
		c.Stream.Reset()
	}
	l.mu.Unlock()
	l.wg.Wait()
}

// Conn is a stream with many concurrent requests.
type Conn struct {
	Stream network.Stream
	out    *wire.LineWriter
	Nonce  wire.Nonce // sent by the member when the stream was opened
	Ended  chan struct{}
	Tag    atomic.Uint64
	heard  atomic.Uint64 // number of answers read

	Mu      sync.Mutex
	Waiting map[uint64]chan wire.Answer // guarded by Mu: the channels that receive the answers to open requests, by tag
}

func NewConn(s network.Stream, n wire.Nonce) *Conn {
	return &Conn{Stream: s, out: wire.NewLineWriter(s), Nonce: n, Waiting: map[uint64]chan wire.Answer{}, Ended: make(chan struct{})}
}

func (c *Conn) Alive() bool {
	select {
	case <-c.Ended:
		return false
	default:
		return true
	}
}

var ErrLost = errors.New("the connection to the member was lost")

func (c *Conn) Ask(ctx context.Context, r wire.Request) (wire.Answer, error) {
	r.Tag = c.Tag.Add(1)
	answers := make(chan wire.Answer, 1)
	c.Mu.Lock()
	c.Waiting[r.Tag] = answers
	c.Mu.Unlock()
	defer func() {
		c.Mu.Lock()
		defer c.Mu.Unlock()
		delete(c.Waiting, r.Tag)
	}()
	heard := c.heard.Load()
	if err := c.out.Write(r); err != nil {
		return wire.Answer{}, err
	}
	select {
	case a := <-answers:
		return a, nil
	case <-c.Ended:
		select {
		case a := <-answers: // it was the last one before the end
			return a, nil
		default:
			return wire.Answer{}, ErrLost
		}
	case <-ctx.Done():
		if errors.Is(ctx.Err(), context.DeadlineExceeded) && c.heard.Load() == heard {
			c.Stream.Reset() // no request on this stream was answered meanwhile, so make the next request open a new stream
			<-c.Ended
		}
		return wire.Answer{}, ctx.Err()
	}
}

// Read delivers answers until the stream ends.
func (c *Conn) Read() {
	defer close(c.Ended)
	defer c.Stream.Reset()
	in := bufio.NewReaderSize(c.Stream, 64<<10)
	for {
		line, err := wire.ReadLine(in, wire.LineMax)
		if err != nil {
			return
		}
		var a wire.Answer
		if strictjson.Decode(line, &a) != nil {
			return
		}
		c.heard.Add(1)
		c.Mu.Lock()
		w := c.Waiting[a.Tag]
		delete(c.Waiting, a.Tag)
		c.Mu.Unlock()
		if w != nil {
			w <- a // does not block, because the channel has capacity 1
		}
	}
}

// UnsettledWrites has this peer's writes whose result is unknown. They are lost when the process ends.
type UnsettledWrites struct {
	mu     sync.Mutex
	writes map[content.ID]Write // guarded by mu; the keys are results of WriteID
}

type Write struct {
	wire.Request
	Seed [32]byte  // for invitations: the secret, which is never sent
	at   time.Time // time of the first attempt that ended with an unknown result
}

const (
	unsettledMax = 1000
	// unsettledFor is how long a write may be repeated. Later, the group may have forgotten its result, and
	// would execute it a second time.
	unsettledFor = 24 * time.Hour
	// If the result of Invite was unknown, a repeated call with the same options returns the same invitation.
	// After inviteRepeatMax, or after 1/inviteDivisor of the invitation's lifetime, it creates a new one,
	// because too much of the old lifetime has passed.
	inviteRepeatMax = time.Minute
	inviteDivisor   = 10
)

// WriteID returns the same ID for writes that request the same change, even if for example their sequence
// numbers differ.
func WriteID(g record.GroupID, r wire.Request) content.ID {
	r.Client = [16]byte{}
	r.Seq = 0
	r.Source = nil
	r.Token = nil
	if r.Op == wire.OpPin {
		r.TTL = 0
		r.Expires = min(r.Expires, 1)
	}
	text, err := json.Marshal(r)
	if err != nil {
		panic(err) // can't happen with this type
	}
	return content.Root(append(g[:], text...))
}

// ForgetLeave is called when this peer joins a group again, so that the next Leave is not taken for a
// repetition.
func (u *UnsettledWrites) ForgetLeave(g record.GroupID) {
	u.Drop(func() content.ID { return WriteID(g, wire.Request{Op: wire.OpLeave}) })
}

// LazyKey returns the ID that WriteID computes for a write. It is a function because the ID is rarely
// needed.
type LazyKey func() content.ID

func (u *UnsettledWrites) Get(key LazyKey) (Write, bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.writes) == 0 {
		return Write{}, false
	}
	w, found := u.writes[key()]
	return w, found && time.Since(w.at) < w.repeatWindow()
}

func (w Write) repeatWindow() time.Duration {
	if w.Op == wire.OpInvite {
		return min(inviteRepeatMax, time.Duration(w.TTL)*time.Millisecond/inviteDivisor)
	}
	return unsettledFor
}

func (u *UnsettledWrites) Put(key LazyKey, w Write) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if _, found := u.writes[key()]; !found {
		limit.MakeRoom(u.writes, unsettledMax) // if a dropped write is retried, it counts as a new one
	}
	if u.writes == nil {
		u.writes = map[content.ID]Write{}
	}
	if w.at.IsZero() {
		w.at = time.Now()
	}
	u.writes[key()] = w
}

func (u *UnsettledWrites) Drop(key LazyKey) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.writes) > 0 {
		delete(u.writes, key())
	}
}
