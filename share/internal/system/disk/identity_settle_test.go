package disk_test

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

func TestSharedFileSettles(t *testing.T) {
	t.Parallel()
	start := time.Unix(1000, 7)
	at := func(d time.Duration) int64 { return start.Add(d).UnixNano() }
	for _, tt := range []struct {
		what    string
		in      disk.Identity
		written bool
		settled bool
	}{
		{"long ago", disk.Identity{Mtime: at(-time.Hour), Ctime: at(-time.Hour)}, false, true},
		{"just now", disk.Identity{Mtime: at(0), Ctime: at(0)}, false, false},
		{"a time that was set ahead", disk.Identity{Mtime: at(time.Hour), Ctime: at(-time.Hour)}, false, true},
		{"changed under a clock that was ahead", disk.Identity{Mtime: at(time.Hour), Ctime: at(time.Hour)}, false, true},
		{"changed just now, by the clock of a server", disk.Identity{Mtime: at(time.Minute), Ctime: at(time.Minute)}, false, false},
		{"a small file that is open for writing", disk.Identity{Mtime: at(-time.Hour), Ctime: at(-time.Hour)}, true, false},
		{"a large one, changed lately", disk.Identity{Size: disk.ReadWholeMax + 1, Mtime: at(-time.Minute), Ctime: at(-time.Minute)}, true, false},
		{"a large one, changed long ago", disk.Identity{Size: disk.ReadWholeMax + 1, Mtime: at(-time.Hour), Ctime: at(-time.Hour)}, true, true},
	} {
		if got := tt.in.SettledInPlace(tt.written, start) == tt.in; got != tt.settled {
			t.Errorf("%s: recognised again = %v, want %v", tt.what, got, tt.settled)
		}
	}
}

func TestWhereTimesCanBeSetBack(t *testing.T) {
	t.Parallel()
	for _, f := range []struct {
		in   disk.Identity
		want bool
	}{
		{disk.Identity{Mtime: 7e9, Ctime: 7e9}, true},
		{disk.Identity{Mtime: 7e9, Ctime: 8e9}, false},
		{disk.Identity{Mtime: 7e9 + 1, Ctime: 7e9 + 1}, false},
		{disk.Identity{Mtime: 7e9 + 1}, true},
	} {
		if got := f.in.Settable(); got != f.want {
			t.Errorf("%+v can be set back: %v, want %v", f.in, got, f.want)
		}
	}
}
