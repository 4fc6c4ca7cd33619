package synced

import (
	"errors"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/shares/inuse"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

func TestGrowingFilesWait(t *testing.T) {
	const mib = 1 << 20
	type step struct {
		second, size int64
		waits        bool
	}
	var log []step
	for second := int64(0); second <= 65; second += 5 {
		log = append(log, step{second, 100 + second, second != 60})
	}
	for name, tt := range map[string]struct {
		hidden bool
		steps  []step
	}{
		"another user copies slowly": {true, []step{{0, mib, true}, {8, mib, true}, {9, 2 * mib, true}, {18, 2 * mib, true}, {19, 2 * mib, false}}},
		"another user writes a log":  {true, log},
		"a mailbox gets small mails": {false, []step{{0, mib, false}, {3, mib + 100, false}, {6, mib + 200, false}}},
		"a copy is closed each time": {false, []step{{0, mib, false}, {1, 2 * mib, false}, {3, 3 * mib, true}, {6, 3*mib + 1, true}, {16, 3*mib + 1, false}}},
		"a file is appended to":      {false, []step{{0, mib, false}, {1, 2 * mib, false}, {2, 2*mib + 1, false}, {20, 3 * mib, false}}},
	} {
		var g inuse.GrowingFiles
		start := time.Now()
		for _, s := range tt.steps {
			now := start.Add(time.Duration(s.second) * time.Second)
			err := g.CheckAtRest("file", inuse.Look{Identity: disk.Identity{Size: s.size}, Space: s.size, Written: now, Hidden: tt.hidden}, now)
			if errors.Is(err, inuse.ErrInUse) != s.waits {
				t.Errorf("%s: at second %d the error is %v, want it to wait: %t", name, s.second, err, s.waits)
			}
		}
		if err := g.CheckAtRest("old", inuse.Look{Written: start.Add(-time.Hour), Hidden: tt.hidden}, start); err != nil {
			t.Errorf("a file from an hour ago: %v, want it to be sent at once", err)
		}
	}
}
