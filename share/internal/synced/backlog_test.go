package synced

import (
	"fmt"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/names"
)

// limitDownloads lowers DownloadsMax during a test, which must not be parallel.
func limitDownloads(t *testing.T, limit int) {
	usual := DownloadsMax
	DownloadsMax = limit
	t.Cleanup(func() { DownloadsMax = usual })
}

func TestOnlyNewSmallFilesArePostponed(t *testing.T) {
	limitDownloads(t, 2)
	u := newTestLoop(t, "").updater.newUpdate(nil)
	u.exchange.devices["ann"] = &device{online: true}
	var wanted []names.Path
	want := func(p names.Path, v index.Version) {
		u.state.Enter(p, v)
		wanted = append(wanted, p)
	}
	for i := range 100 {
		want(names.Path(fmt.Sprint(100+i)), index.Version{ID: content.ID{1}})
	}
	want("dir", index.Version{ID: index.Dir})
	want("dir/.p2pignore", index.Version{ID: content.ID{1}})
	want("edited", index.Version{ID: content.ID{1}})
	want("large", index.Version{ID: content.ID{1}, Size: 1 << 30})
	want("renamed", index.Version{ID: content.ID{2}})
	want("swapped", index.Version{ID: content.ID{3}})
	u.Leaving = map[string]*placing.Source{"gone": {ID: content.ID{2}}}
	u.state.SetLocalFile("edited", state.LocalFile{ID: content.ID{3}})
	check := func(small ...names.Path) {
		t.Helper()
		now, postponed := u.postponeSurplus(wanted)
		if want := slices.Concat(small, wanted[100:]); !slices.Equal(now, want) || len(now)+len(postponed) != len(wanted) {
			t.Errorf("the update begins with %q and postpones %d, want %q", now, len(postponed), want)
		}
	}
	check("100", "101")
	want("the latest", index.Version{ID: content.ID{1}})
	check("101", "102") // the earlier ones have failed
	u.exchange.devices["ann"].online = false
	check(wanted[:100]...) // the update must learn that they are unavailable
}
