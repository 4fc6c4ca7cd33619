package e2e

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// rowOf returns JavaScript for the row of the folder view that has a name.
func rowOf(name string) string {
	return `[...document.querySelectorAll('div.fv li')].find(row => row.querySelector('bdi').textContent === ` + lab.QuoteJS(name) + `)`
}

// menuOf returns the selector of a device's button ⋯ under People.
func menuOf(device string) string {
	return `#people-list .dots[aria-label$=` + lab.QuoteJS(": "+device) + `]`
}

// chooseForDevice presses an entry in the menu of a device by keyboard.
func chooseForDevice(b *lab.Chromium, device, entry string) {
	b.T.Helper()
	b.Enter(menuOf(device))
	b.Enter(`.menu:not([hidden]) [aria-label^=` + lab.QuoteJS(entry) + `]`)
}

// openShares opens the shares of a device by keyboard, as soon as People has counted them.
func openShares(b *lab.Chromium, device string, count int) {
	b.T.Helper()
	card := `document.querySelector(` + lab.QuoteJS(menuOf(device)) + `)?.closest('li')`
	b.Await("the number of shares", fmt.Sprintf(`/· %d shares?$/.test(%s?.querySelector('.meta').textContent)`, count, card))
	chooseForDevice(b, device, "See shares")
	b.Await("all shares", fmt.Sprintf(`document.querySelectorAll('dialog[open] .fv li').length === %d`, count))
}

// openFolder opens a folder in the folder view.
func openFolder(b *lab.Chromium, name string) {
	b.T.Helper()
	b.Await("the folder "+name, rowOf(name))
	b.Run(rowOf(name) + `.querySelector('.fv-open').click()`)
	b.Await("the inside of "+name, `document.querySelector('.fv-trail > bdi')?.textContent === `+lab.QuoteJS(name))
}

// leaveFolder opens the folder above the open one.
func leaveFolder(b *lab.Chromium) {
	b.T.Helper()
	b.Run(`window.left = document.querySelector('.fv-trail > bdi'); left.previousElementSibling.click()`)
	b.Await("the folder above", `!left.isConnected`)
}

func toggleTick(b *lab.Chromium, name string) {
	b.T.Helper()
	b.Await("the row of "+name, rowOf(name))
	b.Run(rowOf(name) + `.querySelector('.fv-tick').click()`)
}

// awaitTicks waits for the ticks of the open folder, as "x" (ticked), "-" (partly) and "o" for each row, and for the text of the button.
func awaitTicks(b *lab.Chromium, ticks, button string) {
	b.T.Helper()
	b.Await(ticks+" and "+button, `[...document.querySelectorAll('div.fv li .fv-tick')].map(e => e.checked ? 'x' : e.indeterminate ? '-' : 'o').join('') === `+
		lab.QuoteJS(ticks)+` && document.querySelector('.fv-download').textContent === `+lab.QuoteJS(button))
}

// writeCourse creates a folder in which two weeks have files of the same names. One week's name is special in a pattern.
func writeCourse(t *testing.T, p *lab.Peer) string {
	dir := filepath.Join(p.Dir, "Course")
	for _, file := range []string{"week [1]/notes.txt", "week [1]/slides.pdf", "week2/notes.txt", "week2/slides.pdf", "plan.txt"} {
		lab.WriteRandom(t, filepath.Join(dir, file), 1000, file)
	}
	return dir
}

var bothSlides = []string{"week [1]/slides.pdf", "week2/slides.pdf"}

// tickBothSlides ticks bothSlides in the open folder Course: one directly, and one by ticking its week and unticking the rest.
func tickBothSlides(b *lab.Chromium) {
	b.T.Helper()
	openFolder(b, "week [1]")
	toggleTick(b, "slides.pdf")
	leaveFolder(b)
	awaitTicks(b, "-oo", "Download 1")

	toggleTick(b, "week2")
	awaitTicks(b, "-xo", "Download 2")
	openFolder(b, "week2")
	awaitTicks(b, "xx", "Download 3")
	toggleTick(b, "notes.txt")
	leaveFolder(b)
	awaitTicks(b, "--o", "Download 2")
}

func downloadTicked(b *lab.Chromium) {
	b.T.Helper()
	b.Run(`document.querySelector('.fv-download').click()`)
	b.Await("the end of the dialog", `!document.querySelector('dialog[open]')`)
}

// awaitSavedFiles waits until a directory has exactly these files, and compares them with those of another one.
func awaitSavedFiles(t *testing.T, originals, saved string, want ...string) {
	t.Helper()
	deadline := time.Now().Add(lab.BrowserMax)
	for !slices.Equal(listSavedFiles(saved), want) {
		if time.Now().After(deadline) {
			t.Fatalf("saved %q, want %q", listSavedFiles(saved), want)
		}
		lab.Pause(t.Context(), lab.LookEvery)
	}
	for _, file := range want {
		lab.CheckSameFile(t, filepath.Join(originals, file), filepath.Join(saved, file))
	}
}

func listSavedFiles(dir string) (files []string) {
	fs.WalkDir(os.DirFS(dir), ".", func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() { // a download may rename its parts meanwhile
			files = append(files, path)
		}
		return nil
	})
	return files
}

func lectureName(n int) string {
	return fmt.Sprintf("Distributed Systems 2026 - Lecture recording %02d.mkv", n)
}

// awaitEndsOfNames waits until so many names of lectures are cut between words, and their numbers are in sight all the same.
func awaitEndsOfNames(b *lab.Chromium, selector string, count int) {
	b.T.Helper()
	b.Await("the ends of the names in "+selector, fmt.Sprintf(`[...document.querySelectorAll(%s)].filter(name => {
		const [start, end] = name.children
		return end && /^ \d\d\.mkv$/.test(end.textContent) && start.scrollHeight > start.clientHeight &&
			end.getBoundingClientRect().right <= name.parentElement.getBoundingClientRect().right + 1
	}).length === %d`, lab.QuoteJS(selector), count))
}

func TestPageShowsAllSharesOfADevice(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	b := lab.StartChromium(t)
	flags, _ := lab.LANFlags(t)
	ann := lab.NewPeer(t, flags...)
	bob := lab.NewPeer(t, flags...)
	saved := t.TempDir()
	ann.Binary = os.Getenv(lab.EarlierVariable) // without it, she runs this release
	annServes := ann.Serve(t, "daemon", "--alias", "ann")
	bob.Serve(t, "daemon", "--alias", "bob", "--folder", saved)
	ann.Must(t, "add", writeCourse(t, ann), "--note", "Slides and notes of each week")
	add := []string{"add"}
	for n := 1; n <= 70; n++ { // more than a page of the protocol
		add = append(add, filepath.Join(ann.Dir, lectureName(n)))
		lab.WriteRandom(t, add[n], 1000, lectureName(n))
	}
	ann.Must(t, add...)

	setScreen(b, 390, 844, true, "light")
	openWeb(t, b, bob)
	openPlace(b, "send")
	awaitEndsOfNames(b, "#nearby bdi", 3)
	checkAllLooks(b, "shares-nearby")
	b.Enter("#nearby-all")
	b.Await("a list of all shares", `document.querySelectorAll('dialog[open] .fv-list li').length === 71`)
	b.Await("the folder's size and note", `/4\.9 KiB.*Slides and notes/.test(`+rowOf("Course")+`.textContent)`)

	toggleTick(b, lectureName(1))
	openFolder(b, "Course")
	openFolder(b, "week2")
	toggleTick(b, "notes.txt")
	awaitTicks(b, "xo", "Download 2")
	checkAllLooks(b, "shares-inside")
	leaveFolder(b)
	leaveFolder(b)
	checkAllLooks(b, "shares-device")
	downloadTicked(b)
	awaitSavedFiles(t, ann.Dir, saved, "Course/week2/notes.txt", lectureName(1))
	b.Await("one row for both shares", `[...document.querySelectorAll('.past h3')].map(e => e.textContent).join() === 'Course and 1 more'`)

	// A later pick adds to the folder.
	openPlace(b, "people")
	openShares(b, "ann", 71)
	openFolder(b, "Course")
	tickBothSlides(b)
	downloadTicked(b)
	awaitSavedFiles(t, ann.Dir, saved, "Course/week [1]/slides.pdf", "Course/week2/notes.txt", "Course/week2/slides.pdf", lectureName(1))

	openPlace(b, "people")
	openShares(b, "ann", 71)
	toggleTick(b, lectureName(2))
	downloadTicked(b)
	setScreen(b, 390, 844, true, "light")
	awaitEndsOfNames(b, ".past h3 bdi", 1)
	checkAllLooks(b, "shares-saved")
	b.CheckNoProblems()

	bob.RunPlain(t, "trust", annServes.ID(), "--as", "ann")
	ann.RunPlain(t, "stop")
	openPlace(b, "people")
	b.Await("that she has left", `/not nearby/.test(document.getElementById('people-list').textContent)`)
	chooseForDevice(b, "ann", "See shares")
	b.Await("why there is no list", `document.querySelector('.fv-problem')?.textContent.startsWith('This device does not answer.')`)
}

// A browser that can't reach the peer's disk saves the ticked files as an archive.
func TestArchiveKeepsPathsOfTicks(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	b := lab.StartChromium(t)
	ann := lab.NewPeer(t, "--no-lan")
	ann.Serve(t, "daemon")
	id := ann.Must(t, "add", writeCourse(t, ann)).Text("id")
	openWeb(t, b, ann)
	b.Run(`import('/ui/pictures.js').then(m => m.showFolder({ id: ` + lab.QuoteJS(id) + `, name: 'Holiday' }))`)
	tickBothSlides(b)
	checkSavedArchive(t, b, func() { b.Enter(".fv-download") }, bothSlides...)
	b.CheckNoProblems()
}

// An offer's picks keep their paths.
func TestOfferTakesTicksOfSeveralFolders(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	b := lab.StartChromium(t)
	flags, _ := lab.LANFlags(t)
	ann := lab.NewPeer(t, flags...)
	bob := lab.NewPeer(t, flags...)
	saved := t.TempDir()
	bob.Serve(t, "daemon", "--alias", "bob", "--folder", saved)
	openWeb(t, b, bob)
	openPlace(b, "send")
	ann.Start(t, "send", writeCourse(t, ann), "--to", "bob")
	b.Enter(`#inbox [aria-label="Look inside Course"]`)
	tickBothSlides(b)
	downloadTicked(b)
	b.Await("the end of the download", `/2 of 5 files/.test(document.querySelector('.past')?.textContent)`)
	b.Await("no warning", `document.querySelector('.past .result.good')?.textContent.startsWith('2 of 5 files') && !/Only/.test(document.body.innerText)`)

	for _, file := range bothSlides {
		lab.CheckSameFile(t, filepath.Join(ann.Dir, "Course", file), filepath.Join(saved, "Course", file))
	}
}
