package coord

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/members/ask"
	"github.com/p2pshare/p2pshare/coord/internal/members/invite"
	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
)

// PinOptions describe the content to pin, and how to store it. Coord.PinOf returns them for a share.
type PinOptions struct {
	Name share.Name // empty: pin without a name
	ID   content.ID
	Kind Kind // 0: KindFile
	// Size is the size in bytes, as in Share.Size. If it is too small, members can't store the content.
	Size     int64
	Replicas int       // number of replicas; 0: 3 replicas; ReplicasAll: one on each member
	Expires  time.Time // zero: never
	Source   *Source   // a peer that has the content at the moment; nil: members search for it
	// Expect makes Pin fail with ErrConflict if another client has changed the name in the meantime. It is
	// the expected log index of the name's binding or, without a name, of the pin. The zero value ExpectNone
	// means that there is no binding or pin yet. Repeating the same pin is not a conflict.
	Expect Expect
	// Original has the modes and times with which the name is restored; see share.Library.OriginalOf. Zero: no change.
	Original share.Original
}

// PinOf returns the options for pinning a share of this peer. Members download it from this peer. Replicas is
// 0, which means 3. A group with fewer members can't reach that number.
func (c *Coord) PinOf(s share.Share) PinOptions {
	o := PinOptions{Name: s.Name, ID: s.ID, Kind: KindFile, Size: s.Size, Source: &Source{Peer: c.me}}
	if s.Kind == share.KindDir {
		o.Kind = KindDir
	}
	o.Source.Addrs = c.ownAddrs()
	return o
}

// Pin pins content, and binds a name to it. It returns the log index of this change.
func (cl *Client) Pin(ctx context.Context, o PinOptions) (index uint64, err error) {
	r := wire.Request{
		Op:       wire.OpPin,
		ID:       &o.ID,
		Kind:     cmp.Or(o.Kind, KindFile),
		Size:     o.Size,
		Replicas: int64(cmp.Or(o.Replicas, replica.ReplicasDefault)),
		Source:   cl.sourceWithOriginals(o),
		Expect:   o.Expect,
	}
	if !o.Expires.IsZero() {
		r.Expires = o.Expires.UnixMilli()
		r.TTL = max(0, r.Expires-cl.c.wall().UnixMilli())
	}
	if o.Name != "" {
		r.Name = string(o.Name)
		r.Lookup = o.Name.Lookup()
	}

	a, err := cl.sendChange(ctx, r)
	return a.Index, err
}

// sourceWithOriginals returns the source to store for a pin. It has the modes and times of all names of the content.
func (cl *Client) sourceWithOriginals(o PinOptions) *Source {
	if o.Source == nil && o.Original == (share.Original{}) {
		return nil // the pin keeps its source
	}
	var earlier pinset.Pin
	cl.viewOwnState(func(s *pinset.State) { earlier, _ = s.Pin(o.ID) })
	return cmp.Or(o.Source, earlier.Source, &Source{Peer: cl.c.me}).WithOriginal(o.Name, o.Original, earlier.Source)
}

// Unpin removes a name. It also removes the pin, unless the content has another name or was also pinned
// without a name.
func (cl *Client) Unpin(ctx context.Context, name string, expect Expect) (index uint64, err error) {
	if err := cl.c.life.Err(); err != nil {
		return 0, err
	}
	lookup, err := share.LookupForm(name)
	if err != nil {
		return 0, err
	}
	a, err := cl.sendChange(ctx, wire.Request{Op: wire.OpUnpin, Lookup: lookup, Expect: expect})
	return a.Index, err
}

// UnpinContent removes a pin and all its names.
func (cl *Client) UnpinContent(ctx context.Context, id content.ID, expect Expect) (index uint64, err error) {
	a, err := cl.sendChange(ctx, wire.Request{Op: wire.OpUnpin, ID: &id, Expect: expect})
	return a.Index, err
}

// Discard makes the members delete their replicas of unpinned content. Otherwise these stay for a day if there is
// space, in case the content is pinned again. The argument index is the result of Unpin or UnpinContent. Discard returns
// the members that did not answer, which delete their replicas later. Members delete the earlier versions of a name only for
// an admin.
func (cl *Client) Discard(ctx context.Context, ids []content.ID, index uint64) (silent []Peer, err error) {
	return cl.askAllToDiscard(ctx, wire.Request{Op: wire.OpDiscard, IDs: ids, After: index})
}

func (cl *Client) askAllToDiscard(ctx context.Context, request wire.Request) (silent []Peer, err error) {
	members, _, err := cl.Members(ctx, ReadOptions{Stale: true})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, wire.PollWait)
	defer cancel()
	_, o := cl.listMembersToAsk()
	var mu sync.Mutex
	forEachConcurrently(members, wire.PollsMax, func(m Member) {
		id, err := peer.Decode(string(m.Peer))
		if err == nil {
			_, err = cl.askMember(ctx, cl.memberAddrInfo(id), o, request)
		}
		if err != nil {
			mu.Lock()
			defer mu.Unlock()
			silent = append(silent, m.Peer)
		}
	})
	return silent, nil
}

// Invite creates an invitation that works once, and expires after ttl, which must be at least a millisecond.
// When Invite returns, the group has accepted the invitation. The secret is created on this machine, and is
// never sent.
func (cl *Client) Invite(ctx context.Context, as Admission, ttl time.Duration) (Token, error) {
	if ttl < time.Millisecond && cl.c.life.Err() == nil {
		return Token{}, report.Explainf(ErrInvalid, "an invitation for %s: it works for a millisecond at least", ttl)
	}
	var seed [32]byte
	rand.Read(seed[:])
	key := invite.NewToken(Link{}, seed).PublicKey()
	r := wire.Request{Op: wire.OpInvite, Token: &key, Admit: as, TTL: ttl.Milliseconds()}
	_, done, err := cl.writeAtMostOnce(ctx, ask.Write{Request: r, Seed: seed})
	if err != nil {
		return Token{}, err
	}
	l, err := cl.Link(ctx)
	return invite.NewToken(l, done.Seed), err
}

// KeepMajority makes Remove, Leave and RevokeVote fail with ErrConflict if they would leave too few voters online. Plan
// predicts that, but a voter may go offline in between.
func (cl *Client) KeepMajority() { cl.keepsMajority.Store(true) }

// Remove removes a member, whether it is online or not. For this peer itself, it is Leave.
func (cl *Client) Remove(ctx context.Context, p peer.ID) error {
	if p == cl.c.node.ID() && cl.c.isMemberOf(cl.group) {
		return cl.Leave(ctx)
	}
	_, err := cl.sendChange(ctx, wire.Request{Op: wire.OpRemove, Peer: Peer(p.String()), KeepMajority: cl.keepsMajority.Load()})
	return err
}

func (c *Coord) isMemberOf(id GroupID) bool {
	g, err := c.groupByID(id)
	return err == nil && g.groupFile().WhyInactive() == nil
}

// Leave removes this peer from the group. It returns when this peer has stopped taking part in the group, so
// that it can join again immediately. The last member ends the group, whose replicas become leftovers.
func (cl *Client) Leave(ctx context.Context) error {
	if cl.isLastMember() {
		if hasEnded, err := cl.c.endGroup(ctx, cl.group); hasEnded || err != nil {
			return err
		}
	}

	a, err := cl.sendChange(ctx, wire.Request{Op: wire.OpLeave, KeepMajority: cl.keepsMajority.Load()})
	g, notMember := cl.c.groupByID(cl.group)
	if notMember != nil {
		return err
	}
	if e, refused := errors.AsType[*RefusedError](err); refused && e.Why == RefusedRemoved && e.Index > g.groupFile().Joined {
		return g.awaitOrRecordOwnRemoval(ctx, record.Removal{By: e.By, Index: e.Index}) // the answer to an earlier attempt was lost
	}
	if err != nil && g.groupFile().WhyInactive() == nil && g.haveAllVotersGone(ctx) {
		return g.leaveEndedGroup(ctx)
	}
	if err != nil {
		return err
	}
	return g.awaitOrRecordOwnRemoval(ctx, record.Removal{By: cl.c.selfPeer(), Index: a.Index})
}

// Grant gives a role to a peer, which does not have to be a member.
func (cl *Client) Grant(ctx context.Context, p peer.ID, role Roles) error {
	_, err := cl.sendChange(ctx, wire.Request{Op: wire.OpGrant, Peer: Peer(p.String()), Role: role})
	return err
}

func (cl *Client) Revoke(ctx context.Context, p peer.ID, role Roles) error {
	_, err := cl.sendChange(ctx, wire.Request{Op: wire.OpRevoke, Peer: Peer(p.String()), Role: role})
	return err
}

// GrantVote lets a member vote. It gets the vote as soon as the number of voters can stay odd, also if Status.KeepsOneVoter
// was set.
func (cl *Client) GrantVote(ctx context.Context, p peer.ID) error {
	_, err := cl.sendChange(ctx, wire.Request{Op: wire.OpVote, Peer: Peer(p.String())})
	return err
}

// RevokeVote takes a member's vote, so that the group works while that member is offline. The member still pins and stores
// replicas. If one voter is left, Status.KeepsOneVoter is set. Errors: ErrNotFound if it may not vote, and ErrDenied for the last voter.
func (cl *Client) RevokeVote(ctx context.Context, p peer.ID) error {
	members, _, err := cl.Members(ctx, ReadOptions{})
	if err != nil {
		return err
	}
	i := slices.IndexFunc(members, func(m Member) bool { return m.Peer == Peer(p.String()) && m.MayVote })
	if i < 0 {
		return wire.Errorf(wire.WordNotFound, "that device has no vote")
	}
	if members[i].Vote == Voter { // a voter has these roles without a grant
		for _, role := range []Roles{RoleWriter, RoleStorage} {
			if err := cl.Grant(ctx, p, role); err != nil && !errors.Is(err, ErrExists) {
				return err
			}
		}
	}
	_, err = cl.sendChange(ctx, wire.Request{Op: wire.OpUnvote, Peer: members[i].Peer, KeepMajority: cl.keepsMajority.Load()})
	if err == nil {
		cl.awaitLossOfVote(ctx, members[i].Peer)
	}
	return err
}

// awaitLossOfVote waits until Raft does not count p for the majority, but at most for callWait. The leader changes that only after
// the command, and first hands over if p is the leader itself. A peer that is no member can't see this, and does not wait.
func (cl *Client) awaitLossOfVote(ctx context.Context, p Peer) {
	ctx, cancel := context.WithTimeout(ctx, callWait)
	defer cancel()
	for range retry.Attempts(ctx, retry.Plan{Min: retryWait, Max: retryMax}) {
		if n, err := cl.c.activeRaftNode(cl.group); err != nil || !n.HasVote(p) {
			return
		}
	}
}

// SetOpen sets whether every peer may read. By default, only peers with a role may read. If the Coord comes from Start, SetOpen
// refuses with share.ErrRefused to open a group in which a version of an unencrypted pin has a hidden file.
func (cl *Client) SetOpen(ctx context.Context, open bool) error {
	if !open {
		_, err := cl.sendChange(ctx, wire.Request{Op: wire.OpRevoke, Peer: pinset.Everyone, Role: RoleReader})
		return err
	}

	if err := cl.checkMayOpen(ctx); err != nil {
		return err
	}
	return cl.ForceOpen(ctx)
}

// ForceOpen lets every peer read, also the hidden files of the pins.
func (cl *Client) ForceOpen(ctx context.Context) error {
	_, err := cl.sendChange(ctx, wire.Request{Op: wire.OpGrant, Peer: pinset.Everyone, Role: RoleReader})
	return err
}

// Limits of a group's grace time: how long a member may be offline before other members replace its replicas.
const (
	GraceMin     = pinset.GraceMsMin * time.Millisecond
	GraceMax     = pinset.GraceMsMax * time.Millisecond
	GraceDefault = pinset.GraceMsDefault * time.Millisecond
)

// SetGrace changes the group's grace time. The new time must be between GraceMin and GraceMax.
func (cl *Client) SetGrace(ctx context.Context, d time.Duration) error {
	_, err := cl.sendChange(ctx, wire.Request{Op: wire.OpSet, Grace: d.Milliseconds()})
	return err
}

// MemberChange changes a member's own settings. Fields that are nil stay the same.
type MemberChange struct {
	Capacity *int64  // bytes for replicas; above 0
	Zone     *string // members in the same zone are likely to fail together
	NoStore  *bool   // true: store no replicas, and move existing ones to other members
	Adopt    *bool   // see MemberOptions
}

// ChangeMember changes this peer's settings in the group. Error: ErrNoGroup if it is not a member.
func (cl *Client) ChangeMember(ctx context.Context, c MemberChange) error {
	if err := cl.c.life.Err(); err != nil {
		return err
	}
	g, err := cl.c.groupByID(cl.group)
	if err != nil {
		return err
	}
	if c.Adopt != nil {
		if err := g.updateGroupFile(func(f *record.File) { f.Adopt = *c.Adopt }); err != nil {
			return err
		}
	}
	if c.Capacity == nil && c.Zone == nil && c.NoStore == nil {
		return nil
	}
	if c.Capacity == nil && c.NoStore != nil && !*c.NoStore && g.offersNoCapacity() {
		if o := cl.c.withDefaults(MemberOptions{}); o.Capacity > 0 {
			c.Capacity = &o.Capacity // the same default as for a new member
		}
	}
	_, err = cl.sendChange(ctx, wire.Request{Op: wire.OpUpdate, Change: &wire.MemberChange{Capacity: c.Capacity, Zone: c.Zone, NoStore: c.NoStore}})
	return err
}

// offersNoCapacity reports whether this member offers no capacity to the group, because it joined with NoStore.
func (g *Group) offersNoCapacity() bool {
	own, member := g.findMember(g.c.selfPeer())
	return member && own.Capacity == 0
}

// A write without an answer may still be executed: it can be in the log of a leader that has lost contact
// with the other members, or on its way to such a leader. The result is unknown until that leader is in
// contact again, so the error is ErrUnsure. A retry sends the same request with the same sequence number, so
// the group executes it only once.

// sendChange sends a change to the group. The group executes it only once, even if it arrives several times.
func (cl *Client) sendChange(ctx context.Context, r wire.Request) (wire.Answer, error) {
	a, _, err := cl.writeAtMostOnce(ctx, ask.Write{Request: r})
	return a, err
}

// writeAtMostOnce sends w, and returns the answer and the write that was answered. An earlier write for the
// same change may have an unknown result. Then the earlier write is repeated first. w is not sent if that
// result stays unknown, or if the earlier write is known to have made the change.
func (cl *Client) writeAtMostOnce(ctx context.Context, w ask.Write) (wire.Answer, ask.Write, error) {
	asked := w.Request
	key := ask.LazyKey(func() content.ID { return ask.WriteID(cl.group, asked) })

	before, again := cl.c.unsettled.Get(key)
	var done wire.Answer
	if again {
		var err error
		done, err = cl.sendAndTrackWrite(ctx, key, before)
		if !wire.IsFinal(err) {
			return done, before, err
		}
		if err == nil && (w.Op == wire.OpInvite || w.Op == wire.OpLeave || cl.stateHasRequestedSettings(w.Request)) {
			return done, before, nil
		}
		again = err == nil
	}

	w.Seq = cl.seq.Add(1)
	w.Client = cl.id
	a, err := cl.sendAndTrackWrite(ctx, key, w)
	if again && isRefusedAsDuplicate(w.Request, before.Request, done, err) {
		return done, before, nil // the earlier write has already made the change
	}
	return a, w, err
}

// sendAndTrackWrite sends a write, and remembers it while its result is unknown.
func (cl *Client) sendAndTrackWrite(ctx context.Context, key ask.LazyKey, w ask.Write) (wire.Answer, error) {
	a, err := cl.sendWithRetries(ctx, w.Request)
	switch {
	case errors.Is(err, ErrUnsure):
		cl.c.unsettled.Put(key, w)
	case wire.IsFinal(err):
		cl.c.unsettled.Drop(key)
	default:
		if _, before := cl.c.unsettled.Get(key); before { // this attempt was not executed, but an earlier one may have been
			err = wire.Unsure(err)
		}
	}

	if err == nil && w.Op != wire.OpLeave {
		cl.awaitApplied(ctx, a)
	}
	return a, err
}

// isRefusedAsDuplicate reports whether a write was refused only because an earlier write had the same effect.
func isRefusedAsDuplicate(r, earlier wire.Request, earlierAnswer wire.Answer, err error) bool {
	switch r.Op {
	case wire.OpGrant:
		return errors.Is(err, ErrExists)
	case wire.OpRevoke, wire.OpRemove, wire.OpUnpin:
		return errors.Is(err, ErrNotFound)
	case wire.OpPin:
		a, answered := errors.AsType[*AnswerError](err)
		return errors.Is(err, ErrConflict) && answered && a.Current == earlierAnswer.Index && r.Expires == earlier.Expires
	}
	return false
}

func (cl *Client) stateHasRequestedSettings(r wire.Request) (set bool) {
	cl.viewOwnState(func(s *pinset.State) {
		own, _ := s.Member(cl.c.selfPeer())
		switch c := r.Change; {
		case r.Op == wire.OpSet:
			set = s.Grace().Milliseconds() == r.Grace
		case r.Op == wire.OpUpdate && c != nil:
			set = isUnsetOrEqual(own.Capacity, c.Capacity) && isUnsetOrEqual(own.Zone, c.Zone) && isUnsetOrEqual(own.NoStore, c.NoStore)
		}
	})
	return set
}

func isUnsetOrEqual[T comparable](is T, want *T) bool { return want == nil || *want == is }

// awaitApplied waits until this peer's own copy of the group's state includes the write. Without this, a
// learner (a member without a vote) could read old data after its write, because it sends writes to other
// members.
func (cl *Client) awaitApplied(ctx context.Context, a wire.Answer) {
	if n, err := cl.c.activeRaftNode(cl.group); err == nil {
		n.AwaitEntry(ctx, a.Index, 0)
	}
}
