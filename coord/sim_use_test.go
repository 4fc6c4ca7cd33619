package coord

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftlog"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/share/content"
)

func isStopped(err error) bool { return errors.Is(err, raftlog.ErrStopped) }

// use sends a random request to the group.
func (s *simulation) use() {
	switch s.random.IntN(10) {
	case 0:
		s.unpin()
	case 1:
		s.regrant()
	case 2:
		s.readLog()
	default:
		s.pin(2)
	}
}

// pin tries to pin through any online member, and then to read the name through another one. Every fourth pin
// expires after a minute or two.
func (s *simulation) pin(seconds int) bool {
	i := s.randomMember()
	if i < 0 {
		return false
	}
	s.made++
	name := fmt.Sprint(s.made)
	o := pinOf(name)
	if s.random.IntN(4) == 0 {
		o.Expires = time.Now().Add(time.Minute + time.Duration(s.random.IntN(60))*time.Second)
	}
	ctx, cancel := s.within(seconds)
	defer cancel()
	s.stores.offer(o.ID, true)
	if _, err := s.peers[i].Client(s.id).Pin(ctx, o); err != nil {
		return false
	}
	s.counts["pins"]++
	if o.Expires.IsZero() {
		s.acked = append(s.acked, name)
	} else {
		s.expiring[name] = o.Expires
	}
	if j := s.randomMember(); j >= 0 {
		ctx, cancel := s.within(2)
		defer cancel()
		_, _, err := s.peers[j].Client(s.id).Resolve(ctx, "n"+name, ReadOptions{})
		if errors.Is(err, ErrNotFound) {
			s.t.Errorf("pin %s through peer %d was acknowledged, and peer %d has not found it", name, i, j)
		}
	}
	return true
}

func (s *simulation) unpin() {
	i := s.randomMember()
	if i < 0 || len(s.acked) == 0 {
		return
	}
	name := s.acked[s.random.IntN(len(s.acked))]
	s.acked = without(s.acked, name) // whether it succeeds or not
	ctx, cancel := s.within(2)
	defer cancel()
	if _, err := s.peers[i].Client(s.id).Unpin(ctx, "n"+name, ExpectAny); err == nil {
		s.counts["unpins"]++
		s.unpinned = append(s.unpinned, name)
	}
}

// stranger is a peer that is not a member, and sometimes a reader.
const stranger = "12D3KooWKKahN7vHAsHZzRmDGRVsBpDnC5aAJoCgSCeBs6Tf57Wn"

// regrant grants or revokes the stranger's role as a reader.
func (s *simulation) regrant() {
	i := s.randomMember()
	if i < 0 {
		return
	}
	id, err := (record.KnownMember{Peer: stranger}).Info()
	if err != nil {
		s.t.Fatal(err)
	}
	reader := s.random.IntN(2) == 0
	s.reader = nil
	ctx, cancel := s.within(2)
	defer cancel()
	if reader {
		err = s.peers[i].Client(s.id).Grant(ctx, id.ID, RoleReader)
	} else {
		err = s.peers[i].Client(s.id).Revoke(ctx, id.ID, RoleReader)
	}
	if err == nil || (reader && errors.Is(err, ErrExists)) || (!reader && errors.Is(err, ErrNotFound)) {
		s.counts["grants"]++
		s.reader = &reader
	}
}

// readLog reads the log of changes, and checks their order.
func (s *simulation) readLog() {
	i := s.randomMember()
	if i < 0 {
		return
	}
	ctx, cancel := s.within(2)
	defer cancel()
	var last uint64
	for c, err := range s.peers[i].Client(s.id).Log(ctx, 0, ReadOptions{Stale: s.random.IntN(2) == 0}) {
		if err != nil {
			return
		}
		if c.Index < last {
			s.t.Errorf("Log at peer %d has %d after %d", i, c.Index, last)
		}
		last = c.Index
	}
	s.counts["logs"]++
}

// changeMembers makes a peer leave, removes it, or lets it join.
func (s *simulation) changeMembers() {
	i := len(s.peers) - 1 - s.random.IntN(2)
	p := s.peers[i]
	g, err := p.groupByID(s.id)
	ctx, cancel := s.within(4)
	defer cancel()
	admin := s.peers[0]
	switch in := err == nil && g.groupFile().Removed == nil; {
	case in && s.random.IntN(2) == 0 && !p.down:
		if p.Client(s.id).Leave(ctx) == nil {
			s.counts["left"]++
		}
	case in && !admin.down:
		if admin.Client(s.id).Remove(ctx, p.n.ID()) == nil {
			s.counts["removed"]++
		}
	case !in && !p.down && !admin.down:
		as := []Admission{AsVoter, AsVoter, AsWriter, AsReader}[s.random.IntN(4)]
		token, err := admin.Client(s.id).Invite(ctx, as, time.Hour)
		if err != nil {
			return
		}
		if _, err := p.Join(ctx, token, "", MemberOptions{Capacity: 1 << 30}); err == nil {
			s.counts["joined"]++
		}
	}
}

// corruptState changes a follower's state like a bug or a bit error in memory. Raft's log index can be higher
// than the state's, for example after a barrier.
func (s *simulation) corruptState(i int) {
	g := s.groups()[i]
	if g == nil || s.odd || s.peers[0].down {
		return
	}
	n, err := g.activeNode()
	if err != nil || n.Leads() {
		return
	}
	time.Sleep(10 * time.Millisecond)                                     // committed entries are applied
	s.stores.offer(content.Root(fmt.Append(nil, "forged", s.made)), true) // the group may adopt the pin
	s.odd = corrupt(n, s.peers[0].selfPeer(), s.made)
	if s.odd {
		s.counts["forged"]++
	}
}

// corrupt adds a pin to one member's state only.
func corrupt(n *raftnode.Node, by pinset.Peer, number int) (forged bool) {
	frame, err := pinset.EncodeCommand(&pinset.SetPin{Header: pinset.Header{Client: pinset.Client{1}, Seq: uint64(number + 1), By: by, At: 1},
		ID: content.Root(fmt.Append(nil, "forged", number)), Kind: KindFile, Size: 1, Replicas: 1, Expect: ExpectAny})
	if err != nil {
		panic(err)
	}
	index := n.AppliedIndex()
	n.FSM.View(func(state *pinset.State) {
		if index > state.Index() {
			r, err := state.Apply(index, frame)
			forged = err == nil && r.Code == pinset.OK
		}
	})
	return forged
}

// heal repairs everything, and checks the conditions of TestSimulation.
func (s *simulation) heal() {
	s.t.Helper()
	s.repairAll()
	start := time.Now()
	for !s.pin(10) {
		if time.Since(start) >= 10*time.Second {
			s.t.Fatalf("no commit within 10 s of a heal at %s, %v: %s; what the members said:\n%v",
				time.Since(s.told.start).Round(time.Millisecond), s.counts, s.describe(), s.told)
		}
		time.Sleep(retryMax) // an answer takes no virtual time
		s.restartStopped()
	}
	s.counts["heals"]++
	var members []*Group
	s.settle("all members know that they are, and all states are equal", func() bool {
		members = s.members()
		return len(members) > 0 && s.hashesAgree(members)
	})
	s.odd = false
	n, err := members[0].activeNode()
	if err != nil {
		s.t.Fatal(err)
	}
	n.FSM.View(s.check)
	for start = time.Now(); s.findWrongReplica() != ""; { // without new pins
		if time.Since(start) > 3*time.Minute {
			s.t.Fatalf("waited 3 minutes in vain until the copies are as the plan has them: %s\n%v; what the members said:\n%v", s.describe(), s.counts, s.told)
		}
		time.Sleep(time.Second)
		s.restartStopped()
	}
	s.revertDisk()
}

// revertDisk returns the disk of a follower to an earlier state, while all other members are online and have
// all its changes.
func (s *simulation) revertDisk() {
	s.t.Helper()
	members := s.members()
	i := s.random.IntN(len(s.peers))
	at := slices.IndexFunc(members, func(g *Group) bool { return g.c == s.peers[i].Coord })
	if at < 0 || s.leader(members) < 0 || s.leader(members) == at {
		return
	}
	n, err := members[at].activeNode()
	if err != nil {
		return
	}
	disk := earlierDisk{}
	n.FSM.View(func(state *pinset.State) { disk.member, _ = state.Member(s.peers[i].selfPeer()) })
	s.crash(i)
	earlier, had := s.earlier[i]
	if had && earlier.member.Index == disk.member.Index { // it has not joined again since then
		s.world.setBack(i, earlier.dir)
		s.counts["set back"]++
		delete(s.earlier, i)
	} else {
		disk.dir = s.diskOf(i)
		s.earlier[i] = disk
	}
	s.settle("one whose disk was set back has caught up", func() bool {
		s.restartStopped()
		members = s.members()
		return len(members) > 0 && s.hashesAgree(members)
	})
	n, err = members[0].activeNode()
	if err != nil {
		s.t.Fatal(err)
	}
	n.FSM.View(s.check)
}

// earlierDisk is a copy of a member's files, with its entry in the state at that time.
type earlierDisk struct {
	member pinset.Member
	dir    string
}

// findWrongReplica returns a description of a replica that does not match the plan, "" if there is none.
func (s *simulation) findWrongReplica() string {
	members := s.members()
	if len(members) == 0 {
		return "it is not known who is a member"
	}
	n, err := members[0].activeNode()
	if err != nil {
		return err.Error()
	}
	state, plan := n.Plan()
	for p := range state.Pins(content.ID{}) {
		place, _ := plan.Place(p.ID)
		for _, g := range members {
			self := g.c.selfPeer()
			store := s.stores.store(g.c.node.ID())
			planned := slices.Contains(place.Holders, self)
			inState := slices.Contains(p.Copies, self)
			held := store.has(p.ID)
			if held {
				s.counts["copies seen"]++
			}
			kept := !planned && held && place.Lack != pinset.LackNone // the plan has fewer holders than wanted
			if held != inState || (planned != held && !kept) {
				return fmt.Sprintf("%s at %s: planned %v, in the state %v, in the store %v", p.ID.Short(), self, planned, inState, held)
			}
		}
	}
	return ""
}

// repairAll repairs links and disks, starts stopped members, and waits for those whose disk was hanging.
func (s *simulation) repairAll() {
	for i := range s.peers {
		s.cutOff(i, whole)
		s.plugDisk(i)
		s.disks[i].setHang(false)
		s.disks[i].setFull(false)
		s.stores.store(s.peers[i].n.ID()).setFull(false)
	}
	synctest.Wait() // members with a hanging disk can go on now
	s.restartStopped()
	for _, g := range s.groups() {
		if g == nil {
			continue
		}
		if n, err := g.activeNode(); err == nil && s.net != nil {
			time.Sleep(time.Until(n.Carrier.(*simCarrier).mutedUntil()))
		}
	}
}

// restartStopped starts members that are offline, as a user would.
func (s *simulation) restartStopped() {
	s.checkAllRun()
	for i := range s.peers {
		s.restart(i)
	}
}

// settle is like eventually, for conditions that may need a mark, or a member that rejoins.
func (s *simulation) settle(what string, condition func() bool) {
	s.t.Helper()
	start := time.Now()
	for !condition() {
		if time.Since(start) > 3*time.Minute {
			s.t.Fatalf("waited 3 minutes in vain until %s: %s\n%v; what the members said:\n%v", what, s.describe(), s.counts, s.told)
		}
		// Marks are only made after changes. If a leader's state was corrupted, the others may have adopted
		// it, and its own state differs after a restart.
		if s.odd || s.counts["forged"] > 0 {
			s.pin(2)
		}
		time.Sleep(1130 * time.Millisecond) // a copy takes a second, so after exactly one, its report may always be under way
		s.restartStopped()
	}
}

// members returns the groups of all members, nil while some peers do not know whether they are members. It
// removes peers that joined without receiving the answer.
func (s *simulation) members() []*Group {
	ctx, cancel := s.within(5)
	defer cancel()
	list, _, err := s.peers[0].Client(s.id).Members(ctx, ReadOptions{})
	if err != nil {
		return nil
	}
	var groups []*Group
	for i, g := range s.groups() {
		in := slices.ContainsFunc(list, func(m Member) bool { return m.Peer == s.peers[i].selfPeer() })
		knows := g != nil && g.groupFile().Removed == nil
		switch {
		case in && !knows:
			s.peers[0].Client(s.id).Remove(ctx, s.peers[i].n.ID())
			return nil
		case in != knows:
			return nil
		case in:
			groups = append(groups, g)
		}
	}
	return groups
}

// check compares a state with the confirmed requests.
func (s *simulation) check(state *pinset.State) {
	has := func(name string) bool {
		_, ok := state.Pin(content.Root([]byte(name)))
		return ok
	}
	for _, name := range s.acked {
		if !has(name) {
			s.t.Errorf("pin %s was acknowledged and is lost", name)
		}
	}
	for _, name := range s.unpinned {
		if has(name) {
			s.t.Errorf("pin %s was taken away and is there", name)
		}
	}
	for name, until := range maps.All(s.expiring) {
		switch now := time.Now(); {
		case now.Before(until) && !has(name):
			s.t.Errorf("pin %s has expired %s before its time", name, until.Sub(now))
		case now.After(until.Add(3 * time.Minute)): // the leader may have been offline for a while: see lead's ages
			if has(name) {
				s.t.Errorf("pin %s is there %s after its time", name, now.Sub(until))
			}
			delete(s.expiring, name)
		}
	}
	if s.reader != nil && state.Roles(stranger).Has(RoleReader) != *s.reader {
		s.t.Errorf("the stranger is a reader: %v, want %v", !*s.reader, *s.reader)
	}
}

// describe returns the status of all members as text.
func (s *simulation) describe() (text string) {
	text = "\n" + s.findWrongReplica()
	for i, g := range s.groups() {
		if g == nil {
			text += fmt.Sprintf("\n%d: in no group, down %v", i, s.peers[i].down)
			continue
		}
		n, err := g.activeNode()
		if err != nil {
			text += fmt.Sprintf("\n%d: %v", i, err)
			continue
		}
		n.FSM.View(func(state *pinset.State) {
			hash := state.Hash()
			text += fmt.Sprintf("\n%d: %v, term %d, applied %d of %d, state %d %x, %v, removed %v", i, n.Raft.State(), n.Term(),
				n.AppliedIndex(), n.CommitIndex(), state.Index(), hash[:4], n.Servers(), g.groupFile().Removed)
		})
	}
	return text
}
