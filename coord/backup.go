package coord

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"math"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/members/backup"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/report"
)

// Backup writes a backup of the group to w. It contains everything that was committed before the call or,
// without a quorum, everything that this member has.
func (c *Coord) Backup(ctx context.Context, id GroupID, w io.Writer) (_ Backup, err error) {
	ctx, end, err := c.life.Use(ctx)
	if err != nil {
		return Backup{}, err
	}
	defer end(&err)
	g, err := c.groupByID(id)
	if err != nil {
		return Backup{}, err
	}
	n, err := g.activeNode()
	if err != nil {
		return Backup{}, err
	}
	stale, err := g.awaitCommittedEntries(ctx, n)
	if err != nil {
		return Backup{}, err
	}
	state := n.FSM.Clone()
	f := g.groupFile()
	info, founded := state.Group()
	if !founded || info.Epoch != f.Epoch {
		return Backup{}, fmt.Errorf("%w: it is still catching up with the group", ErrStopped)
	}
	b, err := backup.Write(w, c.node.Key(), state, n.Term(), f)
	if err != nil {
		return Backup{}, err
	}
	b.Stale = stale
	return b, nil
}

// awaitCommittedEntries waits until this member has everything that was committed before the call. The result stale is
// true if the group can't be reached or has no quorum.
func (g *Group) awaitCommittedEntries(ctx context.Context, n *raftnode.Node) (stale bool, err error) {
	fresh, cancel := context.WithTimeout(ctx, wire.RequestWait)
	defer cancel()
	a, err := g.c.Client(g.id).sendWithRetries(fresh, wire.Request{Op: wire.OpMembers, Limit: 1})
	if err == nil {
		err = n.AwaitIndex(fresh, a.Index)
	}
	if Unavailable(err) && ctx.Err() == nil {
		return true, nil
	}
	return false, err
}

func (g *Group) leaderContactState() wire.LeaderContact {
	n, err := g.raftNode()
	switch {
	case err == nil && n.Leader() != "":
		return wire.LedYes
	case err != nil || errors.Is(g.noLeaderError(), ErrNoQuorum):
		return wire.LedNo
	}
	return wire.LedUnsure
}

// lastChangeIndex returns the log index of the last change that this member knows, or 0 if its log can't be used.
func (g *Group) lastChangeIndex() uint64 {
	n, err := g.activeNode()
	if err != nil {
		return 0
	}
	last, _ := n.LastChange(math.MaxUint64)
	return last.Index
}

// livingMax is the maximum number of members that AskMembers asks. Voters are asked first.
const livingMax = 64

// Living checks whether the group of a backup is still active: see BackupMembers. Error: ErrBackup.
func (c *Coord) Living(ctx context.Context, r io.Reader) ([]Peer, error) {
	members, err := c.AskMembers(ctx, r)
	return members.Living, err
}

// BackupMembers are those members of a backup that answer, and for which a restore would lose something.
type BackupMembers struct {
	// Living have a leader, or do not report whether they have one. Restoring the backup would end the group for
	// these members.
	Living []Peer
	// Newer have no leader, but know changes that the backup lacks. Recover on one of them continues the group
	// with these changes. Only voters and future voters are listed, because a recovery needs a trusted member.
	Newer []Peer
}

// AskMembers asks the members of a backup whether they have a leader, and newer changes. Error: ErrBackup.
func (c *Coord) AskMembers(ctx context.Context, r io.Reader) (found BackupMembers, err error) {
	ctx, end, err := c.life.Use(ctx)
	if err != nil {
		return found, err
	}
	defer end(&err)
	_, h, state, err := backup.Read(r)
	if err != nil {
		return found, err
	}
	last, _ := state.LastChange(math.MaxUint64)
	members := slices.DeleteFunc(state.Members(), func(m pinset.Member) bool { return m.Peer == c.selfPeer() })
	slices.SortStableFunc(members, func(a, b pinset.Member) int { return cmp.Compare(b.Vote, a.Vote) })
	ctx, cancel := context.WithTimeout(ctx, surveyWait)
	defer cancel()
	var mu sync.Mutex
	forEachConcurrently(members[:min(len(members), livingMax)], livingMax, func(m pinset.Member) {
		to, err := record.KnownMember{Peer: m.Peer, Addrs: m.Addrs}.Info()
		if err != nil {
			return
		}
		led, changed := c.askWhetherLeaderExists(ctx, to, h.Group, h.Epoch)
		mu.Lock()
		defer mu.Unlock()
		switch {
		case led == ledUnreachable:
		case led != wire.LedNo:
			found.Living = append(found.Living, m.Peer)
		case changed > last.Index && isOrWillBeVoter(m):
			found.Newer = append(found.Newer, m.Peer)
		}
	})
	slices.Sort(found.Living)
	slices.Sort(found.Newer)
	return found, nil
}

const ledUnreachable wire.LeaderContact = "away"

// askWhetherLeaderExists asks a peer whether it knows a leader of the group. Pass the latest epoch that is known here.
//
// The first result is the peer's answer. It is wire.LedNo if the peer is not in the group, ledUnreachable if the peer
// can't be reached, and "" if its answer does not mention a leader. The second result is the log index of the last
// change that the peer knows. Only a peer without a leader sends this index.
func (c *Coord) askWhetherLeaderExists(ctx context.Context, to peer.AddrInfo, group GroupID, epoch uint64) (led wire.LeaderContact, changed uint64) {
	for range 2 {
		s, a, err := wire.DialGroup(ctx, c.node, to, wire.GroupProtocol, wire.Opening{Group: group, Epoch: epoch})
		if err == nil {
			defer s.Reset()
			return a.Led, a.Changed
		}
		refused, is := errors.AsType[*RefusedError](err)
		switch {
		case !is:
			return ledUnreachable, 0
		case refused.Why == RefusedGroup:
			return wire.LedNo, 0
		case refused.Why == RefusedEpoch && refused.Epoch > epoch:
			epoch = refused.Epoch // a recovery has begun a later epoch, so ask again with that epoch
		case refused.Why == RefusedStopped && refused.Led == "":
			return wire.LedNo, 0
		default:
			return refused.Led, refused.Changed
		}
	}
	return "", 0
}

// A restored backup begins a new epoch. Members of the previous epoch stop as soon as they receive the record
// of the new one. Unless the user has confirmed that the old group may end, the restored group first asks
// these members whether they have a leader. If one has a leader, the restored group stops. Only members
// without a leader receive the record.

const leaderlessValidFor = time.Minute

// mayRevealNewEpoch reports whether this peer may tell a member of the previous epoch that the previous epoch is
// over. This requires that the member has recently reported having no leader. Otherwise the member is queued,
// so that keepExchangingEpochRecords asks it for its leader.
func (g *Group) mayRevealNewEpoch(p peer.ID) bool {
	g.mu.Lock()
	at := g.leaderlessAt[p]
	g.mu.Unlock()
	if time.Since(at) < leaderlessValidFor {
		return true
	}
	chans.TrySend(g.greetQueue, p) // if the queue is full, the peer will connect again
	return false
}

// stopIfOldEpochLeads asks a member of the previous epoch whether that epoch still has a leader. If there is a
// leader, the restored group stops. The result is also true if the member is unsure or can't be reached. Only
// after the result false may the caller tell the member that the previous epoch is over.
func (g *Group) stopIfOldEpochLeads(ctx context.Context, p peer.ID) (mayHaveLeader bool) {
	f := g.groupFile()
	switch led, _ := g.c.askWhetherLeaderExists(ctx, g.memberAddrInfo(p), g.id, f.Epoch-1); led {
	case wire.LedYes:
		if !g.isInOtherEpoch(ctx, p) {
			return true // the peer has joined the restored group, or does not answer any more
		}
	case wire.LedUnsure, ledUnreachable:
		return true // undecided, so keepExchangingEpochRecords asks again later
	default:
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.leaderlessAt == nil || len(g.leaderlessAt) >= greetedMax {
			g.leaderlessAt = map[peer.ID]time.Time{}
		}
		g.leaderlessAt[p] = time.Now()
		return false
	}
	err := g.updateGroupFile(func(f *record.File) {
		if f.WhyInactive() == nil {
			f.Split = &record.Split{Epoch: f.Epoch, Lives: pinset.Peer(p.String())}
		}
	})
	if err != nil {
		g.log.Warn("recording that the group is still active failed", "err", err)
		return true
	}
	g.log.Error("the group is still active: this peer stops its restored copy of the group", "peer", p)
	g.requestRestart()
	return true
}

// isInOtherEpoch asks a peer whether its epoch differs from this member's. Two epochs with the same number also
// differ if different recoveries began them. Without an answer, the result is false.
func (g *Group) isInOtherEpoch(ctx context.Context, p peer.ID) bool {
	s, _, err := wire.DialGroup(ctx, g.c.node, g.memberAddrInfo(p), wire.GroupProtocol, g.newStreamOpening())
	if err == nil {
		s.Reset()
		return false
	}
	refused, is := errors.AsType[*RefusedError](err)
	return is && slices.Contains([]Refusal{RefusedEpoch, RefusedBehind, RefusedSplit}, refused.Why)
}

// Restore continues the group of a backup in a new epoch, with this peer as the only voter. name is the
// group's name on this peer; "" means the name in the backup. The earlier members are removed, and learn of
// it when they are online again. key is the group's recovery key. It can be nil if this peer was an admin. If
// this peer has old data of the group, but no longer takes part in it, the data is replaced. Coord.Run must
// be running.
//
// Errors: ErrBackup, ErrDenied, and ErrExists if this peer takes part in the group.
func (c *Coord) Restore(ctx context.Context, r io.Reader, name string, key ed25519.PrivateKey) (*Group, error) {
	return c.restoreBackup(ctx, r, name, key, false)
}

// RestoreEnded is like Restore, for a group that has probably ended: see Living. If one of its members turns
// out to have a leader, the old group continues, and the restored one stops with ErrSplit. Recover can still
// continue the restored group. If this peer is a member that has only stopped temporarily, RestoreEnded
// returns ErrHalted, because the peer's own data of the group is intact.
func (c *Coord) RestoreEnded(ctx context.Context, r io.Reader, name string, key ed25519.PrivateKey) (*Group, error) {
	return c.restoreBackup(ctx, r, name, key, true)
}

func (c *Coord) restoreBackup(ctx context.Context, r io.Reader, name string, key ed25519.PrivateKey, endUnconfirmed bool) (_ *Group, err error) {
	ctx, end, err := c.life.Use(ctx)
	if err != nil {
		return nil, err
	}
	defer end(&err)
	c.membershipMu.Lock()
	defer c.membershipMu.Unlock()
	_, h, state, err := backup.Read(r)
	if err != nil {
		return nil, err
	}
	name = cmp.Or(name, h.Name)
	f := c.groupFileOfBackup(h, state, name)
	signer, err := chooseEpochSigningKey(f, key, c.node.Key(), c.selfPeer())
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(c.checkBackupMayReplace(f.ID, endUnconfirmed), c.checkNewGroupName(name, f.ID), c.checkDiskSpace()); err != nil {
		return nil, err
	}
	files := &raftnode.Files{State: state, Last: h.Index, Term: h.Term}
	f, err = signAndApplyEpoch(f, files, signer, []pinset.EpochMember{{Peer: c.selfPeer(), Vote: pinset.Voter}}, c.selfPeer())
	if err != nil {
		return nil, err
	}
	if err := applyWithoutRaft(files, c.makeSelfUpdateCommand(state)); err != nil {
		return nil, err
	}
	f.Members = []record.KnownMember{{Peer: c.selfPeer(), Addrs: c.ownAddrs()}}
	f.Begin = false
	f.Asks = endUnconfirmed
	// Delete this peer's old data of the group as late as possible. After this, only a disk error can make
	// Restore fail.
	if err := c.deleteGroupData(ctx, f.ID); err != nil && !errors.Is(err, ErrNoGroup) {
		return nil, err
	}
	if err := files.Create(filepath.Join(c.dir, f.ID.String()), c.selfPeer()); err != nil {
		return nil, err
	}
	g, err := c.saveAndStartGroup(f)
	if err != nil {
		return nil, err
	}
	return g, g.awaitCondition(ctx, (*raftnode.Node).Leads)
}

// makeSelfUpdateCommand returns the command that updates this peer's entry in a restored group: it sets the present
// addresses and, if the entry has no capacity, the default capacity.
func (c *Coord) makeSelfUpdateCommand(state *pinset.State) *pinset.SetMember {
	m := &pinset.SetMember{Header: pinset.Header{Seq: 1, By: c.selfPeer(), At: time.Now().UnixMilli()},
		Peer: c.selfPeer(), Addrs: new(c.ownAddrs())}
	rand.Read(m.Client[:])
	if own, _ := state.Member(c.selfPeer()); own.Capacity == 0 && !own.NoStore {
		o := c.withDefaults(MemberOptions{})
		m.Capacity = &o.Capacity
		m.NoStore = &o.NoStore
	}
	return m
}

// checkBackupMayReplace returns an error if this peer takes part in the group, because then a backup must not replace
// the peer's data. With refuseIfHalted, a member that has stopped only temporarily gets an error too, because
// its log is intact and may have newer changes.
func (c *Coord) checkBackupMayReplace(id GroupID, refuseIfHalted bool) error {
	g, err := c.groupByID(id)
	if err != nil || g.groupFile().WhyInactive() != nil {
		return nil
	}
	switch why := g.stopError(); {
	case why == nil:
		return report.Explainf(ErrExists, "this device takes part in the group")
	case refuseIfHalted && errors.Is(why, ErrHalted):
		return fmt.Errorf("this device's data of the group is intact, and a backup would replace it: %w", why)
	}
	return nil
}

func (c *Coord) groupFileOfBackup(h backup.Header, state *pinset.State, name string) record.File {
	f := record.File{ID: h.Group, Name: name, Record: h.Record, Epoch: h.Epoch, Epochs: slices.Clone(h.Epochs),
		Admins: state.Admins()}
	for _, m := range state.Members() {
		if m.Peer != c.selfPeer() {
			f.Former = append(f.Former, record.KnownMember{Peer: m.Peer, Addrs: m.Addrs})
		}
	}
	return f
}

// MayRestore describes a backup, and checks whether Restore would accept it with the given key. Errors:
// ErrBackup, ErrDenied, and ErrExists if this peer takes part in the group.
func (c *Coord) MayRestore(r io.Reader, key ed25519.PrivateKey) (Backup, error) {
	if err := c.life.Err(); err != nil {
		return Backup{}, err
	}
	e, h, state, err := backup.Read(r)
	if err != nil {
		return Backup{}, err
	}
	if _, err := chooseEpochSigningKey(c.groupFileOfBackup(h, state, h.Name), key, c.node.Key(), c.selfPeer()); err != nil {
		return Backup{}, err
	}
	if err := c.checkBackupMayReplace(h.Group, true); err != nil {
		return Backup{}, err
	}
	return h.Describe(e.Sender, state), nil
}

// chooseEpochSigningKey returns the key that signs the next epoch's record: the recovery key if given, otherwise this
// peer's own key. Without the recovery key, this peer must be an admin.
func chooseEpochSigningKey(f record.File, recovery ed25519.PrivateKey, own crypto.PrivKey, self pinset.Peer) (crypto.PrivKey, error) {
	if recovery == nil {
		if !slices.Contains(f.Admins, self) {
			return nil, wire.Denied("this device is not an admin of the group: use the recovery key that p2pshare group create printed")
		}
		return own, nil
	}
	founded, err := record.OpenFounding(f.Record)
	if err != nil {
		return nil, err
	}
	if pinset.Key(recovery.Public().(ed25519.PublicKey)) != founded.Recovery {
		return nil, wire.Denied("that is not the recovery key of this group")
	}
	return record.SigningKey(recovery)
}

// IsRecoveryKey reports whether seed is that of the recovery key of a group in which this peer is a member; see
// share.Config.IsKey.
func (c *Coord) IsRecoveryKey(seed [32]byte) bool {
	return slices.ContainsFunc(c.Groups(), func(g *Group) bool {
		founded, err := record.OpenFounding(g.groupFile().Record)
		return err == nil && founded.Recovery == pinset.Key(ed25519.NewKeyFromSeed(seed[:]).Public().(ed25519.PublicKey))
	})
}
