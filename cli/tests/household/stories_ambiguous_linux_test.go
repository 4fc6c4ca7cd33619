package household

import "testing"

func TestNeighborsThatDisagreeAreAmbiguous(t *testing.T) {
	tellStory(t, func(w *world) {
		for _, name := range []string{"ann", "bob"} {
			d := w.addServer(name)
			w.saveFile(d, "talk.mp4", name)
			w.expect(d, exitDone, "add talk.mp4")
		}
		w.expect(w.addDevice("cat", w.home), exitAmbiguous, "get talk.mp4")
	})
}
