package yielding

import (
	"testing"
	"time"
)

func TestOnlyASmoothDelayAtALowRateIsTakenForAShortQueue(t *testing.T) {
	for name, test := range map[string]struct {
		rate, best float64
		jitter     time.Duration
		want       bool
	}{
		"alone":                       {1e6, 1e6, 0, false},
		"beside a housemate":          {0.2e6, 1e6, time.Millisecond, true},
		"still losing packets to one": {0.6e6, 1e6, 20 * time.Millisecond, true},
		"on Wi-Fi":                    {0.2e6, 1e6, 20 * time.Millisecond, false},
		"faster than a home's line":   {20e6, 100e6, 0, false},
	} {
		var q shortQueue
		for i := range 3 * jitterRoundsMax {
			round := beginSpan(time.Unix(1e9, 0).Add(time.Duration(i) * roundMin))
			round.add(Sample{OneWay: time.Hour})
			round.add(Sample{OneWay: time.Hour + test.jitter})
			q.judge(round, &line{rate: test.rate, peaks: []float64{test.best}})
		}
		if q.isSuspected != test.want {
			t.Errorf("%s: a short queue is suspected: %t", name, q.isSuspected)
		}
	}
}
