package integration

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

func (d *device) stat(local string) fs.FileInfo {
	d.t.Helper()
	info, err := os.Stat(d.path(local))
	must(d.t, err)
	return info
}

// editSilently changes a file while the device is off, and keeps its time.
func (d *device) editSilently(local, text string) {
	d.stop()
	before := d.stat(local).ModTime()
	d.write(tree{local: text})
	must(d.t, os.Chtimes(d.path(local), before, before))
}

func TestChangeWithTheSameSizeAndTimeKeepsTheFirstVersion(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Wine shows no such change")
	}
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{"photo": "good"}))
	for _, text := range []string{"goo1", "goo2", "goo3"} {
		bob.editSilently("photo", text)
		bob.start()
		awaitFiles(t, with(filler, tree{"photo": text}), ann, bob)
	}
	if s := ann.status(); s.Kept != 1 || !strings.Contains(ann.listOld(), "yours/photo=good") {
		t.Errorf("ann lists %q as kept, and has %s; want only the first version kept", s.KeptPaths, ann.listOld())
	}
}

// damage changes a file as a disk does. No program can keep the ctime, so the record gets the new one.
func (d *device) damage(local, text string) {
	d.editSilently(local, text)
	root, err := os.OpenRoot(d.dir)
	must(d.t, err)
	defer root.Close()
	j, id := &state.Journal{Name: state.JournalInFolder}, state.ReadFolderID(d.dir)
	s := j.LoadState(root, id)
	record := s.Here.Get(names.Path(local))
	record.Identity, err = disk.Identify(d.path(local))
	s.SetLocalFile(names.Path(local), record)
	must(d.t, errors.Join(err, j.StoreState(root, id, s)))
	home, err := os.OpenRoot(filepath.Join(d.home, "synced"))
	must(d.t, err)
	defer home.Close()
	must(d.t, (&state.Journal{Name: id + ".journal"}).StoreState(home, id, s))
	await(d.t, func() string {
		if record.Identity.Settled(time.Now()) != record.Identity {
			return "the file has just changed"
		}
		return ""
	})
	d.start()
}

func TestVerifyRepairsADamagedFile(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Wine has no ctimes")
	}
	t.Parallel()
	files := with(filler, tree{"photo": "good"})
	ann, bob := startPair(t, files)
	bob.damage("photo", "g0od")
	var got share.Verified
	must(t, bob.Lib.Verify(t.Context(), "", share.VerifyOptions{}, func(v share.Verified) error {
		got = v
		return nil
	}))
	if !got.Synced || got.Read != 23 || got.Damaged != 1 || got.Repaired != 1 || got.Err != nil {
		t.Fatalf("Verify finds %+v, want one damaged and repaired file in 23 bytes", got)
	}
	awaitFiles(t, files, ann, bob)
	if old := bob.listOld(); old != "yours/photo=g0od" {
		t.Errorf("bob's old versions are %s, want the damaged file kept", old)
	}

	ann.editSilently("photo", "go")
	ann.start()
	awaitFiles(t, with(filler, tree{"photo": "go"}), ann, bob)
	if old := bob.listOld(); !strings.Contains(old, "yours (2)/photo=good") {
		t.Errorf("after a second damage, bob's old versions are %s, want the whole file kept as well", old)
	}
}

func TestDamagedFileLeavesTheIntactOneKept(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Wine shows no such change")
	}
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{"cut": "whole photo", "moved": "good", "copied": "fine too", "log": "line"}))
	bob.editSilently("cut", "whole")
	bob.start()
	awaitFiles(t, with(filler, tree{"cut": "whole", "moved": "good", "copied": "fine too", "log": "line"}), ann, bob)

	bob.editSilently("moved", "g0od")
	bob.rename("moved", "renamed")
	bob.start()
	awaitFiles(t, with(filler, tree{"cut": "whole", "renamed": "g0od", "copied": "fine too", "log": "line"}), ann, bob)

	bob.editSilently("log", "line, and more")
	taken := bob.stat("copied").ModTime()
	bob.write(tree{"album/copied": "fine"})
	must(t, os.Chtimes(bob.path("album/copied"), taken, taken))
	bob.remove("copied")
	bob.start()
	awaitFiles(t, with(filler, tree{"cut": "whole", "renamed": "g0od", "album/copied": "fine", "log": "line, and more"}), ann, bob)

	old := ann.listOld()
	for _, want := range []string{"yours/cut=whole photo", "yours/moved=good", "yours/copied=fine too"} {
		if !strings.Contains(old, want) || strings.Contains(old, "yours/log") {
			t.Errorf("ann's old versions are %s, want %s, and the log among those that expire", old, want)
		}
	}
}

func TestReportedWriteIsAnEditAlthoughTheTimeStays(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs a report of each write, and that open files wait")
	}
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{"song": "old title", "track": "no name", "tune": "untitled"}))
	retag := func(local, text, renamed string) {
		before := bob.stat(local).ModTime()
		file, err := os.OpenFile(bob.path(local), os.O_WRONLY, 0)
		must(t, err)
		defer file.Close()
		_, err = file.WriteString(text)
		must(t, errors.Join(err, os.Chtimes(bob.path(local), before, before)))
		bob.rename(local, renamed)
	}
	retag("song", "new title", "song")
	retag("track", "a waltz", "waltz")
	before := bob.stat("tune").ModTime()
	must(t, os.WriteFile(bob.path("tune.new"), []byte("a polka"), 0o644))
	must(t, os.Chtimes(bob.path("tune.new"), before, before))
	bob.rename("tune.new", "tune")
	awaitFiles(t, with(filler, tree{"song": "new title", "tune": "a polka", "waltz": "a waltz"}), ann, bob)
	if old := ann.listOld(); strings.Contains(old, "yours") {
		t.Errorf("ann's old versions are %s, want only those that expire", old)
	}
}
