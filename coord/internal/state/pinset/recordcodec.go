package pinset

import (
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
)

func (g *Group) readOrWriteFields(c *codec) {
	c.readOrWriteFixed(g.ID[:])
	c.readOrWriteText("group", &g.Name, 1, NameBytesMax)
	c.readOrWritePeer("founder", &g.Founder)
	c.readOrWriteFixed(g.Recovery[:])
	c.readOrWriteInt(&g.At)
	c.readOrWriteUint(&g.Index)
	c.readOrWriteUint(&g.Epoch)
	c.failOnReason(checkRange("epoch", g.Epoch, 1, IntMax))
	c.readOrWritePeer("by", &g.EpochBy)
	c.readOrWriteInt(&g.EpochAt)
	c.readOrWriteUint(&g.EpochIndex)
	c.readOrWriteFixed(g.EpochState[:])
	if c.hasVersion2Fields(g.Grace != 0) {
		c.readOrWriteInt(&g.Grace)
		c.failOnReason(checkGrace(g.Grace))
	}
}

func (m *mark) readOrWriteFields(c *codec) {
	c.readOrWriteUint(&m.index)
	c.readOrWriteFixed(m.hash[:])
}

func (m *Member) readOrWriteFields(c *codec) {
	c.readOrWritePeer("member", &m.Peer)
	readOrWriteEnum(c, "vote", &m.Vote)
	c.readOrWriteBool(&m.MayVote)
	c.readOrWriteBool(&m.NoStore)
	c.readOrWriteInt(&m.Capacity)
	c.readOrWriteText("zone", &m.Zone, 0, ZoneBytesMax)
	c.readOrWriteAddrs(&m.Addrs)
	c.readOrWritePeer("by", &m.By)
	c.readOrWriteInt(&m.At)
	c.readOrWriteUint(&m.Index)
	if c.hasVersion2Fields(m.Away || m.Unproven) {
		c.readOrWriteBool(&m.Away)
		c.readOrWriteBool(&m.Unproven)
		c.failOnReason(reasonUnless(m.Away || m.Unproven, "is neither away nor unproven"))
	}
}

func (g *grant) readOrWriteFields(c *codec) {
	c.readOrWritePeer("peer", &g.peer)
	c.readOrWriteByte((*byte)(&g.roles))
	c.failOnReason(reasonUnless(g.roles > 0 && g.roles.IsKnown(), "roles are unknown"))
}

func (t *Tombstone) readOrWriteFields(c *codec) {
	c.readOrWritePeer("peer", &t.Peer)
	c.readOrWritePeer("by", &t.By)
	c.readOrWriteInt(&t.At)
	c.readOrWriteUint(&t.Index)
}

func (t *Token) readOrWriteFields(c *codec) {
	c.readOrWriteFixed(t.Token[:])
	readOrWriteEnum(c, "role", &t.Role)
	c.readOrWriteInt(&t.Expires)
	c.readOrWritePeer("issuer", &t.Issuer)
	c.readOrWriteInt(&t.At)
	c.readOrWriteUint(&t.Index)
	c.readOrWriteString((*string)(&t.UsedBy))
	c.failOnReason(reasonUnless(t.UsedBy == "" || checkPeer("", t.UsedBy) == "", "used by nobody"))
	c.readOrWriteUint(&t.UsedIndex)
}

func (p *pin) readOrWriteFields(c *codec) {
	var o origin
	if !c.reading {
		o = p.origin.Value()
	}
	expires := p.expiresAt()
	holders := p.holderSlots()
	unproven := p.unprovenSlots()
	c.readOrWriteFixed(p.ref[:])
	readOrWriteEnum(c, "kind", &p.kind)
	c.readOrWriteInt(&p.size)
	c.readOrWriteByte(&p.replicas)
	c.readOrWriteBool(&p.bare)
	c.readOrWriteInt(&expires)
	c.readOrWriteUint(&p.index)
	c.readOrWriteInternedPeer(&o.by)
	c.readOrWriteInterned(&o.source)
	if c.hasVersion2Fields(p.hasReplicaInfo()) {
		c.readOrWriteMembers(&holders)
		c.readOrWriteMembers(&unproven)
		c.failOnReason(reasonUnless(len(holders)+len(unproven) > 0, "nobody has a copy"))
	}
	if !c.reading {
		return
	}
	p.origin = newOrigin(o.by, o.source)
	p.setExpires(expires)
	p.setHolders(holders)
	p.setUnproven(unproven)
	both := slices.ContainsFunc(unproven, func(x slot) bool { return slices.Contains(holders, x) })
	c.failOnReason(reasonUnless(!p.ref.IsZero(), "id is zero"), checkReplicas(int64(p.replicas)),
		reasonUnless(!both, "a copy is unproven and verified"))
}

func (n *name) readOrWriteFields(c *codec) {
	lookup := n.lookupForm()
	display := n.displayForm()
	c.readOrWriteText("lookup", &lookup, 1, LookupBytesMax)
	c.readOrWriteDisplayName(&display, lookup, NameBytesMax)
	if c.reading {
		*n = *newName(lookup, display)
		n.ref = new(content.ID) // replaced by the pin's pointer in attachNamesToPins
	}
	c.readOrWriteFixed(n.ref[:])
	c.readOrWriteInt(&n.at)
	c.readOrWriteUint(&n.index)
	c.readOrWriteInternedPeer(&n.by)
}

func (h *nameHistory) readOrWriteFields(c *codec) {
	c.readOrWriteText("lookup", &h.lookup, 1, LookupBytesMax)
	c.readOrWriteUint(&h.unbound)
	n := c.readOrWriteLength(len(h.versions), HistoryMax)
	c.failOnReason(reasonUnless(n > 0, "history is empty"))
	if c.reading {
		h.versions = make([]version, n)
	}
	for i := range h.versions {
		v := &h.versions[i]
		c.readOrWriteDisplayName(&v.display, h.lookup, LookupBytesMax)
		c.readOrWriteFixed(v.id[:])
		c.readOrWriteByte((*byte)(&v.kind))
		c.readOrWriteInt(&v.size)
		c.readOrWriteInt(&v.at)
		c.readOrWriteUint(&v.index)
		c.readOrWriteInternedPeer(&v.by)
		c.failOnReason(reasonUnless(v.id.IsZero() == (v.kind == 0) && (v.kind == 0 || v.kind.IsKnown()), "kind is unknown"))
	}
}

func (x *Change) readOrWriteFields(c *codec) {
	c.readOrWriteUint(&x.Index)
	c.readOrWriteInt(&x.At)
	c.readOrWritePeer("by", &x.By)
	readOrWriteEnum(c, "op", &x.Op)
	c.readOrWriteText("subject", &x.Subject, 0, NameBytesMax)
}

func (s *session) readOrWriteFields(c *codec) {
	c.readOrWriteUint(&s.index)
	c.readOrWriteFixed(s.client[:])
	c.readOrWriteUint(&s.seq)
	if !readOrWritePresence(c, &s.outcome) {
		return
	}
	o := s.outcome
	readOrWriteEnum(c, "code", &o.code)
	c.readOrWriteByte((*byte)(&o.reason))
	c.readOrWriteUint(&o.current)
	c.readOrWriteInt(&o.dropped)
	c.readOrWriteBool(&o.more)
	if readOrWritePresence(c, &o.binding) {
		b := o.binding
		c.readOrWriteText("name", &b.Name, 1, NameBytesMax)
		c.readOrWriteFixed(b.ID[:])
		readOrWriteEnum(c, "kind", &b.Kind)
		c.readOrWriteInt(&b.Size)
		c.readOrWritePeer("by", &b.By)
		c.readOrWriteInt(&b.At)
		c.readOrWriteUint(&b.Index)
	}
	c.failOnReason(reasonUnless(int(o.reason) < len(reasonTexts), "reason is unknown"),
		reasonUnless(*o != outcome{code: OK}, "a plain result is written out"))
}
