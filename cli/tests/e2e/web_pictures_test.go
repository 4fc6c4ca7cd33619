package e2e

import (
	"archive/zip"
	"bytes"
	"fmt"
	"image/jpeg"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// gridIsFilled is true when every picture of the grid that is in sight has its thumbnail.
const gridIsFilled = `(icons => icons.length && icons.every(e => e.querySelector('img')))([...document.querySelectorAll('div.fv .fv-grid .fv-picture')]
	.filter(e => e.getBoundingClientRect().top < (e.closest('dialog')?.getBoundingClientRect().bottom ?? innerHeight) - 2))`

// holidayPhoto returns a name that sorts differently by bytes and by numbers, and that is special in a pattern.
func holidayPhoto(n int) string { return fmt.Sprintf("IMG [%d].jpg", n) }

// paintHoliday creates a folder with 40 photos, and a subfolder with a text.
func paintHoliday(t *testing.T, p *lab.Peer) string {
	dir := filepath.Join(p.Dir, "Holiday")
	lab.NoError(t, os.MkdirAll(filepath.Join(dir, "notes"), 0o755))
	lab.WriteRandom(t, filepath.Join(dir, "notes", "route.txt"), 100, "route")
	for n := 1; n <= 40; n++ {
		var photo bytes.Buffer
		lab.NoError(t, jpeg.Encode(&photo, lab.PaintHills(n), nil))
		lab.NoError(t, os.WriteFile(filepath.Join(dir, holidayPhoto(n)), photo.Bytes(), 0o644))
	}
	return dir
}

func serveToGuests(t testing.TB, p *lab.Peer, path string) (link string) {
	return p.Start(t, "serve-link", path, "--address", "127.0.0.1").Await(t, "the link", func(e lab.Event) bool { return e.Text("event") == "serving" }).Text("url")
}

var fivePhotos = []string{holidayPhoto(1), holidayPhoto(2), holidayPhoto(3), holidayPhoto(4), holidayPhoto(6)}

// tickFive ticks fivePhotos by keyboard, the last one in the viewer.
func tickFive(b *lab.Chromium) {
	b.T.Helper()
	b.Await("the thumbnails", gridIsFilled)
	b.TabTo(".fv-open")
	b.Press("ArrowRight", " ", "ArrowRight", "Shift+ArrowRight", "Shift+ArrowRight", "Enter", "ArrowRight", "ArrowRight")
	b.Await("the whole photo", `document.querySelector('.fv-stage > img[alt="IMG [6].jpg"]')?.naturalWidth === 480`)
	b.Press(" ", "Escape")
	awaitFocusOnPhoto(b, 6)
	b.Await("five ticks, and two stops for Tab", `/^Download 5\b/.test(document.querySelector('.fv-download').textContent) && document.querySelectorAll('.fv li [tabindex="0"]').length === 2`)
}

// awaitFocusOnPhoto waits for the last step of a viewer that closes.
func awaitFocusOnPhoto(b *lab.Chromium, n int) {
	b.T.Helper()
	b.Await("the focus on "+holidayPhoto(n), `document.activeElement.matches('.fv-open') && document.activeElement.textContent.startsWith(`+lab.QuoteJS(holidayPhoto(n))+`)`)
}

// checkSavedArchive calls save, which must download Holiday.zip with exactly these files.
func checkSavedArchive(t *testing.T, b *lab.Chromium, save func(), want ...string) {
	t.Helper()
	dir := t.TempDir()
	b.SaveTo(dir)
	save()
	b.AwaitSaved()
	archive, err := zip.OpenReader(filepath.Join(dir, "Holiday.zip"))
	lab.NoError(t, err)
	defer archive.Close()
	var names []string
	for _, f := range archive.File {
		names = append(names, f.Name)
	}
	if !slices.Equal(names, want) {
		t.Errorf("the archive has %q, want %q", names, want)
	}
}

func TestGuestPicksPhotos(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	b := lab.StartChromium(t)
	ann := lab.NewPeer(t, "--no-lan")
	setScreen(b, 390, 844, true, "light")
	b.Open(serveToGuests(t, ann, paintHoliday(t, ann)))
	b.Await("the thumbnails", gridIsFilled)
	if small, whole := b.CountRequests("format=thumbnail"), b.CountRequests("&look"); small > 21 || whole > 0 {
		t.Errorf("the first screen loads %d thumbnails and %d photos", small, whole)
	}
	tickFive(b)
	b.Await("the remark on the button", `document.querySelector('.fv-download').textContent === 'Download 5 (not encrypted)'`)
	checkAllLooks(b, "photos-guest")

	b.Press("Enter")
	b.Await("the photo", `document.querySelector('.fv-stage > img')?.naturalWidth === 480`)
	for i, kind := range []string{"touchStart", "touchMove", "touchEnd"} {
		b.Must("Input.dispatchTouchEvent", lab.Event{"type": kind, "touchPoints": []lab.Event{{"x": 600 - 100*i, "y": 300}}}, nil)
	}
	b.Await("the next photo after a swipe", `document.querySelector('.fv-top p > span').textContent === '7 of 40'`)
	checkAllLooks(b, "photos-viewer")
	b.Press("Escape")
	awaitFocusOnPhoto(b, 7)
	checkSavedArchive(t, b, func() { b.Enter(".fv-download") }, fivePhotos...)
	b.Run(`document.querySelector('.fv-open').click()`)
	b.Await("the subfolder", `document.querySelector('div.fv .fv-list bdi')?.textContent === 'route.txt'`)
	b.Run(`document.querySelector('.fv li .fv-tick').click()`)
	checkSavedArchive(t, b, func() { b.Enter(".fv-download") }, append(slices.Clone(fivePhotos), "notes/route.txt")...)
	b.CheckNoProblems()

	b.Must("Emulation.setScriptExecutionDisabled", lab.Event{"value": true}, nil)
	b.Must("Page.reload", nil, nil)
	b.Await("thumbnails without scripts", `document.querySelector('form.fv img')?.naturalWidth > 0`)
	b.TabTo(".fv-tick")
	checkSavedArchive(t, b, func() { b.Press(" ", "Shift+Tab", "Enter") }, holidayPhoto(10))
}

func TestGuestsPickIsInTheActivity(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	t.Run("encrypted", func(t *testing.T) {
		checkGuestsPick(t, func(b *lab.Chromium) {
			tickFive(b)
			b.SaveTo(t.TempDir())
			b.Enter(".fv-download")
			b.AwaitSaved()
		})
	})
	t.Run("not encrypted", func(t *testing.T) {
		checkGuestsPick(t, func(b *lab.Chromium) {
			b.Await("the encrypted page", `document.querySelector('aside button')`)
			b.Run(`document.querySelector('aside button').click()`)
			b.Await("the plain page", `location.pathname === '/'`)
			tickFive(b)
			checkSavedArchive(t, b, func() { b.Enter(".fv-download") }, fivePhotos...)
		})
	})
}

// checkGuestsPick checks what the sender learns when a guest saves five photos.
func checkGuestsPick(t *testing.T, saveFive func(*lab.Chromium)) {
	hosts := lab.NewNetwork(t).LAN(2)
	ann := lab.NewPeer(t)
	ann.Netns = hosts[0]
	b := lab.StartChromiumIn(t, hosts[1])
	send := ann.Start(t, "send", paintHoliday(t, ann), "--link")
	b.Open(send.Await(t, "the link", func(e lab.Event) bool { return e.Text("link") != "" }).Text("link"))
	saveFive(b)
	// The sender counts files only when the browser has closed the connection, which may be after it has saved them.
	send.Await(t, "the guest's pick", func(e lab.Event) bool { return strings.Contains(e.Text("message"), "has 5 of 41 files") })
	send.End(t, os.Interrupt)
	ann.Start(t, "transfers", "--history").Await(t, "5 of 41", func(e lab.Event) bool {
		tally, _ := e["tally"].(map[string]any)
		return fmt.Sprint(tally["files"], " of ", tally["of"]) == "5 of 41"
	})
}

func TestNeighborPicksPhotos(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	b := lab.StartChromium(t)
	flags, _ := lab.LANFlags(t)
	ann := lab.NewPeer(t, flags...)
	bob := lab.NewPeer(t, flags...)
	saved := t.TempDir()
	ann.Serve(t, "daemon", "--alias", "ann")
	bob.Serve(t, "daemon", "--alias", "bob", "--folder", saved)
	holiday := paintHoliday(t, ann)
	ann.Must(t, "add", holiday)
	downloadFive := func(into string) {
		t.Helper()
		b.Enter(".fv-download")
		b.Await("the end of the dialog", `!document.querySelector('dialog[open]')`)
		for _, name := range fivePhotos {
			for deadline := time.Now().Add(lab.BrowserMax); time.Now().Before(deadline); lab.Pause(t.Context(), lab.LookEvery) {
				if _, err := os.Stat(filepath.Join(into, name)); err == nil {
					break
				}
			}
			lab.CheckSameFile(t, filepath.Join(holiday, name), filepath.Join(into, name))
		}
		if photos, _ := filepath.Glob(filepath.Join(into, "*.jpg")); len(photos) != len(fivePhotos) {
			t.Errorf("downloaded %q", photos)
		}
	}
	setScreen(b, 1280, 720, false, "light")
	openWeb(t, b, bob)
	openPlace(b, "people")
	openShares(b, "ann", 1)
	openFolder(b, "Holiday")
	b.Run(`document.getElementById('dialog-h').focus()`) // tickFive begins before the list
	tickFive(b)
	checkAllLooks(b, "photos-neighbor")
	downloadFive(filepath.Join(saved, "Holiday"))
	b.Await("the end of the download", `document.querySelector('.past a.button')`)
	b.Enter(".past a.button")
	b.Await("only the saved photos", `document.querySelectorAll('dialog[open] .fv li').length === 5`)
	b.Await("their pictures, because the files are deleted next", `[...document.querySelectorAll('dialog[open] .fv li')].every(li => li.querySelector('img')?.naturalWidth > 0)`)
	b.Press("Escape")

	lab.NoError(t, os.RemoveAll(filepath.Join(saved, "Holiday")))
	send := ann.Start(t, "send", holiday, "--to", "bob")
	b.Await("the number of files", `/41 files/.test(document.getElementById('inbox-list').textContent)`)
	checkAllLooks(b, "photos-offer")
	b.Enter(`#inbox [aria-label="Look inside Holiday"]`)
	tickFive(b)
	downloadFive(filepath.Join(saved, "Holiday"))
	send.Await(t, "the pick", func(e lab.Event) bool { return e.Text("event") == "delivered" && e["picked"] != nil })

	b.Run(`import('/ui/pictures.js').then(m => m.showFiles('many', Array.from({ length: 10000 }, (_, i) => ({ name: i + '.pdf', path: '/' + i, size: i }))))`)
	b.TabTo(".fv-open")
	b.Await("only the first of many rows", `document.querySelectorAll('.fv li').length < 500`)
	b.Press("End")
	b.Await("the last row", `document.activeElement.textContent.startsWith('9999.pdf')`)
	b.CheckNoProblems()

	b.Press("Escape")
	b.Run(`import('/ui/pictures.js').then(m => m.showOffer('trip', { id: 'unknown', count: 1, items: [{ name: 'trip', kind: 'dir', size: 5 }] }))`)
	b.Await("the items of an offer that can't be listed", `document.querySelector('dialog[open] .inner bdi')?.textContent === 'trip'`)
}
