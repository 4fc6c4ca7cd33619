package household

import "testing"

// These stories are about -o with a name that does not exist yet.

func TestSeveralFilesOfACodeGetANewFolder(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveFile(ann, "a.txt", "first")
		w.saveFile(ann, "b.txt", "second")
		w.saveFile(bob, "notes", "mine")
		code := w.awaitText(w.launch(ann, "send a.txt b.txt --no-link --json"), `"code":"([^"]+)"`)

		w.expect(bob, exitRefused, "get -o notes "+code, "notes is a file, so 2 things can't be saved in it")
		w.expectText(bob, "notes", "mine")

		w.expect(bob, exitDone, "get -o inbox "+code)
		w.expectText(bob, "inbox/a.txt", "first")
		w.expectText(bob, "inbox/b.txt", "second")
	})
}

func TestTheOnlyFileOfACodeGetsTheNewName(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveFile(ann, "a.txt", "first")
		code := w.awaitText(w.launch(ann, "send a.txt --no-link --json"), `"code":"([^"]+)"`)

		w.expect(bob, exitDone, "get -o b.txt "+code)
		w.expectText(bob, "b.txt", "first")
	})
}

func TestATextIsPrintedWhateverTheOutputIs(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		for output, want := range map[string]string{"inbox": "inbox was not written", "-": "hello"} {
			code := w.awaitText(w.launch(ann, "send --text hello --no-link --json"), `"code":"([^"]+)"`)
			w.expect(bob, exitDone, "get -o "+output+" "+code, "^hello$", want)
		}
	})
}

func TestADownloadInTheBackgroundGetsANewFolder(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveFile(ann, "a.txt", "first")
		send := w.launch(ann, "send a.txt --no-link --json")

		w.expect(bob, exitDone, "get --background -o inbox "+w.awaitText(send, `"code":"([^"]+)"`))
		w.awaitEnd(send)
		w.expectText(bob, "inbox/a.txt", "first")
	})
}

func TestFilesThatAreYetToComeGetANewFolder(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveFile(ann, "a.txt", "first")
		receive := w.launch(bob, "receive --yes -o inbox")
		w.awaitText(receive, "waiting for what is sent")

		w.expect(ann, exitDone, "send a.txt --to "+bob.id)
		w.awaitEnd(receive)
		w.expectText(bob, "inbox/a.txt", "first")
	})
}
