package disk

import (
	"math"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestFileIdentityRoundTrip(t *testing.T) {
	for _, f := range []Identity{
		{},
		{Dev: 1, Ino: 2, Size: 3, Mtime: 4, Ctime: 5},
		{Dev: math.MaxUint64, Ino: math.MaxUint64, Size: math.MaxInt64, Mtime: -1, Ctime: math.MinInt64},
	} {
		b := f.Append(nil)
		if len(b) != IdentityLen {
			t.Errorf("%+v takes %d bytes, want %d", f, len(b), IdentityLen)
		}
		if got := DecodeIdentity(b); got != f {
			t.Errorf("%+v comes back as %+v", f, got)
		}
	}
}

func TestSettledForgetsAFileThatMayChangeWithinTheTick(t *testing.T) {
	start := time.Unix(1000, 0)
	at := func(d time.Duration) int64 { return start.Add(d).UnixNano() }
	for _, tt := range []struct {
		what    string
		in      Identity
		settled bool
	}{
		{"long ago", Identity{Mtime: at(-time.Hour), Ctime: at(-time.Hour)}, true},
		{"just now", Identity{Mtime: at(0), Ctime: at(0)}, false},
		{"old time, changed just now", Identity{Mtime: at(-time.Hour), Ctime: at(-time.Millisecond)}, false},
		{"time from the future", Identity{Mtime: at(time.Hour), Ctime: at(-time.Hour)}, false},
		{"a second ago, on a disk that counts seconds", Identity{Mtime: at(-time.Second), Ctime: at(-time.Second)}, false},
		{"a second ago, on another", Identity{Mtime: at(-time.Second), Ctime: at(-time.Second) + 1}, true},
		{"no ctime on this system, long ago", Identity{Mtime: at(-time.Hour)}, true},
		{"no ctime on this system, just now", Identity{Mtime: at(0)}, false},
	} {
		if got := tt.in.Settled(start) == tt.in; got != tt.settled {
			t.Errorf("%s: recognised again = %v, want %v", tt.what, got, tt.settled)
		}
	}
}

func TestSysIdentityTellsFilesApart(t *testing.T) {
	dir := t.TempDir()
	a := sharetest.WriteFile(t, dir, "a", "x")
	b := sharetest.WriteFile(t, dir, "b", "x")
	identify := func(path string) Identity {
		id, err := Identify(path)
		if err != nil {
			t.Fatal(err)
		}
		return id
	}
	link := filepath.Join(dir, "link")
	if err := os.Link(a, link); err != nil {
		t.Skipf("no hard links here: %v", err)
	}
	before := identify(a)
	if !before.SameFile(identify(link)) || before.SameFile(identify(b)) {
		t.Error("a hard link is another file, or another file the same")
	}
	if err := os.Chtimes(a, time.Unix(1, 0), time.Unix(1, 0)); err != nil {
		t.Fatal(err)
	}
	if after := identify(a); after == before || !after.SameFile(before) {
		t.Errorf("after a change of time %+v, before %+v: want the same file, changed", after, before)
	}
	if (Identity{}).SameFile(Identity{}) {
		t.Error("two files without number are the same")
	}
	if _, _, err := OpenShared(func(flag int) (*os.File, error) { return os.OpenFile(dir, flag, 0) }); err == nil {
		t.Error("openShared takes a directory")
	}
}

func TestSameVersionIgnoresANewDeviceNumber(t *testing.T) {
	f := Identity{Dev: 1, Ino: 2, Size: 3, Mtime: 4, Ctime: 5}
	for _, tt := range []struct {
		what     string
		was, now Identity
		want     bool
	}{
		{"nothing changed", f, f, true},
		{"mounted again", f, Identity{9, 2, 3, 4, 5}, true},
		{"mounted again, written", f, Identity{9, 2, 3, 4, 6}, false},
		{"another file", f, Identity{1, 3, 3, 4, 5}, false},
		{"another disk, and the ctime is the mtime, as on FAT", Identity{1, 2, 3, 4e9, 4e9}, Identity{9, 2, 3, 4e9, 4e9}, false},
		{"another disk, without a ctime", Identity{1, 2, 3, 4, CtimeUnknown}, Identity{9, 2, 3, 4, CtimeUnknown}, false},
		{"Windows", Identity{Size: 3, Mtime: 4}, Identity{Size: 3, Mtime: 4}, true},
	} {
		if got := tt.was.SameVersion(tt.now); got != tt.want {
			t.Errorf("%s: SameVersion = %v, want %v", tt.what, got, tt.want)
		}
	}
}
