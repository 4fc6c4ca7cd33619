package household

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share/tests/synclab"
)

// tellWithSpellings runs steps for pairs of spellings of Bob's empty folder disk/pub. Ann shares Site and iso.
func tellWithSpellings(t *testing.T, steps func(w *world, ann, bob *device, first, second string)) {
	for name, pair := range map[string][2]string{
		"real names":           {"disk/pub", "disk/pub"},
		"linked parent first":  {"Documents/pub", "disk/pub"},
		"linked parent second": {"disk/pub", "Documents/pub"},
		"link first":           {"pub", "disk/pub"},
		"link second":          {"disk/pub", "pub"},
	} {
		t.Run(name, func(t *testing.T) {
			tellStory(t, func(w *world) {
				synclab.SilenceNotifications(w.t)
				ann, bob := w.addServer("ann"), w.addServer("bob")
				w.saveAll(ann, "Site/index=hello iso=first")
				w.expect(ann, exitDone, "add Site iso")

				w.must(os.MkdirAll(filepath.Join(bob.dir, "disk/pub"), 0o755))
				w.must(os.Symlink("disk", filepath.Join(bob.dir, "Documents")))
				w.must(os.Symlink("disk/pub", filepath.Join(bob.dir, "pub")))
				steps(w, ann, bob, pair[0], pair[1])
			})
		})
	}
}

func TestFollowedFolderIsGuardedUnderEachSpelling(t *testing.T) {
	tellWithSpellings(t, func(w *world, ann, bob *device, first, second string) {
		follow := "follow " + ann.id + "/Site "
		w.expect(bob, exitDone, follow+first)

		w.expect(bob, exitRefused, follow+second+"/inner", "can't contain each other")
		w.expect(bob, exitRefused, "sync "+second, "can't contain each other")
		w.expect(bob, exitDone, follow+second)
		w.expect(bob, exitDone, follow+second+"lic")
	})
}

func TestSyncedFolderIsGuardedUnderEachSpelling(t *testing.T) {
	tellWithSpellings(t, func(w *world, ann, bob *device, first, second string) {
		follow := "follow " + ann.id + "/Site "
		w.saveAll(bob, "disk/pub/inner/notes=mine")
		w.awaitText(w.launch(bob, "sync "+first), `p2pshare sync \d`)

		w.expect(bob, exitRefused, "sync "+second+"/inner", "can't contain each other")
		w.expect(bob, exitRefused, follow+second+"/Site", "can't contain each other")
		w.expect(bob, exitDone, follow+second+"lic")
	})
}

func TestForceSparesOwnSharedWorkUnderEachSpelling(t *testing.T) {
	tellWithSpellings(t, func(w *world, _, bob *device, first, second string) {
		w.saveAll(bob, "disk/pub/iso=mine")
		w.expect(bob, exitDone, "add "+first)

		w.expect(bob, exitRefused, "get iso --force -o "+second+"/", "would change your share")
		w.expectText(bob, "disk/pub/iso", "mine")
	})
}

func TestForceUpdatesAMirrorUnderEachSpelling(t *testing.T) {
	tellWithSpellings(t, func(w *world, ann, bob *device, first, second string) {
		w.expect(bob, exitDone, "get iso -o "+first+"/")
		w.expect(bob, exitDone, "add "+second)
		w.saveAll(ann, "iso=second")
		w.expect(ann, exitDone, "add iso")

		w.expect(bob, exitDone, "get iso --force -o "+second+"/")
		w.expectText(bob, "disk/pub/iso", "second")
	})
}
