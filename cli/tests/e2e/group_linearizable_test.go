package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	p2ppeer "github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"golang.org/x/sync/errgroup"
)

// The clients of one run. Writers also read, and switch to another member if one doesn't respond. Readers
// always use the same member, like clients that are misled by it, and have short timeouts, because a read
// that began before a write was acknowledged proves nothing.
const (
	writerCount    = 12
	readerCount    = 24
	nameCount      = 6
	writerPatience = 3 * time.Second
	readerPatience = 250 * time.Millisecond
	probeCount     = 24
	probePatience  = 100 * time.Millisecond // short, followed immediately by the next request
)

// run is one history: its clients, and the goroutine that causes faults.
type run struct {
	*cluster
	random *rand.Rand
	self   *groupClient   // used by the test itself
	probes []*groupClient // probeCount clients for each member, which always use that member
	names  []string
	writes sync.RWMutex // locking it stops the writes of the clients, but not r.write
}

// fault causes one fault, which is over when it returns.
type fault struct {
	name string
	do   func(*run)
}

// hunts lists the faults that can cause stale reads, the most effective one first. faults lists all faults.
var (
	hunts = []fault{
		{"leader killed after an acknowledgement, the other follower behind", (*run).killBeforeBehind},
		{"leader stopped until another leads", (*run).pauseLeader},
		{"leader killed after an acknowledgement", (*run).killLeader},
	}
	faults = append([]fault{
		{"follower killed", (*run).killFollower},
		{"leader cut off", func(r *run) { r.cutLeader(in, out) }},
		{"leader hears nothing", func(r *run) { r.cutLeader(in) }},
		{"leader is not heard", func(r *run) { r.cutLeader(out) }},
		{"follower is not heard", (*run).cutFollower},
	}, hunts...)
)

// write pins a name until one pin is acknowledged, and returns the name.
func (r *run) write() string {
	r.t.Helper()
	name := r.names[r.random.IntN(len(r.names))]
	r.writeTo(name)
	return name
}

func (r *run) writeTo(name string) {
	r.t.Helper()
	for deadline := time.Now().Add(electionMax); time.Now().Before(deadline); {
		if r.self.pin(r.t.Context(), name, true) == nil {
			return
		}
	}
	r.t.Fatalf("no write is acknowledged within %v, though a majority is well", electionMax)
}

func (r *run) killLeader() {
	l := r.leader(nil)
	r.write()
	r.kill(l)
	r.startAll(l)
}

// killBeforeBehind kills the leader right after an acknowledgement. At that time, one follower does not know
// yet that the write was committed, and the other one lacks many log entries. The first one is elected, but
// can't commit anything before it has sent all missing entries. Meanwhile it gets read requests.
func (r *run) killBeforeBehind() {
	l := r.leader(nil)
	behind := r.follower(l)
	next := r.follower(l, behind)
	r.setOrder(next, l, behind)
	r.writes.Lock() // the next write would reveal that the previous one was committed
	unlock := sync.OnceFunc(r.writes.Unlock)
	defer unlock() // lets the writers end if this fails
	heal := r.partition(l, behind)
	r.fill(missingEntries, l, next)
	name := r.write()
	r.writeTo(name) // a wrong read would return the previous value
	r.kill(l)
	unlock()
	stop := r.probe(next, name)
	r.write()
	stop()
	heal()
	r.startAll(l)
}

// missingEntries is a number of log entries that takes some time to send.
const missingEntries = 1000

// fill writes count names that are not part of the history, through these members.
func (r *run) fill(count int, ms ...*member) {
	r.t.Helper()
	const clients = 64
	ctx, cancel := context.WithTimeout(r.t.Context(), electionMax)
	defer cancel()
	via := r.viaOf(ms...)
	var all errgroup.Group
	for i := range clients {
		client := r.watcher.Client(r.group, via...)
		name := share.Name(fmt.Sprintf("filler-%d", i))
		all.Go(func() error {
			for n := range count / clients {
				id := value(n + 1).content()
				if err := pinWhenLed(ctx, client, coord.PinOptions{Name: name, ID: id, Kind: coord.KindFile, Size: 1, Expect: coord.ExpectAny}); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err := all.Wait(); err != nil {
		r.t.Fatalf("fill the log: %v", err)
	}
}

// probe lets the clients of a member read a name repeatedly until stop is called.
func (r *run) probe(m *member, name string) (stop func()) {
	var all crowd
	var asks []func(context.Context)
	for _, p := range r.probesOf(m) {
		asks = append(asks, func(ctx context.Context) {
			for ctx.Err() == nil {
				short, cancel := context.WithTimeout(ctx, probePatience)
				p.read(short, name)
				cancel()
			}
		})
	}
	all.run(r.t.Context(), asks...)
	return all.stop
}

// setOrder sets the order in which the test's own client asks the members.
func (r *run) setOrder(ms ...*member) {
	r.self.renew = func() *coord.Client { return r.watcher.Client(r.group, r.viaOf(ms...)...) }
	r.self.client = r.self.renew()
}

func (r *run) viaOf(ms ...*member) (via []p2ppeer.AddrInfo) {
	for _, m := range ms {
		via = append(via, r.via[r.index(m)])
	}
	return via
}

func (r *run) probesOf(m *member) []*groupClient {
	return r.probes[r.index(m)*probeCount:][:probeCount]
}

// pauseLeader pauses the leader's process until another leader has committed a write. Then it sends reads to
// the paused process and resumes it, when it does not know about the new leader yet.
func (r *run) pauseLeader() {
	l := r.leader(nil)
	var asking errgroup.Group
	probes := r.probesOf(l)
	for _, p := range probes {
		p.read(r.t.Context(), r.names[0]) // opens the stream in advance
	}
	r.signal(l, lab.SigHalt)
	defer r.signal(l, lab.SigGoOn)
	r.leader(l)
	for range nameCount {
		r.write()
	}
	asked := make(chan struct{}, len(probes))
	for i, p := range probes {
		asking.Go(func() error {
			asked <- struct{}{}
			return p.read(r.t.Context(), r.names[i%len(r.names)])
		})
	}
	for range probes {
		<-asked
	}
	r.write() // takes long enough for the requests to be sent
	r.signal(l, lab.SigGoOn)
	asking.Wait()
}

func (r *run) killFollower() {
	f := r.follower(r.leader(nil))
	r.kill(f)
	r.write()
	r.startAll(f)
}

func (r *run) cutLeader(directions ...string) {
	l := r.leader(nil)
	r.cut(l, directions...)
	r.leader(l)
	r.write()
	r.heal(l)
}

func (r *run) cutFollower() {
	f := r.follower(r.leader(nil))
	r.cut(f, out)
	for range 10 {
		r.write()
	}
	r.heal(f)
}

// history runs clients for at least the given time and number of faults, and returns their history.
func (c *cluster) history(t testing.TB, nodes []*coord.Coord, number int, list []fault, length time.Duration, faultsMin int) *history {
	t.Helper()
	seed := testset.Seed()
	random := rand.New(rand.NewPCG(seed, 0))
	h := newHistory()
	r := &run{cluster: c, random: random}
	for i := range nameCount {
		r.names = append(r.names, fmt.Sprintf("run-%d-%d", number, i))
	}
	var asks []func(context.Context)
	for i := range writerCount + readerCount {
		n := nodes[i%len(nodes)]
		via := c.from(i)
		patience := writerPatience
		if i >= writerCount {
			via = via[:1]
			patience = readerPatience
		}
		a := newGroupClient(i, n, c.group, via, h, r.names, patience)
		own := rand.New(rand.NewPCG(seed, uint64(i+1)))
		asks = append(asks, func(ctx context.Context) { a.work(ctx, own, i >= writerCount, &r.writes) })
	}
	r.self = newGroupClient(len(asks), c.watcher, c.group, c.from(0), h, r.names, writerPatience)
	for i := range voterCount * probeCount {
		via := c.via[i/probeCount]
		r.probes = append(r.probes, newGroupClient(len(asks)+1+i, c.watcher, c.group, []p2ppeer.AddrInfo{via}, h, r.names, writerPatience))
	}
	began := time.Now()
	var people crowd
	people.run(t.Context(), asks...)
	defer people.stop()
	done := 0
	for time.Since(began) < length || done < faultsMin {
		for _, i := range random.Perm(len(list)) {
			if time.Since(began) >= length && done >= faultsMin {
				break
			}
			at := time.Since(began)
			list[i].do(r)
			r.write()
			done++
			t.Logf("%6.2f s: %s; over and written after %v", at.Seconds(), list[i].name, (time.Since(began) - at).Round(time.Millisecond))
		}
	}
	people.stop()
	t.Logf("seed %d: %d faults in %v", seed, done, time.Since(began).Round(time.Millisecond))
	return h
}

// staleReadHistory returns a history in which the new leader can't know that the last write was committed:
// the previous leader was killed before it told the others, and the new leader's entries don't reach the
// third member. The members run a wrong build with delaySource. A correct build would not answer the read.
func (c *cluster) staleReadHistory(t testing.TB, name string) *history {
	t.Helper()
	h := newHistory()
	via := func(m *member) *groupClient {
		i := c.index(m)
		return newGroupClient(i, c.watcher, c.group, c.via[i:i+1], h, nil, writerPatience)
	}
	held := c.members[0].Binary + ".held"
	var old *member
	var written string
	retry(t, "a leader acknowledges a write", func(try int) bool {
		os.Remove(held) // the leader may have changed because the machine is busy
		old = c.leader(nil)
		written = fmt.Sprint(name, "-", try)
		if err := os.WriteFile(held, []byte(strconv.Itoa(old.daemon.Cmd.Process.Pid)), 0o600); err != nil {
			t.Fatal(err)
		}
		return via(old).pin(t.Context(), written, true) == nil
	})
	c.kill(old)
	retry(t, "a leader answers a read", func(int) bool { return via(c.leader(old)).read(t.Context(), written) == nil })
	if err := os.Remove(held); err != nil {
		t.Fatal(err)
	}
	c.startAll(old)
	return h
}

// retry calls do up to ten times until it succeeds.
func retry(t testing.TB, what string, do func(try int) bool) {
	t.Helper()
	for try := range 10 {
		if do(try) {
			return
		}
	}
	t.Fatalf("%s: not in ten tries", what)
}

// TestLinearizable lets clients read and write while members are killed, paused and disconnected. Porcupine
// must find an order of the operations that explains all results.
//
// The full version has 4 runs of at least 25 s and 40 faults. Then it runs builds with wrong reads, in which porcupine
// must find the stale results:
//
//	TESTS=soak go test ./cli/tests/e2e -run '^TestLinearizable$' -v -timeout 30m
func TestLinearizable(t *testing.T) {
	lab.ParallelIfShort(t)
	testset.Long(t, "takes 20 s")
	runs := 1
	length := time.Duration(0)
	faultsMin := 2
	list := hunts
	wrong := faultyReads[:0]
	if testset.Soak() {
		runs = 4
		length = 25 * time.Second
		faultsMin = 40
		list = faults
		wrong = faultyReads
	}
	c := newCluster(t)
	nodes := c.nodes(4)
	for number := range runs {
		h := c.history(t, nodes, number, list, length, faultsMin)
		if err := h.err(); err != nil {
			t.Error(err)
		}
		if result := h.check(t, checkMax); result != porcupine.Ok {
			t.Errorf("run %d is %s, want %s", number, result, porcupine.Ok)
		}
	}
	for i, w := range wrong {
		c.replaceProgram(buildMutant(t, map[string]string{"coord/internal/state/raftnode/held.go": delaySource},
			edit{"coord/internal/state/raftnode/acks.go", capCommitIndex, capCommitIndex + "\thold(args)\n"},
			edit{"coord/internal/state/raftnode/read.go", correctRead, w.text + correctRead}))
		if result := c.staleReadHistory(t, fmt.Sprintf("wrong-%d", i)).check(t, checkMax); result != porcupine.Illegal {
			t.Errorf("a build that %s is %s, want %s", w.name, result, porcupine.Illegal)
		}
	}
}

// capCommitIndex is the start of a function that handles each message of a leader.
const capCommitIndex = "func capCommitIndex(args *raft.AppendEntriesRequest, synced uint64) {\n"

// delaySource delays messages between members, as a network may do, while a certain file exists beside the
// program. The leader whose process ID is in the file does not tell the others what is committed, and all
// other leaders send only heartbeats.
const delaySource = `package raftnode

import (
	"os"
	"strconv"
	"time"

	"github.com/hashicorp/raft"
)

func hold(args *raft.AppendEntriesRequest) {
	program, _ := os.Executable()
	for !isHeartbeat(args) {
		leader, err := os.ReadFile(program + ".held")
		switch {
		case err != nil:
			return
		case string(leader) == strconv.Itoa(os.Getpid()):
			args.LeaderCommitIndex = 0
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
}
`

// correctRead is the line of ReadIndex that follows when the member knows that it is the leader. Faulty
// builds return before it.
const correctRead = "\tif err := n.Fence(ctx); err != nil {\n"

// faultyReads lists common mistakes in this place.
var faultyReads = []struct{ name, text string }{
	{"reads the leader's memory", "\treturn nil\n"},
	{"only verifies that it leads", "\treturn wrapLostLeadership(n.awaitFuture(ctx, n.Raft.VerifyLeader()))\n"},
}
