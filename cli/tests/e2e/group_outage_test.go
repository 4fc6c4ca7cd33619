package e2e

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// outages lists the ways in which members lose contact, each with the member that gets the next write; nil
// for any.
var outages = []struct {
	name       string
	begin, end func(c *cluster, leader, follower *member)
	through    func(leader, follower *member) *member
}{
	{"the network was gone",
		func(c *cluster, _, _ *member) { c.setPort("br0", "down") },
		func(c *cluster, _, _ *member) { c.setPort("br0", "up") },
		func(_, _ *member) *member { return nil }},
	{"the leader's line was down",
		func(c *cluster, l, _ *member) { c.setPort(c.portOf(l), "down") },
		func(c *cluster, l, _ *member) { c.setPort(c.portOf(l), "up") },
		func(l, _ *member) *member { return l }},
	{"a follower's line was down",
		func(c *cluster, _, f *member) { c.setPort(c.portOf(f), "down") },
		func(c *cluster, _, f *member) { c.setPort(c.portOf(f), "up") },
		func(_, f *member) *member { return f }},
	{"the leader slept",
		func(c *cluster, l, _ *member) { c.signal(l, lab.SigHalt) },
		func(c *cluster, l, _ *member) { c.signal(l, lab.SigGoOn) },
		func(l, _ *member) *member { return l }},
}

// setPort changes the state of an interface of the bridge, or of the bridge itself.
func (c *cluster) setPort(name, state string) {
	c.t.Helper()
	c.lab.Run("ip", "-n", c.hub, "link", "set", name, state)
}

// portOf returns the interface of the bridge to which a member is connected.
func (c *cluster) portOf(m *member) string {
	c.t.Helper()
	index := strings.TrimSpace(c.lab.Run("ip", "netns", "exec", m.Netns, "cat", "/sys/class/net/eth0/iflink"))
	for line := range strings.Lines(c.lab.Run("ip", "-n", c.hub, "-o", "link")) {
		if rest, found := strings.CutPrefix(line, index+": "); found {
			name, _, _ := strings.Cut(rest, "@")
			return name
		}
	}
	c.t.Fatalf("the bridge has no interface %s", index)
	return ""
}

// writtenPins numbers the pins that are written during outages.
var writtenPins atomic.Int64

// written returns the time until a client that keeps trying has committed a write.
func (c *cluster) written(cl *coord.Client) time.Duration {
	c.t.Helper()
	began := time.Now()
	ctx, cancel := context.WithTimeout(c.t.Context(), lab.CommandMax)
	defer cancel()
	for lab.Pause(ctx, 0); ctx.Err() == nil; lab.Pause(ctx, 20*time.Millisecond) {
		if _, err := cl.Pin(ctx, filePin(int(writtenPins.Add(1)))); err == nil {
			return time.Since(began)
		}
	}
	c.t.Fatalf("nothing is written within %v", lab.CommandMax)
	return 0
}

// simulateOutage simulates an outage, and returns the time from its end until a client that was connected
// before has committed a write.
func (c *cluster) simulateOutage(kind int, lasting time.Duration) time.Duration {
	c.t.Helper()
	o := outages[kind]
	leader := c.leader(nil)
	follower := c.follower(leader)
	via := c.via
	if m := o.through(leader, follower); m != nil {
		via = via[c.index(m) : c.index(m)+1]
	}
	cl := c.watcher.Client(c.group, via...)
	c.written(cl)
	o.begin(c, leader, follower)
	lab.Pause(c.t.Context(), lasting) // the duration of the outage
	o.end(c, leader, follower)
	return c.written(cl)
}

// afterOutage is the required time until writes work again. outageMax also allows for a busy machine, but not
// for connections that hang for as long as the outage took.
const (
	afterOutage = 2 * time.Second
	outageMax   = 4500 * time.Millisecond
)

// TestWritesResumeAfterOutage runs rowOutage once with a short outage. TCP repeats lost packets after 6.2 and
// 12.6 s. With TESTS=soak it tests all kinds of outages.
func TestWritesResumeAfterOutage(t *testing.T) {
	lab.ParallelIfShort(t)
	testset.Long(t, "takes 15 s")
	kinds := outages[:2]
	if testset.Soak() {
		kinds = outages
	}
	for kind, o := range kinds {
		t.Run(o.name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t)
			testset.MeasuredWithin(t, outageMax, "a write after 6.5 s in which "+o.name, func() time.Duration {
				return c.simulateOutage(kind, 6500*time.Millisecond)
			})
		})
	}
}

// rowOutage interrupts the contact between members for twenty seconds, in each way.
func rowOutage(x *trial) {
	lasting := time.Duration(x.scaled(20, 1)) * time.Second
	c := newCluster(x)
	took := make([]values, len(outages))
	for ; x.more(); x.rounds++ {
		for kind := range outages {
			took[kind] = append(took[kind], c.simulateOutage(kind, lasting).Seconds())
		}
	}
	for kind, o := range outages {
		x.atMost(o.name+" for 20 s: until a write", took[kind].median(), afterOutage.Seconds(), "s")
	}
}
