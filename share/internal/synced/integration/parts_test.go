package integration

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

const filmGroups = 16

// holdFilm returns when bob has about three quarters of a new file "film", and ann sends no more.
func holdFilm(t *testing.T) (ann, bob *device, film string, release func()) {
	ann, bob = startPair(t, filler)
	film = newNoise(filmGroups * content.GroupSize)
	release = ann.HoldUploads(len(film) * 3 / 4)
	ann.write(tree{"film": film})
	await(t, func() string {
		if received := bob.countReceived(); received < int64(len(film))*5/8 {
			return fmt.Sprintf("bob has only %d bytes of the film", received)
		}
		return ""
	})
	return ann, bob, film, release
}

func (d *device) countReceived() int64 {
	stats, err := d.Lib.Stats()
	must(d.t, err)
	return stats.Received
}

func TestPartsOutlastAnInterruptionAndAChange(t *testing.T) {
	t.Parallel()
	interruptions := map[string]struct{ begin, end func(*device) }{
		"pause":   {func(d *device) { d.pause(time.Hour) }, (*device).resume},
		"restart": {func(d *device) { d.stop() }, (*device).start},
	}
	changes := map[string]struct{ name, title string }{
		"rename":          {"holiday", ""},
		"edit":            {"film", "a new title"},
		"rename and edit": {"holiday", "a new title"},
	}
	for how, interruption := range interruptions {
		for what, change := range changes {
			t.Run(how+", "+what, func(t *testing.T) {
				t.Parallel()
				ann, bob, film, release := holdFilm(t)
				interruption.begin(bob)
				release()

				film = change.title + film[len(change.title):]
				if change.name != "film" {
					ann.rename("film", change.name)
				}
				if change.title != "" {
					ann.write(tree{change.name: film})
				}
				ann.settle(time.Time{})

				var before int64
				if how == "pause" { // a restart resets the counter
					before = bob.countReceived()
				}
				interruption.end(bob)
				awaitFiles(t, with(filler, tree{change.name: film}), ann, bob)
				if received := bob.countReceived() - before; received > int64(len(film))*3/4 {
					t.Errorf("bob has received %d more bytes of a film with %d, and had most of it", received, len(film))
				}
			})
		}
	}
}

func TestDownloadOfARenamedDirectoryEnds(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, filler)
	const size = 100 << 10 // small enough for a job of small files, and large enough for HoldUploads
	noise := newNoise(40 * size)
	before, after := tree{}, tree{}
	for i := range 40 {
		before[fmt.Sprint("new/", i)] = noise[i*size:][:size]
		after[fmt.Sprint("rome/", i)] = noise[i*size:][:size]
	}
	release := ann.HoldUploads(0)
	ann.write(before)
	bob.awaitStatus("the download", func(s share.Synced) bool { return s.Total >= int64(len(noise)) })

	ann.rename("new", "rome")
	await(t, func() string {
		entries, err := bob.Lib.SyncEntries(bob.dir)
		if err != nil || slices.ContainsFunc(entries, func(e share.SyncEntry) bool { return e.Path == "new" }) {
			return fmt.Sprintf("bob still lists %v (%v)", entries, err)
		}
		return ""
	})
	ann.write(tree{"note": "later"})
	bob.awaitText("note", "later") // so bob has applied the rename

	release()
	awaitFiles(t, with(with(filler, after), tree{"note": "later"}), ann, bob)
	if received := bob.countReceived(); received > int64(len(noise))*5/4 {
		t.Errorf("bob has received %d bytes for files with %d", received, len(noise))
	}
}

func TestStopDeletesTheParts(t *testing.T) {
	t.Parallel()
	_, bob, _, _ := holdFilm(t)
	_, err := bob.Lib.StopSync(t.Context(), bob.dir)
	must(t, err)
	if left, err := os.ReadDir(bob.path(".p2pshare-old/.new")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the download has left %v (%v)", left, err)
	}
}
