package e2e

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	p2ppeer "github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
)

// groupClient is a client of a group. It sends one request at a time and records the result.
type groupClient struct {
	id      int
	names   []string
	history *history
	peer    *coord.Coord
	client  *coord.Client
	renew   func() *coord.Client
	patient time.Duration // timeout of one request
	known   map[string]lastValue
}

// lastValue is the last known value of a name, and the log index of that change.
type lastValue struct {
	value value
	index uint64
}

func newGroupClient(id int, c *coord.Coord, group coord.GroupID, via []p2ppeer.AddrInfo, h *history, names []string, patient time.Duration) *groupClient {
	renew := func() *coord.Client { return c.Client(group, via...) }
	return &groupClient{id: id, names: names, history: h, peer: c, client: renew(), renew: renew, patient: patient, known: map[string]lastValue{}}
}

// read resolves a name. Failed reads are not recorded, because they change nothing and return nothing.
func (a *groupClient) read(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, a.patient)
	defer cancel()
	call := a.history.now()
	b, _, err := a.client.Resolve(ctx, name, coord.ReadOptions{})
	var is lastValue
	switch {
	case err == nil:
		is = lastValue{valueOf(b.ID), b.Index}
		a.history.saw(is.value, is.index)
	case isDenied(err):
		a.history.failed(fmt.Errorf("read %s: %w", name, err))
		return err
	case !errors.Is(err, coord.ErrNotFound):
		return err
	}
	a.history.add(a.id, call, operation{name: name, read: true}, outcome{value: is.value})
	a.known[name] = is
	return nil
}

// isDenied reports whether the group has refused a request. A RefusedError does not count: it comes from a
// single member, which may not have applied the grant for this peer yet.
func isDenied(err error) bool {
	var refused *coord.RefusedError
	return errors.Is(err, coord.ErrDenied) && !errors.As(err, &refused)
}

// pin binds a name to new content. Unless expectAny is true, this happens only if the name still has the last
// known value. It returns nil when the change is committed.
func (a *groupClient) pin(ctx context.Context, name string, expectAny bool) error {
	was := a.known[name]
	op := operation{name: name, expect: was.value, value: a.history.next()}
	expect := coord.Expect(was.index)
	if expectAny {
		op.expect = anyway
		expect = coord.ExpectAny
	}
	return a.write(ctx, op, func(ctx context.Context) (uint64, error) {
		return a.client.Pin(ctx, coord.PinOptions{Name: share.Name(name), ID: op.value.content(), Kind: coord.KindFile, Size: 1, Expect: expect})
	})
}

// unpin removes a name if it still has the last known value.
func (a *groupClient) unpin(ctx context.Context, name string) error {
	was := a.known[name]
	return a.write(ctx, operation{name: name, expect: was.value}, func(ctx context.Context) (uint64, error) {
		return a.client.Unpin(ctx, name, coord.Expect(was.index))
	})
}

func (a *groupClient) write(ctx context.Context, op operation, do func(context.Context) (uint64, error)) error {
	ctx, cancel := context.WithTimeout(ctx, a.patient)
	defer cancel()
	call := a.history.now()
	index, err := do(ctx)
	var refused *coord.AnswerError
	switch {
	case err == nil:
		a.known[op.name] = lastValue{}
		if op.value != unbound {
			a.known[op.name] = lastValue{op.value, index}
			a.history.saw(op.value, index)
		}
		a.history.add(a.id, a.history.findFirstCall(attempt{a.peer, op}, call), op, outcome{})
	case errors.Is(err, coord.ErrConflict) && errors.As(err, &refused), errors.Is(err, coord.ErrNotFound):
		var is lastValue
		if refused != nil && refused.Binding != nil {
			is = lastValue{valueOf(refused.Binding.ID), refused.Current}
			a.history.saw(is.value, is.index)
		}
		a.known[op.name] = is
		a.history.add(a.id, call, op, outcome{value: is.value, refused: true})
	case isDenied(err), errors.Is(err, coord.ErrInvalid):
		a.history.failed(fmt.Errorf("write %+v: %w", op, err))
	default:
		a.history.add(a.id, call, op, outcome{unknown: true})
		a.history.noteUnsure(attempt{a.peer, op}, call)
		a.client = a.renew() // the old client must not know what it has done
	}
	return err
}

// work sends random reads and writes until ctx ends. It starts no write while writes is locked.
func (a *groupClient) work(ctx context.Context, random *rand.Rand, readsOnly bool, writes *sync.RWMutex) {
	for ctx.Err() == nil {
		name := a.names[random.IntN(len(a.names))]
		if n := random.IntN(100); readsOnly || n < 40 {
			a.read(ctx, name)
		} else {
			writes.RLock()
			a.writeAny(ctx, name, n)
			writes.RUnlock()
		}
		lab.Pause(ctx, time.Duration(random.Int64N(int64(thinkMax))))
	}
}

// writeAny sends the kind of write that n selects, which is from 40 to 99.
func (a *groupClient) writeAny(ctx context.Context, name string, n int) {
	switch {
	case n < 75:
		a.pin(ctx, name, false)
	case n < 90 || a.known[name].value == unbound:
		a.pin(ctx, name, true)
	default:
		a.unpin(ctx, name)
	}
}

// thinkMax is the maximum pause between two requests. It limits the history to what the checker can handle,
// and leaves pauses in which followers don't know the latest commit yet.
const thinkMax = 20 * time.Millisecond

// crowd runs askers concurrently.
type crowd struct {
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

func (c *crowd) run(ctx context.Context, asks ...func(context.Context)) {
	ctx, c.cancel = context.WithCancel(ctx)
	for _, ask := range asks {
		c.wg.Go(func() { ask(ctx) })
	}
}

// stop stops the askers and waits until they have ended.
func (c *crowd) stop() {
	c.cancel()
	c.wg.Wait()
}
