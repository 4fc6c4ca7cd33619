package integration

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func (d *device) answer(a share.SyncAnswer) {
	d.t.Helper()
	d.awaitState(share.FollowAsking)
	_, err := d.Lib.AnswerSync(d.t.Context(), d.dir, a, share.SyncOptions{})
	must(d.t, err)
}

// syncthing#762, #5207, #4345, mutagen#69.
func TestNothingSpreadsWhenMostFilesVanish(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, filler)
	if _, err := ann.Lib.AnswerSync(t.Context(), ann.dir, share.SyncAccept, share.SyncOptions{}); !errors.Is(err, share.ErrRefused) {
		t.Errorf("AnswerSync without a question = %v, want ErrRefused", err)
	}

	// The disk is away, another one is there, and then it is back.
	ann.stop()
	must(t, os.Rename(ann.dir, ann.dir+".away"))
	ann.start()
	if s := ann.awaitState(share.FollowAsking); !strings.Contains(s.Problem, "folder has vanished") {
		t.Errorf("problem = %q, want that the folder has vanished", s.Problem)
	}
	ann.write(tree{"stranger": "from another disk"})
	ann.awaitStatus("the number of files", func(s share.Synced) bool { return strings.HasPrefix(s.Problem, "5 of 5 files have vanished") })
	bob.write(tree{"news": "meanwhile"})
	files := with(filler, tree{"news": "meanwhile"})
	awaitFiles(t, files, bob)
	if entries, _ := os.ReadDir(ann.dir); len(entries) != 1 {
		t.Errorf("the other disk has %v, want nothing new", entries)
	}
	mustWhenFree(t, func() error { return os.Rename(ann.dir, ann.dir+".other") }) // Wine would not remove it while it is watched
	must(t, os.Rename(ann.dir+".away", ann.dir))
	awaitFiles(t, files, ann, bob)

	// The question stays while the user copies files back.
	ann.stop()
	must(t, os.RemoveAll(ann.dir))
	ann.start()
	ann.awaitState(share.FollowAsking)
	ann.stop()
	ann.write(filler)
	ann.start()
	ann.awaitStatus("the last file", func(s share.Synced) bool { return strings.HasPrefix(s.Problem, "1 of 6 files") })
	ann.answer(share.SyncRestore)
	awaitFiles(t, files, ann, bob)

	// Files that vanish in several steps count together.
	ann.remove("1", "2", "3")
	files = with(files, tree{"1": "", "2": "", "3": ""})
	awaitFiles(t, files, ann, bob)
	ann.remove("4", "5")
	ann.awaitState(share.FollowAsking)
	bob.awaitStatus("the question of ann", func(s share.Synced) bool { return s.Devices[0].Asks })
	awaitFiles(t, files, bob)
	ann.answer(share.SyncAccept)
	awaitFiles(t, tree{"news": "meanwhile"}, ann, bob)

	// From now on recent files do not count, unless the journal vanishes with them.
	for _, withJournal := range []bool{false, true} {
		ann.write(filler)
		awaitFiles(t, with(filler, tree{"news": "meanwhile"}), ann, bob)
		ann.stop()
		ann.remove("1", "2", "3", "4", "5")
		if withJournal {
			ann.remove(".p2pshare-old")
		}
		ann.start()
		if withJournal {
			ann.answer(share.SyncAccept)
		}
		awaitFiles(t, tree{"news": "meanwhile"}, ann, bob)
	}
}

func TestFewFilesOnlyAskIfTheirDiskMayBeMissing(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, filler)
	ann.remove("1", "2", "3", "4")
	awaitFiles(t, tree{"5": "five"}, ann, bob)
	ann.stop()
	ann.remove("5", ".p2pshare-old")
	ann.start()
	ann.answer(share.SyncRestore)
	awaitFiles(t, tree{"5": "five"}, ann, bob)
}

// syncthing#10216.
func TestRestoredBackupCatchesUpAfterTheAnswer(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	for _, restored := range []string{"folder", "data directory", "both", "neither, but the catalog is lost"} {
		t.Run(restored, func(t *testing.T) {
			t.Parallel()
			ann, bob := startPair(t, with(filler, tree{"plan": "first", "deleted": "soon"}))
			ann.stop()
			backup := t.TempDir()
			must(t, errors.Join(os.CopyFS(filepath.Join(backup, "folder"), os.DirFS(ann.dir)), os.CopyFS(filepath.Join(backup, "data directory"), os.DirFS(ann.home))))
			ann.start()
			ann.remove("deleted")
			ann.write(tree{"plan": "second", "new": "since the backup"})
			files := with(filler, tree{"plan": "second", "new": "since the backup"})
			awaitFiles(t, files, ann, bob)
			ann.stop()
			for name, dir := range map[string]string{"folder": ann.dir, "data directory": ann.home} {
				if restored == name || restored == "both" {
					must(t, errors.Join(os.RemoveAll(dir), os.CopyFS(dir, os.DirFS(filepath.Join(backup, name))), os.Chmod(dir, 0o700)))
				}
			}
			if restored == "folder" || restored == "both" {
				ann.remove("5") // the backup lacks it
			}
			must(t, os.Chmod(filepath.Join(ann.home, "identity.key"), 0o600))
			if strings.HasPrefix(restored, "neither") {
				must(t, os.Remove(filepath.Join(ann.home, "catalog.db")))
			}
			bob.remove("new")
			bob.write(tree{"plan": "third"})
			bob.backdate("plan", time.Minute/2)
			files = with(files, tree{"plan": "third", "new": ""})
			awaitFiles(t, files, bob)
			ann.start()
			if restored == "folder" || restored == "both" {
				ann.awaitStatus("the question", func(s share.Synced) bool { return strings.HasSuffix(s.Problem, "in 3 files") })
				ann.answer(share.SyncRestore)
			}
			awaitFiles(t, files, ann, bob)

			bob.stop()
			nas := newDevice(t, "nas", nil)
			nas.join(ann, share.SyncOptions{})
			awaitFiles(t, files, ann, nas)
		})
	}
}

func TestOlderFilesLeadToTheQuestion(t *testing.T) {
	t.Parallel()
	files := with(filler, tree{"6": "six"})
	ann, bob := startPair(t, files)
	ann.stop()
	for _, name := range []string{"1", "2", "3", "5", "6"} {
		ann.write(tree{name: "an old version of " + name})
		must(t, os.Chtimes(ann.path(name), time.Now(), time.Now().Add(-time.Hour)))
	}
	ann.write(tree{"4": "FOUR"})
	must(t, os.Chtimes(ann.path("4"), time.Now(), time.Now().Add(-time.Hour)))
	ann.start()
	ann.answer(share.SyncRestore)
	awaitFiles(t, files, ann, bob)
	if old := ann.listOld(); !strings.Contains(old, "yours/2=an old version of 2") {
		t.Errorf("old versions: %s; want the older files in yours", old)
	}
}

// owncloud/client#3901.
func TestGapDuringASaveIsNoDeletion(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{"report.docx": "first", "renamed": "at once"}))
	ann.stop()
	ann.deleteAfter = time.Hour
	ann.write(tree{"~$report.docx": "lock", "~WRD0001.tmp": "second"})
	ann.rename("report.docx", "~WRL0002.tmp")
	ann.rename("renamed", "moved")
	ann.start()
	files := with(filler, tree{"report.docx": "first", "moved": "at once"})
	awaitFiles(t, files, bob)
	ann.rename("~WRD0001.tmp", "report.docx")
	ann.remove("~WRL0002.tmp", "~$report.docx")
	awaitFiles(t, with(files, tree{"report.docx": "second"}), ann, bob)
}

// The phone passes on the index, but not the files that it excludes.
func TestMissingContentWaitsForItsDevices(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{"edited.mp4": "first"}))
	phone := newDevice(t, "phone", nil)
	phone.join(ann, share.SyncOptions{Exclude: []string{"*.mp4"}})
	bob.awaitStatus("the phone", func(s share.Synced) bool { return len(s.Devices) == 2 && s.Devices[1].Online })
	bob.stop()
	ann.write(tree{"edited.mp4": "second", "new.mp4": "only at ann", "kept.mp4": "among the old versions"})
	ann.write(tree{"sign": "the rest has arrived"})
	awaitFiles(t, with(filler, tree{"sign": "the rest has arrived"}), phone)
	ann.stop()
	bob.start()
	if s := bob.awaitState(share.FollowWaiting); s.Missing != 3 || s.Problem != "3 files must come from ann, such as edited.mp4" || s.ProblemCount != 0 {
		t.Errorf("status = %+v, want 3 files that wait for ann", s)
	}

	bob.stop()
	bob.write(tree{".p2pshare-old/2026-12-01/other name": "among the old versions"})
	bob.start()
	_, err := bob.Lib.RemoveFromSync(t.Context(), bob.dir, "ann")
	must(t, err)
	awaitFiles(t, with(filler, tree{"edited.mp4": "first", "kept.mp4": "among the old versions", "sign": "the rest has arrived"}), bob)
	if s := bob.status(); !slices.Equal(s.LostPaths, []names.Path{"edited.mp4", "new.mp4"}) {
		t.Errorf("lost files = %q, want the two that nobody has", s.LostPaths)
	}
	if s, err := bob.Lib.AnswerSync(t.Context(), bob.dir, share.SyncDismiss, share.SyncOptions{}); err != nil || s.Lost != 0 {
		t.Errorf("AnswerSync = %+v, %v; want no lost files", s, err)
	}

	ann.start()
	ann.join(bob, share.SyncOptions{})
	awaitFiles(t, with(filler, tree{"edited.mp4": "second", "new.mp4": "only at ann", "kept.mp4": "among the old versions", "sign": "the rest has arrived"}), ann, bob)
}

// Most files of bob are about to be replaced, so that their absence is no deletion. That of the others would be one.
func TestEmptiedFolderAlsoAsksIfItIsBehind(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, filler)
	locks := tree{".~lock.1#": "bob", ".~lock.2#": "bob", ".~lock.3#": "bob"}
	edits := tree{"1": "new", "2": "newer", "3": "newest"}
	bob.write(locks)
	ann.write(edits)
	bob.awaitStatus("three changes", func(s share.Synced) bool { return s.Missing == 3 })
	bob.stop()
	bob.remove(".~lock.1#", ".~lock.2#", ".~lock.3#", "1", "2", "3", "4", "5")
	bob.start()
	bob.answer(share.SyncRestore)
	awaitFiles(t, with(filler, edits), ann, bob)
}

func TestFolderThatIsEmptiedDuringADownloadAsks(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, filler)
	more := tree{}
	for _, name := range strings.Fields("a b c d e f") {
		more[name] = strings.Repeat(name, 100<<10)
	}
	bob.stop()
	ann.write(more)
	ann.awaitStatus("the new files", func(s share.Synced) bool { return s.Files == 11 })
	release := ann.HoldUploads(0)
	bob.start()
	bob.awaitDownload()
	bob.remove("1", "2", "3", "4", "5")
	release()
	bob.answer(share.SyncRestore)
	awaitFiles(t, with(filler, more), ann, bob)
}

func (d *device) backdate(local string, by time.Duration) {
	d.t.Helper()
	must(d.t, os.Chtimes(d.path(local), time.Now(), time.Now().Add(-by)))
}

func TestQuestionHoldsBackOnlyItsFiles(t *testing.T) {
	t.Parallel()
	modules := tree{}
	for _, name := range strings.Fields("a b c d e f g h") {
		modules["modules/"+name] = "package " + name
	}
	files := with(filler, modules)
	ann, bob := startPair(t, files)
	ann.stop()
	ann.remove("modules")
	ann.start()
	ann.awaitState(share.FollowAsking)
	ann.write(tree{"1": "edited"})
	ann.remove("2")
	bob.write(tree{"news": "from bob"})
	files = with(files, tree{"1": "edited", "2": "", "news": "from bob"})
	awaitFiles(t, files, bob)
	ann.awaitText("news", "from bob")
	if s := ann.awaitState(share.FollowAsking); !strings.HasPrefix(s.Problem, "8 of 13 files") {
		t.Errorf("question = %q, want it to be about the 8 files", s.Problem)
	}
	ann.write(modules)
	awaitFiles(t, files, ann, bob)
}

// nextcloud/server#20584.
func TestEmptiedFilesCountAsVanished(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, filler)
	emptied := tree{"1": "", "2": "", "3": "", "4": "", "5": ""}
	for _, answer := range []share.SyncAnswer{share.SyncRestore, share.SyncAccept} {
		ann.stop()
		ann.write(emptied)
		ann.start()
		ann.awaitState(share.FollowAsking)
		bob.awaitStatus("the question of ann", func(s share.Synced) bool { return s.Devices[0].Asks })
		awaitFiles(t, filler, bob)
		ann.answer(answer)
		if answer == share.SyncRestore {
			awaitFiles(t, filler, ann, bob)
		}
	}
	awaitFiles(t, emptied, ann, bob)
}

// The emptied ignore file holds back edits until it is restored. It must not hold back the answer.
func TestAnswerAboutEmptiedFilesOutlivesARestart(t *testing.T) {
	t.Parallel()
	files := with(filler, tree{".p2pignore": "*.key"})
	ann, bob := startPair(t, files)
	ann.stop()
	bob.stop()
	for local := range files {
		must(t, os.Truncate(ann.path(local), 0))
	}
	ann.start()
	ann.answer(share.SyncRestore)
	ann.stop()
	ann.start()
	if s := ann.awaitStatus("the scan", func(s share.Synced) bool { return s.State == share.FollowAsking || s.Missing > 1 }); s.State == share.FollowAsking {
		t.Errorf("ann asks again: %s", s.Problem)
	}
}

// syncany#515: the only file comes from a device whose clock is ahead.
func TestFileThatWasJustSavedIsNotOlder(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, tree{"passwords": "1"})
	ann.write(tree{"passwords": "12"})
	ann.backdate("passwords", -10*time.Minute)
	awaitFiles(t, tree{"passwords": "12"}, ann, bob)
	bob.write(tree{"passwords": "123"})
	awaitFiles(t, tree{"passwords": "123"}, ann, bob)
}

func TestRestoredBackupCanUndoDamageEverywhere(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, filler)
	backup := t.TempDir()
	must(t, os.CopyFS(backup, os.DirFS(ann.dir)))
	bob.write(tree{"1": "damaged"})
	bob.remove("2")
	bob.rename("3", "3.locked")
	bob.write(tree{"junk/note": "pay"})
	awaitFiles(t, with(filler, tree{"1": "damaged", "2": "", "3": "", "3.locked": "three", "junk/note": "pay"}), ann, bob)
	ann.stop()
	must(t, errors.Join(os.RemoveAll(ann.dir), os.CopyFS(ann.dir, os.DirFS(backup))))
	ann.start()
	ann.awaitStatus("the question", func(s share.Synced) bool { return strings.Contains(s.Problem, "from a backup") })
	ann.stop()
	ann.start()
	bob.write(tree{"new": "goes on"})
	ann.awaitText("new", "goes on")
	ann.answer(share.SyncAccept)
	awaitFiles(t, with(filler, tree{"new": "goes on"}), ann, bob)
}

// nextcloud/desktop#10547.
func TestFileThatACrashHasEmptiedAsks(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, filler)
	bob.stop()
	info, err := os.Stat(bob.path("1"))
	must(t, errors.Join(err, os.Truncate(bob.path("1"), 0)))
	must(t, os.Chtimes(bob.path("1"), time.Now(), info.ModTime()))
	bob.start()
	bob.answer(share.SyncRestore)
	awaitFiles(t, filler, ann, bob)
}

// git clean -fdx deletes it.
func TestDeletedJournalIsWrittenAgainSoon(t *testing.T) {
	t.Parallel()
	ann, _ := startPair(t, filler)
	ann.remove(".p2pshare-old")
	ann.write(tree{"1": "edited"})
	ann.awaitText(".p2pshare-old/.gitignore", "*\n")
}

// One file is open, so the answer about it is only in memory when the peer ends.
func TestFileThatWaitsToBeRestoredIsAskedAboutAgain(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, filler)
	ann.stop()
	ann.write(tree{"1": "", "2": "", "3": "", "4": "", "5": ""})
	open, err := os.OpenFile(ann.path("1"), os.O_WRONLY, 0)
	must(t, err)
	defer open.Close()
	ann.start()
	ann.answer(share.SyncRestore)
	ann.awaitText("2", "two")
	ann.stop()
	must(t, open.Close())
	ann.start()
	if s := ann.awaitStatus("the scan", func(s share.Synced) bool { return s.State == share.FollowAsking || s.State == share.FollowCurrent }); s.State == share.FollowAsking {
		ann.answer(share.SyncRestore)
	}
	awaitFiles(t, filler, ann, bob)
}

// No scan reads so many files, or takes the results for all of them.
func TestAnswerCoversThousandsOfEmptiedFiles(t *testing.T) {
	testset.Long(t, "writes thousands of files")
	t.Parallel()
	files := tree{}
	for i := range 6100 {
		files[fmt.Sprint(i%50, "/", i)] = "text"
	}
	ann, bob := startPair(t, tree{"0/0": "text"})
	bob.stop()
	ann.stop()
	ann.write(files)
	ann.start()
	ann.awaitStatus("the scan", func(s share.Synced) bool { return s.State == share.FollowCurrent && s.Files == int64(len(files)) })
	ann.stop()
	for local := range files {
		must(t, os.Truncate(ann.path(local), 0))
	}
	ann.start()
	ann.answer(share.SyncRestore)
	s := ann.awaitStatus("the last file", func(s share.Synced) bool { return s.State == share.FollowAsking || s.Missing == int64(len(files)) })
	if s.State == share.FollowAsking {
		t.Errorf("ann asks again: %s", s.Problem)
	}
}

// A file looks like this while the system empties it for a program that saves it.
func TestFileThatIsBeingSavedWasNotEmptiedByACrash(t *testing.T) {
	t.Parallel()
	sharetest.NeedVisibleWriters(t)
	ann, bob := startPair(t, filler)
	bob.stop()
	info, err := os.Stat(bob.path("1"))
	must(t, err)
	open, err := os.OpenFile(bob.path("1"), os.O_WRONLY|os.O_TRUNC, 0)
	must(t, err)
	defer open.Close()
	must(t, os.Chtimes(bob.path("1"), time.Now(), info.ModTime()))
	bob.remove("2")
	bob.start()
	ann.awaitStatus("the deletion", func(s share.Synced) bool { return s.Files == int64(len(filler)-1) })
	_, err = open.WriteString("saved")
	must(t, errors.Join(err, open.Close()))
	awaitFiles(t, with(filler, tree{"1": "saved", "2": ""}), ann, bob)
}

// The backup has no journal, and lacks most files, so the first question is about these.
func TestAcceptingVanishedFilesDoesNotAcceptABackup(t *testing.T) {
	t.Parallel()
	vanishing := tree{"6": "six", "7": "seven", "8": "eight", "9": "nine", "10": "ten", "11": "eleven"}
	ann, bob := startPair(t, with(filler, vanishing))
	ann.stop()
	bob.write(tree{"1": "edited", "new": "since the backup"})
	bob.backdate("1", time.Minute/2)
	bob.backdate("new", time.Minute/2)
	bob.awaitStatus("the scan", func(s share.Synced) bool { return s.Files == 12 && s.State == share.FollowCurrent })
	must(t, os.Rename(ann.dir, ann.dir+".broken"))
	ann.write(filler)
	ann.start()
	ann.awaitStatus("the question", func(s share.Synced) bool { return strings.HasPrefix(s.Problem, "6 of 11 files have vanished") })
	ann.answer(share.SyncAccept)
	ann.awaitStatus("the next question", func(s share.Synced) bool { return strings.Contains(s.Problem, "from a backup") })
	ann.answer(share.SyncRestore)
	awaitFiles(t, with(filler, tree{"1": "edited", "new": "since the backup"}), ann, bob)
}

func TestAcceptedCrashMakesNoWorkingFolder(t *testing.T) {
	t.Parallel()
	files := with(filler, tree{"log": "text"})
	ann, bob := startPair(t, files)
	bob.stop()
	info, err := os.Stat(bob.path("log"))
	must(t, errors.Join(err, os.Truncate(bob.path("log"), 0)))
	must(t, os.Chtimes(bob.path("log"), time.Now(), info.ModTime()))
	bob.start()
	bob.answer(share.SyncAccept)
	ann.awaitText("log", "")
	bob.stop()
	bob.remove("1", "2", "3", "4", "5")
	bob.start()
	bob.awaitState(share.FollowAsking)
}
