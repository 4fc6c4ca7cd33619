package integration

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestRefusedFreeChangesNothing(t *testing.T) {
	t.Parallel()
	ann, nas := startPair(t, filler)
	ann.free(".", share.ChooseOptions{})
	nas.awaitStatus("the count of its only copies", func(s share.Synced) bool { return s.OnlyHere == 5 })
	if r := nas.free(".", share.ChooseOptions{}); r.Freed > 0 || nas.status().Partial {
		t.Fatalf("the last device has freed %d files, and is now %+v", r.Freed, nas.status())
	}
	ann.write(tree{"new": "photo"})
	nas.awaitText("new", "photo")
	ann.fetch(".")
	nas.awaitStatus("the end of that count", func(s share.Synced) bool { return s.OnlyHere == 0 })
}

func TestFilesThatOthersExcludeAreOnlyHere(t *testing.T) {
	t.Parallel()
	ann := newDevice(t, "ann", with(filler, tree{"raw/a": "a", "raw/b": "b"}))
	bob := newDevice(t, "bob", nil)
	bob.join(ann, share.SyncOptions{Exclude: []string{"raw"}})
	ann.awaitStatus("the count of its only copies", func(s share.Synced) bool { return s.OnlyHere == 2 })
}

func TestJoinWithTheSameDirectoryIsRefused(t *testing.T) {
	t.Parallel()
	ann := newDevice(t, "ann", filler)
	bob := newDevice(t, "bob", nil)
	_, err := bob.Lib.JoinSync(t.Context(), ann.invite(), ann.dir, share.SyncOptions{Peers: []peer.AddrInfo{ann.AddrInfo()}})
	if key, _ := report.KeyOf(err); key != "sync.same_folder" || len(ann.status().Devices) > 0 {
		t.Errorf("JoinSync = %v, and ann has %+v; want a refusal", err, ann.status().Devices)
	}
}

func TestOneDirectoryIsNoSecondCopy(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs a symbolic link")
	}
	t.Parallel()
	ann, bob := startPair(t, filler)
	bob.stop()
	must(t, errors.Join(os.RemoveAll(bob.dir), os.Symlink(ann.dir, bob.dir)))
	bob.start()
	await(t, func() string { // each device loads the journal again when the other one has written it
		ann.Lib.AnswerSync(t.Context(), ann.dir, share.SyncRestore, share.SyncOptions{})
		r, err := ann.Lib.FreeSynced(t.Context(), ann.dir, share.ChooseOptions{})
		if said := fmt.Sprint(r, err); !strings.Contains(said, "the very same folder") {
			return said
		}
		return ""
	})
	if got := readTree(ann.dir); !maps.Equal(got, filler) {
		t.Errorf("the directory has %q left, want all files", got)
	}
}

func TestOldFilesOfARepositoryAreNotFreed(t *testing.T) {
	t.Parallel()
	ann, _ := startPair(t, tree{"app/.git/HEAD": "main", "app/src/main.c": "code", "photo": "old"})
	if r := ann.free(".", share.ChooseOptions{Older: time.Nanosecond}); r.Freed != 1 || r.InGit != 2 {
		t.Errorf("the result is %+v, want only the photo freed", r)
	}
}

func TestFileThatIsMovedWhereNobodyKeepsItStays(t *testing.T) {
	t.Parallel()
	files := with(filler, tree{"trip/a.raw": "the only copy", "trip/b": "b"})
	bob := newDevice(t, "bob", files)
	ann := newDevice(t, "ann", nil)
	ann.join(bob, share.SyncOptions{Exclude: []string{"/archive"}})
	awaitFiles(t, files, ann, bob)
	checkSkipped(t, bob.free("trip/a.raw", share.ChooseOptions{}), "")
	bob.rename("trip", "archive")
	bob.awaitText("archive/a.raw", "the only copy")
	ann.awaitStatus("the kept file", func(s share.Synced) bool { return s.Kept == 1 })
}

func TestFreedFilesThatTheirOnlyHolderHasDroppedAreNotElsewhere(t *testing.T) {
	t.Parallel()
	testset.Long(t, "waits for a recount")
	ann, bob := startPair(t, photos)
	bob.free("2025", share.ChooseOptions{})
	s, err := ann.Lib.Sync(t.Context(), ann.dir, share.SyncOptions{Exclude: []string{"/2025/oslo"}, NoCodeForPatterns: true})
	if err != nil || s.Code != "" {
		t.Fatalf("Sync with new patterns = %+v, %v; want no code", s, err)
	}
	ann.remove("2025/oslo")
	bob.awaitStatus("the withdrawal", func(s share.Synced) bool { return s.Nowhere == 0 && s.Elsewhere == 1 })
}
