package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// startPair starts Ann with the web interface, and her neighbor Bob without it.
func startPair(t *testing.T, look appearance) (ann, bob *owner) {
	t.Helper()
	testset.Long(t, "takes a browser")
	flags, _ := lab.LANFlags(t)
	ann = newOwner(t, lab.StartChromium(t), habit{"en", look}, lab.NewPeer(t, flags...), "ann-laptop")
	bob = &owner{peer: lab.NewPeer(t, flags...)}
	bob.daemon = bob.peer.Serve(t, "daemon", "--alias", "bob-pc")
	ann.sees("bob-pc")
	return ann, bob
}

// shareLectures shares so many files, and returns their names. Those after the first smallCount are large.
func (o *owner) shareLectures(t *testing.T, count, smallCount int) (names []string) {
	t.Helper()
	add := []string{"add"}
	for n := 1; n <= count; n++ {
		size := int64(1000)
		if n > smallCount {
			size = 2 * lab.MiB
		}
		names = append(names, lectureName(n))
		add = append(add, o.write(t, size, lectureName(n)))
	}
	o.peer.Must(t, add...)
	return names
}

func (u *user) downloadAll(lastShare string) {
	u.b.T.Helper()
	u.findShare(lastShare)
	u.press("Download all")
}

// awaitOnlyRow waits until the first page has one row, which matches a selector and shows a text.
func (u *user) awaitOnlyRow(selector, text string) {
	u.b.T.Helper()
	u.turn().Await("one row "+selector+" with "+text, fmt.Sprintf(`(rows => !document.querySelector('dialog[open]') &&
		rows.length === 1 && rows[0].matches(%s) && rows[0].querySelector('.head').innerText.includes(%s)
	)(document.querySelectorAll(':is(#now, #activity) .list > li'))`, lab.QuoteJS(selector), lab.QuoteJS(text)))
}

func TestDownloadAllIsOneRow(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, laptop)
	names := bob.shareLectures(t, 60, 60)
	ann.write(t, 10, "p2pshare", names[6])
	ann.write(t, 10, "p2pshare", names[7])

	ann.downloadAll(names[59])
	ann.awaitOnlyRow(".failed", "Only 58 of 60 items")
	ann.b.Reload()
	ann.awaitOnlyRow(".failed", "Only 58 of 60 items")
	ann.check("batch-failed")

	// Each failure has its own remedies.
	ann.at(names[7]).press("Save as “{}”")
	ann.awaitOnlyRow(".failed", "Only 59 of 60 items")
	ann.press("Replace…")
	ann.click("that confirms", `document.querySelector('dialog[open] .main')`)
	ann.awaitOnlyRow(".past", "Received from bob-pc")
	lab.CheckSameFile(t, bob.path(names[6]), ann.path("p2pshare", names[6]))

	ann.b.Reload()
	ann.awaitOnlyRow(".past", "and 59 more")
	ann.check("batch-done")
	if records := ann.b.Text(`import('/ui/api.js').then(api => api.all('activity')).then(rows => String(rows.length))`); records != "60" {
		t.Errorf("the API has %s records, want 60", records)
	}
	ann.choose("Remove from the list")
	ann.b.Await("no row", `!document.querySelector('.past')`)
}

func TestBatchIsPausedCancelledAndRepeated(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, laptop)
	names := bob.shareLectures(t, 5, 2)
	for _, name := range names[:2] { // she has these already, so they do not wait for the slow ones
		lab.WriteRandom(t, ann.path("p2pshare", name), 1000, name)
	}
	bob.peer.LimitUploads(t, "32K")

	ann.downloadAll(names[4])
	ann.awaitOnlyRow(".running", "2 of 5 received")
	ann.check("batch-running")
	ann.press("Pause")
	ann.awaitOnlyRow(".paused", "Paused at 2 of 5")
	ann.b.Reload()
	ann.awaitOnlyRow(".paused", "Paused at 2 of 5")
	ann.press("Resume")
	ann.awaitOnlyRow(".running", "2 of 5 received")

	ann.pressAll("Cancel", "Stop and delete")
	ann.awaitOnlyRow(".past", "Only 2 of 5 items")
	awaitSavedFiles(t, bob.peer.Dir, ann.path("p2pshare"), names[:2]...)
	ann.check("batch-cancelled")

	bob.peer.LimitUploads(t, "0")
	ann.downloadAll(names[4])
	ann.awaitRows(2)
	ann.sees("Received from bob-pc")
	ann.sees("Only 2 of 5 items")
	awaitSavedFiles(t, bob.peer.Dir, ann.path("p2pshare"), names...)
}

func TestBatchIsRetriedAsAWhole(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, laptop)
	names := bob.shareLectures(t, 3, 3)
	ann.findShare(names[2])
	for _, name := range names[:2] {
		bob.peer.RunPlain(t, "rm", name)
	}

	ann.press("Download all")
	ann.awaitOnlyRow(".failed", "Only 1 of 3 items")
	ann.check("batch-retry")

	bob.peer.Must(t, "add", bob.path(names[0]), bob.path(names[1]))
	ann.press("Try again")
	ann.awaitOnlyRow(".past", "Received from bob-pc")
	awaitSavedFiles(t, bob.peer.Dir, ann.path("p2pshare"), names...)
}

func TestPageAsksBeforeItDeletesACancelledSend(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, laptop)
	bob.peer.LimitUploads(t, "300K")
	send := bob.peer.Start(t, "send", "--to", ann.daemon.ID(), bob.write(t, 30*lab.MiB, "talk.mp4"))
	ann.press("Accept")
	ann.b.Await("some data", `document.querySelector('#down progress')?.value > 0`)
	send.End(t, os.Interrupt)

	ann.at("talk.mp4").press("×")
	ann.seesMatch(`^Delete the unfinished talk\.mp4\?$`)
	ann.check("delete-unfinished")
	ann.press("Keep")
	if parts, _ := filepath.Glob(ann.path("p2pshare", ".talk.mp4*")); len(parts) == 0 {
		t.Error("Keep has deleted the unfinished file")
	}

	ann.at("talk.mp4").press("×")
	ann.press("Delete")
	awaitSavedFiles(t, "", ann.path("p2pshare"))
}
