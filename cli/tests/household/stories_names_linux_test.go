package household

import (
	"testing"
	"time"
)

// The error for a mistyped name suggests a share of a neighbor.
func TestMistypedNameIsToldWhatIsMeant(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		for _, name := range []string{"talk.mp4", "Holiday 2026.zip", "notes.txt"} {
			w.awaitEnd(w.begin(bob, nil, "add", w.saveFile(bob, name, name)))
		}
		w.expect(ann, exitNotFound, "find tlak --json", `"similar":\["talk.mp4"\]`)
		for typed, meant := range map[string]string{"talk.mp5": "talk.mp4", "tlak.mp4": "talk.mp4", "holday": "Holiday 2026.zip", "notes": "notes.txt"} {
			w.expect(ann, exitNotFound, "get --json "+typed, `"similar":\["`+meant+`"\]`)
		}
		w.refute(w.expect(ann, exitNotFound, "get --json film.mkv"), "similar")
	})
}

// The first add runs the peer. When its share expires, the second add takes over, and nothing listens for a moment.
func TestShareIsFoundWhileAnotherCommandTakesOver(t *testing.T) {
	for _, late := range []time.Duration{0, 10 * time.Millisecond} {
		tellStory(t, func(w *world) {
			ann := w.addDevice("ann", w.home)
			bob := w.addServer("bob")
			w.saveFile(ann, "short.txt", "short")
			w.saveFile(ann, "long.txt", "long")
			expired := time.After(10*time.Second + late)
			w.awaitText(w.launch(ann, "add short.txt --expire 10s"), "^reach")
			id := w.awaitText(w.launch(ann, "add long.txt"), `b3:\w+`)
			<-expired
			for _, c := range []*command{w.launch(bob, "get -o by-id "+id), w.launch(bob, "get -o by-name long.txt")} {
				if screen := w.awaitEnd(c); c.exit != exitDone {
					t.Errorf("%s, %s after the expiry:\n%s", c, late, screen)
				}
			}
		})
	}
}
