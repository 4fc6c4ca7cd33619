package coord

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/members/follower"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
)

// Known returns the groups that this peer follows, is a member of or was a member of, sorted by local name.
// If two groups have the same name, the group that this peer is no longer a member of comes last.
func (c *Coord) Known() []Known {
	c.mu.Lock()
	defer c.mu.Unlock()
	var list, before []Known
	for id, g := range c.groups {
		switch k := (Known{ID: id, Name: g.Name()}); {
		case !g.isFormerMember():
			list = append(list, k)
		case c.followed.Get(id) == nil:
			before = append(before, k)
		}
	}
	for _, f := range c.followed.All() {
		if g := c.groups[f.ID()]; g == nil || g.isFormerMember() {
			list = append(list, Known{ID: f.ID(), Name: f.Name(), Follows: true})
		}
	}
	list = append(list, before...)
	slices.SortStableFunc(list, func(a, b Known) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// FindKnown finds a group by its local name or its ID. Error: ErrNoGroup.
func (c *Coord) FindKnown(what string) (Known, error) {
	if err := c.life.Err(); err != nil {
		return Known{}, err
	}
	for _, k := range c.Known() {
		if k.Name == what || k.ID.String() == what {
			return k, nil
		}
	}
	return Known{}, fmt.Errorf("%w: %.80q", ErrNoGroup, what)
}

func (g *Group) isFormerMember() bool { return g.groupFile().WhyInactive() != nil }

// Follow starts to read the group of a link without being a member. The argument name is the group's name on
// this peer; "" means the name in the link. Follow fails if no member answers.
//
// Errors: ErrExists, ErrUnreachable, or a *RefusedError if this peer may not read the group.
func (c *Coord) Follow(ctx context.Context, l Link, name string) (_ Known, err error) {
	ctx, end, err := c.life.Use(ctx)
	if err != nil {
		return Known{}, err
	}
	defer end(&err)
	c.membershipMu.Lock()
	defer c.membershipMu.Unlock()
	name = cmp.Or(name, l.Name)
	if err := c.checkNewGroupName(name, l.Group); err != nil {
		return Known{}, err
	}
	if k, err := c.FindKnown(l.Group.String()); err == nil && (k.Follows || !c.isFormerMember(k.ID)) {
		return Known{}, report.Explainf(ErrExists, "this device is in the group or follows it, as %q", k.Name)
	}
	if len(c.followed.All()) >= follower.Max {
		return Known{}, report.Explainf(ErrInvalid, "this device already follows %d groups, the maximum", follower.Max)
	}
	cl := c.Client(l.Group)
	cl.follows = c.followed.New(l, name)
	st, _, err := cl.Status(ctx)
	if err == nil && st.Group != l.Group {
		err = errors.New("the member's answer is of another group")
	}
	if err != nil {
		return Known{}, fmt.Errorf("follow group %s: %w", l.Group.Short(), err)
	}
	if err := c.followed.Add(cl.follows); err != nil {
		return Known{}, err
	}
	chans.TrySend(c.added, struct{}{}) // makes Run refresh the group immediately
	return Known{ID: l.Group, Name: name, Follows: true}, nil
}

func (c *Coord) isFormerMember(id GroupID) bool {
	g, err := c.groupByID(id)
	return err == nil && g.isFormerMember()
}

// Unfollow stops following a group, and removes its cached answers. Error: ErrNoGroup.
func (c *Coord) Unfollow(what string) (Known, error) {
	if err := c.life.Err(); err != nil {
		return Known{}, err
	}
	c.membershipMu.Lock()
	defer c.membershipMu.Unlock()
	k, err := c.FindKnown(what)
	if err != nil {
		return k, err
	}
	if !k.Follows {
		return k, report.Explainf(ErrInvalid, "this device is a member of %q", k.Name)
	}
	return k, c.followed.Remove(k.ID)
}

// findGroupFollower returns nil if this peer is a member of the group, or does not follow it.
func (c *Coord) findGroupFollower(id GroupID) *follower.Follower {
	if g, err := c.groupByID(id); err == nil && !g.isFormerMember() {
		return nil
	}
	return c.followed.Get(id)
}

// refreshFollower reads the group's status and members, and also its pins if they have changed. The Client
// caches the answers in f.
func (c *Coord) refreshFollower(ctx context.Context, f *follower.Follower) error {
	if c.findGroupFollower(f.ID()) != f {
		return nil
	}
	cl := c.Client(f.ID())
	if _, _, err := cl.Status(ctx); err != nil {
		return err
	}
	_, fresh, err := cl.Members(ctx, ReadOptions{})
	if err != nil {
		return err
	}
	if current, err := f.ConfirmPins(fresh.Index); current || err != nil {
		return err
	}
	for _, err := range cl.pinPages(ctx, ReadOptions{}, true) {
		if err != nil {
			return err
		}
	}
	return nil
}

// FindPinGroup returns the ID of the first known group that has pinned a content, and has p as a member. It asks no other peer.
func (c *Coord) FindPinGroup(p peer.ID, id content.ID) (group string, ok bool) {
	for _, k := range c.Known() {
		if cl := c.Client(k.ID); cl.knowsMember(p) && cl.knowsPin(id) {
			return k.ID.String(), true
		}
	}
	return "", false
}

func (cl *Client) knowsMember(p peer.ID) (isMember bool) {
	if cl.groupFollower() != nil {
		return slices.ContainsFunc(cl.likelySources(""), func(member peer.AddrInfo) bool { return member.ID == p })
	}
	cl.viewOwnState(func(s *pinset.State) { _, isMember = s.Member(pinset.Peer(p.String())) })
	return isMember
}

// PinSources returns the other members of this peer's groups that have pinned a content. It asks no other peer.
func (c *Coord) PinSources(id content.ID) (members []peer.AddrInfo) {
	for _, k := range c.Known() {
		if cl := c.Client(k.ID); cl.knowsPin(id) {
			members = append(members, cl.likelySources("")...)
		}
	}
	return members
}

// MayNeedReplica reports whether a group has pinned a content, or can't say that now. The parts of such a replica may be the
// last ones.
func (c *Coord) MayNeedReplica(id content.ID) bool {
	isPinned := slices.ContainsFunc(c.Groups(), func(g *Group) bool { return c.Client(g.ID()).knowsPin(id) })
	return isPinned || c.isWantedByOtherGroup(nil, id)
}

// knowsPin looks for a pin in this member's state, or in the cache of a followed group.
func (cl *Client) knowsPin(id content.ID) (isPinned bool) {
	if f := cl.groupFollower(); f != nil {
		pins, _, _, _ := f.Pins()
		return slices.ContainsFunc(pins, func(p Pin) bool { return p.ID == id })
	}
	cl.viewOwnState(func(s *pinset.State) { _, isPinned = s.Pin(id) })
	return isPinned
}

// likelySources returns the peers that may have some pinned content. The parameter by is the peer that pinned it.
func (cl *Client) likelySources(by Peer) (list []peer.AddrInfo) {
	if g, err := cl.c.groupByID(cl.group); err == nil && cl.groupFollower() == nil {
		if id, err := peer.Decode(string(by)); err == nil {
			list = append(list, g.memberAddrInfo(id))
		}
		return append(list, g.otherMembers()...)
	}
	all, _ := cl.listMembersToAsk()
	if id, err := peer.Decode(string(by)); err == nil && !slices.ContainsFunc(all, func(p peer.AddrInfo) bool { return p.ID == id }) {
		list = append(list, peer.AddrInfo{ID: id})
	}
	return append(list, all...)
}

func (cl *Client) memberAddrInfo(p peer.ID) peer.AddrInfo {
	if f := cl.groupFollower(); f != nil {
		return f.AddrsOf(p)
	}
	if g, err := cl.c.groupByID(cl.group); err == nil {
		return g.memberAddrInfo(p)
	}
	return peer.AddrInfo{ID: p}
}
