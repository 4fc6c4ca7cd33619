package groups

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"encoding/hex"
	"errors"
	"path/filepath"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/groupsafety"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// groupOps are the operations on a group that this peer is in or follows. For each operation, the map has the
// value of GroupDone.Did and the function that performs it.
var groupOps = map[string]struct {
	did string
	do  func(groupChange, context.Context, *GroupDone) error
}{
	"unfollow": {"unfollowed", groupChange.unfollowGroup},
	"set":      {"set", groupChange.changeSettings},
	"link":     {"link", groupChange.getLink},
	"invite":   {"invited", groupChange.createInvitation},
	"leave":    {"left", groupChange.leaveGroup},
	"remove":   {"removed", groupChange.removeMember},
	"grant":    {"granted", groupChange.grantRole},
	"revoke":   {"revoked", groupChange.revokeRole},
}

type groupChange struct {
	server *Server
	coord  *coord.Coord
	group  coord.Known
	client *coord.Client
	req    GroupRequest
	grace  time.Duration // req.Grace as a duration
}

// runGroupOp performs an operation on a group. op is a key of groupOps, or an operation that creates, joins,
// follows, backs up or repairs a group.
func (s *Server) runGroupOp(ctx context.Context, c *coord.Coord, op string, req GroupRequest, out *api.Stream) (*GroupDone, error) {
	grace := time.Duration(req.Grace * float64(time.Second))
	if grace != 0 && (grace < coord.GraceMin || grace > coord.GraceMax) {
		return nil, fault.Errorf(fault.Usage, "the grace time must be between %s and %d days", coord.GraceMin, int(coord.GraceMax.Hours()/24))
	}
	switch op {
	case "recover", "backup", "restore":
		if op == "backup" && filepath.IsAbs(req.File) {
			if err := s.cfg.Library.CheckMounted(filepath.Dir(req.File)); err != nil {
				return nil, err
			}
		}
		return runBackupOrRecoveryOp(ctx, c, op, req)
	case "create", "join":
		enter := createGroup
		if op == "join" {
			enter = func(ctx context.Context, c *coord.Coord, req GroupRequest, o coord.MemberOptions) (*GroupDone, error) {
				return s.joinGroup(ctx, c, req, o, out)
			}
		}
		o := coord.MemberOptions{Capacity: req.Capacity, Zone: req.Zone, NoStore: req.NoStore, Adopt: req.Adopt, Grace: grace}
		done, err := enter(ctx, c, req, o)
		if err == nil {
			done.Warning = groupsafety.WarnAboutCapacity(req.Capacity, s.cfg.Library.Usage())
		}
		return done, err
	case "follow":
		return s.followGroup(ctx, c, req)
	}
	g, err := pickKnownGroup(c, req.Group)
	if err != nil {
		return nil, err
	}
	known, ok := groupOps[op]
	if !ok {
		return nil, fault.Errorf(fault.Usage, "unknown op %q", share.Escape(op))
	}
	done := &GroupDone{Did: known.did, Group: g.Name, ID: g.ID.String(), Peer: req.Peer, Role: req.Role, Everyone: req.Everyone}
	err = known.do(groupChange{s, c, g, c.Client(g.ID), req, grace}, ctx, done)
	if errors.Is(err, coord.ErrDenied) && s.pollMembers(ctx, g).NoAdmin {
		err = fault.Errorf(fault.Refused, "only an admin may do that, and no admin of %q is online", share.Escape(g.Name)).WithKey("group.no_admin", nil).WithHint("%s", NoAdminRemedy)
	}
	return done, groupsafety.ExplainLostMajority(err)
}

func createGroup(ctx context.Context, c *coord.Coord, req GroupRequest, o coord.MemberOptions) (*GroupDone, error) {
	g, recovery, err := c.Create(ctx, req.Group, o)
	if err != nil {
		return nil, err
	}
	return &GroupDone{Did: "created", Group: g.Name(), ID: g.ID().String(), RecoveryKey: hex.EncodeToString(ed25519.PrivateKey(recovery).Seed())}, nil
}

func (s *Server) joinGroup(ctx context.Context, c *coord.Coord, req GroupRequest, o coord.MemberOptions, out *api.Stream) (*GroupDone, error) {
	t, err := coord.ParseToken(req.Token)
	if err != nil {
		return nil, fault.Errorf(fault.Usage, "%s", fault.OneLine(err.Error())).WithHint("p2pshare group invite prints one").OfKind("no_invitation")
	}
	g, err := c.JoinWithNotes(ctx, t, req.Group, o, func(member peer.ID, predicate string) {
		out.Note(s.nameOf(member) + " " + predicate)
	})
	if _, answered := errors.AsType[*coord.AnswerError](err); answered && errors.Is(err, coord.ErrExists) {
		return nil, fault.Errorf(fault.Refused, "this device is a member of the group already, but its data of the group is not on this disk").WithKey("error.member_already", nil).
			WithHint("ask an admin of the group to run p2pshare group remove %s, and then run this command again", s.cfg.Node.ID())
	}
	if errors.Is(err, node.ErrElsewhere) && !errors.As(err, new(*node.NoRouteError)) {
		return nil, fault.Of(err).WithHint("between networks, this device and a member need the same bootstrap peer, or both need: p2pshare config set internet true").
			AddHint("if they have that, the invitation may be used or expired: ask for another")
	}
	if err != nil {
		return nil, err
	}
	return &GroupDone{Did: "joined", Group: g.Name(), ID: g.ID().String()}, nil
}

// nameOf returns the name of a device for a note: its petname, the name that it gives itself, or its shortened ID.
func (s *Server) nameOf(p peer.ID) string {
	trust, _ := s.cfg.Library.Trust() // without it, there are no petnames
	alias := s.cfg.Aliases.All()[p]
	for _, n := range s.cfg.Node.Neighbors() {
		if n.ID == p {
			alias = n.Alias
		}
	}
	return share.Escape(cmp.Or(string(trust.Petname(p)), alias, share.ShortPeer(p)))
}

// AddPeers adds the peers that the user has named to the link of a group. This helps if all members in the link have left the
// group, but one of the named peers is a member.
func AddPeers(ctx context.Context, n *node.Node, l coord.Link, peers []peer.AddrInfo) coord.Link {
	ctx, cancel := context.WithTimeout(ctx, groupWait)
	defer cancel()
	var named []peer.AddrInfo
	for _, p := range peers {
		if p, err := n.Learn(ctx, p); err == nil && p.ID != n.ID() {
			named = append(named, p)
		}
	}
	l.Members = append(named, l.Members...)
	return l
}

func (s *Server) followGroup(ctx context.Context, c *coord.Coord, req GroupRequest) (*GroupDone, error) {
	l, err := coord.ParseLink(req.Link)
	if err != nil {
		return nil, fault.Errorf(fault.Usage, "%s", fault.OneLine(err.Error())).WithHint("p2pshare group link prints one, at a member")
	}
	k, err := c.Follow(ctx, AddPeers(ctx, s.cfg.Node, l, s.cfg.Peers), req.Group)
	if refused, ok := errors.AsType[*coord.RefusedError](err); ok && refused.Why == coord.RefusedStranger {
		return nil, fault.Errorf(fault.Refused, "this device has no permission to read group %q", share.Escape(l.Name)).
			WithHint("ask an admin of the group for permission: p2pshare group grant %s reader (or: p2pshare group grant everyone reader)", s.cfg.Node.ID())
	}
	if err != nil {
		return nil, err
	}
	return &GroupDone{Did: "following", Group: k.Name, ID: k.ID.String()}, nil
}

func (c groupChange) unfollowGroup(_ context.Context, done *GroupDone) error {
	if !c.group.Follows {
		return fault.Errorf(fault.Usage, "this device is a member of %q", share.Escape(c.group.Name)).WithHint("p2pshare group leave")
	}
	_, err := c.coord.Unfollow(c.group.ID.String())
	if err == nil {
		c.server.endRepeatsOfGroup(c.group.ID, done)
	}
	return err
}

// changeSettings changes the settings of the group, and those of this peer as a member.
func (c groupChange) changeSettings(ctx context.Context, done *GroupDone) error {
	m := c.req.Member
	if c.grace == 0 && (m == nil || *m == MemberRequest{}) {
		return fault.Errorf(fault.Usage, "no setting given").WithHint("p2pshare help group set")
	}
	if c.grace != 0 {
		if err := c.client.SetGrace(ctx, c.grace); err != nil {
			return err
		}
	}
	if m == nil {
		return nil
	}
	if m.Capacity != nil {
		done.Warning = groupsafety.WarnAboutCapacity(*m.Capacity, c.server.cfg.Library.Usage())
		if m.NoStore == nil && *m.Capacity > 0 { // a user who sets a capacity wants to store replicas, so NoStore becomes false
			m.NoStore = new(bool)
		}
	}
	return c.client.ChangeMember(ctx, coord.MemberChange(*m))
}

func (c groupChange) getLink(ctx context.Context, done *GroupDone) error {
	l, err := c.client.Link(ctx)
	done.Link = l.String()
	return err
}

// InvitationLife is the default lifetime of an invitation.
const InvitationLife = 24 * time.Hour

func (c groupChange) createInvitation(ctx context.Context, done *GroupDone) error {
	as, err := parseAdmission(c.req.Role, c.req.Force)
	if err != nil {
		return err
	}
	ttl := cmp.Or(time.Duration(c.req.TTL*float64(time.Second)), InvitationLife)
	if ttl < 0 {
		return fault.Errorf(fault.Usage, "the invitation lifetime must be positive")
	}
	t, err := c.client.Invite(ctx, as, ttl)
	if err != nil {
		return err
	}
	done.Role = cmp.Or(c.req.Role, as.String())
	done.Token = t.String()
	done.Expires = time.Now().Add(ttl).UTC().Truncate(time.Second)

	if st, _, err := c.client.Status(ctx); err == nil && st.KeepsOneVoter && as == coord.AsVoter {
		done.Warning = coord.SuccessorText
	}
	return nil
}

func (c groupChange) leaveGroup(ctx context.Context, done *GroupDone) error {
	if c.group.Follows {
		return fault.Errorf(fault.Usage, "this device follows %q but is not a member", share.Escape(c.group.Name)).WithHint("p2pshare group unfollow")
	}
	if err := c.refuseUnsafeChange(ctx, "leave", true); err != nil {
		return err
	}
	done.Copies, done.CopiesSize = c.coord.HeldFor(c.group.ID)
	err := c.client.Leave(ctx)
	if errors.Is(err, coord.ErrRemoved) || errors.Is(err, coord.ErrSplit) {
		c.server.endRepeatsOfGroup(c.group.ID, done)
		return c.coord.Forget(ctx, c.group.ID) // this peer is out of the group already, so it only removes its own data
	}
	if err != nil {
		return err
	}
	return c.server.forgetLeftGroup(ctx, c.coord, c.group.ID, done)
}

// forgetLeftGroup deletes the data of a group that this peer has just left. If that is gone already, this peer was the last member.
func (s *Server) forgetLeftGroup(ctx context.Context, c *coord.Coord, id coord.GroupID, done *GroupDone) error {
	s.endRepeatsOfGroup(id, done)
	err := c.Forget(ctx, id)
	if errors.Is(err, coord.ErrNoGroup) {
		done.HasEnded = true
		return nil
	}
	return err
}

func (c groupChange) removeMember(ctx context.Context, done *GroupDone) error {
	if err := c.refuseUnsafeChange(ctx, "remove", true); err != nil {
		return err
	}
	err := c.client.Remove(ctx, c.req.Peer)
	if err != nil || c.group.Follows || c.req.Peer != c.server.cfg.Node.ID() {
		return err
	}
	return c.server.forgetLeftGroup(ctx, c.coord, c.group.ID, done)
}

func (c groupChange) grantRole(ctx context.Context, done *GroupDone) error {
	if c.req.Role == roleVoter && !c.req.Everyone {
		return c.changeVote(ctx, done, c.client.GrantVote)
	}
	role, err := c.parseRole()
	if err != nil {
		return err
	}
	switch {
	case !c.req.Everyone:
		return c.client.Grant(ctx, c.req.Peer, role)
	case c.req.Force:
		return c.client.ForceOpen(ctx)
	}
	return c.client.SetOpen(ctx, true)
}

func (c groupChange) revokeRole(ctx context.Context, done *GroupDone) error {
	if !c.req.Everyone {
		if err := c.refuseUnsafeChange(ctx, "revoke", false); err != nil {
			return err
		}
		if c.req.Role == roleVoter {
			return c.changeVote(ctx, done, c.client.RevokeVote)
		}
	}
	role, err := c.parseRole()
	if err != nil {
		return err
	}
	if c.req.Everyone {
		return c.client.SetOpen(ctx, false)
	}
	return c.client.Revoke(ctx, c.req.Peer, role)
}

// changeVote grants or revokes a vote, and warns if the result is not what the user probably wants.
func (c groupChange) changeVote(ctx context.Context, done *GroupDone, change func(context.Context, peer.ID) error) error {
	err := change(ctx, c.req.Peer)
	if errors.Is(err, coord.ErrInvalid) {
		return fault.Errorf(fault.Refused, "the group's leader is too old to change votes").WithHint("update p2pshare there; p2pshare group status names the leader")
	}
	if err != nil {
		return err
	}
	members, _, _ := c.client.Members(ctx, coord.ReadOptions{Stale: true}) // after an error there is no warning
	done.Warning = groupsafety.WarnAboutVotes(members)
	return nil
}

func (c groupChange) parseRole() (coord.Roles, error) {
	role, err := parseRoleName(c.req.Role)
	if err == nil && c.req.Everyone && role != coord.RoleReader {
		return 0, fault.Errorf(fault.Usage, "the only role for everyone is reader")
	}
	return role, err
}

func (c groupChange) refuseUnsafeChange(ctx context.Context, op string, checkLastReplica bool) error {
	if c.req.Force {
		return nil
	}
	return c.server.refuseUnsafeChange(ctx, c.client, PlanRequest{Op: op, Peer: c.req.Peer, Role: c.req.Role}, checkLastReplica)
}
