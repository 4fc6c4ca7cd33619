package share

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/follow"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func (f *following) must(errs ...error) {
	f.t.Helper()
	if err := errors.Join(errs...); err != nil {
		f.t.Fatal(err)
	}
}

// follow shares the publisher's files as they are, and lets Bob call Follow. Unlike update, it starts a job.
func (f *following) follow() Followed {
	f.t.Helper()
	s := addTo(f.t, f.ann.lib, f.from, AddOptions{})
	defer f.settle()

	typed := filepath.Join(f.bob.dir, filepath.Base(f.to)) // may lead through a link
	got, err := f.bob.lib.Follow(f.t.Context(), What{Name: "photos", Publisher: f.ann.ID()}, typed, FollowOptions{Peers: f.record.Peers})
	f.must(err)
	if copied, _, _ := f.bob.lib.catalog.ByPath(f.to); copied.ID != s.ID || got.State != FollowCurrent {
		f.t.Fatalf("the folder is %+v with the version %s, want it current with %s", got, copied.ID.Short(), s.ID.Short())
	}
	return got
}

func (f *following) finds(want FollowedHere) {
	f.t.Helper()
	if diff := cmp.Diff(want, f.bob.lib.ExamineFollowed(f.t.Context())[0].FollowedHere); diff != "" {
		f.t.Errorf("the state differs (-want +got):\n%s", diff)
	}
}

func nameCopy(stem, ext string) string {
	return stem + " (ann, " + time.Now().Format(time.DateOnly) + ")" + ext
}

func TestFollowCountsWhatDiffersHere(t *testing.T) {
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		f.write(f.from, tree{"sub/gone": "gone", "edited.tar.gz": "e1", "same size": "s1", "touched": "t1"})
		f.follow()
		f.finds(FollowedHere{})

		f.write(f.to, tree{"edited.tar.gz": "mine", "same size": "s2", "own": "own"})
		later := time.Now().Add(time.Hour)
		f.must(os.RemoveAll(f.to+"/sub"), os.Chtimes(f.to+"/touched", later, later), os.Chtimes(f.to+"/same size", later, later))
		edited := []string{"edited.tar.gz", "same size"}
		f.finds(FollowedHere{Missing: 1, MissingPaths: []string{"sub/gone"}, Edited: 2, EditedPaths: edited, SizeHere: 8})

		f.write(f.from, tree{"edited.tar.gz": "e2"})
		beside := nameCopy("edited", ".tar.gz")
		if got := f.follow(); got.Missing != 0 || got.Copies != 1 {
			t.Errorf("following again returns %+v, want nothing missing, and one copy", got.FollowedHere)
		}
		f.finds(FollowedHere{Edited: 2, EditedPaths: edited, Copies: 1, CopyPaths: []string{beside}})
		f.holds(tree{"sub/gone": "gone", "edited.tar.gz": "mine", beside: "e2", "same size": "s2", "touched": "t1", "own": "own"})

		f.must(os.RemoveAll(f.to))
		f.follow()
		f.holds(readFollowed(t, f.from))
	})
}

func TestFollowTakesNoVersionOfThePublisherForAnEdit(t *testing.T) {
	t.Parallel()
	copyFile := func(from, to string) error {
		data, err := os.ReadFile(from)
		return errors.Join(err, os.WriteFile(to, data, 0o644))
	}
	for name, row := range map[string]struct {
		take func(from, to string) error
		next string
	}{"moved": {os.Rename, "the third"}, "copied": {copyFile, "the third"}, "and back to the first": {os.Rename, "one"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulateFollowing(t, func(t *testing.T, f *following) {
				f.write(f.from, tree{"plan.txt": "one"})
				f.follow()
				f.write(f.to, tree{"plan.txt": "mine"})
				f.write(f.from, tree{"plan.txt": "second"})
				copies := f.follow().CopyPaths
				if len(copies) != 1 {
					t.Fatalf("the copies are %q, want one", copies)
				}
				f.must(row.take(filepath.Join(f.to, copies[0]), f.to+"/plan.txt"))
				if got := f.bob.lib.ExamineFollowed(t.Context())[0]; got.Edited != 0 {
					t.Errorf("%q count as edited", got.EditedPaths)
				}
				f.settle() // a version with the time of its predecessor would count as damage
				f.write(f.from, tree{"plan.txt": row.next})
				if got := f.follow(); got.Kept != 0 || readFollowed(t, f.to)["plan.txt"] != row.next {
					t.Errorf("the folder has %q, and keeps %q for ever", readFollowed(t, f.to), got.KeptPaths)
				}
				f.finds(FollowedHere{})
			})
		})
	}
}

// damage changes a followed file as a disk does. No program can keep the ctime, so the record gets the new one.
func (f *following) damage(name, text string) {
	path := filepath.Join(f.to, name)
	before, err := os.Stat(path)
	f.must(err)
	f.write(f.to, tree{name: text})
	f.must(os.Chtimes(path, time.Time{}, before.ModTime()))
	f.settle()
	for followed := range f.bob.lib.catalog.Followed() {
		if w, ok, _ := f.bob.lib.catalog.FollowedFile(followed.Key, name); ok {
			w.Identity, err = disk.Identify(path)
			f.must(err, f.bob.lib.catalog.ChangeFollowedFiles(followed.Key, []catalog.FollowedFile{w}, nil))
		}
	}
}

func TestVerifyRepairsAFollowedFile(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Wine has no ctime that proves damage")
	}
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		f.write(f.from, tree{"photo": "good", "edited": "e1", "deleted": "d1"})
		f.follow()
		f.write(f.to, tree{"edited": "mine"})
		f.must(os.Remove(f.to + "/deleted"))
		f.damage("photo", "bad!")
		var results []Verified
		f.must(f.bob.lib.Verify(t.Context(), "", VerifyOptions{}, func(v Verified) error {
			results = append(results, v)
			return v.Err
		}))
		if len(results) != 1 || results[0].Damaged != 1 || results[0].Repaired != 1 {
			t.Errorf("Verify finds %+v, want one damaged and repaired file", results)
		}
		f.holds(tree{"photo": "good", "old/photo": "bad!", "edited": "mine"})
		if got := f.bob.lib.Following()[0]; got.Kept != 1 || got.Damaged != 0 {
			t.Errorf("the state is %+v, want the damaged file kept, and none damaged", got)
		}
	})
}

func TestFollowRepeatsAChmodThatTakesRights(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no modes")
	}
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		f.write(f.from, tree{"key": "k", "run": "r", "edited": "e1", "opened": "o", "given": "g", "taxes/2026": "t", "team/plan": "p"})
		chmod := func(dir string, modes map[string]fs.FileMode) {
			for name, mode := range modes {
				f.must(os.Chmod(filepath.Join(dir, name), mode))
			}
		}
		open := map[string]fs.FileMode{".": 0o755, "key": 0o644, "run": 0o644, "edited": 0o644, "taxes": 0o755, "team": 0o775}
		chmod(f.from, open)
		chmod(f.from, map[string]fs.FileMode{"opened": 0o600, "given": 0o600})
		f.update(t.Context())
		f.write(f.to, tree{"edited": "mine"})
		f.must(os.Chmod(f.to+"/opened", 0o644))
		for _, name := range []string{".", "taxes", "team"} { // whatever the umask is
			f.must(os.Chmod(filepath.Join(f.to, name), open[name]))
		}

		want := map[string]fs.FileMode{".": 0o750, "key": 0o600, "run": 0o700, "edited": 0o600, "taxes": 0o700, "team": 0o755}
		chmod(f.from, want)
		f.must(os.Chmod(f.from+"/given", 0o644))
		s := addTo(t, f.ann.lib, f.from, AddOptions{})
		if news, _ := f.bob.lib.follower.CheckNews(t.Context(), f.record); !news {
			t.Error("the follower does not learn of the change")
		}
		f.update(t.Context())
		if f.record.Attrs != s.Attrs {
			t.Error("the update has not applied the new modes")
		}
		want["opened"] = 0o644
		want["given"] = 0o600
		for name, mode := range want {
			if info, err := os.Stat(filepath.Join(f.to, name)); err != nil || info.Mode().Perm() != mode {
				t.Errorf("%s has the mode %v (%v), want %v", name, info.Mode(), err, mode)
			}
		}
	})
}

// Earlier releases have not stored which modes they have applied, and the first ones had no journal.
func TestFollowRepeatsAChmodInTheFolderOfAnEarlierRelease(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no modes")
	}
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		f.write(f.from, tree{"key": "k"})
		f.must(os.Chmod(f.from+"/key", 0o644))
		f.update(t.Context())
		journal := filepath.Join(f.to, ".p2pshare-old", ".journal")
		f.record.Attrs = content.ID{}
		f.record.Mode = 0
		f.record.Journal = catalog.JournalMark{}
		f.must(os.Remove(journal), os.Chmod(f.to+"/key", 0o644))

		for _, mode := range []fs.FileMode{0o640, 0o600} {
			f.must(os.Chmod(f.from+"/key", mode))
			s := addTo(t, f.ann.lib, f.from, AddOptions{})
			if news, _ := f.bob.lib.follower.CheckNews(t.Context(), f.record); !news {
				t.Fatal("the follower does not learn of the change")
			}
			f.update(t.Context())
			if f.record.LimitedTo != s.Attrs {
				t.Error("the update has not applied the new modes")
			}
			if info, err := os.Stat(f.to + "/key"); err != nil || info.Mode().Perm() != mode {
				t.Errorf("the copy has the mode %v (%v), want %v", info.Mode(), err, mode)
			}
		}
		if _, err := os.Stat(journal); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("looking for a journal returns %v, want that no file was written", err)
		}
	})
}

// The remains of a download may have filled the disk, so no later download succeeds that could clean up.
func TestFollowDeletesTheDownloadOfAFileThatIsNoLongerWanted(t *testing.T) {
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		f.write(f.from, tree{"a": "a1", "b": "b1", "c": "c1"})
		f.update(t.Context())
		partial := disk.PartialPrefix + strings.Repeat("0", 32) + disk.PartialSuffix
		f.write(f.to, tree{disk.OldDir + "/.new/" + partial: "half of a film"})
		f.must(os.Remove(f.from + "/c"))
		f.update(t.Context())
		f.holds(tree{"a": "a1", "b": "b1", "old/c": "c1"})
	})
}

func TestFollowContinuesInAMovedFolder(t *testing.T) {
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		f.write(f.from, tree{"a": "a1", "b": "b1", "c": "c1"})
		f.follow()
		old := f.to
		f.to += " of ann"
		f.must(os.Rename(old, f.to), os.Remove(f.from+"/a"))
		f.follow()
		f.holds(tree{"old/a": "a1", "b": "b1", "c": "c1"})
		if _, err := f.bob.lib.Lookup(old); len(f.bob.lib.Following()) != 1 || !errors.Is(err, ErrNotShared) {
			t.Errorf("%+v are followed, and looking up the old share returns %v", f.bob.lib.Following(), err)
		}
	})
}

func TestFollowRefusesALinkWhoseNameWasTaken(t *testing.T) {
	muteNotifications(t)
	for _, watch := range []bool{false, true} {
		simulateFollowing(t, func(t *testing.T, f *following) {
			other := filepath.Join(f.ann.dir, "stick", "photos")
			f.write(f.from, tree{"family": "1"})
			f.write(other, tree{"work": "w"})
			first := addTo(t, f.ann.lib, f.from, AddOptions{Watch: watch})
			link := What{ID: f.ann.lib.Link(first).ID, Name: first.Name, Peers: f.record.Peers}
			if watch {
				f.write(f.from, tree{"family": "22"})
				addTo(t, f.ann.lib, f.from, AddOptions{Watch: true})
			}
			if f.bob.lib.resolver.HasLostName(t.Context(), link) {
				t.Errorf("watch %t: the link of the only folder counts as outdated", watch)
			}
			addTo(t, f.ann.lib, other, AddOptions{})
			if !f.bob.lib.resolver.HasLostName(t.Context(), link) {
				t.Fatalf("watch %t: the link still counts as that of the name", watch)
			}
			if _, err := f.bob.lib.Follow(t.Context(), link, f.to, FollowOptions{}); !errors.Is(err, ErrRefused) {
				t.Errorf("watch %t: following the link returns %v, and saves %q", watch, err, readFollowed(t, f.bob.dir))
			}
		})
	}
}

func TestWatchedShareLeavesOutTheLogsOfADatabase(t *testing.T) {
	t.Parallel()
	f := startFollowing(t)
	f.write(f.from, tree{"db": "SQLite format 3\x00", "db-shm": "\x18\xe2\x2d\x00", "db-wal": "\x37\x7f\x06\x82 changes", "stone-wal": "text"})
	s := addTo(t, f.ann.lib, f.from, AddOptions{Watch: true})
	if s.Files != 2 || len(s.Problems) != 1 || s.Problems[0].Path != "db-wal" {
		t.Errorf("the share has %d files and the problems %v, want 2 files, and a problem of db-wal", s.Files, s.Problems)
	}
}

func TestFollowRemovesTheLogsOfAReplacedDatabase(t *testing.T) {
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		f.write(f.from, tree{"db": "SQLite format 3\x00 1"})
		f.update(t.Context())
		f.write(f.to, tree{"db-shm": "\x18\xe2\x2d\x00", "db-wal": ""})
		f.write(f.from, tree{"db": "SQLite format 3\x00 22"})
		f.update(t.Context())
		f.holds(tree{"db": "SQLite format 3\x00 22", "old/db": "SQLite format 3\x00 1"})
	})
}

func TestFollowSaysThatAFileIsOpen(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows itself refuses to replace an open file")
	}
	sharetest.NeedVisibleWriters(t)
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		f.write(f.from, tree{"a": "a1"})
		f.update(t.Context())
		writer, err := os.OpenFile(f.to+"/a", os.O_RDWR, 0)
		f.must(err)
		defer writer.Close()
		f.write(f.from, tree{"a": "a2"})
		if err := f.update(t.Context()); err == nil || !strings.Contains(err.Error(), "a program is using it") {
			t.Errorf("the update returns %v", err)
		}
	})
}

// rewrite changes a file, and gives it a time.
func (f *following) rewrite(dir, name, text string, mtime time.Time) {
	f.write(dir, tree{name: text})
	f.must(os.Chtimes(filepath.Join(dir, name), time.Time{}, mtime))
}

var longAgo = time.Date(2020, 5, 1, 10, 1, 7, 0, time.UTC)

func (f *following) keeps(want ...string) {
	f.t.Helper()
	_, got := new(placing.KeptFiles).List(f.to, 20)
	for i := range got {
		got[i] = strings.TrimPrefix(got[i], disk.OldDir+"/yours/")
	}
	if !slices.Equal(got, want) {
		f.t.Errorf("%q are kept for ever, want %q", got, want)
	}
}

func (f *following) verify() (result Verified) {
	f.must(f.bob.lib.Verify(f.t.Context(), "", VerifyOptions{}, func(v Verified) error {
		result = v
		return nil
	}))
	return result
}

func TestFollowKeepsTheOriginalOfARenamedAndDamagedFile(t *testing.T) {
	t.Parallel()
	for _, removedWith := range []int{0, 20} { // so many raise a question
		simulateFollowing(t, func(t *testing.T, f *following) {
			texts := tree{}
			for _, name := range []string{"cut", "rotten", "deleted", "log"} {
				for len(texts[name]) < 9000 {
					texts[name] += rand.Text()
				}
				f.rewrite(f.from, name, texts[name], longAgo)
			}
			f.write(f.from, numberFiles("stays", 3))
			f.write(f.from, numberFiles("goes", removedWith))
			f.update(t.Context())
			for _, name := range []string{"cut", "rotten", "deleted", "log", "goes"} {
				f.must(os.RemoveAll(filepath.Join(f.from, name)))
			}
			f.rewrite(f.from, "final", texts["cut"][:4096], longAgo)
			f.rewrite(f.from, "album/photo", "rot"+texts["rotten"][3:], longAgo)
			f.rewrite(f.from, "log.gz", texts["log"][:100]+"packed", longAgo)
			question, asks := errors.AsType[*follow.Question](f.update(t.Context()))
			if asks != (removedWith > 0) {
				t.Fatalf("with %d more removed files, the question is %v", removedWith, question)
			}
			if asks {
				question.Accept(&f.record)
				f.must(f.update(t.Context()))
			}
			f.keeps("cut", "rotten")
		})
	}
}

func TestVerifyRepairsAFollowedFileWithANewCtime(t *testing.T) {
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		f.rewrite(f.from, "photo", "good", longAgo)
		f.follow()
		f.settle()
		f.rewrite(f.to, "photo", "bad!", longAgo)
		if v := f.verify(); v.Repaired != 1 || v.Err != nil {
			t.Errorf("Verify finds %+v, want one repaired file", v)
		}
		f.holds(tree{"photo": "good", "old/photo": "bad!"})
		f.keeps("photo")
		f.must(os.RemoveAll(filepath.Join(f.to, disk.OldDir, "yours")))
		if got := f.bob.lib.ExamineFollowed(t.Context())[0]; got.Kept != 0 {
			t.Errorf("%q count as kept after their deletion", got.KeptPaths)
		}
	})
}

func TestFollowListsARemovedFileThatMayBeDamaged(t *testing.T) {
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		f.write(f.from, numberFiles("stays", 3))
		f.rewrite(f.from, "photo", "good", longAgo)
		f.follow()
		f.settle()
		f.rewrite(f.to, "photo", "bad!", longAgo)
		f.must(os.Rename(f.from+"/photo", f.from+"/renamed"))
		f.follow()
		f.finds(FollowedHere{Edited: 1, EditedPaths: []string{"photo"}})
		if v := f.verify(); v.Damaged != 1 || v.Repaired != 0 {
			t.Errorf("Verify finds %+v, want one damaged file, and no repair", v)
		}
		f.keeps("photo")
		f.finds(FollowedHere{})
	})
}

func TestFollowKnowsWhatChangesHereDuringAQuestion(t *testing.T) {
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		f.write(f.from, numberFiles("stays", 8))
		f.write(f.from, numberFiles("goes", 10))
		f.rewrite(f.from, "goes/a", "good a", longAgo)
		f.rewrite(f.from, "goes/b", "good b", longAgo)
		f.follow()
		f.must(os.RemoveAll(f.from + "/goes"))
		addTo(t, f.ann.lib, f.from, AddOptions{})
		ask := func() Followed {
			got, err := f.bob.lib.Follow(t.Context(), What{Name: "photos", Publisher: f.ann.ID()}, f.to, FollowOptions{Peers: f.record.Peers})
			f.must(err)
			if got.State != FollowAsking {
				t.Fatalf("the folder is %+v, want a question", got)
			}
			return got
		}
		question := ask().Problem
		f.settle()
		f.must(os.Remove(f.to+"/goes/0"), os.Remove(f.to+"/goes/1"))
		f.write(f.to, tree{"goes/2": "mine"})
		f.rewrite(f.to, "goes/a", "bad! a", longAgo)
		f.rewrite(f.to, "goes/b", "bad! b", longAgo)
		for range 2 {
			if now := ask().Problem; now != question {
				t.Errorf("the question %q has become %q", question, now)
			}
			if v := f.verify(); v.Err == nil || !strings.Contains(v.Err.Error(), "goes/a, goes/b: no repair is possible") {
				t.Errorf("Verify finds %+v, want two files that can't be repaired", v)
			}
			f.finds(FollowedHere{Edited: 1, EditedPaths: []string{"goes/2"}, Damaged: 2, DamagedPaths: []string{"goes/a", "goes/b"}})
		}
	})
}
