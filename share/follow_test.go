package share

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fsnotify/fsnotify"
	"github.com/google/go-cmp/cmp"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/follow"
	"github.com/p2pshare/p2pshare/share/internal/shares/watch"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// following is a publisher with the directory "photos", and a peer that follows it. The test changes the
// files, and decides when the publisher shares them and when the follower updates its directory.
type following struct {
	t        *testing.T
	ann, bob *testPeer
	from, to string // the directories
	record   catalog.Followed
	clock    sharetest.DiskClock
}

// simulateFollowing runs a test in virtual time, where the publisher always answers in time.
func simulateFollowing(t *testing.T, test func(*testing.T, *following)) {
	t.Helper()
	peertest.SimulateLAN(t, func(t *testing.T) { test(t, startFollowing(t)) })
}

// muteNotifications lets a test watch shares in virtual time. The test must not run in parallel with others.
func muteNotifications(t *testing.T) {
	watch.Simulated = func(string, chan<- fsnotify.Event) {}
	t.Cleanup(func() { watch.Simulated = nil })
}

func startFollowing(t *testing.T) *following {
	t.Helper()
	ann, _ := startPeer(t, node.Config{})
	bob, _ := startPeer(t, node.Config{})
	f := newFollowing(t, ann, bob)
	_, err := bob.lib.TrustPeer(ann.ID(), "ann")
	if err = errors.Join(err, os.Mkdir(f.from, 0o755), bob.lib.catalog.PutFollowed(&f.record)); err != nil {
		t.Fatal(err)
	}
	return f
}

func newFollowing(t *testing.T, ann, bob *testPeer) *following {
	f := &following{t: t, ann: ann, bob: bob, clock: sharetest.NewDiskClock(t)}
	f.from = filepath.Join(ann.dir, "photos")
	f.to = filepath.Join(sharetest.RealPath(t, bob.dir), "photos") // as Follow records it
	f.record = catalog.Followed{Dir: f.to, Name: "photos", Publisher: ann.ID(), Peers: []peer.AddrInfo{ann.AddrInfo()}}
	return f
}

// settle makes the next change of a file change its times. In virtual time, the peers can't see that a file was written just now.
func (f *following) settle() { f.clock.Await(0) }

// update shares the publisher's files as they are, and updates the followed directory.
func (f *following) update(ctx context.Context) error {
	f.t.Helper()
	s, err := f.ann.lib.Add(f.t.Context(), f.from, AddOptions{})
	if err != nil {
		f.t.Fatal(err)
	}
	defer f.settle()

	record := f.record
	got, err := f.bob.lib.follower.UpdateDir(ctx, &record, 0, nil)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err == nil && record.Tried != s.ID {
		f.t.Errorf("the update has found the version %s, want %s", record.Tried.Short(), s.ID.Short())
	}
	if err != nil && !errors.As(err, new(*follow.Question)) && !errors.Is(err, ErrPartial) {
		f.t.Errorf("the update has failed: %v, %v", err, got.Problems)
	}

	f.record = record
	return errors.Join(err, f.bob.lib.catalog.PutFollowed(&f.record))
}

type tree map[string]string // file contents by path

func (f *following) write(dir string, files tree) {
	f.t.Helper()
	for name, data := range files {
		path := filepath.Join(dir, filepath.FromSlash(name))
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(data), 0o644)); err != nil {
			f.t.Fatal(err)
		}
	}
}

// readFollowed returns the files in dir. Those of old versions have the prefix "old/", and no date.
func readFollowed(t *testing.T, dir string) tree {
	t.Helper()
	files := tree{}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		rel, _ := filepath.Rel(dir, path)
		rel = filepath.ToSlash(rel)
		if old, ok := strings.CutPrefix(rel, disk.OldDir+"/"); ok {
			_, rel, ok = strings.Cut(old, "/")
			if !ok {
				return nil // the journal
			}
			rel = "old/" + rel
		}
		data, err := os.ReadFile(path)
		files[rel] += string(data)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func (f *following) holds(want tree) {
	f.t.Helper()
	if diff := cmp.Diff(want, readFollowed(f.t, f.to)); diff != "" {
		f.t.Errorf("the followed directory differs (-want +got):\n%s", diff)
	}
}

// TestFollowComparesThreeStates changes files on both sides, in each combination that matters.
func TestFollowComparesThreeStates(t *testing.T) {
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		f.write(f.from, tree{"a": "a1", "b": "b1", "c.txt": "c1", "d": "d1", "e": "e1", "f": "f1", "sub/g": "g1", "h": "h1"})
		f.update(t.Context())
		f.holds(tree{"a": "a1", "b": "b1", "c.txt": "c1", "d": "d1", "e": "e1", "f": "f1", "sub/g": "g1", "h": "h1"})

		today := time.Now().Format(time.DateOnly)
		f.write(f.from, tree{"a": "a2", "c.txt": "c2", "new": "new1"})
		f.write(f.to, tree{"b": "my b", "c.txt": "my c", "e": "my e", "mine": "mine"})
		for _, path := range []string{f.from + "/d", f.from + "/e", f.to + "/f", f.to + "/h"} {
			if err := os.Remove(path); err != nil {
				t.Fatal(err)
			}
		}
		f.write(f.from, tree{"h": "h2"})
		if err := os.Rename(f.from+"/sub", f.from+"/moved"); err != nil {
			t.Fatal(err)
		}
		f.update(t.Context())
		beside := "c (ann, " + today + ").txt"
		want := tree{"a": "a2", "old/a": "a1", "b": "my b", "c.txt": "my c", beside: "c2", "old/d": "d1", "e": "my e", "moved/g": "g1", "h": "h2", "new": "new1", "mine": "mine"}
		f.holds(want)

		f.write(f.from, tree{"a": "a3"}) // the copy beside c.txt is not saved again, and f stays deleted
		f.update(t.Context())
		want["a"] = "a3"
		want["old/a"] = "a1a2"
		f.holds(want)

		if err := os.Remove(f.to + "/c.txt"); err != nil { // the user decides for the publisher's version
			t.Fatal(err)
		}
		f.write(f.from, tree{"new": "new2"})
		f.update(t.Context())
		delete(want, beside)
		want["c.txt"] = "c2"
		want["new"] = "new2"
		want["old/new"] = "new1"
		f.holds(want)
	})
}

// TestFollowMovesLittle changes 4 KiB of a large file and renames a directory.
func TestFollowMovesLittle(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		film := sharetest.Bytes(32*content.GroupSize, "film")
		f.write(f.from, tree{"film": string(film)})
		for i := range 300 {
			f.write(f.from, tree{fmt.Sprintf("dir/%d", i): fmt.Sprintf("file %d", i)})
		}
		f.update(t.Context())
		copy(film[5*content.GroupSize:], sharetest.Bytes(4<<10, "edit"))
		f.write(f.from, tree{"film": string(film)})
		if err := os.Rename(f.from+"/dir", f.from+"/renamed"); err != nil {
			t.Fatal(err)
		}
		before, err := f.bob.lib.Stats()
		if err != nil {
			t.Fatal(err)
		}
		f.update(t.Context())
		after, err := f.bob.lib.Stats()
		if moved := after.Received - before.Received; err != nil || moved > 3*content.GroupSize {
			t.Errorf("the update received %d bytes (%v)", moved, err)
		}
		sharetest.MustHold(t, filepath.Join(f.to, "film"), film)
		if files := readFollowed(t, f.to); files["renamed/7"] != "file 7" || files["dir/7"] != "" || files["old/dir/7"] != "" {
			t.Errorf("the renamed directory has %d files", len(files))
		}
	})
}

// TestFollowKeepsWhatItDidNotWrite follows into a directory that has some of the publisher's files already.
func TestFollowKeepsWhatItDidNotWrite(t *testing.T) {
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		f.write(f.from, tree{"a": "same", "b": "same too", "c": "c1", "x/y": "y1"})
		f.write(f.to, tree{"a": "same", "b": "same too"})
		f.update(t.Context())
		if err := os.Remove(f.from + "/a"); err != nil {
			t.Fatal(err)
		}
		f.write(f.from, tree{"b": "b2"})
		f.update(t.Context())
		f.holds(tree{"a": "same", "b": "b2", "old/b": "same too", "c": "c1", "x/y": "y1"})
		if _, err := os.Stat(filepath.Join(f.to, disk.OldDir, "yours", "b")); err != nil {
			t.Errorf("the user's own file is not kept: %v", err)
		}
		if _, err := f.bob.lib.Add(t.Context(), filepath.Join(f.to, disk.OldDir, "yours"), AddOptions{}); !errors.Is(err, report.ErrNotShareable) {
			t.Errorf("sharing old versions returns %v", err)
		}

		// A directory becomes a file with the content of one of its files, and a file becomes a directory.
		if err := errors.Join(os.RemoveAll(f.from+"/x"), os.Remove(f.from+"/c")); err != nil {
			t.Fatal(err)
		}
		f.write(f.from, tree{"x": "y1", "c/d": "d1"})
		f.update(t.Context())
		f.holds(tree{"a": "same", "b": "b2", "old/b": "same too", "old/c": "c1", "x": "y1", "c/d": "d1"})
	})
}

// TestFollowTakesOverAttributes changes the mode of a file, and a restriction.
func TestFollowTakesOverAttributes(t *testing.T) {
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		f.write(f.from, tree{"run": "#!/bin/sh", "b": "b"})
		f.update(t.Context())
		if err := errors.Join(os.Chmod(f.from+"/run", 0o755), os.Chmod(f.to+"/b", 0o600)); err != nil {
			t.Fatal(err)
		}
		f.write(f.from, tree{"b": "b2"})
		f.update(t.Context())
		for name, want := range map[string]fs.FileMode{"run": 0o755 &^ sharetest.Umask(t), "b": 0o600} {
			if info, err := os.Stat(filepath.Join(f.to, name)); err != nil || (runtime.GOOS != "windows" && info.Mode().Perm() != want) {
				t.Errorf("%s has the mode %v (%v), want %v", name, info.Mode(), err, want)
			}
		}
		if _, err := f.ann.lib.Add(t.Context(), f.from, AddOptions{Scope: Scope{LANOnly: true}}); err != nil {
			t.Fatal(err)
		}
		record := f.record
		if _, err := f.bob.lib.follower.UpdateDir(t.Context(), &record, 0, nil); err != nil {
			t.Fatal(err)
		}
		if s, err := f.bob.lib.Lookup(f.to); err != nil || !s[0].Scope.LANOnly {
			t.Errorf("the copy is shared as %+v (%v), want on the local network only", s, err)
		}
	})
}

// TestFollowAsksThePublisher ends a share. The follower's own copy must not count as the publisher's answer.
func TestFollowAsksThePublisher(t *testing.T) {
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		f.write(f.from, tree{"a": "a1"})
		f.update(t.Context())
		if f.record.Heard.IsZero() || f.record.Withdrawn {
			t.Errorf("after an update: heard at %v, withdrawn %v", f.record.Heard, f.record.Withdrawn)
		}
		if _, err := f.ann.lib.Remove(t.Context(), f.from); err != nil {
			t.Fatal(err)
		}
		record := f.record
		_, err := f.bob.lib.follower.UpdateDir(t.Context(), &record, 0, nil)
		if !record.Withdrawn || !record.Heard.Equal(f.record.Heard) || (err != nil && !errors.Is(err, ErrNotFound)) {
			t.Errorf("after the end of the share: heard at %v, withdrawn %v (%v)", record.Heard, record.Withdrawn, err)
		}
	})
}

// TestFollowSavesNoFileInPlaceOfTheDirectory replaces the publisher's directory by a file after an update has
// found the directory. A download reports its first progress before it searches again.
func TestFollowSavesNoFileInPlaceOfTheDirectory(t *testing.T) {
	simulateFollowing(t, func(t *testing.T, f *following) {
		working := t.TempDir()
		t.Chdir(working)
		f.write(f.from, tree{"a": "a1"})
		dir := addTo(t, f.ann.lib, f.from, AddOptions{})
		replace := sync.OnceValue(func() error {
			err := errors.Join(os.RemoveAll(f.from), os.WriteFile(f.from, []byte("a file"), 0o644))
			if err == nil {
				_, err = f.ann.lib.Add(t.Context(), f.from, AddOptions{})
			}
			return err
		})
		got, err := f.bob.lib.follower.UpdateDir(t.Context(), &f.record, 0, func(report.Progress) { replace() })
		if replace() != nil || f.record.Tried != dir.ID || got.Kind != KindFile {
			t.Fatalf("the directory was not replaced during the update (%v): %+v, %v", replace(), got, err)
		}
		if saved, _ := os.ReadDir(working); len(saved) > 0 || !errors.Is(err, ErrRefused) {
			t.Errorf("the update returns %v, and the working directory has %v", err, saved)
		}
		f.holds(tree{})
	})
}

// TestFollowEachOther follows a publisher who has a copy of the share in which the files would be saved.
func TestFollowEachOther(t *testing.T) {
	muteNotifications(t)
	simulateFollowing(t, func(t *testing.T, f *following) {
		mine := filepath.Join(f.bob.dir, "mine")
		f.write(f.from, tree{"a": "a1"})
		f.write(mine, tree{"b": "b1"})
		f.to = filepath.Join(mine, "from-ann")
		f.record.Dir = f.to
		f.update(t.Context())
		addTo(t, f.ann.lib, f.from, AddOptions{Watch: true})
		addTo(t, f.bob.lib, mine, AddOptions{Watch: true})
		back := catalog.Followed{Dir: filepath.Join(f.from, "from-bob"), Name: "mine", Publisher: f.bob.ID(), Peers: []peer.AddrInfo{f.bob.AddrInfo()}}
		if err := f.ann.lib.catalog.PutFollowed(&back); err != nil {
			t.Fatal(err)
		}
		_, err := f.ann.lib.follower.UpdateDir(t.Context(), &back, 0, nil)
		if nested := new(follow.NestedError); !errors.As(err, &nested) || nested.Copy != "from-ann" || !errors.Is(err, ErrRefused) {
			t.Errorf("following into the copied share returns %v", err)
		}
		back.Dir = filepath.Join(f.ann.dir, "bob")
		if _, err := f.ann.lib.follower.UpdateDir(t.Context(), &back, 0, nil); err != nil {
			t.Errorf("following into another directory returns %v", err)
		}
	})
}

// TestFollowedDirectoryIsSharedAfterAnInterruption continues a first update that was killed.
func TestFollowedDirectoryIsSharedAfterAnInterruption(t *testing.T) {
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		f.write(f.from, tree{"a": "a1"})
		if err := os.Mkdir(f.to, 0o755); err != nil {
			t.Fatal(err)
		}
		f.record.Unfinished = true
		f.update(t.Context())
		f.holds(tree{"a": "a1"})
		if _, err := f.bob.lib.Lookup(f.to); err != nil {
			t.Errorf("others can't download the followed directory from here: %v", err)
		}
		if _, err := f.bob.lib.Remove(t.Context(), f.to); err != nil {
			t.Fatal(err)
		}
		f.write(f.from, tree{"a": "a2"})
		f.update(t.Context())
		if _, err := f.bob.lib.Lookup(f.to); !errors.Is(err, ErrNotShared) {
			t.Errorf("the user has stopped sharing the directory, and it is shared again (%v)", err)
		}
	})
}

// TestFollowLearnsOfARestriction makes the publisher's directory private. Its content stays the same.
func TestFollowLearnsOfARestriction(t *testing.T) {
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		f.write(f.from, tree{"a": "a"})
		f.update(t.Context())
		if news, heard := f.bob.lib.follower.CheckNews(t.Context(), f.record); news || !heard {
			t.Errorf("before the change: news %v, heard %v", news, heard)
		}
		addTo(t, f.ann.lib, f.from, AddOptions{Scope: Scope{To: f.bob.ID()}})
		if news, _ := f.bob.lib.follower.CheckNews(t.Context(), f.record); !news {
			t.Error("the follower does not learn that the directory is private now")
		}
		record := f.record
		if _, err := f.bob.lib.follower.UpdateDir(t.Context(), &record, 0, nil); err != nil {
			t.Fatal(err)
		}
		if r, _, err := f.bob.lib.catalog.ByPath(f.to); err != nil || !f.bob.lib.Kept(r.Scope) {
			t.Errorf("the copy is shared as %+v (%v), want for this peer only", r.Scope, err)
		}
	})
}

// TestFollowNamesALink moves a subdirectory to another disk, with a symbolic link in its place.
func TestFollowNamesALink(t *testing.T) {
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		f.write(f.from, tree{"a": "a1", "video/1": "1"})
		f.update(t.Context())
		other := filepath.Join(t.TempDir(), "video")
		if err := os.Rename(filepath.Join(f.to, "video"), other); err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(other, filepath.Join(f.to, "video")); err != nil {
			t.Skipf("no symbolic links here: %v", err)
		}
		f.write(f.from, tree{"a": "a2", "video/2": "2"})
		if err := f.update(t.Context()); !errors.Is(err, ErrPartial) || !strings.Contains(err.Error(), "symbolic link") {
			t.Errorf("the update returns %v, want that it names the link", err)
		}
		f.holds(tree{"a": "a2", "old/a": "a1"})
	})
}

func TestFollowerKeepsTheIntactVersionOfADamagedFile(t *testing.T) {
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		publish := func(files tree) {
			f.write(f.from, files)
			for name := range files {
				taken := time.Unix(1e9+3600*int64(len(filepath.Base(name))), 0)
				if err := os.Chtimes(filepath.Join(f.from, name), taken, taken); err != nil {
					t.Fatal(err)
				}
			}
			if err := f.update(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		publish(tree{"cut": "whole photo", "moved": "good", "a": "stays", "bb": "stays too"})
		if err := os.Remove(filepath.Join(f.from, "moved")); err != nil {
			t.Fatal(err)
		}
		publish(tree{"cut": "whole", "album/moved": "g0od"})
		want := tree{"cut": "whole photo", "moved": "good"}
		if diff := cmp.Diff(want, readFollowed(t, filepath.Join(f.to, disk.OldDir, disk.OwnDir))); diff != "" {
			t.Errorf("the kept files differ (-want +got):\n%s", diff)
		}
	})
}
