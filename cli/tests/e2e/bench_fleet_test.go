package e2e

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"golang.org/x/sync/errgroup"
)

// rowFleet lets many machines without daemons download one file by its name, from a sharer with a slow line.
func rowFleet(x *trial) {
	x.needs("tc")
	machines := int(x.scaled(20, 3))
	size := x.scaled(200e6, 8e6)
	network := lab.NewNetwork(x)
	hosts := network.LAN(1 + machines)
	network.RunIn(hosts[0], "tc", "qdisc", "replace", "dev", "eth0", "root", "tbf", "rate", "40mbit", "burst", "64k", "latency", "100ms")
	countSent := func() float64 { // at the interface, because the packet filter also counts what the line's queue drops
		bytes, err := strconv.ParseFloat(strings.TrimSpace(network.RunIn(hosts[0], "cat", "/sys/class/net/eth0/statistics/tx_bytes")), 64)
		lab.NoError(x, err)
		return bytes
	}
	sharer := lab.NewPeer(x)
	sharer.Netns = hosts[0]
	var sent values
	const fleet = "the last of the machines"
	x.contest(0, contender{fleet, func(round int) time.Duration {
		name := fmt.Sprintf("app%d.tar", round)
		path := filepath.Join(sharer.Dir, name)
		lab.WriteRandom(x, path, size, name)
		sharing := sharer.Serve(x, "add", name)
		x.prepareWrite(int64(machines) * size)
		before := countSent()
		took := x.getAndPassOn(hosts[1:], name, path)
		sent = append(sent, (countSent()-before)/float64(size))
		sharing.End(x, syscall.SIGTERM)
		return took
	}})
	x.note("the line needs for one copy", "%.1f s", float64(size)*8/40e6)
	x.atMost("the sharer sends, of the file", sent.median(), 2, "×")
}

// getAndPassOn runs get --serve on all hosts at once, and returns the time until the last one has saved the file.
func (x *trial) getAndPassOn(hosts []string, name, original string) time.Duration {
	var g errgroup.Group
	var copies []string
	saved := make([]time.Duration, len(hosts))
	began := time.Now()
	for i, host := range hosts {
		p := lab.NewPeer(x)
		p.Netns = host
		copies = append(copies, filepath.Join(p.Dir, name))
		g.Go(func() error {
			_, err := watch(p.Command(x.Context(), "get", name, "--timeout", "10m", "--serve", fmt.Sprint(x.scaled(10, 1), "s")), func(e lab.Event) {
				if e.Text("event") == "done" {
					saved[i] = time.Since(began)
				}
			})
			return err
		})
	}
	lab.NoError(x, g.Wait())
	for _, path := range copies {
		lab.CheckSame(x, original, path)
		x.remove(path)
	}
	return slices.Max(saved)
}
