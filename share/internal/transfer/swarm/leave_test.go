package swarm

import (
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

// class has three downloads that reach each other. Each has one of three groups.
type class struct {
	Dispatcher
	Departure
	members  map[peer.ID]*Member
	supplies map[peer.ID]Supply
}

func newClass() *class {
	c := &class{members: map[peer.ID]*Member{}, supplies: map[peer.ID]Supply{}}
	c.Departure = Departure{Waiting: []peer.ID{"bob", "cat", "dan"}, SupplyOf: func(p peer.ID) Supply { return c.supplies[p] }}
	for i, p := range c.Waiting {
		c.Groups = append(c.Groups, wire.GroupKey(i))
		c.supplies[p] = SuppliesItsGroups
		c.members[p] = c.Join("", p, "")
		c.members[p].Record(wire.SwarmMessage{Kind: wire.SwarmHave, Key: wire.GroupKey(i)}, 0)
	}
	c.connectAll()
	return c
}

func (c *class) connectAll() {
	for _, m := range c.members {
		m.Advise(0)
		for _, l := range m.holders {
			m.Record(wire.SwarmMessage{Kind: wire.SwarmNear, Holder: l.holder(), Count: 1}, 0)
		}
	}
}

func (c *class) cut(from, to peer.ID) {
	c.members[from].Record(wire.SwarmMessage{Kind: wire.SwarmFar, Holder: c.members[to].device.number}, 0)
}

func (c *class) finishDan(supply Supply) {
	c.members["dan"].Leave(0, true)
	c.supplies["dan"] = supply
	c.Waiting = c.Waiting[:2]
}

func TestWhenTheSourceCanLeave(t *testing.T) {
	for _, test := range []struct {
		name   string
		change func(*class)
		want   bool
	}{
		{"together they have all", func(*class) {}, true},
		{"nobody has one group", func(c *class) { c.Groups = append(c.Groups, 3) }, false},
		{"the groups are unknown", func(c *class) { c.Groups = nil }, false},
		{"one does not serve", func(c *class) { c.supplies["dan"] = SuppliesNothing }, false},
		{"one is reached through another", func(c *class) { c.cut("bob", "dan") }, true},
		{"one reaches nobody", func(c *class) {
			c.cut("bob", "cat")
			c.cut("bob", "dan")
		}, false},
		{"one waits outside of the swarm", func(c *class) { c.Waiting = append(c.Waiting, "eve") }, false},
		{"one may still need the listing", func(c *class) {
			c.members["eve"] = c.Join("", "eve", "")
			c.Waiting = append(c.Waiting, "eve")
			c.connectAll()
		}, false},
		{"one has finished and gone", func(c *class) { c.finishDan(SuppliesNothing) }, false},
		{"one has finished and seeds", func(c *class) {
			c.finishDan(SuppliesAll)
			c.Groups = nil
		}, true},
		{"the one that seeds no longer answers", func(c *class) {
			c.finishDan(SuppliesAll)
			for _, p := range c.Waiting {
				m := c.members[p]
				m.Record(wire.SwarmMessage{Kind: wire.SwarmWant, Key: 2, Count: 1}, 0)
				m.Advise(0)
				m.Record(wire.SwarmMessage{Kind: wire.SwarmFailed, Key: 2, Holder: c.members["dan"].device.number}, 0)
			}
		}, false},
	} {
		c := newClass()
		test.change(c)
		if got := c.CanLeave(c.Departure); got != test.want {
			t.Errorf("%s: CanLeave = %v", test.name, got)
		}
	}
}
