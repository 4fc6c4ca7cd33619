package coord

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftlog"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	sharereport "github.com/p2pshare/p2pshare/share/report"
)

type RecoverOptions struct {
	// Key is the group's private recovery key. Nil: this peer is an admin and signs with its own key.
	Key ed25519.PrivateKey
	// Seen is this member's Standing, as the user has seen and confirmed it. Recover fails if this member's
	// log has changed since then.
	Seen Standing
	// Behind lets Recover continue with this member's log even if another member has a longer log. After
	// ErrDiverged, Behind also lets Recover continue if the group may still be active.
	Behind bool
}

// Errors of Recover. It also returns ErrDenied.
var (
	// ErrHasLeader: the group has a leader. Recover then only works with the recovery key, and while no admin
	// is online.
	ErrHasLeader = errors.New("the group has a leader and needs no recovery")
	// ErrAhead: another member's log is longer. Call Recover on that member.
	ErrAhead = errors.New("another member's log is longer")
	// ErrMoved: this member's log has grown, or its leader is gone, since the user confirmed RecoverOptions.Seen.
	ErrMoved = errors.New("the state of the group has changed since it was shown")
)

// Recover begins a new epoch of a group that has permanently lost its quorum. This member becomes the only
// voter. Other members that are online become learners. Offline members are removed, and learn of it when
// they are online again. Everything in this member's log counts as committed. Changes that other members have
// committed without this one are lost.
//
// In a split group, Recover continues the half to which this member belongs. The members of the other half
// stay stopped, and can leave and join again.
//
// With the recovery key, Recover also helps a group that has a leader, but no admin. Call it on the leader.
// Nothing is lost then, and only the admins are removed.
//
// If this member has stopped with ErrDiverged and the group has a leader, Recover begins no epoch. It pins
// the content that the group lacks, and this member rejoins. Nothing is lost then.
//
// Errors: ErrHasLeader, ErrAhead, ErrMoved, ErrDenied, disk errors, and the error of ctx. If ctx has ended,
// the epoch may still have begun.
func (c *Coord) Recover(ctx context.Context, id GroupID, o RecoverOptions) (epoch uint64, err error) {
	ctx, end, err := c.life.Use(ctx)
	if err != nil {
		return 0, err
	}
	defer end(&err)
	g, err := c.groupByID(id)
	if err != nil {
		return 0, err
	}
	if errors.Is(g.stopError(), ErrDiverged) {
		return g.recoverDiverged(ctx, o)
	}
	survey, err := c.Survey(ctx, id)
	if err != nil {
		return 0, err
	}
	leader := survey.Leader()
	if survey.Split == nil {
		switch self := survey.Members[0]; {
		case leader != "" && (!survey.NoAdmin || o.Key == nil):
			return 0, ErrHasLeader
		case leader != "" && leader != self.Peer:
			return 0, sharereport.Errorf("%w: that of %s, which leads", ErrAhead, sharereport.MentionMember(string(leader)))
		case survey.Ahead() != "" && !o.Behind:
			return 0, sharereport.Errorf("%w: that of %s", ErrAhead, sharereport.MentionMember(string(survey.Ahead())))
		case self.Last != o.Seen.Last || self.LastTerm != o.Seen.LastTerm:
			return 0, ErrMoved
		case leader == "" && o.Seen.Leader != "": // more members would be excluded than the user has seen
			return 0, sharereport.Errorf("the group has lost its leader, so %w", ErrMoved)
		}
	}
	key, err := chooseEpochSigningKey(g.groupFile(), o.Key, c.node.Key(), c.selfPeer())
	if err != nil {
		return 0, err
	}
	if leader != "" {
		if err := g.removeOtherVotes(ctx, survey); err != nil {
			return 0, err
		}
	}
	if err := g.runWithMemberStopped(ctx, func(ctx context.Context) error { return g.beginNextEpoch(key, survey) }); err != nil {
		return 0, err
	}
	return g.groupFile().Epoch, g.awaitCondition(ctx, (*raftnode.Node).Leads)
}

// recoverDiverged is Recover for a member that has stopped with ErrDiverged.
func (g *Group) recoverDiverged(ctx context.Context, o RecoverOptions) (epoch uint64, err error) {
	err = g.runWithMemberStopped(ctx, g.restorePinsAndWipeLog)
	if Unavailable(err) && o.Behind {
		key, err := chooseEpochSigningKey(g.groupFile(), o.Key, g.c.node.Key(), g.c.selfPeer())
		if err != nil {
			return 0, err
		}
		if err := g.runWithMemberStopped(ctx, func(context.Context) error {
			return errors.Join(g.beginNextEpoch(key, Survey{}), g.deleteDivergedMarker())
		}); err != nil {
			return 0, err
		}
		return g.groupFile().Epoch, g.awaitCondition(ctx, (*raftnode.Node).Leads)
	}
	if err != nil {
		return 0, err
	}
	g.awaitOwnMembership(ctx)
	return g.groupFile().Epoch, nil
}

// removeOtherVotes makes this member, the leader, the only voter. Otherwise the other voters could elect a
// leader and accept changes, which the recovered group would not have. Offline voters lose their vote first, so that the online
// voters stay a majority. Learners can't get a vote meanwhile, because that takes at least lead.SteadyFor.
func (g *Group) removeOtherVotes(ctx context.Context, s Survey) error {
	n, err := g.activeNode()
	if err != nil {
		return err
	}
	for _, answers := range []bool{false, true} {
		for _, m := range s.Members {
			if m.Self || m.Answers != answers || m.Vote != Voter {
				continue
			}
			if _, err := g.leader.RemoveVote(ctx, n, m.Peer); err != nil {
				return err
			}
		}
	}
	return nil
}

// beginNextEpoch begins the next epoch on this member while Raft is stopped. After a crash, either the old
// epoch continues, or switchRaftFilesToEpoch completes the beginning of the new one.
func (g *Group) beginNextEpoch(key crypto.PrivKey, survey Survey) error {
	files, err := raftnode.OpenFiles(g.dir, pinset.Digest(g.id))
	if err != nil {
		return err
	}
	defer files.Close()
	next, err := signAndApplyEpoch(g.groupFile(), files, key, g.nextEpochMembers(survey), g.c.selfPeer())
	if err != nil {
		return err
	}
	if err := g.updateGroupFile(func(f *record.File) {
		next.Members = f.Members
		next.Split = nil
		next.Former = nil
		next.Asks = false
		for _, k := range slices.Concat(f.Members, f.Former) {
			if !next.HasMember(k.Peer) {
				next.Former = append(next.Former, k)
			}
		}
		*f = next
	}); err != nil {
		return err
	}
	g.c.links.Drop(g.id)
	g.log.Warn("this member begins a new epoch of the group", "epoch", next.Epoch)
	return g.saveEpochSnapshot(files)
}

// signAndApplyEpoch signs the record of the next epoch, which has only one voter, and applies it to the local state.
// It returns the new content of group.json.
func signAndApplyEpoch(f record.File, files *raftnode.Files, key crypto.PrivKey, members []pinset.EpochMember, voter pinset.Peer) (record.File, error) {
	if len(f.Epochs) >= record.EpochsMax {
		return f, fmt.Errorf("the group has had %d epochs, which is all it can have: make a new group", f.Epoch)
	}
	c := &pinset.Epoch{Epoch: f.Epoch + 1, State: files.State.Hash(), Members: members}
	if !slices.Contains(f.Admins, voter) {
		c.Admin = voter
	}
	e, err := record.SealEpoch(key, f.ID, c)
	if err != nil {
		return f, err
	}
	r, err := f.MayBegin(e, c.Epoch, f.Admins)
	if err != nil {
		return f, err
	}
	recovery, err := f.RecoveryPeer()
	if err != nil {
		return f, err
	}
	f.Epochs = slices.Clone(f.Epochs)
	f.AddEpoch(e, r)
	return f, applyWithoutRaft(files, r.Command(e, recovery, voter, time.Now().UnixMilli()))
}

// applyWithoutRaft applies a command to the state while Raft is stopped.
func applyWithoutRaft(files *raftnode.Files, c pinset.Command) error {
	r, err := files.Apply(c)
	return cmp.Or(err, wire.ResultError(r))
}

// nextEpochMembers returns the members of the next epoch, with this member as the only voter.
func (g *Group) nextEpochMembers(survey Survey) []pinset.EpochMember {
	list := []pinset.EpochMember{{Peer: g.c.selfPeer(), Vote: pinset.Voter}}
	for _, m := range survey.Members {
		if !m.Excluded && !m.Self {
			list = append(list, pinset.EpochMember{Peer: m.Peer, Vote: pinset.Learner})
		}
	}
	slices.SortFunc(list, func(a, b pinset.EpochMember) int { return cmp.Compare(a.Peer, b.Peer) })
	return list
}

// switchRaftFilesToEpoch changes Raft's files to the new epoch in group.json. If this member is a voter of the epoch,
// it keeps its state. Otherwise it starts with an empty log.
func (g *Group) switchRaftFilesToEpoch() error {
	f := g.groupFile()
	e := f.Epochs[len(f.Epochs)-1].Record
	r, err := record.OpenEpoch(e, g.id, f.Epoch)
	if err != nil {
		return err
	}
	if r.VoteOf(g.c.selfPeer()) != pinset.Voter {
		reason := "epoch " + strconv.FormatUint(f.Epoch, 10) + " of the group began without its vote"
		if err := raftlog.Wipe(g.dir, raftlog.Rejoin{Reason: reason}); err != nil {
			return err
		}
		return g.updateGroupFile(func(f *record.File) { f.Begin = false })
	}
	files, err := raftnode.OpenFiles(g.dir, pinset.Digest(g.id))
	if err != nil {
		return err
	}
	defer files.Close()
	if info, _ := files.State.Group(); info.Epoch < f.Epoch {
		recovery, err := f.RecoveryPeer()
		if err != nil {
			return err
		}
		if err := applyWithoutRaft(files, r.Command(e, recovery, g.c.selfPeer(), time.Now().UnixMilli())); err != nil {
			return err
		}
	}
	return g.saveEpochSnapshot(files)
}

func (g *Group) saveEpochSnapshot(files *raftnode.Files) error {
	if err := files.Write(g.c.selfPeer()); err != nil {
		return err
	}
	return g.updateGroupFile(func(f *record.File) { f.Begin = false })
}
