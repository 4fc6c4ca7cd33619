package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	p2ppeer "github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node"
)

// cluster is a group of voters and nodes that are not members and send requests. Each voter is a daemon in
// its own namespace, and the nodes run in this process. All are connected by one bridge. The addresses are
// from the benchmark range of RFC 2544, which is neither loopback nor in use, and differ between clusters.
type cluster struct {
	t       testing.TB
	number  int // distinguishes concurrent clusters
	lab     *lab.Network
	group   coord.GroupID
	members []*member
	via     []p2ppeer.AddrInfo // addresses of the members, in order
	hub     string             // namespace of the bridge
	port    string             // interface of this namespace on the bridge
	watcher *coord.Coord       // requests the status of the members
}

const voterCount = 3

// clusters counts the clusters of this run, because several tests may use one at the same time.
var clusters atomic.Int32

// address returns an address on the bridge. Members have numbers from 1, and nodes from 101.
func (c *cluster) address(number int) string {
	return fmt.Sprintf("198.18.%d.%d", (4*os.Getpid()+c.number)%256, number)
}

// electionMax is the maximum time until a group has a leader or commits a write, if a majority works. An idle
// machine needs a second. A busy one may interrupt several elections.
const electionMax = time.Minute

func newCluster(t testing.TB) *cluster {
	t.Helper()
	lab.NeedNFT(t)
	c := &cluster{t: t, number: int(clusters.Add(1)), lab: lab.NewNetwork(t)}
	c.hub = c.lab.Hub("sw")
	c.port = fmt.Sprintf("p2p%d-%d", os.Getpid(), c.number)
	c.lab.Run("ip", "link", "add", c.port, "type", "veth", "peer", "name", "here", "netns", c.hub)
	t.Cleanup(func() { c.lab.Run("ip", "link", "del", c.port) })
	c.lab.Run("ip", "-n", c.hub, "link", "set", "here", "master", "br0", "up")
	c.lab.Run("ip", "link", "set", c.port, "addrgenmode", "none") // no address of IPv6 either: see node
	c.lab.Run("ip", "link", "set", c.port, "up")
	for i := range voterCount {
		ip := c.address(i + 1)
		m := &member{Peer: lab.NewPeer(t, "--no-lan", "--listen", "/ip4/"+ip+"/tcp/4001")}
		m.Netns = c.lab.Host(fmt.Sprintf("m%d", i+1))
		c.lab.AddInterface(m.Netns, "eth0", ip+"/24", c.hub)
		m.start(t)
		c.members = append(c.members, m)
		info, err := p2ppeer.AddrInfoFromString(m.daemon.Addr(t))
		if err != nil {
			t.Fatal(err)
		}
		c.via = append(c.via, *info)
	}
	first := c.members[0]
	first.group(t, "create", "office")
	for _, m := range c.members[1:] {
		m.group(t, "join", first.group(t, "invite").Text("token"))
	}
	status := awaitGroup(t, first, "its voters", func(g lab.Event) bool { return g.Number("voters_up") == voterCount })
	id, err := coord.ParseGroupID(status.Text("id"))
	if err != nil {
		t.Fatal(err)
	}
	c.group = id
	c.watcher = c.node(0)
	return c
}

// node returns a node in this process that may read and write. Each node needs a different number.
func (c *cluster) node(number int) *coord.Coord {
	c.t.Helper()
	ip := c.address(101 + number)
	// Routes make the address local. A new address of an interface would make the browsers of other tests cancel their
	// requests, with ERR_NETWORK_CHANGED.
	c.lab.Run("ip", "route", "add", "local", ip, "dev", c.port)
	if number == 0 {
		c.lab.Run("ip", "route", "add", c.address(0)+"/24", "dev", c.port, "src", ip)
	}
	n, err := node.New(c.t.Context(), node.Config{Dir: c.t.TempDir(), NoDHT: true, NoMulticast: true,
		Listen: []ma.Multiaddr{ma.StringCast("/ip4/" + ip + "/tcp/0")}})
	if err != nil {
		c.t.Fatal(err)
	}
	asks, err := coord.Open(n, coord.Config{})
	if err != nil {
		c.t.Fatal(errors.Join(err, n.Close()))
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { n.Run(ctx) })
	c.t.Cleanup(func() {
		asks.Close()
		cancel()
		running.Wait()
		n.Close()
	})
	c.members[0].group(c.t, "grant", n.ID().String(), "writer")
	return asks
}

// nodes returns count nodes: see node.
func (c *cluster) nodes(count int) (all []*coord.Coord) {
	c.t.Helper()
	for i := range count {
		all = append(all, c.node(i+1))
	}
	return all
}

// from returns the members in the order in which a client asks them, beginning with member first.
func (c *cluster) from(first int) []p2ppeer.AddrInfo {
	first %= len(c.via)
	return append(append([]p2ppeer.AddrInfo{}, c.via[first:]...), c.via[:first]...)
}

// leader waits until a member other than not reports that it is the leader.
func (c *cluster) leader(not *member) *member {
	c.t.Helper()
	for deadline := time.Now().Add(electionMax); time.Now().Before(deadline); lab.Pause(c.t.Context(), askEvery) {
		for i, m := range c.members {
			if m != not && c.isLeader(i) {
				return m
			}
		}
	}
	c.t.Fatalf("nobody leads within %v", electionMax)
	return nil
}

func (c *cluster) isLeader(i int) bool {
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Second)
	defer cancel()
	status, _, err := c.watcher.Client(c.group, c.via[i]).Status(ctx)
	return err == nil && status.Leader == status.Peer
}

// follower returns a member that is not in but.
func (c *cluster) follower(but ...*member) *member {
next:
	for _, m := range c.members {
		for _, b := range but {
			if m == b {
				continue next
			}
		}
		return m
	}
	return nil
}

func (c *cluster) index(m *member) int {
	for i := range c.members {
		if c.members[i] == m {
			return i
		}
	}
	panic("no member of the cluster")
}

// kill kills members with SIGKILL. This is like a power cut, except that data in the kernel's cache survives.
func (c *cluster) kill(ms ...*member) {
	c.t.Helper()
	var ps []*lab.Process
	for _, m := range ms {
		ps = append(ps, m.daemon)
	}
	lab.EndAll(c.t, os.Kill, ps...)
}

// signal sends a signal that does not end the process.
func (c *cluster) signal(m *member, s syscall.Signal) {
	c.t.Helper()
	if err := m.daemon.Cmd.Process.Signal(s); err != nil {
		c.t.Fatal(err)
	}
}

// startAll starts stopped members at the same time.
func (c *cluster) startAll(ms ...*member) {
	c.t.Helper()
	for _, m := range ms {
		m.daemon = m.Peer.Start(c.t, "daemon")
	}
	for _, m := range ms {
		m.daemon.AwaitReady(c.t)
	}
}

// Directions for cut.
const (
	in  = "input"
	out = "output"
)

// cut drops the packets between a member and the other members, in one or both directions. Clients can still
// reach the member, so it could send them wrong responses.
func (c *cluster) cut(m *member, directions ...string) {
	c.t.Helper()
	var others []*member
	for _, o := range c.members {
		if o != m {
			others = append(others, o)
		}
	}
	c.drop(m, others, directions...)
}

// partition drops the packets between two members until heal is called.
func (c *cluster) partition(m, other *member) (heal func()) {
	c.t.Helper()
	c.drop(m, []*member{other}, in, out)
	return func() { c.t.Helper(); c.heal(m) }
}

func (c *cluster) drop(m *member, others []*member, directions ...string) {
	c.t.Helper()
	var addresses []string
	for _, o := range others {
		addresses = append(addresses, c.address(c.index(o)+1))
	}
	var rules strings.Builder
	for _, d := range directions {
		end := map[string]string{in: "saddr", out: "daddr"}[d]
		fmt.Fprintf(&rules, "chain %s { type filter hook %s priority 0; ip %s { %s } drop; }\n", d, d, end, strings.Join(addresses, ", "))
	}
	c.lab.RunIn(m.Netns, "nft", "table inet cut {\n"+rules.String()+"}")
}

func (c *cluster) heal(m *member) {
	c.t.Helper()
	c.lab.RunIn(m.Netns, "nft", "delete", "table", "inet", "cut")
}

// replaceProgram makes all members use another program when they start again.
func (c *cluster) replaceProgram(path string) {
	c.t.Helper()
	c.kill(c.members...)
	for _, m := range c.members {
		m.Binary = path
	}
	c.startAll(c.members...)
	c.leader(nil)
}

// edit replaces a text in a file, whose path is relative to the module's root.
type edit struct{ file, text, replacement string }

// buildMutant builds the program with additional files, by name, and with edits.
func buildMutant(t testing.TB, more map[string]string, edits ...edit) string {
	t.Helper()
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	sources := maps.Clone(more)
	for _, e := range edits {
		source, err := os.ReadFile(filepath.Join(root, e.file))
		if err != nil {
			t.Fatal(err)
		}
		if n := strings.Count(string(source), e.text); n != 1 {
			t.Fatalf("%s has the text to replace %d times, want once: change it here too\n%s", e.file, n, e.text)
		}
		sources[e.file] = strings.Replace(string(source), e.text, e.replacement, 1)
	}
	dir := t.TempDir()
	replace := map[string]string{}
	for file, source := range sources {
		mutated := filepath.Join(dir, filepath.Base(file))
		if err := os.WriteFile(mutated, []byte(source), 0o600); err != nil {
			t.Fatal(err)
		}
		replace[filepath.Join(root, file)] = mutated
	}
	overlay := filepath.Join(dir, "overlay.json")
	binary := filepath.Join(dir, "p2pshare")
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err == nil {
		err = os.WriteFile(overlay, list, 0o600)
	}
	if err == nil {
		err = lab.Build(binary, "-overlay", overlay)
	}
	if err != nil {
		t.Fatal(err)
	}
	return binary
}
