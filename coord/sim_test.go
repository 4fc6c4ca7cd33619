package coord

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftlog"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

var seed = flag.Uint64("seed", 0, "simulate this seed alone")

// TestSimulation simulates random failures of a group. Members are isolated, crash, stop, have full or missing
// disks, are removed and added again, or return to an older disk, while pins are made.
// All failures are repaired again and again, and then the test checks: there was never more than one
// leader in a term, a commit takes at most 10 virtual seconds, all states are equal, no confirmed pin is
// lost, and no removed or expired pin remains.
//
// Raft's messages and the members' disks are simulated: see simNet and simDisk.
//
//	TESTS=soak go test ./coord -run 'TestSimulation$' -timeout 1h     200 seeds
//	go test ./coord -run 'TestSimulation$' -args -seed 17              one seed
func TestSimulation(t *testing.T) {
	testset.Slow(t)
	if testing.Short() {
		t.Skip("takes 10 s")
	}
	simulateSeeds(t, testset.Count(1, 5, 200), true)
}

// TestSimulationOverStreams is like TestSimulation, with mock streams instead of simNet. So it also tests the
// code that transports Raft's messages, but takes 20 times as long. Links are cut in both directions, and
// both ends notice it.
//
//	TESTS=soak go test ./coord -run TestSimulationOverStreams -timeout 1h
func TestSimulationOverStreams(t *testing.T) {
	testset.Long(t, "takes 10 s")
	if testing.Short() {
		t.Skip("takes 10 s")
	}
	simulateSeeds(t, testset.Count(1, 1, 20), false)
}

func simulateSeeds(t *testing.T, seeds int, inMemory bool) {
	first, last := uint64(1), uint64(seeds)
	if *seed > 0 {
		first, last = *seed, *seed
	}
	defer debug.SetGCPercent(debug.SetGCPercent(800))
	var virtual atomic.Int64
	start := time.Now()
	t.Run("seeds", func(t *testing.T) {
		for s := first; s <= last; s++ {
			t.Run(fmt.Sprint(s), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) { virtual.Add(int64(simulate(t, s, inMemory))) })
			})
		}
	})
	hours := time.Duration(virtual.Load()).Hours()
	took := time.Since(start)
	t.Logf("%.1f virtual hours in %s: %.0f a minute", hours, took.Round(time.Millisecond), hours/took.Minutes())
}

// elections records the leader of each term.
type elections struct {
	slog.Handler // discards

	t    testing.TB
	peer int
	won  *sync.Map // term → peer
	told *journal
}

// journal has the last lines of the members' logs, for seeds that fail.
type journal struct {
	mu    sync.Mutex
	start time.Time
	lines []journalLine // guarded by mu
}

type journalLine struct {
	peer   int
	record slog.Record
}

const journalMax = 400

func (j *journal) add(peer int, r slog.Record) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(j.lines) == 2*journalMax {
		j.lines = append(j.lines[:0], j.lines[journalMax:]...)
	}
	j.lines = append(j.lines, journalLine{peer, r})
}

func (j *journal) String() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	var b strings.Builder
	for _, l := range j.lines[max(0, len(j.lines)-journalMax):] {
		fmt.Fprintf(&b, "%12s peer %d: %s", l.record.Time.Sub(j.start).Round(time.Millisecond), l.peer, l.record.Message)
		l.record.Attrs(func(a slog.Attr) bool {
			fmt.Fprintf(&b, " %s", a)
			return true
		})
		b.WriteByte('\n')
	}
	return b.String()
}

func (e elections) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelDebug }
func (e elections) WithAttrs([]slog.Attr) slog.Handler           { return e }
func (e elections) WithGroup(string) slog.Handler                { return e }

func (e elections) Handle(_ context.Context, r slog.Record) error {
	e.told.add(e.peer, r)
	if r.Message != "raft: election won" {
		return nil
	}
	r.Attrs(func(a slog.Attr) bool {
		if a.Key == "term" {
			term := a.Value.Any()
			if other, loaded := e.won.LoadOrStore(term, e.peer); loaded && other != e.peer {
				e.t.Errorf("peers %v and %d both won term %v", other, e.peer, term)
			}
		}
		return true
	})
	return nil
}

// simulation is a world with failures.
type simulation struct {
	*world
	random *rand.Rand
	net    *simNet // nil: uses mock streams
	disks  []*simDisk
	won    *sync.Map // term → peer
	told   *journal
	id     GroupID

	keepsWholeLog bool // members that start from now on take no snapshots

	made     int
	acked    []string             // pins that must exist
	unpinned []string             // pins that must not exist
	expiring map[string]time.Time // pins that must exist until then
	reader   *bool                // whether the stranger is a reader; nil: unknown
	odd      bool                 // a member's state was changed
	counts   map[string]int       // number of events of each kind
	earlier  map[int]earlierDisk  // by peer

	unplugged map[int]string // by peer: where the files of its missing disk are
}

// newSimulation returns a world with simulated disks and, if inMemory is set, a simulated network.
func newSimulation(t testing.TB, count int, random *rand.Rand, inMemory bool) *simulation {
	s := &simulation{random: random, disks: make([]*simDisk, count), won: &sync.Map{}, told: &journal{start: time.Now()},
		expiring: map[string]time.Time{}, counts: map[string]int{}, earlier: map[int]earlierDisk{}, unplugged: map[int]string{}}
	if inMemory {
		s.net = newSimNet()
		t.Cleanup(func() { // after the peers have stopped
			for _, r := range s.net.led {
				abandon(r)
			}
		})
	}
	s.world = newWorldOf(t, count, func(i int, p *testPeer) {
		p.dir = simDir(t)
		if p.log == nil {
			p.log = slog.New(elections{Handler: slog.DiscardHandler, t: t, peer: i, won: s.won, told: s.told})
		}
		p.prepare = func(c *Coord) {
			s.disks[i] = new(simDisk)
			c.sim.raftlog = raftlog.Config{SegmentSize: 16 << 10, Faults: s.disks[i].faults()}
			if !s.keepsWholeLog {
				c.sim.snapshotThreshold = 40
				c.sim.trailingLogs = 10
			}
			if s.net != nil {
				c.sim.carrier = s.net.carrier
				c.links.Node = simNode{p.n, s.net}
			}
		}
	})
	if s.net != nil {
		s.stores.mu.Lock()
		defer s.stores.mu.Unlock()
		s.stores.cut = func(from, to peer.ID) bool { return s.net.state(from, to) != whole }
	}
	return s
}

func simulate(t *testing.T, seed uint64, inMemory bool) time.Duration {
	start := time.Now()
	random := rand.New(rand.NewPCG(seed, 7))
	voters := []int{3, 3, 5}[random.IntN(3)]
	s := newSimulation(t, voters+1, random, inMemory)
	g := s.createGroup(voters)[0]
	s.id = g.ID()
	for _, p := range s.peers[1:voters] {
		if err := s.peers[0].Client(s.id).Grant(t.Context(), p.n.ID(), RoleAdmin); err != nil {
			t.Fatal(err)
		}
	}
	for range 10 {
		for range 8 {
			s.fault()
			for range 1 + random.IntN(3) {
				s.use()
			}
			time.Sleep(time.Duration(random.IntN(10_000)) * time.Millisecond)
			s.checkAllRun()
		}
		s.heal()
		time.Sleep(time.Duration(random.IntN(30_000)) * time.Millisecond)
	}
	terms := 0
	s.won.Range(func(any, any) bool { terms++; return true })
	s.counts["terms"] = terms
	s.counts["voters"] = voters
	t.Logf("%s: %v", time.Since(start).Round(time.Second), s.counts)
	return time.Since(start)
}

// fault causes a failure, or repairs one.
func (s *simulation) fault() {
	i, j := s.random.IntN(len(s.peers)), s.random.IntN(len(s.peers)-1)
	if j >= i {
		j++
	}
	lead := s.leader(s.groups())
	switch n := s.random.IntN(21); n {
	case 0, 1:
		s.cut(i, j, s.someCut(), s.random.IntN(3) == 0)
	case 2:
		s.cut(i, j, whole, false)
	case 3, 4:
		s.cutOff(i, s.someCut())
	case 5:
		s.cutOff(i, whole)
	case 6, 7, 8: // the leader, which has the most effect
		if lead >= 0 {
			s.cutOff(lead, s.someCut())
		}
	case 9, 10:
		s.crash(i)
	case 11:
		if lead >= 0 {
			s.crash(lead)
		}
	case 12, 13:
		for i := range s.peers {
			s.restart(i)
		}
	case 14:
		s.restartGracefully(i)
	case 15:
		if lead >= 0 {
			s.restartGracefully(lead)
		}
	case 16:
		s.hang(i, time.Duration(s.random.IntN(30_000))*time.Millisecond)
	case 17:
		s.disks[i].setFull(s.random.IntN(2) == 0)
		s.stores.store(s.peers[i].n.ID()).setFull(s.random.IntN(2) == 0)
	case 18:
		s.changeMembers()
	case 19:
		s.corruptState(i)
	case 20:
		s.unplugDisk(i)
	}
}

func (s *simulation) someCut() cut { return []cut{refused, lossy}[s.random.IntN(2)] }

// cut changes a link in one direction or both.
func (s *simulation) cut(i, j int, c cut, oneWay bool) {
	s.counts["cuts"]++
	if s.net == nil {
		s.link(i, j, c == whole)
		return
	}
	a, b := s.peers[i].n.ID(), s.peers[j].n.ID()
	s.net.set(a, b, c)
	if !oneWay {
		s.net.set(b, a, c)
	}
}

func (s *simulation) cutOff(i int, c cut) {
	for j := range s.peers {
		if j != i {
			s.cut(i, j, c, false)
		}
	}
}

// crash stops a member without handing over. Writes without a confirmed fsync are lost.
func (s *simulation) crash(i int) {
	p := s.peers[i]
	if p.down {
		return
	}
	s.counts["crashes"]++
	if s.net != nil {
		s.net.setOff(p.n.ID(), s.someCut())
	}
	s.disks[i].crash(s.random)
	s.stores.store(p.n.ID()).setOff(true)
	s.end(i)
}

// end stops a member whose disk has failed.
func (s *simulation) end(i int) error {
	p := s.peers[i]
	for _, g := range p.Groups() {
		g.abrupt.Store(true)
	}
	p.down = true
	err := p.stop()
	p.Close()
	p.stop = func() error { return nil }
	return err
}

// checkAllRun fails if a problem of the group has ended a peer.
func (s *simulation) checkAllRun() {
	for i, p := range s.peers {
		select {
		case <-p.ended:
			if !p.down {
				s.t.Fatalf("peer %d has ended: %v", i, p.stop())
			}
		default:
		}
	}
}

func (s *simulation) restart(i int) {
	p := s.peers[i]
	if !p.down {
		return
	}
	s.plugDisk(i) // a peer does not start without its data directory
	if s.net != nil {
		s.net.setOff(p.n.ID(), whole)
	}
	s.stores.store(p.n.ID()).setOff(false)
	p.start(s.t)
}

// restartGracefully stops a member, which hands over leadership, and starts it again.
func (s *simulation) restartGracefully(i int) {
	p := s.peers[i]
	if p.down || s.disks[i].hangs() {
		return
	}
	s.counts["stops"]++
	p.down = true
	if err := p.stop(); err != nil && !isStopped(err) {
		s.t.Errorf("planned stop of peer %d: %v", i, err)
	}
	p.Close()
	s.plugDisk(i)
	p.start(s.t)
}

// unplugDisk takes away the disk with the data directory of a running member, and leaves an empty mount point.
func (s *simulation) unplugDisk(i int) {
	p := s.peers[i]
	if p.down || s.unplugged[i] != "" {
		return
	}
	s.counts["unplugged"]++
	synctest.Wait()

	s.disks[i].loseOpenFiles()
	s.unplugged[i] = filepath.Join(simDir(s.t), "disk")
	s.mustChange(errors.Join(os.Rename(p.dir, s.unplugged[i]), os.Mkdir(p.dir, 0o700)))
}

// plugDisk mounts the disk again, which hides all that was written below the mount point.
func (s *simulation) plugDisk(i int) {
	if s.unplugged[i] == "" {
		return
	}
	synctest.Wait()

	dir := s.peers[i].dir
	s.mustChange(errors.Join(os.RemoveAll(dir), os.Rename(s.unplugged[i], dir)))
	delete(s.unplugged, i)
}

// hang makes a member's fsyncs hang for a while.
func (s *simulation) hang(i int, d time.Duration) {
	if s.net == nil || s.peers[i].down {
		return
	}
	s.counts["hangs"]++
	disk := s.disks[i]
	disk.setHang(true)
	time.AfterFunc(d, func() { disk.setHang(false) })
}

// groups returns the group of each peer, nil if it is offline or has none.
func (s *simulation) groups() []*Group {
	groups := make([]*Group, len(s.peers))
	for i, p := range s.peers {
		if g, err := p.groupByID(s.id); err == nil && !p.down {
			groups[i] = g
		}
	}
	return groups
}

// randomMember returns the index of a random online member, -1 if there is none.
func (s *simulation) randomMember() int {
	var list []int
	for i, g := range s.groups() {
		if g != nil {
			list = append(list, i)
		}
	}
	if len(list) == 0 {
		return -1
	}
	return list[s.random.IntN(len(list))]
}

// within returns a context with a timeout in seconds.
func (s *simulation) within(seconds int) (context.Context, context.CancelFunc) {
	return context.WithTimeout(s.t.Context(), time.Duration(seconds)*time.Second)
}

func without(list []string, x string) []string {
	return slices.DeleteFunc(list, func(y string) bool { return x == y })
}
