package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/testset"
)

// Files that are dropped together must appear as one task with one Cancel button. Errors must remain visible
// until the user dismisses them, and leaving the page must not silently lose anything.
func TestPageCopiesManyFiles(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := startBrowser(t)
	here := newPeer(t, loopback...)
	folder, from := filepath.Join(here.dir, "p2pshare"), filepath.Join(here.dir, "from")
	var files []string
	for i := range 40 {
		files = append(files, filepath.Join(from, fmt.Sprintf("%02d.txt", i)))
		writeRandom(t, files[i], 100, files[i])
	}
	writeRandom(t, filepath.Join(from, "photos", "day", "a.jpg"), 100, "a")
	writeRandom(t, filepath.Join(from, "photos", "b\u202egpj.exe"), 100, "b") // refused because of the right-to-left mark
	photos := filepath.Join(from, "photos")
	here.serve(t, "daemon", "--folder", folder)
	b.screen(1280, 720, false, "light")
	openPage(t, b, here)
	// hold delays all uploads except the first n until release is called.
	hold := func(n int) {
		b.run(fmt.Sprintf(`{ const send = XMLHttpRequest.prototype.send; let n = %d; const held = []
			XMLHttpRequest.prototype.send = function (file) { n-- > 0 ? send.call(this, file) : held.push(() => send.call(this, file)) }
			window.release = () => { XMLHttpRequest.prototype.send = send; held.forEach(go => go()) } }`, n))
	}
	row := `document.querySelector('#sharing li')`

	hold(10)
	b.dropFiles(append(files, photos)...)
	b.await("how many there are", `/^10 of 42 files/.test(`+row+`?.querySelector('.meta').textContent) && document.querySelectorAll('#sharing li').length === 1`)
	b.run(`release()`)
	b.await("what is missing", `/^1 file is missing$/.test(`+row+`.querySelector('.meta.bad')?.textContent) &&
		/b\\u\{202e\}gpj.exe.*an invisible character/.test(`+row+`.querySelector('.inner').textContent)`)
	b.await("all else", `document.querySelectorAll('#shares-list li').length === 41`)
	sameFile(t, filepath.Join(photos, "day", "a.jpg"), filepath.Join(folder, "photos", "day", "a.jpg"))
	b.run(`[...document.querySelectorAll('#sharing button')].find(e => e.textContent === 'Dismiss').click()`)
	b.await("no row", `!`+row)

	// Cancel must end the remaining uploads.
	hold(1)
	b.dropFiles(files...)
	b.await("the question", `/^00.txt and 39 more are already shared/.test(document.querySelector('dialog[open] h2')?.textContent)`)
	b.run(`document.querySelector('dialog button[value=yes]').click()`)
	b.await("the first", `/^1 of 40/.test(`+row+`?.querySelector('.meta').textContent)`)
	b.run(row + `.querySelector('button').click()`)
	b.await("no row", `!`+row)
	b.run(`release()`)

	// The browser must ask before the user leaves the page during a task. Afterwards, the page must list
	// unfinished tasks, and their incomplete copies must be deleted.
	film := filepath.Join(from, "film")
	writeRandom(t, filepath.Join(film, "1.mkv"), 1000, "1")
	writeRandom(t, filepath.Join(film, "2.mkv"), 1000, "2")
	hold(1)
	b.dropFiles(film)
	b.await("the half", `/^1 of 2/.test(`+row+`?.querySelector('.meta').textContent)`)
	b.must("Input.dispatchMouseEvent", event{"type": "mousePressed", "x": 600, "y": 20, "button": "left", "clickCount": 1}, nil)
	b.must("Input.dispatchMouseEvent", event{"type": "mouseReleased", "x": 600, "y": 20, "button": "left", "clickCount": 1}, nil)
	b.run(`setTimeout(() => location.reload())`)
	select {
	case <-b.leaving:
	case <-time.After(browserMax):
		t.Fatal("the page is left in the middle of a copy without a question")
	}
	b.must("Page.handleJavaScriptDialog", event{"accept": true}, nil)
	b.await("its name", `/film.*was not finished/.test(`+row+`?.textContent)`)
	for deadline := time.Now().Add(browserMax); exists(filepath.Join(folder, "film")); time.Sleep(30 * time.Millisecond) {
		if time.Now().After(deadline) {
			entries, err := os.ReadDir(filepath.Join(folder, "film"))
			t.Fatalf("the half of it stays: %v, %v", entries, err)
		}
	}
}
