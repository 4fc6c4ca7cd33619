package share

import (
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// awaitFolder waits until the only synced folder of p is up to date, and has these files, given as "PATH=TEXT" in order.
func awaitFolder(t *testing.T, p *testPeer, want ...string) {
	t.Helper()
	for until := time.Now().Add(time.Minute * patience.Factor); ; time.Sleep(20 * time.Millisecond) {
		var got []string
		s := p.lib.Syncing()[0]
		fs.WalkDir(os.DirFS(s.Dir), ".", func(local string, _ fs.DirEntry, _ error) error {
			if text, err := os.ReadFile(filepath.Join(s.Dir, local)); err == nil && !strings.HasPrefix(local, disk.OldDir) {
				got = append(got, local+"="+string(text))
			}
			return nil
		})
		if s.State == FollowCurrent && strings.Join(got, "|") == strings.Join(want, "|") {
			return
		}
		if time.Now().After(until) {
			t.Fatalf("the folder has %q, want %q: %+v", got, want, s)
		}
	}
}

// TestSyncMapsNamesBack lets one device follow the rules of Windows. It covers syncthing#6243, #2907 and #7426.
func TestSyncMapsNamesBack(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("one device needs names that Windows does not allow")
	}
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	linux, _ := startPeerWith(t, node.Config{NoDHT: true}, Config{DeleteAfter: time.Millisecond})
	windows, _ := startPeerWith(t, node.Config{NoDHT: true}, Config{DeleteAfter: time.Millisecond})
	windows.lib.syncer.System = disk.SystemOf("windows")
	for name, text := range map[string]string{"Test": "1", "test": "2", "a>b": "3", "a_b": "4", "CON/x?": "5", "case": "6"} {
		linux.write(t, name, []byte(text))
	}
	if files, err := os.ReadDir(linux.dir); err != nil || len(files) != 6 {
		t.Skip("this disk can't hold the names themselves")
	}
	check(os.Chmod(filepath.Join(linux.dir, "a>b"), 0o755))
	s, err := linux.lib.Sync(t.Context(), linux.dir, SyncOptions{})
	check(err)
	code, err := names.ParseCode(s.Code)
	check(err)
	_, err = windows.lib.JoinSync(t.Context(), code, windows.dir, SyncOptions{Peers: []peer.AddrInfo{linux.AddrInfo()}})
	check(err)
	awaitFolder(t, windows, "CON_/x_=5", "Test=1", "a_b=4", "a_b (2)=3", "case=6", "test (2)=2")

	for _, name := range []string{"CON_/x_", "CON_/new", "a_b (2)", "test (2)"} {
		windows.write(t, name, []byte("edited"))
	}
	check(os.Chmod(filepath.Join(windows.dir, "a_b (2)"), 0o644))
	check(os.Rename(filepath.Join(linux.dir, "case"), filepath.Join(linux.dir, "CASE")))
	awaitFolder(t, linux, "CASE=6", "CON/new=edited", "CON/x?=edited", "Test=1", "a>b=edited", "a_b=4", "test=edited")
	if info, err := os.Stat(filepath.Join(linux.dir, "a>b")); err != nil || info.Mode()&0o100 == 0 {
		t.Errorf("a file is no longer executable after an edit on a disk without modes (%v)", err)
	}
	awaitFolder(t, windows, "CASE=6", "CON_/new=edited", "CON_/x_=edited", "Test=1", "a_b=4", "a_b (2)=edited", "test (2)=edited")
	check(os.Remove(filepath.Join(windows.dir, "test (2)")))
	check(os.Rename(filepath.Join(windows.dir, "CON_"), filepath.Join(windows.dir, "dir")))
	awaitFolder(t, linux, "CASE=6", "Test=1", "a>b=edited", "a_b=4", "dir/new=edited", "dir/x?=edited")
}
