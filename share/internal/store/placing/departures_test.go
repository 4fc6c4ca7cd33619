package placing

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

func TestDeletionDoesNotWaitForAFileThatWasDamagedInPlace(t *testing.T) {
	shortened := &Target{Local: "a", Entry: names.Entry{Size: 50}, Attrs: disk.Attrs{Path: "a", Mtime: 1_600_000_007e9}}
	unpacked := shortened.Attrs.Time().UnixNano()
	departures := Departures{}
	departures.Add(&Source{Path: "b", Found: disk.Identity{Size: 100, Mtime: unpacked}})
	for name, row := range map[string]struct {
		replaced *Source
		want     int
	}{
		"a new path":            {nil, 1},
		"over another time":     {&Source{Found: disk.Identity{Size: 100, Mtime: unpacked - int64(time.Hour)}}, 1},
		"over a shorter file":   {&Source{Found: disk.Identity{Size: 10, Mtime: unpacked}}, 1},
		"over its own original": {&Source{Found: disk.Identity{Size: 100, Mtime: unpacked}}, 0},
	} {
		b := Batch{Leaving: map[string]*Source{"a": row.replaced}}
		if got := b.ListPossibleOriginals(shortened, departures); len(got) != row.want {
			t.Errorf("%s: got %d possible originals, want %d", name, len(got), row.want)
		}
	}
}
