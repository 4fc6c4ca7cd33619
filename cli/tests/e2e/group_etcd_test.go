package e2e

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// etcdMember is a member of an etcd cluster: its data and its process.
type etcdMember struct {
	args   []string
	client string // host:port
	cmd    *exec.Cmd
}

// etcdCluster is a cluster of three etcd processes on loopback, with the program that writes to them.
type etcdCluster struct {
	load    string // path of the program
	members []*etcdMember
}

// newEtcdCluster starts etcd with default settings: heartbeats every 100 ms, elections after 1 s, and every
// write synced to the disk.
func newEtcdCluster(t testing.TB) *etcdCluster {
	t.Helper()
	program, err := exec.LookPath("etcd")
	if err != nil {
		t.Skip("etcd is not installed (Debian package etcd-server)")
	}
	c := &etcdCluster{load: filepath.Join(t.TempDir(), "etcdload")}
	build := exec.Command("go", "build", "-o", c.load, ".")
	build.Dir = filepath.Join("testdata", "etcdload")
	if out, err := build.CombinedOutput(); err != nil {
		t.Skipf("etcd's client can't be built, which needs its module: %v\n%s", err, out)
	}
	var all []string
	var ports []string
	for range 6 {
		ports = append(ports, lab.FreeAddress(t))
	}
	for i := range 3 {
		all = append(all, fmt.Sprintf("m%d=http://%s", i, ports[3+i]))
	}
	for i := range 3 {
		c.members = append(c.members, &etcdMember{client: ports[i], args: []string{program, "--name", fmt.Sprintf("m%d", i),
			"--data-dir", filepath.Join(t.TempDir(), "data"), "--log-level", "error",
			"--listen-client-urls", "http://" + ports[i], "--advertise-client-urls", "http://" + ports[i],
			"--listen-peer-urls", "http://" + ports[3+i], "--initial-advertise-peer-urls", "http://" + ports[3+i],
			"--initial-cluster", strings.Join(all, ","), "--initial-cluster-state", "new"}})
	}
	for _, m := range c.members {
		m.start(t)
	}
	for _, m := range c.members {
		c.awaitWrite(t, m)
	}
	return c
}

func (m *etcdMember) start(t testing.TB) {
	t.Helper()
	m.cmd = exec.Command(m.args[0], m.args[1:]...)
	if err := m.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	cmd := m.cmd
	t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
}

// cpu returns the total processor time of the members.
func (c *etcdCluster) cpu(t testing.TB) time.Duration {
	t.Helper()
	var sum time.Duration
	for _, m := range c.members {
		sum += (&lab.Process{Cmd: m.cmd}).CPU(t)
	}
	return sum
}

func (m *etcdMember) kill(t testing.TB) {
	t.Helper()
	if err := m.cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	m.cmd.Wait()
}

func (c *etcdCluster) endpoints() string {
	var list []string
	for _, m := range c.members {
		list = append(list, m.client)
	}
	return strings.Join(list, ",")
}

func (c *etcdCluster) command(t testing.TB, atMost time.Duration, endpoints string, args ...any) ([]byte, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), atMost)
	defer cancel()
	list := []string{"-endpoints", endpoints}
	for _, a := range args {
		list = append(list, fmt.Sprint(a))
	}
	return exec.CommandContext(ctx, c.load, list...).Output()
}

// awaitWrite waits until a member accepts a write.
func (c *etcdCluster) awaitWrite(t testing.TB, m *etcdMember) {
	t.Helper()
	var err error
	for deadline := time.Now().Add(lab.CommandMax); time.Now().Before(deadline); {
		if _, err = c.command(t, 10*time.Second, m.client, "-count", 1); err == nil {
			return
		}
	}
	t.Fatalf("etcd at %s takes no write: %v", m.client, err)
}

func (c *etcdCluster) leader(t testing.TB) *etcdMember {
	t.Helper()
	var out []byte
	var err error
	for deadline := time.Now().Add(lab.CommandMax); time.Now().Before(deadline); {
		out, err = c.command(t, 10*time.Second, c.endpoints(), "-leader")
		if err == nil {
			client := strings.TrimSpace(string(out))
			return c.members[slices.IndexFunc(c.members, func(m *etcdMember) bool { return m.client == client })]
		}
	}
	t.Fatalf("etcd has no leader: %v", err)
	return nil
}

// put writes count values through the leader, and returns the writes per second.
func (c *etcdCluster) put(t testing.TB, connections, clients, count int, next *atomic.Int64) float64 {
	t.Helper()
	out, err := c.command(t, lab.CommandMax, c.leader(t).client, "-connections", connections, "-clients", clients, "-count", count,
		"-first", next.Add(int64(count))-int64(count))
	var r struct{ Seconds float64 }
	if err == nil {
		err = json.Unmarshal(out, &r)
	}
	if err != nil {
		t.Fatalf("etcdload: %v", err)
	}
	return float64(count) / r.Seconds
}

// etcdWriter writes one value to etcd for each call of put.
type etcdWriter struct {
	in  io.WriteCloser
	out *bufio.Reader
}

func (c *etcdCluster) writer(t testing.TB) *etcdWriter {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), c.load, "-endpoints", c.endpoints(), "-lines")
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { in.Close(); cmd.Wait() })
	return &etcdWriter{in, bufio.NewReader(out)}
}

func (a *etcdWriter) put(t testing.TB) {
	t.Helper()
	_, err := fmt.Fprintln(a.in)
	if err == nil {
		_, err = a.out.ReadString('\n')
	}
	if err != nil {
		t.Fatalf("etcdload: %v", err)
	}
}

// comparison defines the duration of the comparison with etcd, and the required results.
type comparison struct {
	rounds   int
	runs     []comparisonRun
	trials   int // number of failovers
	failover time.Duration
	longest  time.Duration
}

// comparisonRun defines the number of clients, the writes per round, and the required ratio to etcd's writes
// per second; 0 for no requirement.
type comparisonRun struct {
	clients, writes int
	atLeast         float64
}

var rivalry = comparison{rounds: 5, trials: 20, failover: time.Second, longest: 2500 * time.Millisecond,
	runs: []comparisonRun{{1, 3_000, 1.3}, {16, 20_000, 2}, {128, 60_000, 2}}}

// TestBesideEtcd compares a group of three daemons with a cluster of three etcd processes, alternately, on
// loopback and on the disk of the temporary directory. It measures writes of 256 bytes per second through the
// leader, with up to eight clients per connection, and the time until the next commit after the leader was
// killed. valuePin describes the written data; etcd's values also have a key of 8 bytes. It takes some
// minutes:
//
//	TESTS=soak go test ./cli/tests/e2e -run TestBesideEtcd -v -timeout 20m
func TestBesideEtcd(t *testing.T) {
	testset.SoakOnly(t, "compares speeds for minutes")
	etcd := newEtcdCluster(t)
	all := newGroup(t, 3)
	rivalry.compareFailover(t, etcd, all) // first, while the members have little data to read when they start
	rivalry.compareWrites(t, etcd, all)
}

func (r comparison) compareWrites(t testing.TB, etcd *etcdCluster, all []*member) {
	group := groupID(t, all[0])
	most := slices.MaxFunc(r.runs, func(a, b comparisonRun) int { return a.clients - b.clients }).clients
	writers := newWriters(t, all[0], connectionsOf(most))
	var next, nextPut atomic.Int64
	for _, run := range r.runs {
		var theirs, ours, ratios []float64
		var theirCPU, ourCPU time.Duration
		for range r.rounds {
			cpu := etcd.cpu(t)
			put := etcd.put(t, connectionsOf(run.clients), run.clients, run.writes, &nextPut)
			theirCPU += etcd.cpu(t) - cpu
			list := leaderFirst(t, all)
			var clients []*coord.Client
			for _, w := range writers[:connectionsOf(run.clients)] {
				cl := w.ask(t, group, list...)
				if _, _, err := cl.Status(t.Context()); err != nil { // connects
					t.Fatal(err)
				}
				clients = append(clients, cl)
			}
			cpu = daemonsCPU(t, all)
			l, err := write(t.Context(), clients, run.clients, run.writes, &next, valuePin)
			if err != nil {
				t.Fatal(err)
			}
			ourCPU += daemonsCPU(t, all) - cpu
			theirs = append(theirs, put)
			ours = append(ours, l.perSecond())
			ratios = append(ratios, l.perSecond()/put)
		}
		each := time.Duration(r.rounds * run.writes)
		t.Logf("%3d clients: %6.0f puts/s, etcd %6.0f, ratio %.2f (medians of %d rounds; ratios %.2f); processor time of the members for a put %v, etcd %v",
			run.clients, median(ours), median(theirs), median(ratios), r.rounds, ratios, ourCPU/each, theirCPU/each)
		if median(ratios) < run.atLeast {
			t.Errorf("%d clients: %.2f times etcd's puts per second, want %.1f", run.clients, median(ratios), run.atLeast)
		}
	}
}

func daemonsCPU(t testing.TB, all []*member) time.Duration {
	t.Helper()
	var sum time.Duration
	for _, m := range all {
		sum += m.daemon.CPU(t)
	}
	return sum
}

// connectionsOf returns the number of connections that this many clients share.
func connectionsOf(clients int) int { return (clients + 7) / 8 }

// compareFailover kills leaders. Immediately after that it starts a write, and retries it until it is
// committed.
func (r comparison) compareFailover(t testing.TB, etcd *etcdCluster, all []*member) {
	group := groupID(t, all[0])
	w := newWriters(t, all[0], 1)[0]
	cl := w.ask(t, group, all...)
	ask := etcd.writer(t)
	var next atomic.Int64
	pin := func() {
		t.Helper()
		if err := pinWhenLed(t.Context(), cl, filePin(10_000_000+int(next.Add(1)))); err != nil {
			t.Fatal(err)
		}
	}
	var theirs, ours []float64
	for trial := range r.trials {
		ask.put(t) // connects
		m := etcd.leader(t)
		died := time.Now()
		m.kill(t)
		ask.put(t)
		theirs = append(theirs, time.Since(died).Seconds())
		m.start(t)
		etcd.awaitWrite(t, m)

		pin()
		leader := leaderFirst(t, all)[0]
		died = time.Now()
		leader.daemon.End(t, os.Kill)
		pin()
		ours = append(ours, time.Since(died).Seconds())
		t.Logf("trial %d: %.2f s, etcd %.2f", trial+1, ours[trial], theirs[trial])
		leader.start(t)
		awaitGroup(t, leader, "three voters", func(g lab.Event) bool { return g.Number("voters_up") == 3 && g.Text("leader") != "" })
	}
	t.Logf("failover: median %.2f s, max %.2f s; etcd %.2f, %.2f (%d trials each)",
		median(ours), slices.Max(ours), median(theirs), slices.Max(theirs), r.trials)
	if m := median(ours); m > median(theirs) || m > r.failover.Seconds() {
		t.Errorf("median failover: %.2f s, want at most %v and etcd's %.2f s", m, r.failover, median(theirs))
	}
	if slices.Max(ours) > r.longest.Seconds() {
		t.Errorf("longest failover: %.2f s, want at most %v", slices.Max(ours), r.longest)
	}
}

func median(v []float64) float64 {
	v = slices.Clone(v)
	slices.Sort(v)
	return (v[(len(v)-1)/2] + v[len(v)/2]) / 2
}
