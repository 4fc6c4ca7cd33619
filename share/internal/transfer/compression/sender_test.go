package compression

import (
	"bytes"
	"encoding/base64"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/share/seal"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

const homeLine Rate = 2_500_000

func TestShrinkCompressesOnlyWhatIsWorthIt(t *testing.T) {
	text := sharetest.Table(PieceMax, "text")
	random := sharetest.Bytes(PieceMax, "random")
	for name, test := range map[string]struct {
		piece  []byte
		rate   Rate
		shrunk bool
	}{
		"text on a slow line":       {text, homeLine, true},
		"text on a medium line":     {text, fastLevelBelow - 1, true},
		"text on an unknown line":   {text, RateUnknown, true},
		"text on a fast line":       {text, fastLevelBelow, false},
		"text for a busy receiver":  {text, RateAmple, false},
		"text under a limit":        {text, RateAmple.LimitedTo(1 << 20), true},
		"text under a high limit":   {text, RateAmple.LimitedTo(200 << 20), false},
		"a small file":              {text[:pieceMin], homeLine, true},
		"a tiny file":               {text[:pieceMin-1], homeLine, false},
		"an empty file":             {nil, homeLine, false},
		"zeros":                     {make([]byte, PieceMax), homeLine, true},
		"base64":                    {base64.StdEncoding.AppendEncode(nil, random[:PieceMax/2]), RateUnknown, true},
		"random data":               {random, homeLine, false},
		"random data, then text":    {slices.Concat(random[:PieceMax*3/4], text[:PieceMax/4]), homeLine, true},
		"random data with a header": {slices.Concat(make([]byte, 600), random[600:]), homeLine, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sent := bytes.Clone(test.piece)
				sent = sent[:NewSender(NewEncoders()).Shrink(sent, test.rate, time.Now())]
				if shrunk := len(sent) < len(test.piece); shrunk != test.shrunk {
					t.Fatalf("%d of %d bytes are sent, want fewer: %t", len(sent), len(test.piece), test.shrunk)
				}
				var err error
				if test.shrunk {
					sent, err = new(Decoder).Expand(sent)
				}
				if err != nil || !bytes.Equal(sent, test.piece) {
					t.Errorf("the receiver gets other bytes: %v", err)
				}
			})
		})
	}
}

func TestSealedDataNeverReachesAnEncoder(t *testing.T) {
	withoutEncoders := NewSender(nil)
	for _, size := range []int{1, 5000, 3 << 20} {
		var sealed bytes.Buffer
		if _, err := seal.WriteFile(&sealed, int64(size), bytes.NewReader(make([]byte, size))); err != nil {
			t.Fatal(err)
		}
		for piece := range slices.Chunk(sealed.Bytes(), PieceMax) {
			if n := withoutEncoders.Shrink(piece, RateUnknown, time.Now()); n != len(piece) {
				t.Errorf("a sealed piece of %d bytes is sent as %d", len(piece), n)
			}
		}
	}
}

func TestPieceIsSentUncompressedWhileAllEncodersAreBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		encoders := NewEncoders()
		for range cap(encoders.slots) {
			encoders.slots <- struct{}{}
		}
		if n := NewSender(encoders).Shrink(sharetest.Table(PieceMax, "text"), homeLine, time.Now()); n != PieceMax {
			t.Errorf("%d bytes are sent, want all %d", n, PieceMax)
		}
	})
}

// simulation is a transfer of text, without a clock. The sender, the line and the receiver work at the same time, so the
// slowest of them sets the pace. Speeds are in bytes per second.
type simulation struct {
	line, receiver float64
	slowdown       float64 // of the sender's processor
	ratio          float64 // of the sizes before and after compression
	sameMachine    bool
}

// run returns the time for 1,000 pieces, divided by the time without compression, and how often each level was used.
func (c simulation) run() (relativeTime float64, used map[level]int) {
	const pieces, requestsAhead = 1000, 8
	seconds := func(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }
	speeds := map[level]float64{levelNone: 3000e6, levelFast: 140e6, levelStrong: 36e6, levelBest: 10e6}
	sender := NewSender(nil)
	gauge := &Gauge{SameMachine: c.sameMachine}
	rates := slices.Repeat([]Rate{gauge.Rate()}, requestsAhead)
	used = map[level]int{}
	total := 0.0
	for i := range pieces {
		l := sender.chooseLevel(rates[i])
		size := float64(PieceMax)
		used[l]++
		if l != levelNone {
			size /= c.ratio
		}
		work := PieceMax / speeds[l] * c.slowdown
		saving := PieceMax / c.receiver
		took := max(work, size/c.line, saving)
		sender.recordPiece(PieceMax, int(size), seconds(work), rates[i])
		gauge.Record(PieceMax, int(size), seconds(min(size/c.line, took-saving)), seconds(saving))
		rates = append(rates, gauge.Rate())
		total += took
	}
	return total / (pieces * PieceMax / min(c.line, c.receiver, speeds[levelNone]/c.slowdown)), used
}

func TestLevelFollowsTheBottleneck(t *testing.T) {
	for name, test := range map[string]struct {
		simulation
		timeMax float64
		mostly  level
	}{
		"20 Mbit/s":                  {simulation{2.5e6, 1e9, 1, 4, false}, 0.26, levelStrong},
		"20 Mbit/s, a fast sender":   {simulation{2.5e6, 1e9, 0.3, 4, false}, 0.26, levelBest},
		"20 Mbit/s, a slow sender":   {simulation{2.5e6, 1e9, 5, 4, false}, 0.30, levelFast},
		"20 Mbit/s through a tunnel": {simulation{2.5e6, 1e9, 1, 4, true}, 0.26, levelStrong},
		"20 Mbit/s, a busy sender":   {simulation{2.5e6, 1e9, 15, 6, false}, 0.30, levelFast},
		"20 Mbit/s, zeros":           {simulation{2.5e6, 1e9, 5, 5000, false}, 0.10, levelFast},
		"100 Mbit/s":                 {simulation{12.5e6, 1e9, 1, 4, false}, 0.27, levelFast},
		"100 Mbit/s, a fast sender":  {simulation{12.5e6, 1e9, 0.3, 4, false}, 0.26, levelStrong},
		"300 Mbit/s":                 {simulation{37.5e6, 1e9, 1, 4, false}, 0.28, levelFast},
		"1 Gbit/s":                   {simulation{125e6, 1e9, 1, 4, false}, 0.9, levelFast},
		"1 Gbit/s, a slow sender":    {simulation{125e6, 1e9, 5, 4, false}, 1.15, levelNone},
		"1 Gbit/s, a slow receiver":  {simulation{125e6, 20e6, 1, 4, false}, 1.01, levelNone},
		"4 Gbit/s":                   {simulation{500e6, 1e9, 1, 4, false}, 1.11, levelNone},
		"4 Gbit/s, repetitive logs":  {simulation{500e6, 1e9, 1, 20, false}, 1.15, levelNone},
		"loopback":                   {simulation{2e9, 1e9, 1, 4, true}, 1.001, levelNone},
		"loopback, a very slow disk": {simulation{2e9, 5e6, 1, 4, true}, 1.001, levelNone},
	} {
		if took, used := test.run(); took > test.timeMax || used[test.mostly] < 500 {
			t.Errorf("%s: %.2f of the time without compression, levels %v; want at most %.2f and mostly level %d", name, took, used, test.timeMax, test.mostly)
		}
	}
}

func TestGaugeDoubtsAFastStart(t *testing.T) {
	var g Gauge
	g.Record(fastSizeMin/2, PieceMax, 0, 0)
	if g.Rate() != RateUnknown {
		t.Errorf("Rate = %d after some data from a buffer, want it to be unknown", g.Rate())
	}
	g.Record(fastSizeMin/2, PieceMax, time.Millisecond, 0)
	if g.Rate() < fastLevelBelow {
		t.Errorf("Rate = %d after more fast data, want a high one", g.Rate())
	}
}

func TestGaugeFollowsALineThatChanges(t *testing.T) {
	var g Gauge
	for _, want := range []Rate{100e6, 1e6, 100e6} {
		for range 1500 { // 15 s
			g.Record(int(want/100), int(want/100), 10*time.Millisecond, 0)
		}
		if got := g.Rate(); got < want*9/10 || got > want/10*11 {
			t.Errorf("Rate = %d, want about %d", got, want)
		}
	}
}
