package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// Files that are dropped together must appear as one task with one Cancel button. Errors must remain visible
// until the user dismisses them, and leaving the page must not silently lose anything.
func TestPageCopiesManyFiles(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := lab.StartChromium(t)
	here := lab.NewPeer(t, lab.Loopback...)
	folder := filepath.Join(here.Dir, "p2pshare")
	from := filepath.Join(here.Dir, "from")
	var files []string
	for i := range 40 {
		files = append(files, filepath.Join(from, fmt.Sprintf("%02d.txt", i)))
		lab.WriteRandom(t, files[i], 100, files[i])
	}
	lab.WriteRandom(t, filepath.Join(from, "photos", "day", "a.jpg"), 100, "a")
	lab.WriteRandom(t, filepath.Join(from, "photos", "b\u202egpj.exe"), 100, "b") // refused because of the right-to-left mark
	photos := filepath.Join(from, "photos")
	here.Serve(t, "daemon", "--folder", folder)
	setScreen(b, 1280, 720, false, "light")
	openWeb(t, b, here)
	// hold delays all uploads except the first n until release is called.
	hold := func(n int) {
		b.Run(fmt.Sprintf(`{ const send = XMLHttpRequest.prototype.send; let n = %d; const held = []
			XMLHttpRequest.prototype.send = function (file) { n-- > 0 ? send.call(this, file) : held.push(() => send.call(this, file)) }
			window.release = () => { XMLHttpRequest.prototype.send = send; held.forEach(go => go()) } }`, n))
	}
	row := `document.querySelector('#sharing li')`

	hold(10)
	b.DropFiles(append(files, photos)...)
	b.Await("how many there are", `/^10 of 42 files/.test(`+row+`?.querySelector('.meta').textContent) && document.querySelectorAll('#sharing li').length === 1`)
	b.Run(`release()`)
	b.Await("what is missing", `/^1 file could not be copied$/.test(`+row+`.querySelector('.meta.bad')?.textContent) &&
		/b\\u\{202e\}gpj.exe.*an invisible character/.test(`+row+`.querySelector('.inner').textContent)`)
	b.Await("all else", `document.querySelectorAll('#shares-list li').length === 41`)
	lab.CheckSameFile(t, filepath.Join(photos, "day", "a.jpg"), filepath.Join(folder, "photos", "day", "a.jpg"))
	b.Run(`[...document.querySelectorAll('#sharing button')].find(e => e.textContent === '×').click()`)
	b.Await("no row", `!`+row)

	// Cancel must end the remaining uploads.
	hold(1)
	b.DropFiles(files...)
	b.Await("the question", `/^00.txt and 39 more are already shared/.test(document.querySelector('dialog[open] h2')?.textContent)`)
	b.Run(`document.querySelector('dialog button[value=yes]').click()`)
	b.Await("the first", `/^1 of 40/.test(`+row+`?.querySelector('.meta').textContent)`)
	b.Run(row + `.querySelector('button').click()`)
	b.Await("no row", `!`+row)
	b.Run(`release()`)

	// The browser must ask before the user leaves the page during a task. Afterwards, the page must list
	// unfinished tasks, and their incomplete copies must be deleted.
	film := filepath.Join(from, "film")
	lab.WriteRandom(t, filepath.Join(film, "1.mkv"), 1000, "1")
	lab.WriteRandom(t, filepath.Join(film, "2.mkv"), 1000, "2")
	hold(1)
	b.DropFiles(film)
	b.Await("the half", `/^1 of 2/.test(`+row+`?.querySelector('.meta').textContent)`)
	b.Must("Input.dispatchMouseEvent", lab.Event{"type": "mousePressed", "x": 600, "y": 20, "button": "left", "clickCount": 1}, nil)
	b.Must("Input.dispatchMouseEvent", lab.Event{"type": "mouseReleased", "x": 600, "y": 20, "button": "left", "clickCount": 1}, nil)
	b.Run(`setTimeout(() => location.reload())`)
	select {
	case <-b.Leaving():
	case <-time.After(lab.BrowserMax):
		t.Fatal("the page is left in the middle of a copy without a question")
	}
	b.Must("Page.handleJavaScriptDialog", lab.Event{"accept": true}, nil)
	b.Await("its name", `/film.*was not finished/.test(`+row+`?.textContent)`)
	for deadline := time.Now().Add(lab.BrowserMax); lab.Exists(filepath.Join(folder, "film")); time.Sleep(30 * time.Millisecond) {
		if time.Now().After(deadline) {
			entries, err := os.ReadDir(filepath.Join(folder, "film"))
			t.Fatalf("the half of it stays: %v, %v", entries, err)
		}
	}
}
