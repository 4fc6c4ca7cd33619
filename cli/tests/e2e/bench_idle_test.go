package e2e

import (
	"flag"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// idleFor is how long the row idle observes a daemon.
var idleFor = flag.Duration("idle", 10*time.Minute, "of the rows idle and idle-public: watch idle daemons for so long")

// idleAfter is the time after which a daemon has finished its startup work.
const idleAfter = time.Minute

// rowIdle measures the resources of an idle daemon that watches a directory and has a neighbor.
func rowIdle(x *trial) {
	hosts := lab.NewNetwork(x).LAN(2)
	ann, bob := lab.NewLANPeer(x, hosts[0]), lab.NewLANPeer(x, hosts[1])
	for i := range 50 {
		name := fmt.Sprintf("files/%02d.dat", i)
		lab.WriteRandom(x, filepath.Join(ann.Dir, name), lab.KiB, name)
	}
	daemon := ann.Serve(x, "daemon")
	daemon.AwaitNeighbor(x, bob.Serve(x, "daemon"))
	ann.RunPlain(x, "add", "--watch", "files")
	if x.full {
		for x.more() { // a single round
		}
		time.Sleep(idleAfter)
	}
	began := time.Now()
	cpu := daemon.CPU(x)
	written := daemon.IOCounter(x, "write_bytes")
	if x.full {
		time.Sleep(*idleFor)
	}
	x.rounds = 1
	took := time.Since(began)
	x.note("watched for", "%v", took.Round(time.Second))
	x.atMost("written to the disk", float64(daemon.IOCounter(x, "write_bytes")-written), 0, "bytes")
	x.atMost("of a core", 100*(daemon.CPU(x)-cpu).Seconds()/took.Seconds(), 0.1, "%")
	x.atMost("resident", float64(daemon.Memory(x))/lab.MiB, 40, "MiB")
}

// rowIdlePublic measures how many packets an idle peer with a public address sends in a network of many. Each peer has an
// address in a network of its own. They need 3 GiB of memory.
func rowIdlePublic(x *trial) {
	l := lab.NewNetwork(x)
	ns := l.Host("internet")
	peers := int(x.scaled(100, 3))
	flags := []string{"--no-lan", "--no-browsers"}
	for i := range peers {
		address := fmt.Sprintf("44.%d.0.1", i)
		l.Run("ip", "-n", ns, "addr", "add", address+"/32", "dev", "lo")
		p := lab.NewPeer(x, append([]string{"--listen", "/ip4/" + address + "/tcp/4001"}, flags...)...)
		p.Netns = ns
		daemon := p.Serve(x, "daemon")
		if i == 0 {
			flags = append(flags, "--bootstrap", daemon.Addr(x))
		}
		if x.full {
			time.Sleep(2 * time.Second) // because joining takes seconds of processor time
		}
	}
	sent := func() float64 {
		n, err := strconv.ParseFloat(strings.TrimSpace(l.RunIn(ns, "cat", "/sys/class/net/lo/statistics/tx_packets")), 64)
		if err != nil {
			x.Fatal(err)
		}
		return n
	}
	if x.full {
		for x.more() { // a single round
		}
		time.Sleep(10 * time.Minute) // until unused connections are closed
	}
	began := time.Now()
	before := sent()
	if x.full {
		time.Sleep(*idleFor)
	}
	x.rounds = 1
	x.atMost(fmt.Sprintf("packets sent a second by one of %d devices", peers), (sent()-before)/time.Since(began).Seconds()/float64(peers), 5, "")
}
