package coord

import (
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestLaptops tells histories of two to seven laptops, most of which sleep. They leave, die, and join again with a long log.
// Unlike TestSimulation, it repairs nothing before it demands progress: see sim_laptops_check_test.go.
//
//	TESTS=soak go test ./coord -run TestLaptops -timeout 1h     1,000 histories
//	go test ./coord -run TestLaptops -v -args -seed 17          one history, with its steps
func TestLaptops(t *testing.T) {
	testset.Slow(t)
	if testing.Short() {
		t.Skip("takes seconds")
	}
	first, last := uint64(1), uint64(testset.Count(2, 30, 1000))
	if *seed > 0 {
		first, last = *seed, *seed
	}

	defer debug.SetGCPercent(debug.SetGCPercent(800))
	t.Run("seeds", func(t *testing.T) {
		for s := first; s <= last; s++ {
			t.Run(fmt.Sprint(s), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) { newOffice(t, s).tellHistory() })
			})
		}
	})
}

// office is a group of laptops. Its fields are what their owners know.
type office struct {
	*simulation
	laptops []laptop
	pins    []officePin
	voters  []int // as the list of members has last shown them
	steps   []string
}

type laptop struct {
	isMember bool
	isAsleep bool
	isDead   bool // it does not wake up before it is removed
	hasRoom  bool
}

type officePin struct {
	PinOptions
	had int // the most copies so far
}

const officeSteps = 14

func newOffice(t *testing.T, seed uint64) *office {
	random := rand.New(rand.NewPCG(seed, 8))
	count := 2 + random.IntN(6)
	o := &office{simulation: newSimulation(t, count, random, true), laptops: make([]laptop, count)}
	o.keepsWholeLog = random.IntN(2) == 0
	for i := range o.laptops {
		o.laptops[i].hasRoom = i == 0 || random.IntN(6) > 0
		o.restartGracefully(i)
	}

	g, _, err := o.peers[0].Create(t.Context(), "office", MemberOptions{Capacity: 1 << 30, Grace: 7 * 24 * time.Hour})
	o.must("create", err)
	o.id = g.ID()
	o.laptops[0].isMember = true
	for i := 1; i < count; i++ {
		o.joinAsAdmin(i, 0)
	}
	o.pause()
	return o
}

func (o *office) tellHistory() {
	if o.random.IntN(3) == 0 {
		o.leaveVoteToOne()
	}

	for range officeSteps {
		o.takeStep()
		o.pause()
		o.checkNoCopyIsLost()
	}

	o.tell("all wake up")
	for i := range o.laptops {
		o.wake(i)
	}
	o.checkCopiesSettle()
}

func (o *office) takeStep() {
	switch o.random.IntN(14) {
	case 0, 1, 2, 3:
		o.closeLids()
	case 4:
		o.closeOneLid()
	case 5:
		o.openLids()
	case 6:
		o.loseLaptop()
	case 7:
		o.wakeDiskSlowly()
	case 8, 9, 10:
		o.takeOutMember()
	default:
		o.joinAgain()
	}

	o.pause()
	if o.hasMajority() {
		o.pinAndAwaitCopies()
	} else {
		o.openLids()
	}
}

func (o *office) tell(format string, args ...any) {
	step := fmt.Sprintf("%8s ", time.Since(o.told.start).Round(time.Second)) + fmt.Sprintf(format, args...)
	o.steps = append(o.steps, step)
	if *seed > 0 {
		o.t.Log(step)
	}
}

func (o *office) failf(format string, args ...any) {
	o.t.Helper()
	details := o.describe()
	if *seed > 0 {
		details += fmt.Sprintf("\n%v", o.told)
	}
	o.t.Fatalf("%s\nlaptops %+v, voters %v\n%s%s", fmt.Sprintf(format, args...), o.laptops, o.voters, strings.Join(o.steps, "\n"), details)
}

func (o *office) must(what string, err error) {
	o.t.Helper()
	if err != nil {
		o.failf("%s: %v", what, err)
	}
}

// list returns the laptops that fit, in random order.
func (o *office) list(fits func(laptop) bool) (found []int) {
	for _, i := range o.random.Perm(len(o.laptops)) {
		if fits(o.laptops[i]) {
			found = append(found, i)
		}
	}
	return found
}

func isAwakeMember(l laptop) bool { return l.isMember && !l.isAsleep }

func (o *office) clientOf(i int) *Client { return o.peers[i].Client(o.id) }

// sleep stops a laptop in one of three ways: the others notice at once, or they don't, or its daemon says goodbye.
func (o *office) sleep(i int) {
	p := o.peers[i]
	if !o.laptops[i].isAsleep && o.random.IntN(3) == 0 {
		o.must("stop", p.stop())
	}
	o.crash(i)
	o.laptops[i].isAsleep = true
}

func (o *office) wake(i int) {
	if !o.laptops[i].isDead {
		o.restart(i)
		o.laptops[i].isAsleep = false
	}
}

// closeLids mostly leaves as few laptops awake as the group needs.
func (o *office) closeLids() {
	isCareless := o.random.IntN(6) == 0
	for _, i := range o.list(isAwakeMember) {
		o.laptops[i].isAsleep = true
		staysAwake := !isCareless && !o.hasMajority()
		o.laptops[i].isAsleep = false

		if !staysAwake && o.random.IntN(5) > 0 {
			o.tell("%d sleeps", i)
			o.sleep(i)
		}
	}
}

func (o *office) openLids() {
	for _, i := range o.list(func(l laptop) bool { return l.isAsleep && !l.isDead }) {
		if !o.hasMajority() || o.random.IntN(2) == 0 {
			o.tell("%d wakes up", i)
			o.wake(i)
		}
	}
}

// loseLaptop spares the first one, which has room, and those without which the group would need a recovery.
func (o *office) loseLaptop() {
	i := o.list(func(l laptop) bool { return l.isMember })[0]
	isAnyDead := slices.ContainsFunc(o.laptops, func(l laptop) bool { return l.isDead })
	if i == 0 || isAnyDead || (slices.Contains(o.voters, i) && len(o.voters) < 3) {
		return
	}

	o.tell("%d dies", i)
	o.sleep(i)
	o.laptops[i].isDead = true
}

func (o *office) wakeDiskSlowly() {
	if !o.hasMajority() {
		return
	}

	i := o.list(isAwakeMember)[0]
	took := time.Duration(12+o.random.IntN(30)) * time.Second
	o.tell("the disk of %d needs %v", i, took)
	o.hang(i, took)

	ctx, cancel := o.within(5)
	defer cancel()
	o.clientOf(i).SetGrace(ctx, 6*24*time.Hour) // any write; it may time out
	time.Sleep(took)
	o.checkStillRuns(i)
}

// leaveVoteToOne is the manual's recipe for a NAS.
func (o *office) leaveVoteToOne() {
	o.tell("only 0 keeps its vote")
	for i := 1; i < len(o.laptops); i++ {
		o.must("revoke", o.clientOf(0).RevokeVote(o.t.Context(), o.peers[i].n.ID()))
		o.pause()
	}
}

// takeOutMember does what group leave, remove and revoke do without --force.
func (o *office) takeOutMember() {
	members := o.list(func(l laptop) bool { return l.isMember })
	if !o.hasMajority() || len(members) < 2 {
		return
	}

	i, by := members[0], o.list(isAwakeMember)[0]
	how := []string{"leave", "remove", "remove", "revoke"}[o.random.IntN(4)]
	if how == "leave" {
		i = by
	}
	cl, id := o.clientOf(by), o.peers[i].n.ID()

	plan, _, _, err := cl.Plan(o.t.Context(), Proposal{Peer: o.peers[i].selfPeer(), Vote: how == "revoke"})
	o.must("plan", err)
	last, err := cl.LastCopies(o.t.Context(), id)
	o.must("last copies", err)
	o.tell("%s %d, at %d: %+v -> %+v %s", how, i, by, plan.Before, plan.After, plan.Unsafe)
	if plan.Unsafe != "" || last.Contents > 0 || (how == "revoke" && !slices.Contains(o.voters, i)) {
		return
	}

	cl.KeepMajority()
	switch how {
	case "leave":
		o.must(how, cl.Leave(o.t.Context()))
	case "remove":
		o.must(how, cl.Remove(o.t.Context(), id))
	case "revoke":
		o.must(how, cl.RevokeVote(o.t.Context(), id))
	}
	if how != "revoke" {
		o.laptops[i].isMember = false
		o.laptops[i].isDead = false
	}
	o.checkPlanComesTrue(plan)
}

// joinAgain lets a former member join over a slow line, after many changes. It may restart while it catches up.
func (o *office) joinAgain() {
	former := o.list(func(l laptop) bool { return !l.isMember })
	if len(former) == 0 || !o.hasMajority() {
		return
	}

	i, by := former[0], o.list(isAwakeMember)[0]
	o.wake(i)
	if !o.awaitRemovalIsKnown(i) {
		return
	}
	for range o.random.IntN(300) {
		o.must("a change", o.clientOf(by).SetGrace(o.t.Context(), time.Duration(100+o.random.IntN(100))*time.Hour))
	}

	o.tell("%d joins again", i)
	o.net.setDelay(o.peers[i].n.ID(), 2500*time.Millisecond)
	o.joinAsAdmin(i, by)
	if o.random.IntN(2) == 0 {
		o.tell("%d restarts", i)
		o.crash(i)
		o.restart(i)
	}

	o.checkWhileCatchingUp(i)
	o.net.setDelay(o.peers[i].n.ID(), 0)
}

// awaitRemovalIsKnown is false if the laptop has missed its removal, and none of the members that it knows is awake.
func (o *office) awaitRemovalIsKnown(i int) bool {
	return o.isTrueWithin(20*time.Second, func() bool { return o.groups()[i].groupFile().Removed != nil })
}

func (o *office) joinAsAdmin(i, by int) {
	token, err := o.clientOf(by).Invite(o.t.Context(), AsVoter, time.Hour)
	o.must("invite", err)

	capacity := int64(1)
	if o.laptops[i].hasRoom {
		capacity = 1 << 30
	}
	_, err = o.peers[i].Join(o.t.Context(), token, "", MemberOptions{Capacity: capacity})
	o.must("join", err)
	o.must("grant", o.clientOf(by).Grant(o.t.Context(), o.peers[i].n.ID(), RoleAdmin))
	o.laptops[i].isMember = true
}
