package coord

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftlog"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"golang.org/x/sync/errgroup"
)

// A group can lose committed changes if a member's disk returns to an older state, for example because a
// virtual machine is reset to a snapshot, or a data directory is replaced by an old copy. That member and one
// that was offline can then elect a leader without the recent changes. Neither of them can notice the loss,
// but another member can (on the right: where the code notices it):
//
//	the leader's log would replace committed entries   raftnode.ErrDiverged
//	a new leader lacks this member's last change       checkLeaderHasLastChange
//	the same entry has another change                  checkLeaderHasLastChange, when the entry is applied
//	the member's state differs from the leader's       reset
//
// Raft itself notices only the first case. If a member has forgotten its vote, two leaders can have the same
// term, and their entries look the same. The member that notices the loss stops and keeps its log. Then
// Recover adds the missing changes to the group.

// ErrDiverged is returned when the group lacks committed changes that this member has. The member has
// stopped. Recover adds the changes to the group again.
var ErrDiverged = raftnode.ErrDiverged

// divergedName is a file in the group's directory that exists while the member is stopped with ErrDiverged.
// It contains the reason, for people.
const divergedName = "diverged"

// checkDivergedMarker returns ErrDiverged if the member stopped with this error before the last restart.
func (g *Group) checkDivergedMarker() error {
	switch _, err := os.Stat(filepath.Join(g.dir, divergedName)); {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	}
	return ErrDiverged
}

// writeDivergedMarker writes the file that keeps the member stopped after a restart. If that fails, the member will
// notice the problem again.
func (g *Group) writeDivergedMarker(why error) {
	if err := osfile.WriteFile(filepath.Join(g.dir, divergedName), []byte(why.Error()+"\n")); err != nil {
		g.log.Warn("recording that this member has stopped failed", "err", err)
	}
}

// keepCheckingNewLeaders checks after each election whether the new leader has the last change that this member
// knew before. It returns ErrDiverged if a leader lacks that change.
func (g *Group) keepCheckingNewLeaders(ctx context.Context, n *raftnode.Node) error {
	type reign struct {
		term   uint64 // not unique: two leaders can have the same term if one of them has lost its stored term
		leader peer.ID
	}
	var compared reign
	before := n.Kept // log index up to which entries are known to be committed; later entries may come from a leader that was not checked yet
	end := n.End     // the end of the log while the last compared leader ruled
	held := uint64(0)
	for chans.Await(ctx, g.pulse.Next()) == nil {
		applied := n.FSM.View(nil) // call this before n.Leader, because a new leader may add entries in between
		now := reign{n.Term(), n.Leader()}
		if now == compared {
			// The entries before the election may have been committed without this member's knowledge, for example just
			// before a crash. If a member has forgotten its vote, the leader can have other changes in entries that look the
			// same. So compare the last one when it is applied.
			if held > 0 && n.CommitIndex() >= held {
				err := n.AwaitIndex(ctx, held)
				if err == nil {
					err = g.checkLeaderHasLastChange(ctx, n, now.leader, held)
				}
				switch {
				case errors.Is(err, ErrDiverged):
					return err
				case isComparisonFinal(err):
					held = 0
				}
			}
			before = applied
			end = n.Raft.LastIndex()
			continue
		}
		compared = reign{}
		n.MarkCompared(0)
		if now.leader == "" {
			before = applied
			continue
		}
		if n.Leads() {
			before = applied
			end = n.Raft.LastIndex()
			continue
		}
		err := g.checkLeaderHasLastChange(ctx, n, now.leader, before)
		switch {
		case errors.Is(err, ErrDiverged):
			return err
		case isComparisonFinal(err):
			compared = now
			held = end
			n.MarkCompared(now.term)
		}
	}
	return nil
}

// isComparisonFinal reports whether a comparison has succeeded or was refused by the leader. In both cases,
// repeating the comparison is useless.
func isComparisonFinal(err error) bool {
	return err == nil || (wire.IsAnswer(err) && !Unavailable(err) && !errors.Is(err, ErrStopped))
}

// checkLeaderHasLastChange returns ErrDiverged if the leader lacks this member's last change up to the given log index.
func (g *Group) checkLeaderHasLastChange(ctx context.Context, n *raftnode.Node, leader peer.ID, upTo uint64) error {
	last, found := n.LastChange(upTo)
	if !found {
		return nil
	}
	// Try a stale read first. A linearizable read could hang, because it may need an acknowledgement from
	// this member. This member may need a snapshot first, and accepts it only after this check.
	for _, read := range []wire.ReadMode{wire.ReadStale, wire.ReadFresh} {
		next := func(after uint64) (wire.Answer, error) {
			ctx, cancel := context.WithTimeout(ctx, wire.RequestWait)
			defer cancel()
			a, err := g.askMember(ctx, pinset.Peer(leader.String()), wire.Request{Op: wire.OpLog, After: after, Limit: 1, Read: read})
			return a, cmp.Or(err, a.Err())
		}
		there, err := next(last.Index - 1)
		if err != nil || (len(there.Changes) > 0 && isSameChange(there.Changes[0], last)) {
			return err
		}
		if read == wire.ReadStale && there.Index < last.Index {
			continue
		}
		oldest, err := next(0)
		if err != nil || (len(oldest.Changes) > 0 && oldest.Changes[0].Index > last.Index) {
			return err // the leader no longer has changes that old, so nothing can be compared
		}
		break
	}
	return fmt.Errorf("%w: the one at log index %d", ErrDiverged, last.Index)
}

func isSameChange(a, b pinset.Change) bool {
	return a.Index == b.Index && a.At == b.At && a.By == b.By && a.Op == b.Op
}

// firstLostIndex returns the log index of this member's first change that the group lacks. It returns 0 if there
// is none, or if the group no longer keeps such old changes.
func (g *Group) firstLostIndex(ctx context.Context, own []pinset.Change) (uint64, error) {
	there := map[uint64]Change{}
	oldest := uint64(0)
	for c, err := range g.c.Client(g.id).Log(ctx, 0, ReadOptions{}) {
		if err != nil {
			return 0, err
		}
		oldest = cmp.Or(oldest, c.Index)
		there[c.Index] = c
	}
	for _, c := range own {
		if c.Index >= oldest && !isSameChange(pinset.Change(there[c.Index]), c) {
			return c.Index, nil
		}
	}
	return 0, nil
}

// readOwnLog returns the state and changes from this member's log, as far as the log can be applied. The
// returned Files are closed.
func (g *Group) readOwnLog() (*raftnode.Files, error) {
	files, err := raftnode.OpenFiles(g.dir, pinset.Digest(g.id))
	if errors.Is(err, raftnode.ErrDiffers) {
		return files, nil
	}
	if err != nil {
		return nil, err
	}
	return files, files.Close()
}

// checkSafeToWipe returns ErrDiverged if this member's log has committed changes that the group lacks. If the log
// can't be read, the result is nil.
func (g *Group) checkSafeToWipe(ctx context.Context) error {
	own, err := g.readOwnLog()
	if err != nil {
		return nil
	}
	lost, err := g.firstLostIndex(ctx, slices.DeleteFunc(own.Changes, func(c pinset.Change) bool { return c.Index > own.Committed }))
	if err == nil && lost > 0 {
		err = fmt.Errorf("%w: from log index %d on", ErrDiverged, lost)
	}
	return err
}

// restorePinsAtOnce is how many pins are restored at the same time, so that they can be committed together.
const restorePinsAtOnce = 64

// restorePinsAndWipeLog restores the pins that are in this member's log, but not in the group's. Then the member
// starts again as a learner. Call it while Raft is stopped. It can be repeated after an error.
func (g *Group) restorePinsAndWipeLog(ctx context.Context) error {
	own, err := g.readOwnLog()
	if err != nil {
		return err
	}
	since, err := g.firstLostIndex(ctx, own.Changes)
	if err != nil {
		return err
	}
	tasks, pinning := errgroup.WithContext(ctx)
	tasks.SetLimit(restorePinsAtOnce)
	client := g.c.Client(g.id)
	count := 0
	for p := range own.State.Pins(content.ID{}) {
		for _, o := range g.listLostPinOptions(own.State, p, since) {
			count++
			tasks.Go(func() error { return g.restorePin(pinning, client, o, since) })
		}
	}
	if err := tasks.Wait(); err != nil {
		return err
	}
	g.log.Warn("the pins that the group had lost are restored, and this member rejoins", "pins", count, "index", since)
	// Leave Rejoin.Committed at 0. Otherwise this member would wait until the group's log, which may be
	// shorter, is as long as its own.
	if err := raftlog.Wipe(g.dir, raftlog.Rejoin{Reason: ErrDiverged.Error()}); err != nil {
		return err
	}
	return g.deleteDivergedMarker()
}

// deleteDivergedMarker deletes the file that keeps the member stopped.
func (g *Group) deleteDivergedMarker() error {
	if err := os.Remove(filepath.Join(g.dir, divergedName)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	g.setStopError(nil)
	return osfile.SyncDir(g.dir)
}

// listLostPinOptions returns the options for pinning p again: one PinOptions for each name that the group may have
// lost. The argument since is the log index of the first lost change, or 0 if there is none.
func (g *Group) listLostPinOptions(own *pinset.State, p pinset.Pin, since uint64) (list []PinOptions) {
	if since == 0 || (p.Expires > 0 && p.Expires <= g.c.wall().UnixMilli()) {
		return nil
	}
	o := PinOptions{ID: p.ID, Kind: p.Kind, Size: p.Size, Replicas: p.Replicas, Source: p.Source}
	if p.Expires > 0 {
		o.Expires = time.UnixMilli(p.Expires)
	}
	if slices.Contains(p.Copies, g.c.selfPeer()) {
		o.Source = Source{Peer: g.c.selfPeer(), Addrs: g.c.ownAddrs()}.WithOriginal("", share.Original{}, p.Source)
	}
	for _, b := range own.NamesOf(p.ID) {
		if b.Index >= since || p.Index >= since {
			o.Name = share.Name(b.Name)
			list = append(list, o)
		}
	}
	if p.Names == 0 && p.Index >= since {
		list = append(list, o)
	}
	return list
}

// restorePin pins lost content again. The argument since is the log index of the first lost change. The name
// may refer to other content now. If that binding is newer than the loss, the lost content gets a different
// name. If the binding is older, the lost pin had replaced it, so restorePin replaces it again.
func (g *Group) restorePin(ctx context.Context, client *Client, o PinOptions, since uint64) error {
	for name := o.Name; ; {
		_, err := client.Pin(ctx, o)
		there, answered := errors.AsType[*AnswerError](err)
		if !errors.Is(err, ErrConflict) || !answered {
			return err
		}
		switch {
		case there.Binding == nil || there.Binding.ID == o.ID:
			return nil
		case there.Current < since && o.Expect == ExpectNone:
			o.Expect = Expect(there.Current)
		case o.Name == name:
			o.Name = share.Name(fmt.Sprintf("%d-%s", since, name))
			o.Expect = ExpectNone
			g.log.Warn("the group uses a name for another file now: the earlier file gets a new name", "name", name, "other", o.Name)
		default:
			return err
		}
	}
}
