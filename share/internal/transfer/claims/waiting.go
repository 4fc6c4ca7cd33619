package claims

import (
	"errors"
	"fmt"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// This file tells the user for whom a command waits, why, and for how long.

// SetSender records the name of the device that makes an offer, which must be safe for a terminal. An offer has no other source.
func (t *Table) SetSender(id peer.ID, name string) {
	t.changeDevice(id, func(d *device) { d.senderName = name })
}

// rememberAlias keeps the name of a neighbor, because the node forgets it when the neighbor leaves.
func (t *Table) rememberAlias(n *node.Node, id peer.ID) {
	for _, neighbor := range n.Neighbors() {
		if neighbor.ID == id && neighbor.Alias != "" {
			t.changeDevice(id, func(d *device) { d.alias = neighbor.Alias })
		}
	}
}

// Mention returns the name of a device for a message.
func (t *Table) Mention(id peer.ID) report.Sentence {
	var d device
	t.changeDevice(id, func(now *device) { d = *now })

	name := d.senderName
	switch {
	case name != "":
	case t.DisplayName != nil:
		name = t.DisplayName(id, d.alias)
	default:
		name = names.ShortPeer(id)
	}
	return report.Sentence{{Text: name, Device: id}}
}

// NoteWaiting tells the user for whom the command waits. It repeats that only if the reason or the time has changed. A command
// without patience says nothing.
func (t *Table) NoteWaiting(m *report.Meter, id peer.ID, terms Terms) {
	if terms.Patience <= 0 {
		return
	}
	name := t.Mention(id)
	m.WaitFor(name.String())

	news := ""
	t.changeDevice(id, func(d *device) {
		wait := describeTrouble(d.Row) + ": waiting" + t.describeLimit(t.choosePatience(d, terms))
		if d.senderName == "" {
			wait += " for it or for another source; downloaded data is kept"
		}
		if wait != d.lastNote {
			news = wait
		}
		d.lastNote = wait
	})
	if news != "" {
		m.Note("%s %s", name, news)
	}
}

func describeTrouble(r Row) string {
	switch {
	case r.State == Connected: // it has come back since r.Err
	case errors.Is(r.Err, node.ErrGoodbye):
		return "has stopped sharing"
	case errors.Is(r.Err, ErrOverload):
		return "is busy"
	}
	return "does not respond"
}

// The caller holds t.mu.
func (t *Table) describeLimit(patience time.Duration) string {
	switch {
	case !t.command.Deadline.IsZero() && time.Until(t.command.Deadline) < patience:
		return " until the timeout ends"
	case patience >= Endless:
		return ""
	case patience < 2*time.Minute:
		return fmt.Sprintf(" up to %.0f seconds", patience.Seconds())
	}
	return fmt.Sprintf(" up to %.0f minutes", patience.Minutes())
}
