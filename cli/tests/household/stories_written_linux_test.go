package household

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// expectPublished adds Ann's folder Pictures for everybody, and checks which of the files a stranger gets.
func (w *world) expectPublished(ann *device, want map[string]bool) {
	w.t.Helper()
	screen := w.awaitEnd(w.launch(ann, "add Pictures"))
	eve := w.addDevice("eve", w.home)
	w.expect(eve, exitDone, "get Pictures")

	for name, isWanted := range want {
		_, err := os.Lstat(filepath.Join(eve.dir, "Pictures", name))
		if (err == nil) != isWanted {
			w.t.Errorf("a stranger gets %s: %v, want %v; add has printed:\n%s", name, err == nil, isWanted, screen)
		}
	}
}

func (w *world) moveFile(d *device, from, to string) {
	w.must(os.Rename(filepath.Join(d.dir, from), filepath.Join(d.dir, to)))
}

// deliveries are the ways in which Bob's file or folder gets privately into Ann's folder Pictures.
var deliveries = map[string]func(w *world, ann, bob *device, name string){
	"get": func(w *world, ann, bob *device, name string) {
		w.expect(bob, exitDone, "add --to "+ann.id+" "+name)
		w.expect(ann, exitDone, "get "+name+" -o Pictures/")
	},
	"get --force": func(w *world, ann, bob *device, name string) {
		w.expect(bob, exitDone, "add --to "+ann.id+" "+name)
		w.expect(ann, exitDone, "get "+name+" -o Pictures/ --force")
	},
	"send": func(w *world, ann, bob *device, name string) {
		code := w.awaitText(w.launch(bob, "send --no-link "+name), `^get it +p2pshare \w+ (\S+)\s`)
		w.expect(ann, exitDone, "get "+code+" -o Pictures/")
	},
	"follow": func(w *world, ann, bob *device, name string) {
		w.expect(bob, exitDone, "add --to "+ann.id+" "+name)
		w.expect(ann, exitDone, "follow "+bob.id+"/"+name+" Pictures/"+name)
	},
}

func TestDownloadRestrictsOnlyTheFilesThatItWrites(t *testing.T) {
	for way, deliver := range deliveries {
		t.Run(way, func(t *testing.T) {
			tellStory(t, func(w *world) {
				ann, bob := w.addServer("ann"), w.addServer("bob")
				w.saveFile(ann, "Pictures/Trip/both.jpg", "both")
				w.saveFile(ann, "Pictures/Trip/ann.jpg", "ann")
				w.saveFile(bob, "Trip/both.jpg", "both")
				w.saveFile(bob, "Trip/bob.jpg", "bob")
				w.saveFile(bob, "Trip/Clinic/scan.jpg", "scan")
				deliver(w, ann, bob, "Trip")

				w.saveFile(bob, "Trip/later.jpg", "later")
				deliver(w, ann, bob, "Trip")
				w.waitFor("the later file", func() bool { return ann.readFiles().has("later") })
				w.expectPublished(ann, map[string]bool{
					"Trip/both.jpg":  true,
					"Trip/ann.jpg":   true,
					"Trip/bob.jpg":   false,
					"Trip/later.jpg": false,
					"Trip/Clinic":    false,
				})
			})
		})
	}
}

func TestDownloadOfAnEqualFileRestrictsNothing(t *testing.T) {
	for _, way := range []string{"get", "get --force", "send"} {
		t.Run(way, func(t *testing.T) {
			tellStory(t, func(w *world) {
				ann, bob := w.addServer("ann"), w.addServer("bob")
				w.saveFile(ann, "Pictures/both.jpg", "both")
				w.saveFile(bob, "both.jpg", "both")
				w.saveFile(bob, "bob.jpg", "bob")
				for _, name := range []string{"both.jpg", "bob.jpg", "bob.jpg"} {
					deliveries[way](w, ann, bob, name)
				}
				w.expectPublished(ann, map[string]bool{"both.jpg": true, "bob.jpg": false})
			})
		})
	}
}

func TestPrivateFileThatReplacesAnOwnOneIsRestricted(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveFile(ann, "Pictures/ann.jpg", "ann")
		w.saveFile(ann, "Pictures/scan.jpg", "old")
		w.saveFile(bob, "scan.jpg", "new")
		deliveries["get --force"](w, ann, bob, "scan.jpg")
		w.expect(ann, exitDone, "rm Pictures/scan.jpg")
		w.expectPublished(ann, map[string]bool{"ann.jpg": true, "scan.jpg": false})
	})
}

func TestRenamedPrivateFileAmongOwnOnesStaysPrivate(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		var info unix.Statx_t
		w.must(unix.Statx(unix.AT_FDCWD, w.saveFile(ann, "Pictures/Trip/both.jpg", "both"), 0, unix.STATX_BTIME, &info))
		if info.Mask&unix.STATX_BTIME == 0 {
			w.t.Skip("this disk does not record when a file was created")
		}
		w.saveFile(bob, "Trip/both.jpg", "both")
		w.saveFile(bob, "Trip/bob.jpg", "bob")
		deliveries["get"](w, ann, bob, "Trip")

		w.moveFile(ann, "Pictures/Trip/bob.jpg", "Pictures/Trip/renamed.jpg")
		w.expectPublished(ann, map[string]bool{"Trip/both.jpg": true, "Trip/renamed.jpg": false})
	})
}

func TestMovedPrivateDownloadIsShared(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveFile(ann, "Pictures/ann.jpg", "ann")
		w.expect(ann, exitDone, "add Pictures")
		w.saveFile(bob, "bob.jpg", "bob")
		w.saveFile(bob, "Trip/trip.jpg", "trip")
		w.expect(bob, exitDone, "add bob.jpg Trip --to "+ann.id)

		for _, name := range []string{"bob.jpg", "Trip"} {
			w.expect(ann, exitDone, "get "+name+" -o Downloads/", "for you only")
			w.moveFile(ann, "Downloads/"+name, "Pictures/"+name)
		}
		w.expectPublished(ann, map[string]bool{"bob.jpg": true, "Trip/trip.jpg": true})
	})
}
