package share

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/follow"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestFollowAsksBeforeItRemovesMuch removes most files of the publisher.
func TestFollowAsksBeforeItRemovesMuch(t *testing.T) {
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		f.write(f.from, tree{"a": "1", "b": "2", "c": "3", "d": "4", "e": "5", "f": "7"})
		f.update(t.Context())
		for _, name := range []string{"a", "b", "d", "e", "f"} {
			os.Remove(filepath.Join(f.from, name))
		}
		f.write(f.from, tree{"c": "3, changed", "new": "6"})
		var question *follow.Question
		if err := f.update(t.Context()); !errors.As(err, &question) {
			t.Fatalf("the update returns %v, want a question", err)
		}
		f.holds(tree{"a": "1", "b": "2", "c": "3, changed", "old/c": "3", "d": "4", "e": "5", "f": "7", "new": "6"}) // only the removal waits
		question.Accept(&f.record)
		f.update(t.Context())
		want := tree{"old/a": "1", "old/b": "2", "c": "3, changed", "old/c": "3", "old/d": "4", "old/e": "5", "old/f": "7", "new": "6"}
		f.holds(want)

		for _, name := range []string{"c", "new"} { // files that are replaced by as many others are no loss
			if err := os.Rename(filepath.Join(f.from, name), filepath.Join(f.from, name+"2")); err != nil {
				t.Fatal(err)
			}
			f.write(f.from, tree{name + "2": name})
		}
		if err := f.update(t.Context()); err != nil {
			t.Errorf("after all files were replaced: %v", err)
		}
		f.holds(tree{"old/a": "1", "old/b": "2", "old/c": "33, changed", "old/d": "4", "old/e": "5", "old/f": "7", "old/new": "6", "c2": "c", "new2": "new"})
	})
}

// numberFiles returns files in dir whose contents differ from each other, and from those of other directories.
func numberFiles(dir string, count int) tree {
	files := tree{}
	for i := range count {
		path := fmt.Sprintf("%s/%d", dir, i)
		files[path] = "data of " + path
	}
	return files
}

func joinTrees(parts ...tree) tree {
	all := tree{}
	for _, part := range parts {
		maps.Copy(all, part)
	}
	return all
}

func markAsOld(files tree) tree {
	old := tree{}
	for path, data := range files {
		old["old/"+path] = data
	}
	return old
}

func emptyFiles(files tree) tree {
	empty := tree{}
	for path := range files {
		empty[path] = ""
	}
	return empty
}

// withdraw deletes a file or directory of the publisher.
func (f *following) withdraw(path string) {
	f.t.Helper()
	if err := os.RemoveAll(filepath.Join(f.from, path)); err != nil {
		f.t.Fatal(err)
	}
}

// asks updates the directory, and returns its question, which must end with text. It reads the record from the catalog first, as
// after a restart.
func (f *following) asks(text string) *follow.Question {
	f.t.Helper()
	for record, err := range f.bob.lib.catalog.Followed() {
		if err != nil {
			f.t.Fatal(err)
		}
		f.record = record
	}
	err := f.update(f.t.Context())
	question, asked := errors.AsType[*follow.Question](err)
	if !asked || !strings.HasSuffix(question.Text, text) {
		f.t.Fatalf("the update returns %v, want the question %q", err, text)
	}
	return question
}

func (f *following) accept(question *follow.Question) {
	f.t.Helper()
	question.Accept(&f.record)
	if err := f.bob.lib.catalog.PutFollowed(&f.record); err != nil {
		f.t.Fatal(err)
	}
}

func (f *following) updateWithoutQuestion() {
	f.t.Helper()
	if err := f.update(f.t.Context()); err != nil {
		f.t.Fatalf("the update returns %v, want no question", err)
	}
}

func TestFollowKeepsAskingUntilTheFilesReturn(t *testing.T) {
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		november := numberFiles("november", 5)
		december := numberFiles("december", 9)
		f.write(f.from, joinTrees(november, tree{"note": "note"}))
		f.updateWithoutQuestion()
		f.withdraw("november")
		f.asks("has removed more than half of 6 files")

		f.write(f.from, december)
		f.withdraw("note")
		f.record.MostAt = f.record.MostAt.Add(-48 * time.Hour)
		if err := f.bob.lib.catalog.PutFollowed(&f.record); err != nil {
			t.Fatal(err)
		}
		f.asks("has removed more than half of 6 files")
		f.holds(joinTrees(november, december, tree{"old/note": "note"}))

		f.write(f.from, tree{"november/0": november["november/0"], "november/1": november["november/1"], "november/4": november["november/4"]})
		f.asks("has removed 2 of 6 files")
		f.write(f.from, tree{"november/2": november["november/2"], "moved": november["november/3"]})
		f.updateWithoutQuestion()
		f.withdraw("november/0") // the question has forgotten it
		f.updateWithoutQuestion()
	})
}

// forgetArrivals makes the records like those of release 0.3.0, whose files count as having been there for long.
func (f *following) forgetArrivals() {
	var records []catalog.FollowedFile
	for record, err := range f.bob.lib.catalog.FollowedFiles(f.record.Key) {
		f.must(err)
		record.Arrived = 0
		records = append(records, record)
	}
	f.must(f.bob.lib.catalog.ChangeFollowedFiles(f.record.Key, records, nil))
}

func TestFollowDoesNotAskAboutAsManyNewFiles(t *testing.T) {
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		f.write(f.from, numberFiles("monday", 6))
		f.updateWithoutQuestion()
		f.withdraw("monday")
		f.write(f.from, numberFiles("tuesday", 6))
		f.updateWithoutQuestion()
	})
}

func TestFollowAcceptsOnlyWhatItHasAskedAbout(t *testing.T) {
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		photos := numberFiles("photos", 6)
		letters := numberFiles("letters", 3)
		f.write(f.from, joinTrees(photos, letters))
		f.updateWithoutQuestion()
		f.forgetArrivals()
		f.withdraw("photos")
		f.asks("has removed more than half of 9 files")
		f.withdraw("letters")
		f.write(f.from, tree{"new": "new"})
		f.accept(f.asks("has removed more than half of 9 files"))
		second := f.asks("has removed more than half of 4 files")
		f.holds(joinTrees(markAsOld(photos), letters, tree{"new": "new"}))

		f.accept(second)
		f.write(f.from, tree{"newer": "newer"}) // the answer outlasts the version
		f.updateWithoutQuestion()
		f.holds(joinTrees(markAsOld(photos), markAsOld(letters), tree{"new": "new", "newer": "newer"}))
	})
}

func TestFollowAsksBeforeItEmptiesMuch(t *testing.T) {
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		first, second := numberFiles("first", 3), numberFiles("second", 3)
		f.write(f.from, joinTrees(first, second, tree{"note": "note"}))
		f.updateWithoutQuestion()
		f.write(f.from, emptyFiles(first))
		f.updateWithoutQuestion()
		f.write(f.from, joinTrees(emptyFiles(second), tree{"note": "edited"}))
		question := f.asks("has emptied more than half of 7 files")
		others := joinTrees(emptyFiles(first), markAsOld(first), tree{"note": "edited", "old/note": "note"})
		f.holds(joinTrees(others, second))

		f.accept(question)
		f.updateWithoutQuestion()
		f.holds(joinTrees(others, emptyFiles(second), markAsOld(second)))
	})
}

func TestFollowDoesNotAskAboutRotatedLogs(t *testing.T) {
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		for day := range 3 {
			text := fmt.Sprint("day ", day)
			f.write(f.from, tree{"log": text})
			f.updateWithoutQuestion()
			f.write(f.from, tree{"log": "", "log.1": text + ", and its last line"})
			f.updateWithoutQuestion()
		}
	})
}

// Earlier releases have stored only the largest number of files, and the answer.
func TestFollowTakesOverTheQuestionOfAnEarlierRelease(t *testing.T) {
	t.Parallel()
	for _, accepted := range []bool{false, true} {
		simulateFollowing(t, func(t *testing.T, f *following) {
			photos := numberFiles("photos", 5)
			f.write(f.from, joinTrees(photos, tree{"note": "note"}))
			f.updateWithoutQuestion()
			f.withdraw("photos")
			f.write(f.from, numberFiles("new", 5))
			f.record.Losses = catalog.Losses{}
			f.record.Unfinished = true
			f.record.Most = 6
			f.record.MostAt = time.Now()
			if err := f.bob.lib.catalog.PutFollowed(&f.record); err != nil {
				t.Fatal(err)
			}
			if !accepted {
				f.asks("has removed more than half of 6 files")
				return
			}
			version, err := f.ann.lib.Add(t.Context(), f.from, AddOptions{})
			if err != nil {
				t.Fatal(err)
			}
			f.record.Accepted = []string{version.ID.Hex() + " removal"}
			f.updateWithoutQuestion()
		})
	}
}

// TestFollowAsksBeforeItGoesBack restores the publisher's catalog from an old copy.
func TestFollowAsksBeforeItGoesBack(t *testing.T) {
	t.Parallel()
	peertest.SimulateLAN(t, func(t *testing.T) {
		testGoingBack(t, func(f *following) { f.must(f.update(t.Context())) })
	})
}

func TestFollowAsksBeforeItUndoesAnIncompleteUpdate(t *testing.T) {
	t.Parallel()
	sharetest.NeedLinks(t)
	peertest.SimulateLAN(t, func(t *testing.T) {
		testGoingBack(t, func(f *following) {
			link := filepath.Join(f.to, "video")
			f.must(os.Symlink(t.TempDir(), link))
			f.write(f.from, tree{"video/1": "1"})
			if err := f.update(t.Context()); !errors.Is(err, ErrPartial) {
				t.Fatalf("the update returns %v, want that it is incomplete", err)
			}
			f.must(os.Remove(link))
		})
	})
}

// testGoingBack calls update for the version that the publisher's backup lacks.
func testGoingBack(t *testing.T, update func(*following)) {
	home := t.TempDir()
	ann, stop := startPeer(t, node.Config{Dir: home})
	bob, _ := startPeer(t, node.Config{})
	f := newFollowing(t, ann, bob)
	if err := bob.lib.catalog.PutFollowed(&f.record); err != nil {
		t.Fatal(err)
	}
	f.write(f.from, tree{"a": "a1", "b": "b1"})
	f.update(t.Context())
	stop()
	backup := t.TempDir()
	if err := errors.Join(os.CopyFS(backup, os.DirFS(home)), os.Chmod(filepath.Join(backup, "identity.key"), 0o600)); err != nil {
		t.Fatal(err)
	}
	files := t.TempDir()
	if err := os.CopyFS(files, os.DirFS(f.from)); err != nil {
		t.Fatal(err)
	}
	restart := func(dir string) {
		f.ann, stop = startPeer(t, node.Config{Dir: dir})
		f.ann.dir = ann.dir
		f.record.Peers = []peer.AddrInfo{f.ann.AddrInfo()}
	}
	restart(home)
	f.write(f.from, tree{"a": "a2"})
	update(f)
	f.holds(tree{"a": "a2", "b": "b1", "old/a": "a1"})
	stop()

	restart(backup)
	if err := errors.Join(os.RemoveAll(f.from), os.CopyFS(f.from, os.DirFS(files))); err != nil {
		t.Fatal(err)
	}
	if _, err := f.ann.lib.Add(t.Context(), f.from, AddOptions{Note: "signed again"}); err != nil {
		t.Fatal(err)
	}
	var question *follow.Question
	if err := f.update(t.Context()); !errors.As(err, &question) {
		t.Fatalf("the update returns %v, want a question", err)
	}
	f.holds(tree{"a": "a2", "b": "b1", "old/a": "a1"})
}
