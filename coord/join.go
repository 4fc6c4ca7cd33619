package coord

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftlog"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

// MemberOptions are this peer's settings in a group.
type MemberOptions struct {
	Capacity int64  // bytes for replicas; 0: Config.Capacity
	Zone     string // members in the same zone are likely to fail together
	NoStore  bool   // true: this peer stores no replicas
	// Adopt lets this peer use the user's own files, which it shares in place, as replicas. This takes no
	// additional space. But if the user edits such a file, the replica is lost.
	Adopt bool
	// Grace is only used by Create. It is how long a member may be offline before other members replace its
	// replicas, from 1 second to 30 days. 0: 15 minutes.
	Grace time.Duration
}

func (c *Coord) withDefaults(o MemberOptions) MemberOptions {
	o.NoStore = o.NoStore || c.copies == nil
	if o.Capacity == 0 && !o.NoStore {
		o.Capacity = c.config.Capacity
	}
	if o.Capacity == 0 && !o.NoStore {
		free := c.copies.Store.Usage().Free
		if free < 0 {
			free = assumedFree
		}
		o.Capacity = min(free/2, pinset.IntMax)
	}
	return o
}

// assumedFree is used as the free space in bytes if the file system, for example one in memory, does not
// report it.
const assumedFree = 2 << 30

// Create creates a group with this peer as its admin and only voter. name is also the group's local name. The
// returned key is the private recovery key, which can continue the group if the quorum is lost. It is not
// stored anywhere. Coord.Run must be running.
func (c *Coord) Create(ctx context.Context, name string, o MemberOptions) (_ *Group, _ ed25519.PrivateKey, err error) {
	ctx, end, err := c.life.Use(ctx)
	if err != nil {
		return nil, nil, err
	}
	defer end(&err)
	c.membershipMu.Lock()
	defer c.membershipMu.Unlock()
	if err := c.checkNewGroupName(name, GroupID{}); err != nil {
		return nil, nil, err
	}
	o = c.withDefaults(o)
	if err := c.checkDiskSpace(); err != nil {
		return nil, nil, err
	}
	public, recovery, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	founded, id, err := record.SealFounding(c.node.Key(), record.FoundingRecord{V: record.FoundingFormat, Epoch: 1, Name: name,
		Recovery: pinset.Key(public), At: time.Now().UnixMilli()})
	if err != nil {
		return nil, nil, err
	}
	g, err := c.saveAndStartGroup(record.File{ID: id, Name: name, Record: founded, Epoch: 1,
		Members:  []record.KnownMember{{Peer: c.selfPeer(), Addrs: c.ownAddrs()}},
		Adopt:    o.Adopt,
		Founding: &record.Founding{Capacity: o.Capacity, Zone: o.Zone, NoStore: o.NoStore, Grace: o.Grace.Milliseconds()}})
	if err != nil {
		return nil, nil, err
	}
	err = g.awaitCondition(ctx, g.isSelfInState)
	if errors.Is(err, ErrHalted) { // delete the group, which was never usable
		return nil, nil, errors.Join(err, c.deleteGroupData(ctx, id))
	}
	return g, recovery, err
}

// checkDiskSpace returns an error if the disk has too little space for the log of a new group, or is missing. Otherwise the
// member would stop immediately, although the other members rely on it.
func (c *Coord) checkDiskSpace() error {
	if c.isDiskMissing() {
		return errDiskMissing
	}

	err := raftlog.HasRoom(c.dir, c.sim.raftlog)
	if errors.Is(err, ErrDiskFull) {
		return fmt.Errorf("%w (%w)", ErrNoRoom, err)
	}
	return err
}

var errDiskMissing = errors.New("the data directory is missing: connect its disk, and restart the daemon")

// isDiskMissing reports whether the data directory has given way to another one without groups, such as an empty mount point.
func (c *Coord) isDiskMissing() bool {
	if _, err := os.Stat(c.dir); err == nil || c.homeAtStart == nil {
		return false
	}
	home, err := os.Stat(filepath.Dir(c.dir))
	return err != nil || !os.SameFile(home, c.homeAtStart)
}

func (c *Coord) checkNewGroupName(name string, id GroupID) error {
	if name == "" || name == "." || name == ".." || len(name) > pinset.NameBytesMax || strings.ContainsAny(name, "/@\\") || !utf8.ValidString(name) ||
		strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) }) {
		err := fmt.Errorf("%w: group name %.80q: want 1 to %d bytes of text, no . or .., without /, \\ and @", ErrInvalid, name, pinset.NameBytesMax)
		return report.WithKey(err, "group.bad_name", nil)
	}
	if _, err := ParseGroupID(name); err == nil {
		return fmt.Errorf("%w: group name %s: that is a group's ID", ErrInvalid, name) // Find could not tell this name from an ID
	}
	if k, err := c.FindKnown(name); err == nil && k.ID != id && (k.Follows || !c.isFormerMember(k.ID)) {
		return report.WithKey(report.Explainf(ErrExists, "a group called %q already exists", name), "group.name_taken", nil)
	}
	return nil
}

// saveAndStartGroup writes a new group's directory, and makes Run start the group. After a crash, a directory without
// group.json may remain, which is ignored.
func (c *Coord) saveAndStartGroup(f record.File) (*Group, error) {
	dir := filepath.Join(c.dir, f.ID.String())
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	if err := errors.Join(f.Write(dir), osfile.SyncDir(c.dir)); err != nil {
		return nil, err
	}
	c.unsettled.ForgetLeave(f.ID)
	g := newGroup(c, dir, f)
	c.mu.Lock()
	c.groups[f.ID] = g
	c.mu.Unlock()
	chans.TrySend(c.added, struct{}{})
	return g, nil
}

// awaitCondition waits until done returns true, or until the member stops.
func (g *Group) awaitCondition(ctx context.Context, done func(*raftnode.Node) bool) error {
	tick := time.Tick(retryMax)
	for {
		if n, err := g.activeNode(); err == nil && done(n) {
			return nil
		} else if why := g.stopError(); why != nil {
			return why
		}
		if err := chans.Await(ctx, tick); err != nil {
			return err
		}
	}
}

func (g *Group) isSelfInState(n *raftnode.Node) (isMember bool) {
	n.FSM.View(func(s *pinset.State) {
		_, isMember = s.Member(g.c.selfPeer())
		isMember = isMember && g.hasCaughtUpWithJoin(s)
	})
	return isMember
}

// Join makes this peer a member of the group of an invitation. name is the group's name on this peer; ""
// means the name in the token. The peer starts as a learner. A token works once. Coord.Run must be running.
//
// Join returns when this peer has the group's state, and can answer later requests itself. In a large group,
// Join returns after 5 seconds, although a part of the state is still missing.
//
// If a member has accepted a connection, and then none responds, Join tries again for five minutes. After ErrUnsure, the
// same token still works for this peer. Do not retry after ErrToken or ErrExists.
func (c *Coord) Join(ctx context.Context, t Token, name string, o MemberOptions) (*Group, error) {
	return c.JoinWithNotes(ctx, t, name, o, func(peer.ID, string) {})
}

// JoinWithNotes is like Join, and calls waiting when it begins to wait for a member that does not respond. predicate is the
// rest of a sentence that begins with the name of that member.
func (c *Coord) JoinWithNotes(ctx context.Context, t Token, name string, o MemberOptions, waiting func(member peer.ID, predicate string)) (_ *Group, err error) {
	ctx, end, err := c.life.Use(ctx)
	if err != nil {
		return nil, err
	}
	defer end(&err)

	name = cmp.Or(name, t.Name)
	if err := cmp.Or(c.checkMayJoin(t, name), c.checkDiskSpace()); err != nil {
		return nil, err
	}
	j := &joiner{Coord: c, token: t, options: c.withDefaults(o), waiting: waiting}
	j.until, _ = share.SearchDeadline(ctx)
	a, err := j.meetAndAskToJoin(ctx)
	if err != nil {
		return nil, err
	}

	c.membershipMu.Lock() // only now, so that a silent member does not block the commands for other groups
	defer c.membershipMu.Unlock()
	if err := c.checkMayJoin(t, name); err != nil {
		return nil, err
	}
	f, err := groupFileForNewMember(t, a)
	if err != nil {
		return nil, err
	}
	f.Name = name
	f.Adopt = o.Adopt
	f.Capacity = j.options.Capacity // the copies that this peer has kept count before it has the group's state
	if err := c.deleteGroupData(ctx, f.ID); err != nil && !errors.Is(err, ErrNoGroup) {
		return nil, err
	}
	g, err := c.saveAndStartGroup(f)
	if err != nil {
		return nil, err
	}
	if err := c.followed.Remove(t.Group); err != nil { // a member reads its own copy of the state, so it no longer follows the group
		return nil, err
	}
	if err := g.awaitCondition(ctx, func(*raftnode.Node) bool { return true }); err != nil {
		return g, err
	}
	g.awaitOwnMembership(ctx)
	return g, nil
}

func (c *Coord) checkMayJoin(t Token, name string) error {
	if err := c.checkNewGroupName(name, t.Group); err != nil {
		return err
	}
	if g, err := c.groupByID(t.Group); err == nil && g.groupFile().WhyInactive() == nil && !errors.Is(g.stopError(), ErrUnreadable) {
		return report.Explainf(ErrExists, "this device is in the group, as %q", g.Name())
	}
	return nil
}

func (g *Group) awaitOwnMembership(ctx context.Context) {
	wait, cancel := context.WithTimeout(ctx, joinedWait)
	defer cancel()
	g.awaitCondition(wait, g.isSelfInState)
}

// groupFileForNewMember returns the first group.json of a new member, from the answer to its join request.
func groupFileForNewMember(t Token, a wire.Answer) (record.File, error) {
	if t.Epoch != uint64(len(a.Epochs))+1 {
		return record.File{}, fmt.Errorf("join group %s: the invitation is of epoch %d, and the member's answer has %d", t.Group.Short(), t.Epoch, len(a.Epochs)+1)
	}
	f := record.File{ID: t.Group, Record: *a.Record, Epoch: t.Epoch, Epochs: a.Epochs, Joined: a.Index, Introduction: a.Introduction}
	for _, m := range a.Members {
		f.Members = append(f.Members, record.KnownMember{Peer: m.Peer, Addrs: m.Addrs})
		if m.MayVote || m.Vote == Voter {
			f.MayVote = append(f.MayVote, m.Peer)
		}
		if m.Roles.Has(RoleAdmin) {
			f.Admins = append(f.Admins, m.Peer)
		}
	}
	return f, nil
}

// joinedWait is the longest time that Join waits for the group's state. A large state takes longer: about 15
// seconds for a million pins. In that case, Join returns while the state is still being transferred.
const joinedWait = 5 * time.Second

// Forget deletes the data of a group that this peer no longer takes part in. Error: ErrExists if this peer
// still takes part in it.
func (c *Coord) Forget(ctx context.Context, id GroupID) (err error) {
	ctx, end, err := c.life.Use(ctx)
	if err != nil {
		return err
	}
	defer end(&err)
	c.membershipMu.Lock()
	defer c.membershipMu.Unlock()
	return c.deleteGroupData(ctx, id)
}

func (c *Coord) deleteGroupData(ctx context.Context, id GroupID) error {
	g, err := c.groupByID(id)
	if err != nil {
		return err
	}
	if g.groupFile().WhyInactive() == nil && g.stopError() == nil {
		return report.Explainf(ErrExists, "this device takes part in the group")
	}
	c.mu.Lock()
	runs := c.runs[id]
	if !runs {
		delete(c.groups, id)
	}
	c.mu.Unlock()
	g.endRun()
	if runs {
		if err := chans.Await(ctx, g.ended); err != nil {
			return err // the group's data remains, and can be deleted later
		}
	}
	c.mu.Lock()
	delete(c.groups, id)
	delete(c.runs, id)
	c.mu.Unlock()
	return c.deleteGroupDir(g.dir)
}

// deleteGroupDir deletes group.json first, so that the directory is ignored if a crash leaves other files.
func (c *Coord) deleteGroupDir(dir string) error {
	c.hasForgotten.Store(true)
	return errors.Join(os.Remove(filepath.Join(dir, record.FileName)), osfile.RemoveAll(dir), osfile.SyncDir(c.dir))
}
