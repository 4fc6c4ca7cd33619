package disk_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestReserveKeepsWhatItsBorrowersLeave(t *testing.T) {
	t.Parallel()
	small := sharetest.MountSmall(t, "16")
	r := &disk.Reserve{Path: filepath.Join(small, "reserve")}
	checkSize := func(when string, want int64) {
		t.Helper()
		var got int64
		if info, err := os.Stat(r.Path); err == nil {
			got = info.Size()
		}
		if got != want {
			t.Fatalf("%s, the reserve has %d bytes, want %d", when, got, want)
		}
	}
	write := func(name string, size int) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(small, name), make([]byte, size), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	write("video", 12<<20)
	r.Complete()
	checkSize("on a tight disk", 0)
	write("video", 0)
	r.Complete()
	checkSize("on an empty disk", 1<<20)

	sharetest.FillDisk(t, small)
	first, second := r.Lend(), r.Lend()
	first()
	write("journal", 256<<10)
	second()
	checkSize("after a command that has freed nothing", 768<<10)

	takeBack := r.Lend()
	write("filler", 0)
	takeBack()
	checkSize("after a command that has made room", 1<<20)
}
