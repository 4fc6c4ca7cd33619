package integration

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
)

func newNoise(size int) string {
	data := make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(data)
	return string(data)
}

// The film would take half an hour.
func TestChangesPassALongDownload(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	ann, bob := startPair(t, filler)
	ann.Lib.SetLimits(16<<10, 0)
	ann.write(tree{"film.mp4": newNoise(30 << 20)})
	bob.awaitDownload()
	for i := range 3 {
		ann.write(tree{"1": fmt.Sprint("edit ", i)})
		bob.write(tree{"2": fmt.Sprint("edit ", i)})
		bob.awaitText("1", fmt.Sprint("edit ", i))
		ann.awaitText("2", fmt.Sprint("edit ", i))
	}
	ann.remove("3")
	bob.awaitStatus("the deletion", func(s share.Synced) bool { return s.Files == 4 && s.State == share.FollowUpdating && s.Total >= 30<<20 })

	ann.remove("film.mp4")
	awaitFiles(t, with(filler, tree{"1": "edit 2", "2": "edit 2", "3": ""}), ann, bob)
	if left, err := os.ReadDir(bob.path(".p2pshare-old/.new")); err == nil {
		t.Errorf("the download of the deleted film has left %v", left)
	}
}

func TestMoreFilesThanAScanReadsArrive(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	files := tree{"large": newNoise(9 << 20)}
	count := 2100
	padding := ""
	if testing.Short() { // exceed the limit for bytes instead, because so many files take minutes under Wine
		count = 140
		padding = newNoise(250 << 10)
	}
	for i := range count {
		files[fmt.Sprintf("%d/%d", i%10, i)] = fmt.Sprint(i%(count*20/21), padding)
	}
	startPair(t, files)
}

func TestFileStaysUntilItsSuccessorHasArrived(t *testing.T) {
	t.Parallel()
	for name, successor := range map[string]string{"draft": "final", "song.wav": "song.flac"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if name == "draft" && runtime.GOOS != "linux" {
				t.Skip("only its file number shows that it is the same file")
			}
			ann, bob := startPair(t, with(filler, tree{name: "the thesis"}))
			bob.stop()
			if name == "draft" {
				ann.rename(name, successor)
			}
			long := strings.Repeat("longer", 1<<18)
			ann.write(tree{successor: long})
			ann.remove(name)
			ann.HoldUploads(0)
			ann.awaitStatus("both changes", func(s share.Synced) bool { return s.Files == 6 && s.Size > 1<<20 })
			bob.start()
			bob.awaitDownload()
			ann.stop()
			bob.awaitProblem(name, "entry.successor")
			bob.awaitText(name, "the thesis")
			ann.start()
			awaitFiles(t, with(filler, tree{successor: long}), ann, bob)
		})
	}
}

// syncthing#1900.
func TestFileThatIsRenamedDuringItsDownloadResumes(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	ann, bob := startPair(t, filler)
	film := newNoise(4 << 20)
	ann.Lib.SetLimits(256<<10, 0)
	ann.write(tree{"film": film})
	bob.awaitStatus("a part of the film", func(s share.Synced) bool { return s.Done >= 1<<20 })
	ann.Lib.SetLimits(16<<10, 0)
	findPartial := func() os.FileInfo {
		paths, _ := filepath.Glob(bob.path(".p2pshare-old/.new/*.p2p-part")) // the pattern is valid
		if len(paths) != 1 {
			return nil
		}
		info, _ := os.Stat(paths[0]) // nil if it was just renamed
		return info
	}
	before := findPartial()
	keep := filepath.Join(t.TempDir(), "partial")
	must(t, os.Link(bob.path(".p2pshare-old/.new/"+before.Name()), keep)) // so that no other file gets its number
	ann.rename("film", "holiday")
	await(t, func() string {
		if now := findPartial(); now == nil || now.Name() == before.Name() {
			return "the download of the new name does not begin"
		}
		return ""
	})
	if kept, err := os.Stat(keep); err != nil || !os.SameFile(kept, findPartial()) {
		t.Errorf("the download has begun again (%v)", err)
	}
	must(t, os.Remove(keep))
	ann.Lib.SetLimits(0, 0)
	awaitFiles(t, with(filler, tree{"holiday": film}), ann, bob)
}

func TestFileThatCantBeSentHoldsBackOnlyItsPredecessor(t *testing.T) {
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("needs a symbolic link, which keeps a file in the index that can't be sent")
	}
	ann, bob := startPair(t, with(filler, tree{"draft.doc": "the thesis", "final.txt": "notes"}))
	bob.stop()
	ann.write(tree{"dir/final.doc": "the longer thesis"})
	ann.awaitStatus("the new file", func(s share.Synced) bool { return s.Files == 8 })
	elsewhere := t.TempDir()
	ann.stop()
	ann.remove("dir")
	must(t, os.Symlink(elsewhere, ann.path("dir")))
	ann.start()
	bob.start()
	bob.join(ann, share.SyncOptions{}) // both have new ports
	bob.awaitStatus("the failed download", func(s share.Synced) bool { return strings.Contains(s.Problem, "no device can send dir/final.doc") })
	ann.remove("draft.doc", "final.txt")
	bob.awaitStatus("one deletion", func(s share.Synced) bool { return s.Files == 6 })
	bob.awaitProblem("final.txt", "entry.successor")
	bob.awaitText("final.txt", "notes")
	if old := bob.listOld(); !strings.Contains(old, "draft.doc=the thesis") {
		t.Errorf("the old versions are %s, want the deleted file", old)
	}
}
