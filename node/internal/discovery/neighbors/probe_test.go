package neighbors

import (
	"errors"
	"net/netip"
	"testing"
)

// TestCheckProbe only parses ranges. It contacts none of them.
func TestCheckProbe(t *testing.T) {
	for text, allowed := range map[string]bool{
		"192.168.1.0/24": true, "10.77.0.0/16": true, "100.64.3.0/24": true, "fd00::/112": true, "127.0.0.0/16": true,
		"10.0.0.0/8": false, "192.168.0.0/15": false, "8.8.8.0/24": false, "172.32.0.0/24": false, "2001:db8::/120": false, "fd00::/64": false,
	} {
		err := CheckProbe(netip.MustParsePrefix(text))
		if allowed != (err == nil) || (err != nil && !errors.Is(err, ErrProbeRange)) {
			t.Errorf("CheckProbe(%s) = %v, want allowed: %t", text, err, allowed)
		}
	}
}
