package e2e

import (
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/coord"
)

// indexRows lists the results by which groups are judged, in comparison with three etcd processes on the same
// disk.
var indexRows = []struct {
	name string
	run  func(*trial)
}{
	{"index-1", func(x *trial) { rowIndex(x, 1, 3_000, 1.1) }},
	{"index-16", func(x *trial) { rowIndex(x, 16, 20_000, 1.1) }},
	{"index-128", func(x *trial) { rowIndex(x, 128, 60_000, 1.1) }},
	{"quiet", rowQuiet},
	{"outage", rowOutage},
}

// BenchmarkIndex measures groups, as BenchmarkTransfer measures transfers. Both belong to the same command:
//
//	CGO_ENABLED=0 go test ./cli/tests/e2e -run xxx -bench 'Transfer|Index' -benchtime 3x -timeout 3h
func BenchmarkIndex(b *testing.B) {
	var all []*trial
	for _, row := range indexRows {
		done := len(all)
		b.Run(row.name, func(b *testing.B) {
			x := &trial{TB: b, row: row.name, full: true, more: b.Loop}
			all = append(all, x)
			row.run(x)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(x.rounds), "rounds")
		})
		if testing.Verbose() && len(all) > done {
			printTable(os.Stderr, all[done:])
		}
	}
	printTable(os.Stdout, all)
}

// rowIndex writes pins of 256 bytes through the leader: see TestBesideEtcd.
func rowIndex(x *trial, clients, writes int, number float64) {
	etcd := newEtcdCluster(x)
	all := newGroup(x, 3)
	group := groupID(x, all[0])
	writers := newWriters(x, all[0], connectionsOf(clients))
	var next, nextPut atomic.Int64
	took := x.contest(0,
		contender{"three etcds", func(int) time.Duration {
			perSecond := etcd.put(x, connectionsOf(clients), clients, writes, &nextPut)
			return time.Duration(float64(writes) / perSecond * float64(time.Second))
		}},
		contender{"a group of three", func(int) time.Duration {
			list := leaderFirst(x, all)
			var asking []*coord.Client
			for _, w := range writers {
				cl := w.ask(x, group, list...)
				if _, _, err := cl.Status(x.Context()); err != nil { // connects
					x.Fatal(err)
				}
				asking = append(asking, cl)
			}
			l, err := write(x.Context(), asking, clients, writes, &next, valuePin)
			if err != nil {
				x.Fatal(err)
			}
			return l.took
		}})
	x.note("writes a second", "%.0f, etcd %.0f", float64(writes)/took["a group of three"].median(), float64(writes)/took["three etcds"].median())
	x.atLeast("rate by etcd's", took["three etcds"].median()/took["a group of three"].median(), number, "×")
}

// quietFor is the duration of one round of rowQuiet. settleFor is the time before the first round, in which
// the daemons finish their startup work.
const (
	quietFor  = 30 * time.Second
	settleFor = 20 * time.Second
)

// rowQuiet compares the resource use of idle processes.
func rowQuiet(x *trial) {
	etcd := newEtcdCluster(x)
	all := leaderFirst(x, newGroup(x, 3))
	time.Sleep(settleFor) // the measurement must not include the startup
	var sum, theirs, leader values
	for ; x.more(); x.rounds++ {
		ours := daemonsCPU(x, all)
		first := all[0].daemon.CPU(x)
		other := etcd.cpu(x)
		began := time.Now()
		time.Sleep(quietFor) // measurement window
		share := func(used time.Duration) float64 { return 100 * used.Seconds() / time.Since(began).Seconds() }
		sum = append(sum, share(daemonsCPU(x, all)-ours))
		leader = append(leader, share(all[0].daemon.CPU(x)-first))
		theirs = append(theirs, share(etcd.cpu(x)-other))
	}
	x.note("three etcds", "%.2f %% of a core", theirs.median())
	x.note("a group of three", "%.2f %% of a core", sum.median())
	x.atMost("by etcds", sum.median()/theirs.median(), 1, "×")
	x.atMost("the leader", leader.median(), 1.5, "% of a core")
}
