package placing

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

func newTarget(local string, size int64, mtime time.Time) *Target {
	return &Target{Local: local, Entry: names.Entry{ID: content.ID{2}, Size: size}, Attrs: disk.Attrs{Mtime: mtime.UnixNano()}}
}

func TestOtherBytesWithTheSameTimeAreDoubtful(t *testing.T) {
	now := time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC)
	coarse := now.Add(-day)
	zip := time.Date(1980, 1, 1, 0, 0, 0, 0, time.FixedZone("CET", 3600))
	exact := coarse.Add(123456789)
	for _, row := range []struct {
		name         string
		stored, next time.Time
		size         int64 // it was 100
		witness      Witness
		want         bool
	}{
		{"rotten", exact, exact, 100, TimeUnknown, true},
		{"cut short", exact, exact, 10, TimeUnknown, true},
		{"longer", exact, exact, 200, TimeUnknown, true},
		{"edited", exact, exact.Add(time.Millisecond), 100, TimeUnknown, false},
		{"rounded here", coarse, exact, 10, TimeUnknown, true},
		{"rounded here, and edited", coarse, exact, 10, TimeChanged, false},
		{"this copy has another time", coarse, now, 10, TimeStayed, true},
		{"saved twice in one tick", now.Add(-4 * time.Second), now.Add(-4 * time.Second), 10, TimeUnknown, false},
		{"built again", zip, zip, 90, TimeStayed, false},
		{"rotten, from a camera without a clock", zip, zip, 100, TimeStayed, true},
	} {
		s := &Source{ID: content.ID{1}, Found: disk.Identity{Size: 100, Mtime: row.stored.UnixNano()}}
		next := newTarget("photo", row.size, row.next)
		next.Witness = row.witness
		if got := isDoubtful(s, next, now); got != row.want {
			t.Errorf("%s: isDoubtful = %t, want %t", row.name, got, row.want)
		}
	}
}

func TestMovedFileIsFoundByItsTime(t *testing.T) {
	taken := time.Unix(1e9, 5)
	was := disk.Identity{Size: 100, Mtime: taken.UnixNano()}
	for _, row := range []struct {
		name      string
		newcomers []*Target
		want      bool
	}{
		{"same name", []*Target{newTarget("album/photo", 10, taken), newTarget("other", 100, taken.Add(day))}, true},
		{"same size", []*Target{newTarget("renamed", 100, taken)}, true},
		{"only the time", []*Target{newTarget("other", 10, taken)}, false},
		{"another time", []*Target{newTarget("album/photo", 100, taken.Add(1))}, false},
		{"a build", []*Target{newTarget("new/photo", 100, taken), newTarget("new/index", 10, taken)}, false},
	} {
		newcomers := Newcomers{}
		for _, target := range row.newcomers {
			newcomers.Add(target)
		}
		if got := newcomers.FindMoved("photo", was) != nil; got != row.want {
			t.Errorf("%s: found = %t, want %t", row.name, got, row.want)
		}
	}
}
