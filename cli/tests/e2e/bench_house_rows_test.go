package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

const houseTrip = 40 * time.Millisecond

// rowHouse compares p2pshare with other tools on a common line.
func rowHouse(x *trial) {
	var cases []houseCase
	for _, tool := range []string{"sync", "get", "curl", "µTP"} {
		cases = append(cases, newHouseCase(tool, 20, 0))
	}
	measureManners(x, cases...)
}

// rowHouseAt returns the row for lines of one speed and transport.
func rowHouseAt(megabits int, isQUIC bool) func(*trial) {
	return func(x *trial) {
		var cases []houseCase
		for _, trip := range []time.Duration{0, houseTrip} {
			for _, tool := range []string{"background", "get"} {
				c := newHouseCase(tool, megabits, trip)
				c.isQUIC = isQUIC
				cases = append(cases, c)
			}
		}
		for some := range slices.Chunk(cases, 200/megabits) { // more would keep two cores busy
			measureManners(x, some...)
		}
	}
}

// rowHouseThree has three transfers, on the line of their one sender or of their one receiver.
func rowHouseThree(x *trial) {
	var cases []houseCase
	for _, tool := range []string{"background", "get"} {
		out, in := newHouseCase(tool, 20, houseTrip), newHouseCase(tool, 20, houseTrip)
		out.receivers = 3
		in.senders = 3
		cases = append(cases, out, in)
	}
	measureManners(x, cases...)
}

// rowHouseRough checks that loss and jitter are not taken for a queue.
func rowHouseRough(x *trial) {
	var cases []houseCase
	for _, isQUIC := range []bool{false, true} {
		for _, line := range []lab.Line{{Loss: 0.01}, {Jitter: 20 * time.Millisecond}} {
			c := newHouseCase("background", 20, houseTrip)
			c.isQUIC = isQUIC
			c.line.Loss = line.Loss
			c.line.Jitter = line.Jitter
			plain := c
			plain.noYielding = true
			cases = append(cases, plain, c)
		}
	}
	var plain float64
	startHouses(x, cases...).watch(40*time.Second, func(h *house) func() {
		used := h.beginCounting(h.receiving...)
		return func() {
			if h.noYielding {
				plain = used()
			} else {
				x.atLeast(fmt.Sprintf("%v, loss %v, jitter %v: rate by that without yielding", h, h.line.Loss, h.line.Jitter), used()/plain, 0.9, "×")
			}
		}
	})
}

// rowHouseShort has a router with a short queue, in which a full line shows as loss, and hardly as delay.
func rowHouseShort(x *trial) {
	var cases []houseCase
	for _, isQUIC := range []bool{false, true} {
		for _, tool := range []string{"background", "get"} {
			c := newHouseCase(tool, 20, houseTrip)
			c.isQUIC = isQUIC
			c.line.Queue = 25 * time.Millisecond
			cases = append(cases, c)
		}
	}
	measureManners(x, cases...)
}

// rowHouseFirst begins a transfer over QUIC when the housemate's upload has filled the router's queue.
func rowHouseFirst(x *trial) {
	var hs houses
	for _, megabits := range []int{5, 20, 100} {
		c := newHouseCase("get", megabits, houseTrip)
		c.isQUIC = true
		hs = append(hs, buildHouse(x, c))
	}
	for _, h := range hs {
		lab.StartProcess(x, h.command(h.cloud, h.mateUpload...))
	}
	time.Sleep(10 * time.Second)
	for _, h := range hs {
		h.starts[0]()
	}
	time.Sleep(20 * time.Second)
	hs.watch(30*time.Second, func(h *house) func() {
		used := h.beginCounting(h.receiving...)
		return func() {
			share := used()
			x.atLeast(h.String()+": beside the housemate", share, 35, "%")
			x.atMost(h.String()+": beside the housemate, at most", share, 65, "%")
		}
	})
}

// manners are the results of one house: per cent of its line, and milliseconds.
type manners struct{ alone, added, mate, beside, after float64 }

func measureManners(x *trial, cases ...houseCase) {
	hs := startHouses(x, cases...)
	results := map[*house]*manners{}
	uploads := map[*house]*lab.Process{}
	time.Sleep(10 * time.Second)
	hs.watch(10*time.Second, func(h *house) func() {
		used := h.beginCounting(h.receiving...)
		added := h.beginPinging()
		return func() {
			results[h] = &manners{alone: used(), added: added()}
			uploads[h] = lab.StartProcess(x, h.command(h.cloud, h.mateUpload...))
		}
	})
	time.Sleep(10 * time.Second) // the housemate's TCP needs that long to find a fast line
	hs.watch(10*time.Second, func(h *house) func() {
		mate := h.beginCounting(h.cloud)
		ours := h.beginCounting(h.receiving...)
		return func() {
			results[h].mate, results[h].beside = mate(), ours()
			uploads[h].Cmd.Process.Kill()
		}
	})
	time.Sleep(3 * time.Second)
	hs.watch(2*time.Second, func(h *house) func() {
		used := h.beginCounting(h.receiving...)
		return func() { results[h].after = used() }
	})
	for _, h := range hs {
		h.judge(*results[h])
		h.end()
	}
}

func (h *house) judge(m manners) {
	x := h.x
	name := h.String() + ": "
	least, most := manners{alone: 90, mate: 75}, manners{added: 60}
	switch h.tool {
	case "curl", "µTP":
		x.note(name+"idle line used; added round trip; housemate", "%.0f %%; %.0f ms; %.0f %%", m.alone, m.added, m.mate)
		return
	case "get":
		if h.line.Queue > 0 { // there, the transport alone decides the share
			x.note(name+"idle line used; added round trip; housemate", "%.0f %%; %.0f ms; %.0f %%", m.alone, m.added, m.mate)
			return
		}
		least, most = manners{alone: 95, mate: 35, beside: 35}, manners{added: 100}
	}
	if h.isQUIC && h.tool == "get" {
		x.atMost(name+"beside the housemate, at most", m.beside, 65, "%")
	}
	x.atLeast(name+"idle line used", m.alone, least.alone, "%")
	x.atMost(name+"added round trip", m.added, most.added, "ms")
	x.atLeast(name+"housemate", m.mate, least.mate, "%")
	x.atLeast(name+"beside the housemate", m.beside, max(least.beside, 1), "%")
	x.atLeast(name+"3 to 5 s after the housemate", m.after, 90, "%")
}

func TestBothEndsSayThatATransferYields(t *testing.T) {
	t.Parallel()
	h := startHouses(&trial{TB: t}, newHouseCase("background", 5, 0))[0]
	h.peers[1].AwaitLines(t, func(e lab.Event) bool { return e.Number("done") > 2*lab.MiB }, "transfers")
	lab.StartProcess(t, h.command(h.cloud, h.mateUpload...))
	for _, p := range h.peers {
		p.AwaitLines(t, func(e lab.Event) bool { return e["yielding"] == true }, "transfers")
	}
}
