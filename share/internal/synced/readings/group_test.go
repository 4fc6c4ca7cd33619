package readings

import (
	"iter"
	"sync"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

func TestGroupHasExactlyTheFilesThatWereRead(t *testing.T) {
	const largeBytes = 100
	for _, c := range []struct {
		name             string
		small, large     int
		within           time.Duration
		wantMin, wantMax int
	}{
		{"small files", 1000, 0, time.Hour, 1000, 1000},
		{"small files do not wait for a large one", 1000, 2, time.Hour, 1000, 1000},
		{"a large file comes alone", 0, 2, time.Hour, 1, 1},
		{"the time is up", 1000, 0, 0, 1, workersMax},
	} {
		var files []*File
		for i := range c.small + c.large {
			files = append(files, &File{Found: disk.Identity{Size: largeBytes}})
			if i >= c.small {
				files[i].Found.Size++
			}
		}
		var mu sync.Mutex
		reads := map[*File]int{}
		group := ReadGroup(files, largeBytes, c.within, func(next iter.Seq[*File]) {
			for f := range next {
				mu.Lock()
				reads[f]++
				mu.Unlock()
			}
		})
		if len(group) < c.wantMin || len(group) > c.wantMax || len(reads) != len(group) {
			t.Errorf("%s: the group has %d files, and %d were read; want %d to %d", c.name, len(group), len(reads), c.wantMin, c.wantMax)
		}
		for i, f := range group {
			if f != files[i] || reads[f] != 1 {
				t.Fatalf("%s: file %d is out of order, or was read %d times", c.name, i, reads[f])
			}
		}
	}
}
