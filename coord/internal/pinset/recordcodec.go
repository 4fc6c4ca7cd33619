package pinset

import (
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
)

func (g *Group) codeFields(c *codec) {
	c.codeFixed(g.ID[:])
	c.codeText("group", &g.Name, 1, NameBytesMax)
	c.codePeer("founder", &g.Founder)
	c.codeFixed(g.Recovery[:])
	c.codeInt(&g.At)
	c.codeUint(&g.Index)
	c.codeUint(&g.Epoch)
	c.failOnReason(checkRange("epoch", g.Epoch, 1, IntMax))
	c.codePeer("by", &g.EpochBy)
	c.codeInt(&g.EpochAt)
	c.codeUint(&g.EpochIndex)
	c.codeFixed(g.EpochState[:])
	if c.hasVersion2Fields(g.Grace != 0) {
		c.codeInt(&g.Grace)
		c.failOnReason(checkGrace(g.Grace))
	}
}

func (m *mark) codeFields(c *codec) {
	c.codeUint(&m.index)
	c.codeFixed(m.hash[:])
}

func (m *Member) codeFields(c *codec) {
	c.codePeer("member", &m.Peer)
	codeEnum(c, "vote", &m.Vote, voteWords)
	c.codeBool(&m.MayVote)
	c.codeBool(&m.NoStore)
	c.codeInt(&m.Capacity)
	c.codeText("zone", &m.Zone, 0, ZoneBytesMax)
	c.codeAddrs(&m.Addrs)
	c.codePeer("by", &m.By)
	c.codeInt(&m.At)
	c.codeUint(&m.Index)
	if c.hasVersion2Fields(m.Away || m.Unproven) {
		c.codeBool(&m.Away)
		c.codeBool(&m.Unproven)
		c.failOnReason(reasonUnless(m.Away || m.Unproven, "is neither away nor unproven"))
	}
}

func (g *grant) codeFields(c *codec) {
	c.codePeer("peer", &g.peer)
	c.codeByte((*byte)(&g.roles))
	c.failOnReason(reasonUnless(g.roles > 0 && g.roles < rolesEnd, "roles are unknown"))
}

func (t *Tombstone) codeFields(c *codec) {
	c.codePeer("peer", &t.Peer)
	c.codePeer("by", &t.By)
	c.codeInt(&t.At)
	c.codeUint(&t.Index)
}

func (t *Token) codeFields(c *codec) {
	c.codeFixed(t.Token[:])
	codeEnum(c, "role", &t.Role, admissionWords)
	c.codeInt(&t.Expires)
	c.codePeer("issuer", &t.Issuer)
	c.codeInt(&t.At)
	c.codeUint(&t.Index)
	c.codeString((*string)(&t.UsedBy))
	c.failOnReason(reasonUnless(t.UsedBy == "" || checkPeer("", t.UsedBy) == "", "used by nobody"))
	c.codeUint(&t.UsedIndex)
}

func (p *pin) codeFields(c *codec) {
	var o origin
	if !c.reading {
		o = p.origin.Value()
	}
	expires, holders, unproven := p.expiresAt(), p.holderSlots(), p.unprovenSlots()
	c.codeFixed(p.ref[:])
	codeEnum(c, "kind", &p.kind, kindWords)
	c.codeInt(&p.size)
	c.codeByte(&p.replicas)
	c.codeBool(&p.bare)
	c.codeInt(&expires)
	c.codeUint(&p.index)
	c.codeSharedPeer(&o.by)
	c.codeShared(&o.source)
	if c.hasVersion2Fields(p.hasReplicaInfo()) {
		c.codeMembers(&holders)
		c.codeMembers(&unproven)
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

func (n *name) codeFields(c *codec) {
	lookup, display := n.lookupForm(), n.displayForm()
	c.codeText("lookup", &lookup, 1, LookupBytesMax)
	c.codeDisplayName(&display, lookup, NameBytesMax)
	if c.reading {
		*n = *newName(lookup, display)
		n.ref = new(content.ID) // replaced by the pin's pointer in deriveNames
	}
	c.codeFixed(n.ref[:])
	c.codeInt(&n.at)
	c.codeUint(&n.index)
	c.codeSharedPeer(&n.by)
}

func (p *past) codeFields(c *codec) {
	c.codeText("lookup", &p.lookup, 1, LookupBytesMax)
	c.codeUint(&p.unbound)
	n := c.codeLength(len(p.versions), HistoryMax)
	c.failOnReason(reasonUnless(n > 0, "history is empty"))
	if c.reading {
		p.versions = make([]version, n)
	}
	for i := range p.versions {
		v := &p.versions[i]
		c.codeDisplayName(&v.display, p.lookup, LookupBytesMax)
		c.codeFixed(v.id[:])
		c.codeByte((*byte)(&v.kind))
		c.codeInt(&v.size)
		c.codeInt(&v.at)
		c.codeUint(&v.index)
		c.codeSharedPeer(&v.by)
		c.failOnReason(reasonUnless(v.id.IsZero() == (v.kind == 0) && (v.kind == 0 || kindWords.isKnown(v.kind)), "kind is unknown"))
	}
}

func (x *Change) codeFields(c *codec) {
	c.codeUint(&x.Index)
	c.codeInt(&x.At)
	c.codePeer("by", &x.By)
	codeEnum(c, "op", &x.Op, opWords)
	c.codeText("subject", &x.Subject, 0, NameBytesMax)
}

func (s *session) codeFields(c *codec) {
	c.codeUint(&s.index)
	c.codeFixed(s.client[:])
	c.codeUint(&s.seq)
	if !codeOptional(c, &s.outcome) {
		return
	}
	o := s.outcome
	codeEnum(c, "code", &o.code, codeWords)
	c.codeByte((*byte)(&o.reason))
	c.codeUint(&o.current)
	c.codeInt(&o.dropped)
	c.codeBool(&o.more)
	if codeOptional(c, &o.binding) {
		b := o.binding
		c.codeText("name", &b.Name, 1, NameBytesMax)
		c.codeFixed(b.ID[:])
		codeEnum(c, "kind", &b.Kind, kindWords)
		c.codeInt(&b.Size)
		c.codePeer("by", &b.By)
		c.codeInt(&b.At)
		c.codeUint(&b.Index)
	}
	c.failOnReason(reasonUnless(int(o.reason) < len(reasonTexts), "reason is unknown"),
		reasonUnless(*o != outcome{code: OK}, "a plain result is written out"))
}
