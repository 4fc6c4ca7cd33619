package node

import (
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/client"
)

// TestRelaySlotHoldsByAnyClock has a relay name a time until which its slot holds, which the peer compares
// with its own clock.
func TestRelaySlotHoldsByAnyClock(t *testing.T) {
	helper, _ := start(t, Config{Role: RoleHelper})
	peer, _ := start(t, Config{NoDHT: true})
	slot, err := client.Reserve(t.Context(), peer.host, helper.AddrInfo())
	if err != nil {
		t.Fatal(err)
	}
	if ahead := time.Now().AddDate(50, 0, 0); slot.Expiration.Before(ahead) {
		t.Errorf("the slot holds until %v: it is over for peers whose clocks show %v", slot.Expiration, ahead)
	}
}
