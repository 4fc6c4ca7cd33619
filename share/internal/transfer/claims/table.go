package claims

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// rowsMax limits the memory for a flood of claims. The searches have far lower limits.
	rowsMax = 10_000
	// addrsMax is the number of addresses of one device after which it gets no more.
	addrsMax = 32
)

// Table has a row for each device that one command has tried. Its methods are safe for concurrent use.
type Table struct {
	// DisplayName returns the name of a device for messages; nil: its short ID. Set it before the first use.
	DisplayName func(p peer.ID, alias string) string

	moved func() <-chan struct{}
	began time.Time

	mu         sync.Mutex // guards the fields below
	devices    map[peer.ID]*device
	progressAt time.Time
	command    Command
}

// Command is how the user runs the command of a table.
type Command struct {
	Deadline  time.Time // of its timeout; zero: it has none
	IsWatched bool      // a person waits for it in a terminal
}

// goodbyePatience is how long a person waits for devices that have said goodbye. It is enough to type the command again.
const goodbyePatience = 30 * time.Second

type device struct {
	Row
	addrs      []ma.Multiaddr
	spareConns int  // see recordConnCount
	hasClaimed bool // otherwise it was only asked, as each contact is
	wasHeard   bool // it has answered on the local network

	alias      string // its own name, as heard on the local network
	senderName string // see SetSender
	lastNote   string // see NoteWaiting
}

// NewTable returns an empty table. moved is node.Node.Moved; with nil, a change of network shortens no pause.
func NewTable(moved func() <-chan struct{}) *Table {
	if moved == nil {
		moved = func() <-chan struct{} { return nil }
	}
	return &Table{moved: moved, began: time.Now(), devices: map[peer.ID]*device{}, progressAt: time.Now()}
}

// SetCommand must be called before the command waits for a device.
func (t *Table) SetCommand(c Command) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.command = c
}

type tableKey struct{}

// WithTable returns a context for a command whose steps are separate calls of the library.
func WithTable(ctx context.Context, t *Table) context.Context {
	return context.WithValue(ctx, tableKey{}, t)
}

// TableOf returns the table that WithTable has set, or nil.
func TableOf(ctx context.Context) *Table {
	t, _ := ctx.Value(tableKey{}).(*Table)
	return t
}

// findDevice adds a row if necessary. The caller holds t.mu.
func (t *Table) findDevice(id peer.ID) *device {
	if d := t.devices[id]; d != nil {
		return d
	}
	if len(t.devices) == rowsMax {
		return &device{Row: Row{State: Dismissed, Err: errTooMany}}
	}

	t.devices[id] = &device{}
	return t.devices[id]
}

var errTooMany = report.Explainf(report.ErrUnreachable, "more than %d devices claim it", rowsMax)

func (t *Table) changeDevice(id peer.ID, change func(*device)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	change(t.findDevice(id))
}

// Claim records that p is said to have the name or the content. It reports whether p has an address that was not known.
func (t *Table) Claim(p peer.AddrInfo) (hasNewAddr bool) {
	t.changeDevice(p.ID, func(d *device) {
		d.hasClaimed = true
		if len(d.addrs) >= addrsMax {
			return
		}
		for _, a := range p.Addrs {
			if !ma.Contains(d.addrs, a) {
				d.addrs = append(d.addrs, a)
				hasNewAddr = true
			}
		}
	})
	return hasNewAddr
}

// RecordConnect records that a device has accepted a connection.
func (t *Table) RecordConnect(id peer.ID) {
	t.changeDevice(id, func(d *device) { d.Row = d.afterConnect(time.Now()) })
}

// RecordDial records that a dial has ended with a connection, which may have been open already.
func (t *Table) RecordDial(n *node.Node, id peer.ID) {
	t.rememberAlias(n, id)
	if t.Row(id).State == Connected {
		return
	}

	var newest time.Time
	count := 0
	for _, c := range n.Conns() {
		if c.Peer == id {
			newest = later(newest, c.Opened)
			count++
		}
	}

	t.recordConnCount(id, count)
	t.recordConnOpenedAt(id, newest)
}

// recordConnCount forgets one failure for each further connection that a device had at first. All of them may be dead, so it is no
// sign of life that one is still open after the first has failed.
func (t *Table) recordConnCount(id peer.ID, count int) {
	t.changeDevice(id, func(d *device) {
		switch {
		case d.State != Untried:
		case d.Failures == 0:
			d.spareConns = count - 1
		case d.spareConns > 0:
			d.spareConns--
			d.Failures = 0
		}
	})
}

// recordConnOpenedAt is given the zero time for a connection that has ended already.
func (t *Table) recordConnOpenedAt(id peer.ID, opened time.Time) {
	t.changeDevice(id, func(d *device) {
		if d.wasHeard || opened.IsZero() || !opened.Before(t.began) {
			d.Row = d.afterConnect(time.Now())
		} else {
			d.Row = d.afterInheriting(time.Now())
		}
	})
}

// RecordHeard records that a device has answered a search on the local network. Its connection then counts, however old it is.
func (t *Table) RecordHeard(id peer.ID) {
	t.changeDevice(id, func(d *device) {
		d.wasHeard = true
		if d.State == Inherited {
			d.Row = d.afterConnect(time.Now())
		}
	})
}

// RecordAnswer records that a device has answered a question.
func (t *Table) RecordAnswer(id peer.ID) {
	t.changeDevice(id, func(d *device) { d.Row = d.afterAnswer(time.Now()) })
}

// RecordDelivery records that the command has used data from a device. The ID is empty for a mirror.
func (t *Table) RecordDelivery(id peer.ID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.progressAt = time.Now()
	if id == "" {
		return
	}

	d := t.findDevice(id)
	d.HasDelivered = true
	if d.State == Connected || d.State == Inherited { // otherwise the data was still in a buffer when the connection broke
		d.Row = d.afterAnswer(t.progressAt)
	}
}

// RecordFailure records the error that has ended a dial, a connection or a question.
func (t *Table) RecordFailure(id peer.ID, err error) {
	t.changeDevice(id, func(d *device) { d.Row = d.afterFailure(err, time.Now()) })
}

// Row returns the row of a device.
func (t *Table) Row(id peer.ID) (r Row) {
	t.changeDevice(id, func(d *device) { r = d.Row })
	return r
}

// AddrInfo returns a device with the addresses of all its claims.
func (t *Table) AddrInfo(id peer.ID) (p peer.AddrInfo) {
	t.changeDevice(id, func(d *device) { p = peer.AddrInfo{ID: id, Addrs: slices.Clone(d.addrs)} })
	return p
}

// ListClaimers returns the devices in one of these states that have claimed the name or the content.
func (t *Table) ListClaimers(states ...State) (ids []peer.ID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, d := range t.devices {
		if d.hasClaimed && slices.Contains(states, d.State) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// IsStalled reports whether no source has delivered anything for StalledAfter.
func (t *Table) IsStalled() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Since(t.progressAt) >= StalledAfter
}

// NextStep calls Decide for a device.
func (t *Table) NextStep(id peer.ID, terms Terms) (s Step) {
	t.changeDevice(id, func(d *device) {
		terms.Patience = t.choosePatience(d, terms)
		s = Decide(d.Row, terms, t.progressAt, time.Now())
	})
	return s
}

// choosePatience shortens the patience of a person if all lost devices have said goodbye. While the command waits for another one,
// it may as well dial them too. The caller holds t.mu.
func (t *Table) choosePatience(d *device, terms Terms) time.Duration {
	if !t.command.IsWatched || !t.command.Deadline.IsZero() || !d.HasSaidGoodbye() {
		return terms.Patience
	}
	for _, other := range t.devices {
		if other.hasClaimed && other.State == Lost && !other.HasSaidGoodbye() {
			return terms.Patience
		}
	}
	return min(terms.Patience, goodbyePatience)
}

// IsAwaited reports whether the command must not give up, because this device may come back.
func (t *Table) IsAwaited(id peer.ID, terms Terms) bool {
	r := t.Row(id)
	isUndialled := r.State == Untried && r.Failures == 0
	return !isUndialled && r.State != Unreached && t.NextStep(id, terms).Action != GiveUp
}

// FindNextDial returns when the first of some devices is to be dialled. That is the zero time if one needs no pause.
func (t *Table) FindNextDial(ids []peer.ID, terms Terms) (first time.Time) {
	for i, id := range ids {
		if until := t.NextStep(id, terms).Until; i == 0 || until.Before(first) {
			first = until
		}
	}
	return first
}

// AwaitTurn returns nil when a device is to be dialled, or when news has a value. Otherwise it returns the reason for giving
// up, or the error of ctx. news may be nil.
func (t *Table) AwaitTurn(ctx context.Context, id peer.ID, terms Terms, news <-chan struct{}) error {
	for ctx.Err() == nil {
		moved := t.moved()
		step := t.NextStep(id, terms)
		if step.Action != Wait {
			return step.Reason
		}

		select {
		case <-time.After(time.Until(step.Until)):
		case <-news:
			return nil
		case <-moved: // the failures on the previous network mean nothing on this one
			t.changeDevice(id, func(d *device) { d.Failures = 0 })
			return nil
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}
