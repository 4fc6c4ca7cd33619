package integration

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// filen-desktop#152.
func TestRenamedDirectoryTakesItsIgnoredFilesAlong(t *testing.T) {
	t.Parallel()
	files := with(filler, tree{".p2pignore": ".env\n", "shop/main.c": "code", "shop/lib/.p2pignore": "*.o\n", "shop/lib/a.c": "a"})
	ann, bob := startPair(t, files)
	bob.write(tree{"shop/.env": "secret", "shop/lib/a.o": "object"})
	before, err := os.Stat(bob.path("shop"))
	must(t, err)
	os.SameFile(before, before) // Windows reads the file's number only now
	ann.stop()
	ann.write(tree{"work/": ""})
	ann.rename("shop", "work/store")
	ann.start()
	files = with(filler, tree{".p2pignore": ".env\n", "work/store/main.c": "code", "work/store/lib/.p2pignore": "*.o\n", "work/store/lib/a.c": "a"})
	awaitFiles(t, with(files, tree{"work/store/.env": "secret", "work/store/lib/a.o": "object"}), bob)
	if after, err := os.Stat(bob.path("work/store")); err != nil || !os.SameFile(before, after) {
		t.Errorf("the directory was made again (%v)", err)
	}

	ann.stop()
	nas := newDevice(t, "nas", nil)
	nas.join(bob, share.SyncOptions{})
	awaitFiles(t, files, nas)
}

func TestRenameEndsNoRuleThatNamesTheOldPath(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{".p2pignore": "/shop/.env\n", "shop/main.c": "code"}))
	bob.write(tree{"shop/.env": "secret"})
	ann.rename("shop", "store")
	awaitFiles(t, with(filler, tree{".p2pignore": "/shop/.env\n", "store/main.c": "code"}), ann, bob)
	if s := bob.status(); !slices.Equal(s.KeptPaths, []string{".p2pshare-old/yours/shop/.env"}) {
		t.Errorf("kept files: %q, want the ignored one", s.KeptPaths)
	}
}

func TestRenameMovesTheFilesThatOnlyOthersHave(t *testing.T) {
	t.Parallel()
	ann := newDevice(t, "ann", with(filler, tree{"trip/1.jpg": "photo", "trip/1.raw": "negative"}))
	phone := newDevice(t, "phone", nil)
	phone.join(ann, share.SyncOptions{Exclude: []string{"*.raw"}})
	phone.stop()
	phone.rename("trip", "rome")
	phone.start()
	awaitFiles(t, with(filler, tree{"rome/1.jpg": "photo", "rome/1.raw": "negative"}), ann)
}

func TestFileThatIsWrittenMovesWithItsDirectory(t *testing.T) {
	t.Parallel()
	sharetest.NeedVisibleWriters(t)
	if runtime.GOOS != "linux" {
		t.Skip("needs a system that shows writers, and renames their directories")
	}
	ann, bob := startPair(t, with(filler, tree{"app/log": "first", "app/notes": "notes"}))
	ann.stop()
	ann.deleteAfter = time.Hour // the old path may be scanned before the notification of the new one has arrived
	ann.start()
	log, err := os.OpenFile(ann.path("app/log"), os.O_WRONLY|os.O_APPEND, 0)
	must(t, err)
	defer log.Close()
	_, err = log.WriteString(", second")
	must(t, err)
	if s := ann.awaitState(share.FollowWaiting); s.Held != 1 {
		t.Errorf("status = %+v, want one change that is held back", s)
	}
	bob.awaitStatus("that ann has changes that wait", func(s share.Synced) bool { return s.Devices[0].Waits })
	must(t, log.Chmod(0o600))
	await(t, func() string {
		if info, err := os.Stat(bob.path("app/log")); err != nil || info.Mode() != 0o600 {
			return "the mode waits for the content"
		}
		return ""
	})
	ann.rename("app", "program")
	awaitFiles(t, with(filler, tree{"program/log": "first", "program/notes": "notes"}), bob)
	must(t, log.Close())
	awaitFiles(t, with(filler, tree{"program/log": "first, second", "program/notes": "notes"}), ann, bob)
	bob.awaitStatus("that nothing waits", func(s share.Synced) bool { return !s.Devices[0].Waits })
}

// owncloud/client#5521.
func TestOpenDocumentStaysWhereItIs(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{"dir/letter.odt": "first", "dir/other": "other"}))
	bob.write(tree{"dir/.~lock.letter.odt#": "bob"})
	ann.rename("dir", "renamed")
	bob.awaitProblem("dir/letter.odt", "entry.lock_file")
	bob.remove("dir/.~lock.letter.odt#")
	awaitFiles(t, with(filler, tree{"renamed/letter.odt": "first", "renamed/other": "other"}), ann, bob)
}

// The directory stays on bob, where most of its files were edited.
func TestRulesStayIfTheirRenamedDirectoryDoes(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{"app/.p2pignore": ".env\n", "app/a": "a", "app/b": "b"}))
	bob.write(tree{"app/.env": "secret"})
	ann.stop()
	ann.rename("app", "shop")
	bob.write(tree{"app/a": "edited a", "app/b": "edited b"})
	must(t, os.Chmod(bob.path("app"), 0o700))
	bob.awaitStatus("the edits", func(s share.Synced) bool { return s.Size > 35 })
	ann.start()
	files := with(filler, tree{"app/.p2pignore": ".env\n", "app/a": "edited a", "app/b": "edited b", "shop/.p2pignore": ".env\n", "shop/a": "a", "shop/b": "b"})
	awaitFiles(t, with(files, tree{"app/.env": "secret"}), bob)
	awaitFiles(t, files, ann)
}

func TestSimilarDirectoryWithOtherRulesGetsNoIgnoredFile(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{"app/.p2pignore": "*.key\n", "app/a.c": "a", "app/b.c": "b"}))
	bob.stop()
	bob.write(tree{"app/bob.key": "secret"})
	ann.remove("app")
	other := tree{"fork/.p2pignore": "*.o\n", "fork/a.c": "a", "fork/b.c": "b", "fork/c.c": "c", "fork/d.c": "d"}
	ann.write(other)
	ann.awaitStatus("the changes", func(s share.Synced) bool {
		return s.Files == int64(len(filler)+len(other)) && s.State == share.FollowCurrent
	})
	bob.start()
	awaitFiles(t, with(filler, other), ann, bob)
	if old := bob.listOld(); !strings.Contains(old, "yours/app/bob.key=secret") {
		t.Errorf("bob's old versions are %s, want his key among them", old)
	}
}

func TestKeptFilesAreListedAgainWhenTheirDiskIsBack(t *testing.T) {
	t.Parallel()
	ann := newDevice(t, "ann", with(filler, tree{".p2pshare-old/yours/key": "secret"}))
	ann.invite()
	ann.stop()
	must(t, errors.Join(os.Rename(ann.dir, ann.dir+".away"), os.Mkdir(ann.dir, 0o777)))
	ann.start()
	ann.awaitStatus("the question", func(s share.Synced) bool { return s.State == share.FollowAsking && s.Kept == 0 })
	must(t, os.Rename(filepath.Join(ann.dir+".away", ".p2pshare-old"), ann.path(".p2pshare-old")))
	ann.awaitStatus("the kept file", func(s share.Synced) bool { return s.Kept == 1 })
}

// A renamed file passes through the old versions.
func TestStopLeavesNoRenamedFileAmongTheOldVersions(t *testing.T) {
	t.Parallel()
	files := tree{}
	for i := range 300 {
		files[fmt.Sprint(i)] = fmt.Sprint("text ", i)
	}
	ann, bob := startPair(t, files)
	ann.stop()
	for local := range files {
		ann.rename(local, "new "+local)
	}
	ann.start()
	for !disk.IsGone(bob.path("99")) { // the first to leave; a pause would miss the moment
		runtime.Gosched()
	}
	_, err := bob.Lib.StopSync(t.Context(), bob.dir)
	must(t, err)
	if left := len(readTree(bob.dir)); left != len(files) {
		t.Errorf("bob has %d of %d files; old versions: %.100s", left, len(files), bob.listOld())
	}
}

func TestDeletionDoesNotWaitForAnUnrelatedFile(t *testing.T) {
	t.Parallel()
	all := startFolder(t, with(filler, tree{"blurred.jpg": "bad"}), "ann", "bob", "nas")
	ann, bob, nas := all[0], all[1], all[2]
	bob.stop()
	ann.write(tree{"new.jpg": "sharp"})
	awaitFiles(t, readTree(ann.dir), ann, nas)
	ann.free("new.jpg", share.ChooseOptions{})
	nas.stop()
	ann.remove("blurred.jpg")
	bob.start()
	bob.awaitStatus("the deletion", func(s share.Synced) bool { return s.Files == 5 && s.Missing == 1 })
}

func TestDirectoryMovesWithTheFilesThatAreNotHere(t *testing.T) {
	t.Parallel()
	sharetest.NeedBirthTimes(t)
	ann, bob := startPair(t, with(filler, tree{"freed/a": "a", "part/b": "b", "part/away/c": "c", "unselected/d": "d"}))
	for _, local := range []string{"freed/a", "part/away", "unselected"} {
		bob.free(local, share.ChooseOptions{})
	}
	bob.stop()
	bob.rename("freed", "2025")
	bob.write(tree{"freed/": ""})
	bob.rename("part", "unselected")
	bob.start()
	awaitFiles(t, with(filler, tree{"freed/": "", "2025/a": "a", "unselected/b": "b", "unselected/away/c": "c", "unselected/d": "d"}), ann)
}

func TestFreedFilesFollowADirectoryThatGivesItsNameAway(t *testing.T) {
	t.Parallel()
	sharetest.NeedBirthTimes(t)
	files := tree{"a/here": "1", "a/freed": "22", "a/both": "333", "a/mixed": "4444", "a/sub/deep": "55555", "b/here": "666666", "b/both": "7777777", "b/mixed": "88888888"}
	// moveTo returns the files of the two directories under other names.
	moveTo := func(files tree, a, b string) tree {
		moved := with(filler, nil)
		for local, text := range files {
			moved[map[byte]string{'a': a, 'b': b}[local[0]]+local[1:]] = text
		}
		return moved
	}
	for name, c := range map[string]struct {
		renames [][2]string
		added   tree
		a, b    string // the names afterwards
	}{
		"swap":  {[][2]string{{"a", "c"}, {"b", "a"}, {"c", "b"}}, nil, "b", "a"},
		"chain": {[][2]string{{"a", "c"}, {"b", "a"}}, nil, "c", "a"},
		"reuse": {[][2]string{{"a", "c"}}, tree{"a/freed": "a new file", "a/sub/deep": "another new file"}, "c", "b"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ann, bob := startPair(t, with(filler, files))
			for _, local := range []string{"a/freed", "a/both", "a/mixed", "a/sub", "b/both"} {
				bob.free(local, share.ChooseOptions{})
			}
			bob.stop()
			for _, r := range c.renames {
				bob.rename(r[0], r[1])
			}
			bob.write(c.added)
			ofBob := readTree(bob.dir)
			bob.start()
			awaitParts(t, ann, with(moveTo(files, c.a, c.b), c.added), bob, ofBob)
		})
	}
}

func TestTwoRenamesOfOneDirectoryAreListed(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{"trip/1": "forum", "trip/day/2": "fountain"}))
	bob.pause(0)
	ann.rename("trip", "rome")
	ann.awaitStatus("the rename", func(share.Synced) bool {
		return len(ann.listSteps("rome/day/2")) > 0 && len(ann.listSteps("rome/1")) > 0
	})
	bob.rename("trip", "italy")
	bob.resume()
	one := tree{"rome/1": "forum", "rome/day/2": "fountain"}
	awaitFiles(t, with(with(filler, one), tree{"italy/1": "forum", "italy/day/2": "fountain"}), ann, bob)
	listed := append(ann.status().RenamedTwice, bob.status().RenamedTwice...)
	if want := (report.DoubleRename{From: "trip", To: [2]names.Path{"italy", "rome"}}); len(listed) == 0 || listed[0] != want {
		t.Errorf("the devices list %v, want %v", listed, want)
	}
	bob.remove("italy")
	awaitFiles(t, with(filler, one), ann, bob)
	listed = append(ann.status().RenamedTwice, bob.status().RenamedTwice...)
	if len(listed) > 0 {
		t.Errorf("the devices still list %v", listed)
	}
}
