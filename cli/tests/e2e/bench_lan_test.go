package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// These benchmarks compare the discovery of neighbors with libp2p's mDNS, between network namespaces on the
// same bridge. Ten rounds are enough:
//
//	go test ./cli/tests/e2e -run xxx -bench LAN -benchtime 10x
//
// Times begin with the start of a process through ip netns exec. BenchmarkLANStartToSeen/nothing measures the
// cost of that.

// discovery is a method of finding neighbors. All methods log a found neighbor with the same text.
type discovery struct {
	name string
	// node prepares a node in a namespace. It returns a function that starts the node without waiting until
	// it is ready.
	node func(b *testing.B, ns string) func() *lab.Process
}

var discoveries = []discovery{
	{"p2pshare", func(b *testing.B, ns string) func() *lab.Process {
		p := lab.NewLANPeer(b, ns)
		p.Must(b, "id") // creates the data directory
		return func() *lab.Process { return p.Start(b, "daemon") }
	}},
	{"mdns", func(b *testing.B, ns string) func() *lab.Process {
		return func() *lab.Process { return lab.StartProcess(b, lab.RoleCommand(b, ns, "mdns")) }
	}},
}

// awaitNeighborUntimed waits for a neighbor without a timeout, so that it also works for slow methods.
func awaitNeighborUntimed(p *lab.Process, b *testing.B, q *lab.Process) time.Time {
	b.Helper()
	return p.AwaitLog(b, 0, lab.CommandMax, `msg="neighbor joined"`, "peer="+q.ID())
}

// BenchmarkLANStartToSeen starts a second node. It measures the time until both have logged each other, and
// until the new one is ready.
func BenchmarkLANStartToSeen(b *testing.B) {
	for _, d := range discoveries {
		b.Run(d.name, func(b *testing.B) {
			hosts := lab.NewNetwork(b).LAN(2)
			known := d.node(b, hosts[0])()
			known.AwaitReady(b)
			var isSeen, sees, ready []time.Duration
			for b.Loop() {
				start := d.node(b, hosts[1]) // a new peer each time
				fresh := start()
				fresh.AwaitReady(b)
				ready = append(ready, time.Since(fresh.Started))
				isSeen = append(isSeen, awaitNeighborUntimed(known, b, fresh).Sub(fresh.Started))
				sees = append(sees, awaitNeighborUntimed(fresh, b, known).Sub(fresh.Started))
				fresh.End(b, syscall.SIGTERM)
			}
			report(b, "is-seen", isSeen)
			report(b, "sees", sees)
			report(b, "ready", ready)
		})
	}
	b.Run("nothing", func(b *testing.B) {
		hosts := lab.NewNetwork(b).LAN(1)
		var took []time.Duration
		for b.Loop() {
			began := time.Now()
			if err := exec.Command("ip", "netns", "exec", hosts[0], "true").Run(); err != nil {
				b.Fatal(err)
			}
			took = append(took, time.Since(began))
		}
		report(b, "exec", took)
	})
}

// report reports the median and the maximum.
func report(b *testing.B, what string, took []time.Duration) {
	slices.Sort(took)
	ms := func(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(ms(took[len(took)/2]), what+"-median-ms")
	b.ReportMetric(ms(took[len(took)-1]), what+"-max-ms")
}

const many = 50

// startMany starts nodes one after another, each when the previous one is ready. For the last node, it
// returns the time from its start until it was ready, and until all nodes had logged each other.
func startMany(b *testing.B, starts []func() *lab.Process) (nodes []*lab.Process, ready, allKnown time.Duration) {
	b.Helper()
	for _, start := range starts {
		p := start()
		p.AwaitReady(b)
		ready = time.Since(p.Started)
		nodes = append(nodes, p)
	}
	var last time.Time
	for _, p := range nodes {
		for _, q := range nodes {
			if p == q {
				continue
			}
			if at := awaitNeighborUntimed(p, b, q); at.After(last) {
				last = at
			}
		}
	}
	return nodes, ready, last.Sub(nodes[len(nodes)-1].Started)
}

// BenchmarkLANFiftyStart starts fifty nodes on one bridge. It measures the time from the start of the last
// node until all nodes know each other.
func BenchmarkLANFiftyStart(b *testing.B) {
	for _, d := range discoveries {
		b.Run(d.name, func(b *testing.B) {
			l := lab.NewNetwork(b)
			l.AllowManyNeighbors()
			var starts []func() *lab.Process
			for _, h := range l.LAN(many) {
				starts = append(starts, d.node(b, h))
			}
			var readies, knowns []time.Duration
			for b.Loop() {
				nodes, ready, allKnown := startMany(b, starts)
				readies = append(readies, ready)
				knowns = append(knowns, allKnown)
				lab.EndAll(b, syscall.SIGTERM, nodes...)
			}
			report(b, "ready", readies)
			report(b, "all-known", knowns)
		})
	}
}

// BenchmarkLANFiftySteady measures the traffic and the resources of fifty nodes that know each other, in
// windows of ten seconds. The first window is ignored.
func BenchmarkLANFiftySteady(b *testing.B) {
	lab.NeedNFT(b)
	const window = 10 * time.Second
	for _, d := range discoveries {
		b.Run(d.name, func(b *testing.B) {
			l := lab.NewNetwork(b)
			l.AllowManyNeighbors()
			hosts := l.LAN(many)
			var starts []func() *lab.Process
			for _, h := range hosts {
				l.CountTraffic(h)
				starts = append(starts, d.node(b, h))
			}
			nodes, _, _ := startMany(b, starts)
			time.Sleep(window)
			before := measureAll(b, l, hosts, nodes)
			for b.Loop() {
				time.Sleep(window) // measurement window
			}
			used := measureAll(b, l, hosts, nodes)
			slices.Sort(used.memory)
			windows := float64(many*used.at.Sub(before.at)) / float64(window) // of one node
			rate := func(unit string, of func(lab.Traffic) int64) {
				b.ReportMetric(float64(of(used.sent)-of(before.sent))/windows, unit+"/10s")
			}
			rate("multicast4", func(t lab.Traffic) int64 { return t.Multicast4.Packets })
			rate("multicast6", func(t lab.Traffic) int64 { return t.Multicast6.Packets })
			rate("unicast-udp", func(t lab.Traffic) int64 { return t.Unicast.Packets })
			rate("packets", func(t lab.Traffic) int64 { return t.Total.Packets })
			rate("bytes", func(t lab.Traffic) int64 { return t.Total.Bytes })
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(100*float64(used.cpu-before.cpu)/windows/float64(window), "cpu-%")
			b.ReportMetric(float64(used.memory[many/2])/lab.MiB, "rss-median-MiB")
			lab.EndAll(b, syscall.SIGTERM, nodes...)
		})
	}
}

// usage is the total resource use of several nodes. memory has one value per node.
type usage struct {
	at     time.Time
	sent   lab.Traffic
	cpu    time.Duration
	memory []int64
}

func measureAll(b *testing.B, l *lab.Network, hosts []string, nodes []*lab.Process) usage {
	b.Helper()
	u := usage{at: time.Now()}
	for i, p := range nodes {
		u.sent = u.sent.Plus(l.Sent(hosts[i]))
		u.cpu += p.CPU(b)
		u.memory = append(u.memory, p.Memory(b))
	}
	return u
}

// BenchmarkLANColdGet downloads 1 KiB by name from another host without a daemon. It measures the time from
// the start to the exit of the process, with a new data directory and with one that already knows the other
// peer.
func BenchmarkLANColdGet(b *testing.B) {
	hosts := lab.NewNetwork(b).LAN(2)
	ann := lab.NewLANPeer(b, hosts[0])
	ann.Serve(b, "daemon")
	lab.WriteRandom(b, filepath.Join(ann.Dir, "film.mkv"), lab.KiB, "film")
	ann.Must(b, "add", "film.mkv")
	bob := lab.NewLANPeer(b, hosts[1])
	for _, home := range []string{"kept", "fresh"} {
		b.Run(home, func(b *testing.B) {
			var took []time.Duration
			for i := 0; b.Loop(); i++ {
				if home == "fresh" {
					if err := os.RemoveAll(bob.Home); err != nil {
						b.Fatal(err)
					}
				}
				out := filepath.Join(bob.Dir, fmt.Sprintf("%s%d", home, i))
				began := time.Now()
				bob.Must(b, "get", "film.mkv", "-o", out)
				took = append(took, time.Since(began))
				lab.CheckSame(b, filepath.Join(ann.Dir, "film.mkv"), out)
			}
			report(b, "get", took)
		})
	}
}
