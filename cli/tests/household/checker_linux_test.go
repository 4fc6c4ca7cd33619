package household

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// Each case breaks a promise behind the checker's back, after Ann has shared tax.pdf at home.
func TestCheckerFindsBrokenPromises(t *testing.T) {
	for want, breakPromise := range map[FaultKind]func(w *world, ann *device){
		fileLost: func(w *world, ann *device) {
			w.must(os.Remove(filepath.Join(ann.dir, "tax.pdf")))
			w.pause(time.Second)
		},
		leakInOtherPlace: func(w *world, ann *device) {
			ann.place = &place{"a café that no device can tell from home", w.home.wires}
			w.visit(viewpoint{place: ann.place})
		},
		screensDisagree: func(w *world, ann *device) {
			doctor := readDoctor(w.runUnattended(ann, "doctor"))
			w.deleteFile(ann, "tax.pdf")
			w.check.compareStatus(readStatus(w.runUnattended(ann, "status")), doctor)
		},
		notFoundUntrue: func(w *world, ann *device) {
			ann.machine.Unplug()
			w.typeCommand(w.addDevice("bob", w.home), "get", "tax.pdf")
		},
	} {
		t.Run(string(want), func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				w := newWorld(t, 1)
				defer w.switchOffAll()
				ann := w.addDevice("ann", w.home)
				w.writeFile(ann, "tax.pdf")
				w.typeCommand(ann, "add", "tax.pdf")
				breakPromise(w, ann)
				if !slices.ContainsFunc(w.story.Faults, func(f Fault) bool { return f.Kind == want }) {
					t.Errorf("the checker found %v, want %q", w.story.Faults, want)
				}
			})
		})
	}
}
