package integration

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// slowFollowing is a followed directory in virtual time.
type slowFollowing struct {
	t        *testing.T
	ann, bob *librarytest.Peer
	film     []byte
}

func simulateFollowing(t *testing.T, test func(*testing.T, *slowFollowing)) {
	t.Parallel()
	peertest.Simulate(t, func(t *testing.T) {
		f := &slowFollowing{t: t, film: sharetest.Bytes(12*content.GroupSize, "film")}
		f.ann, _ = librarytest.Start(t, node.Config{})
		f.bob, _ = librarytest.Start(t, node.Config{})
		for _, name := range []string{"a", "b", "private", "removed", "film.avi", "tick"} {
			f.write(name, []byte(name))
		}
		f.publish()
		what := share.What{Name: "photos", Publisher: f.ann.ID()}
		_, err := f.bob.Lib.Follow(t.Context(), what, f.copyOf(""), share.FollowOptions{Peers: []peer.AddrInfo{f.ann.AddrInfo()}})
		f.must(err)
		test(t, f)
	})
}

func (f *slowFollowing) original(name string) string {
	return filepath.Join(f.ann.Folder, "photos", name)
}
func (f *slowFollowing) copyOf(name string) string {
	return filepath.Join(f.bob.Folder, "photos", name)
}

func (f *slowFollowing) write(name string, data []byte) { f.ann.Write(f.t, "photos/"+name, data) }

func (f *slowFollowing) must(errs ...error) {
	f.t.Helper()
	if err := errors.Join(errs...); err != nil {
		f.t.Fatal(err)
	}
}

func (f *slowFollowing) publish() {
	f.t.Helper()
	librarytest.Add(f.t, f.ann.Lib, f.original(""), share.AddOptions{})
}

func (f *slowFollowing) has(name string, want []byte) bool {
	data, err := os.ReadFile(f.copyOf(name))
	return err == nil && bytes.Equal(data, want)
}

func (f *slowFollowing) lacks(name string) bool {
	_, err := os.Lstat(f.copyOf(name))
	return errors.Is(err, fs.ErrNotExist)
}

func (f *slowFollowing) await(what string, isTrue func() bool) {
	f.t.Helper()
	for end := time.Now().Add(time.Minute); !isTrue(); time.Sleep(time.Second) {
		if time.Now().After(end) {
			f.t.Fatalf("still waiting for %s: %+v", what, f.bob.Lib.Following())
		}
	}
}

func (f *slowFollowing) awaitCurrent() {
	f.t.Helper()
	f.await("the end of the update", func() bool { return f.bob.Lib.Following()[0].State == share.FollowCurrent })
	if !f.lacks(disk.OldDir + "/.new") {
		f.t.Error("downloaded data is left over")
	}
}

func (f *slowFollowing) countReceived() int64 {
	stats, err := f.bob.Lib.Stats()
	f.must(err)
	return stats.Received
}

// holdFilm publishes the film, and returns when half of it has arrived, and a later change has overtaken it.
func (f *slowFollowing) holdFilm() (release func()) {
	f.t.Helper()
	release = f.ann.HoldUploads(len(f.film) / 2)
	f.write("film.mp4", f.film)
	f.publish()
	f.await("a part of the film", func() bool { return f.countReceived() >= 4*content.GroupSize })
	f.write("tick", []byte("later"))
	f.publish()
	f.await("the later change", func() bool { return f.has("tick", []byte("later")) })
	return release
}

func (f *slowFollowing) checkFilmCameOnce() {
	f.t.Helper()
	if received := f.countReceived(); received > int64(len(f.film))+3*content.GroupSize {
		f.t.Errorf("%d bytes were received for a file of %d", received, len(f.film))
	}
}

func TestFollowAppliesLaterChangesDuringASlowDownload(t *testing.T) {
	simulateFollowing(t, func(t *testing.T, f *slowFollowing) {
		release := f.holdFilm()
		f.must(os.Remove(f.original("removed")), os.Remove(f.original("film.avi")), os.Chmod(f.original("private"), 0o600))
		f.publish()
		f.await("the deletion", func() bool { return f.lacks("removed") })
		if info, err := os.Stat(f.copyOf("private")); err != nil || (runtime.GOOS != "windows" && info.Mode().Perm() != 0o600) {
			t.Errorf("the private file is %v (%v)", info, err)
		}
		time.Sleep(10 * time.Second)
		if state := f.bob.Lib.Following()[0].State; state != share.FollowUpdating || f.lacks("film.avi") {
			t.Errorf("without the film, the state is %s, and its predecessor is gone: %v", state, f.lacks("film.avi"))
		}
		release()
		f.awaitCurrent()
		if !f.has("film.mp4", f.film) || !f.lacks("film.avi") {
			t.Error("the film has not replaced its predecessor")
		}
		f.checkFilmCameOnce()
	})
}

func TestFollowDeletesBeforeASlowDownload(t *testing.T) {
	simulateFollowing(t, func(t *testing.T, f *slowFollowing) {
		f.ann.HoldUploads(0)
		f.write("film.mp4", f.film)
		f.must(os.Remove(f.original("removed")))
		f.publish()
		f.await("the deletion", func() bool { return f.lacks("removed") })
	})
}

func TestFollowResumesASlowFileThatWasRenamed(t *testing.T) {
	simulateFollowing(t, func(t *testing.T, f *slowFollowing) {
		release := f.holdFilm()
		f.must(os.Rename(f.original("film.mp4"), f.original("holiday.mp4")), os.Remove(f.original("removed")))
		f.publish()
		f.await("the deletion", func() bool { return f.lacks("removed") })
		release()
		f.awaitCurrent()
		if !f.has("holiday.mp4", f.film) || !f.lacks("film.mp4") {
			t.Error("the film is not saved under its new name alone")
		}
		f.checkFilmCameOnce()
	})
}

// The update itself downloads the film, because no later change has overtaken it.
func TestFollowResumesAFileThatWasRenamedAndEdited(t *testing.T) {
	simulateFollowing(t, func(t *testing.T, f *slowFollowing) {
		release := f.ann.HoldUploads(len(f.film) * 3 / 4)
		f.write("film.mp4", f.film)
		f.publish()
		f.await("most of the film", func() bool { return f.countReceived() >= 8*content.GroupSize })
		copy(f.film, "a new title")
		f.write("holiday.mp4", f.film)
		f.must(os.Remove(f.original("film.mp4")), os.Remove(f.original("removed")))
		f.publish()
		f.await("the deletion", func() bool { return f.lacks("removed") })
		release()
		f.awaitCurrent()
		if !f.has("holiday.mp4", f.film) {
			t.Error("the film is not saved under its new name")
		}
		f.checkFilmCameOnce()
	})
}

func TestUnfollowDeletesTheParts(t *testing.T) {
	simulateFollowing(t, func(t *testing.T, f *slowFollowing) {
		f.holdFilm()
		_, err := f.bob.Lib.Unfollow(f.copyOf(""))
		f.must(err)
		if !f.lacks(disk.OldDir+"/.new") || !f.has("a", []byte("a")) {
			t.Error("downloaded data is left over, or a saved file is gone")
		}
	})
}

func TestUnfollowDeletesThePartsOfAFirstUpdate(t *testing.T) {
	simulateFollowing(t, func(t *testing.T, f *slowFollowing) {
		_, err := f.bob.Lib.Unfollow(f.copyOf(""))
		f.must(err, os.RemoveAll(f.copyOf("")))
		f.ann.HoldUploads(len(f.film) / 2)
		f.write("film.mp4", f.film)
		f.publish()
		what := share.What{Name: "photos", Publisher: f.ann.ID()}
		_, err = f.bob.Lib.Follow(t.Context(), what, f.copyOf(""), share.FollowOptions{Peers: []peer.AddrInfo{f.ann.AddrInfo()}, Detached: true})
		f.must(err)
		f.await("a part of the film", func() bool { return f.countReceived() >= 4*content.GroupSize })

		_, err = f.bob.Lib.Unfollow(f.copyOf(""))
		f.must(err)
		if !f.lacks(disk.OldDir + "/.new") {
			t.Error("downloaded data is left over")
		}
	})
}

func TestFollowGivesUpASlowFileThatWasRemoved(t *testing.T) {
	simulateFollowing(t, func(t *testing.T, f *slowFollowing) {
		f.holdFilm()
		f.must(os.Remove(f.original("film.mp4")))
		f.publish()
		f.awaitCurrent()
	})
}

// One chunk group takes longer than the publisher's pause between two changes.
func TestBusyPublisherStarvesNoSlowFile(t *testing.T) {
	testset.Slow(t)
	simulateFollowing(t, func(t *testing.T, f *slowFollowing) {
		const rate = 50 << 10
		f.bob.Lib.SetLimits(0, rate)
		f.write("film.mp4", f.film)
		seen := map[string]bool{}
		for end := time.Now().Add(2 * time.Duration(len(f.film)/rate) * time.Second); f.lacks("film.mp4"); time.Sleep(3 * time.Second) {
			if time.Now().After(end) {
				t.Fatalf("the film is missing after %d bytes", f.countReceived())
			}
			f.write("tick", fmt.Append(nil, time.Now().Unix()))
			f.publish()
			tick, err := os.ReadFile(f.copyOf("tick"))
			f.must(err)
			seen[string(tick)] = true
		}
		if len(seen) < 4 {
			t.Errorf("only %d versions of the small file have arrived before the film", len(seen))
		}
		f.checkFilmCameOnce()
	})
}
