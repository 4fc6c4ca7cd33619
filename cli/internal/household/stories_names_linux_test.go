package household

import "testing"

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
