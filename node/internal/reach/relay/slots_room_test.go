package relay

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

var (
	office = netip.MustParsePrefix("203.0.113.0/24")
	home   = netip.MustParsePrefix("2001:db8:7::/48")
	now    = time.Unix(1_700_000_000, 0)
)

// A campus behind one address has a slot for nearly everybody, and can't take them all.
func TestSlotsAreForAll(t *testing.T) {
	const total = 6000
	s := newSlots(total)
	for i := range 2 * total {
		s.takeSlot(peer.ID(fmt.Sprint("office", i)), office)
	}
	if reached := len(s.held); reached < 5000 || reached == total {
		t.Errorf("one network got %d slots of %d, want most of them", reached, total)
	}

	for i := range 100 {
		network := netip.PrefixFrom(netip.AddrFrom4([4]byte{9, 9, byte(i), 0}), 24)
		if _, ok := s.takeSlot(peer.ID(fmt.Sprint("home", i)), network); !ok {
			t.Fatalf("network %d finds no slot", i)
		}
	}
	if renewed, ok := s.takeSlot("office1", office); !renewed || !ok {
		t.Error("a slot was not renewed because others wait")
	}

	for i := range total / 2 {
		s.freeSlot(peer.ID(fmt.Sprint("office", i)))
	}
	if _, ok := s.takeSlot("newcomer", office); !ok || s.hasSlot("office1") {
		t.Error("the slots of peers that have left are not free")
	}
}

func TestDaysBoundEachNetwork(t *testing.T) {
	d := dailyTraffic{most: 1000}
	if !d.countBytes(office, 999, now) || d.countBytes(office, 1, now.Add(time.Hour)) {
		t.Error("a network may have more, or less, than its day allows")
	}
	if got := d.bytesLeft(office, now.Add(2*time.Hour)); got != 0 {
		t.Errorf("%d bytes are left of a day that is used up", got)
	}
	if got := d.bytesLeft(home, now); got != 1000 {
		t.Errorf("another network has %d bytes left, want 1000", got)
	}
	if got := d.bytesLeft(office, now.Add(day)); got != 1000 {
		t.Errorf("a day later %d bytes are left, want 1000", got)
	}
}

func TestDaysForgetThoseWhoHadLeast(t *testing.T) {
	d := dailyTraffic{most: 1 << 40}
	d.countBytes(office, 1<<30, now)
	for i := range networksMax + 10 {
		d.countBytes(netip.PrefixFrom(netip.AddrFrom4([4]byte{byte(i >> 16), byte(i >> 8), byte(i), 0}), 24), 1, now)
	}
	if len(d.used) > networksMax || d.bytesLeft(office, now) != 1<<40-1<<30 {
		t.Errorf("%d networks are remembered, the busiest with %d bytes left", len(d.used), d.bytesLeft(office, now))
	}
}

func TestCircuitMayExceedTheDefaultWithoutADailyLimit(t *testing.T) {
	r := &Relay{}
	r.config.Rate = 1 << 20
	r.config.Circuit = 2 * circuitBytes
	if got := r.computeCircuitLimits(asker{}).bytes; got != 2*circuitBytes {
		t.Errorf("a circuit may carry %d bytes, want %d", got, r.config.Circuit)
	}
}
