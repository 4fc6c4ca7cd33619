package recipe

import (
	"context"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// Budget keeps the search for moved data from slowing down a download over a fast line. The search costs units, where one
// unit is the work of cutting one chunk group into chunks. Large files and reused groups earn units. When there are too few
// left, the line is measured. On a slow line the search then continues without a limit, and on a fast one it stops.
//
// All files of a download have one Budget. The zero value is ready for use. It is safe for concurrent use.
type Budget struct {
	mu      sync.Mutex
	balance int64         // guarded by mu: earned minus spent units; at least -startUnits
	line    lineSpeed     // guarded by mu
	streams chan struct{} // guarded by mu: one token for each open stream; capacity streamsMax; nil before the first use

	measuring sync.Mutex // held while a file measures the line
}

type lineSpeed int

const (
	lineUnknown lineSpeed = iota
	lineSlow
	lineFast
)

const (
	// startUnits pays for about five edits, and takes a few milliseconds.
	startUnits = 32
	// recipeUnits is the cost of a recipe. The source reads and cuts the group, and this peer compares it with the old file.
	recipeUnits = 3
	// groupsPerUnit is how many groups of a file's size earn one unit.
	groupsPerUnit = 64

	// fastRate is the rate in bytes per second from which a line is fast. A search through all of both versions reaches
	// about twice this rate.
	fastRate = 50e6
	// A line is fast when fastSamples chunk groups have arrived at fastRate. Fewer are not enough, because a rate limit lets
	// the first bytes pass at once. The line is slow if the other groups have taken slowTime before that.
	fastSamples = 8
	slowTime    = 40 * time.Millisecond

	// streamsMax is how many files of a download use recipes at the same time. It limits the memory for indexes, and leaves
	// each stream enough of a slow line.
	streamsMax = 8
)

func (b *Budget) earn(units int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.balance += units
}

// spend reports whether work of this cost may be done.
func (b *Budget) spend(units int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.line == lineSlow {
		return true
	}
	if b.balance-units < -startUnits {
		return false
	}
	b.balance -= units
	return true
}

func (b *Budget) speed() lineSpeed {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.line
}

func (b *Budget) setSpeed(s lineSpeed) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.line = s
}

// measureLine decides whether the line is fast, unless that is known. download() downloads one missing chunk group, and
// returns false if it can't. received() returns the bytes that all files of the download have received, because they share
// the line.
func (b *Budget) measureLine(download func() bool, received func() int64) {
	b.measuring.Lock()
	defer b.measuring.Unlock()
	for fast, slow := 0, time.Duration(0); b.speed() == lineUnknown; {
		start := time.Now()
		before := received()
		if !download() {
			return
		}
		if took := time.Since(start); float64(received()-before) > fastRate*took.Seconds() {
			fast++
		} else {
			slow += took
		}
		if fast == fastSamples {
			b.setSpeed(lineFast)
		} else if slow > slowTime {
			b.setSpeed(lineSlow)
		}
	}
}

// awaitStreamSlot waits until fewer than streamsMax streams are open. The caller calls release after closing its stream.
func (b *Budget) awaitStreamSlot(ctx context.Context) (release func(), err error) {
	b.mu.Lock()
	if b.streams == nil {
		b.streams = make(chan struct{}, streamsMax)
	}
	streams := b.streams
	b.mu.Unlock()
	return func() { <-streams }, chans.Send(ctx, streams, struct{}{})
}
