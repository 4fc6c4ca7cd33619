package neighbors

import (
	"net/netip"
	"testing"
	"time"
)

func TestOwnDatagramsAreNoTwin(t *testing.T) {
	start := time.Now()
	own := start.UnixMilli()
	from := netip.MustParseAddr("192.0.2.1")
	type datagram struct {
		boot, n int64
		signed  time.Duration // after start
		heard   time.Duration
	}
	for name, row := range map[string]struct {
		list []datagram
		want bool
	}{
		"another interface brings them back":   {[]datagram{{own, 1, 0, 0}, {own, 2, time.Second, time.Second}, {own, 9, time.Minute, time.Minute}}, false},
		"the last ones before a restart":       {[]datagram{{own - 9, 7, 0, 0}, {own - 9, 8, 0, 100 * time.Millisecond}}, false},
		"one comes twice":                      {[]datagram{{own - 9, 7, 0, 0}, {own - 9, 7, 0, time.Minute}}, false},
		"earlier ones are replayed":            {[]datagram{{own - 9, 7, -time.Hour, 0}, {own - 9, 8, -time.Hour, time.Minute}}, false},
		"a copy":                               {[]datagram{{own + 9, 7, 0, 0}, {own + 9, 8, time.Second, time.Second}}, true},
		"a copy of a running virtual machine":  {[]datagram{{own, 100, time.Minute, 0}, {own, 101, time.Minute, time.Minute}}, true},
		"a copy whose clock is an hour behind": {[]datagram{{own - 9, 7, 1 - time.Hour, 0}, {own - 9, 200, time.Second, time.Hour}, {own - 9, 201, time.Minute, 2 * time.Hour}}, true},
	} {
		var twins twinDetector
		found := false
		for _, d := range row.list {
			p := presence{Boot: d.boot, N: d.n, Time: start.Add(d.signed)}
			found = twins.detectDuplicateIdentity(p, from, start, own, 10, start.Add(d.heard)) || found
		}
		if found != row.want {
			t.Errorf("%s: a twin is found: %v", name, found)
		}
	}
}
