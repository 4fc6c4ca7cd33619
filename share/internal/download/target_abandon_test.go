package download_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

func TestAbandonRemovesWhatAGetHasLeft(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write := func(name string) string {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte("x"), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	here, other := write("talk.mp4"), write(".other.mp4.p2p-part")
	part := write(".talk.mp4.p2p-part")
	tree := write(".holiday.p2p-part/day 1/beach.jpg")
	worked := write(".busy.mp4.p2p-part")
	f, err := os.Open(worked)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if free, err := disk.TryLock(f); err != nil || !free {
		t.Fatal(free, err)
	}
	for _, name := range []string{"talk.mp4", "holiday", "busy.mp4", "nothing"} {
		if err := share.Abandon(filepath.Join(dir, name)); err != nil {
			t.Errorf("Abandon(%s) = %v", name, err)
		}
	}
	for path, want := range map[string]bool{here: true, other: true, worked: true, part: false, filepath.Join(dir, ".holiday.p2p-part"): false, tree: false} {
		if _, err := os.Lstat(path); (err == nil) != want {
			t.Errorf("%s is there: %v, want %v", path, err == nil, want)
		}
	}
}

func TestFreeBeside(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "talk.mp4")
	for _, want := range []string{"talk (2).mp4", "talk (3).mp4"} {
		got := share.FreeBeside(path)
		if filepath.Base(got) != want || filepath.Dir(got) != filepath.Dir(path) {
			t.Errorf("FreeBeside = %s, want %s beside it", got, want)
		}
		if err := os.WriteFile(got, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
