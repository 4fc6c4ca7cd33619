package fetch

import (
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
)

// One of eight peers needs no help only while its machine receives more than a gigabit line carries.
func TestOnlyFastSourcesMakeHelpUnnecessary(t *testing.T) {
	for _, tt := range []struct {
		rate   int64 // MB/s
		others string
		fast   bool
	}{{14, "10.0.0.2", false}, {118, "10.0.0.2", false}, {280, "10.0.0.2", true}, {13, "127.0.0.1", false}, {60, "127.0.0.1", true}} {
		others := slices.Repeat([]peer.AddrInfo{{Addrs: []ma.Multiaddr{ma.StringCast("/ip4/" + tt.others + "/tcp/1")}}}, 7)
		var c speedCheck
		now, received := time.Unix(1e9, 0), int64(0)
		if c.isFast(now) {
			t.Error("a source is fast before it has reported that it is complete")
		}
		check := func(after time.Duration, rate int64, want bool) {
			t.Helper()
			now, received = now.Add(after), received+rate*after.Microseconds()
			if c.updateFromSample(received, others, now); c.isFast(now) != want {
				t.Errorf("%+v: after %v at %d MB/s, fast = %v, want %v", tt, after, rate, !want, want)
			}
		}
		check(0, 0, true)
		check(time.Millisecond, 0, true) // another file of the same directory begins
		check(havesInterval, tt.rate, tt.fast)
		check(havesIntervalComplete, tt.rate, tt.fast)
		check(havesIntervalComplete, 0, false)
		check(havesIntervalComplete, 400, true)
		if c.isFast(now.Add(fastValid)) {
			t.Errorf("%+v: the source is still fast %v after its last answer", tt, fastValid)
		}
	}
}
