package household

import (
	"strings"
	"testing"
	"time"
)

// Bob's get reads the listing and the attributes of Ann's folder, and then refuses to save it in his own.
func TestRefusedFolderIsNoDelivery(t *testing.T) {
	simulate(t, func(t *testing.T) {
		w := newWorld(t, 1)
		defer w.switchOffAll()
		ann, bob := w.addDevice("ann", w.home), w.addDevice("bob", w.home)
		w.writeFile(ann, "Pictures/beach.jpg")
		w.writeFile(bob, "Pictures/beach.jpg")
		add := w.typeCommand(ann, "add", "Pictures")
		get := w.begin(bob, strings.NewReader(""), "get", "Pictures")
		w.await(get)
		w.pause(5 * time.Second)
		if get.exit != exitRefused || findLabeled(add.screen.String(), "sent") != "" {
			t.Errorf("get has exit code %d, and add has printed:\n%s", get.exit, add.screen)
		}
	})
}

func TestDeletedShareIsAProblemOnEachScreen(t *testing.T) {
	simulate(t, func(t *testing.T) {
		w := newWorld(t, 1)
		defer w.switchOffAll()
		ann := w.addDevice("ann", w.home)
		w.writeFile(ann, "tax.pdf")
		w.typeCommand(ann, "daemon")
		w.typeCommand(ann, "add", "tax.pdf")
		w.pause(settleTime)
		w.deleteSharedFile(ann)
		counts := w.story.Counts
		if len(w.story.Faults) > 0 || counts["comparisons with a problem"] != 1 || counts["comparisons with the web interface"] != 1 {
			t.Errorf("faults: %v; counts: %v; want no fault, and one comparison of each kind", w.story.Faults, counts)
		}
	})
}

func TestStatusCountsAStoppedShareApart(t *testing.T) {
	simulate(t, func(t *testing.T) {
		w := newWorld(t, 1)
		defer w.switchOffAll()
		ann := w.addDevice("ann", w.home)
		w.writeFile(ann, "tax.pdf")
		w.writeFile(ann, "notes.txt")
		w.typeCommand(ann, "add", "notes.txt")
		w.pressCtrlC(w.typeCommand(ann, "add", "tax.pdf"))
		w.deleteFile(ann, "tax.pdf")
		screen := w.runUnattended(ann, "status").screen.String()
		if !strings.Contains(screen, "of these, 1 stopped") || strings.Contains(screen, "problem") {
			t.Errorf("status has printed:\n%swant one stopped share, and no problem", screen)
		}
	})
}
