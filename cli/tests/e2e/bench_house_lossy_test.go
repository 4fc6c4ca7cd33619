package e2e

import (
	"fmt"
	"time"
)

// The rates on a line that loses packets are counted for lossyCounted, after lossyStart.
const (
	lossyStart   = 6 * time.Second
	lossyCounted = 10 * time.Second
)

var houseLosses = []float64{0.002, 0.01}

// rowHouseLossy has a line of 100 Mbit/s that loses packets at random, as poor Wi-Fi does.
func rowHouseLossy(x *trial) {
	for _, loss := range houseLosses {
		name := fmt.Sprintf("loss of %.1f %%: ", 100*loss)
		tcp := measureLossyHouse(x, "get", loss, false)
		quic := measureLossyHouse(x, "get", loss, true)
		x.note(name+"TCP; QUIC; curl", "%.0f; %.0f; %.1f Mbit/s", tcp, quic, measureLossyHouse(x, "curl", loss, false))
		x.atLeast(name+"QUIC by TCP", quic/tcp, 0.8, "×")
		x.atLeast(name+"background by get, TCP", measureLossyHouse(x, "background", loss, false)/tcp, 0.5, "×")
		x.atLeast(name+"background by get, QUIC", measureLossyHouse(x, "background", loss, true)/quic, 0.5, "×")
	}
}

// measureLossyHouse counts all packets that reach the receiver.
func measureLossyHouse(x *trial, tool string, loss float64, isQUIC bool) (megabits float64) {
	c := newHouseCase(tool, 100, houseTrip)
	c.line.Loss = loss
	c.isQUIC = isQUIC
	h := startHouses(x, c)[0]
	defer h.end()
	time.Sleep(lossyStart)
	used := h.beginCounting(h.receiving...)
	time.Sleep(lossyCounted)
	return used() // per cent of 100 Mbit/s
}
