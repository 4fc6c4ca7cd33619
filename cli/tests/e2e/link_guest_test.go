package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// A phone without p2pshare sends several files at once through a browser link. Refused files must be reported
// before they are sent, and must not delay the others.
func TestGuestSendsFilesByBrowser(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	b := lab.StartChromium(t)
	p := lab.NewPeer(t, "--no-lan")
	into := t.TempDir()
	from := t.TempDir()
	host := p.Start(t, "serve-link", "--receive", into, "--receive-max", "4M", "--address", "127.0.0.1")
	link := host.Await(t, "the link", func(e lab.Event) bool { return e.Text("event") == "serving" }).Text("url")
	var files []string
	for name, size := range map[string]int64{"a film.mp4": 3 * 1024 * lab.KiB, "picture.jpg": 100 * lab.KiB, "large.iso": 5 * 1024 * lab.KiB, ".hidden": 10, "z.txt": 0} {
		files = append(files, filepath.Join(from, name))
		lab.WriteRandom(t, files[len(files)-1], size, name)
	}
	setScreen(b, 360, 740, true, "light")
	b.Open(link)
	b.Await("the page", `document.querySelector('h1')?.textContent.startsWith('Send files')`)
	b.ChooseFiles("#send input", files...)
	b.Run(`document.querySelector('#send button').click()`)
	b.Await("the end", `document.getElementById('sent').textContent === '3 files have arrived. 2 not.'`)
	checkAllLooks(b, "guest")
	for name, want := range map[string]string{"a film.mp4": "3.1 MB, arrived", "z.txt": "0 B, arrived", "large.iso": "Not sent. A file can have up to 4.2 MB.",
		".hidden": "Not sent. Files with this name are not accepted. Rename it, then choose it again."} {
		row := `[...document.querySelectorAll('#sending li')].find(e => e.querySelector('bdi').textContent === ` + lab.QuoteJS(name) + `)`
		if got := b.Text(row + `.querySelector('small').textContent`); got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
	for _, name := range []string{"a film.mp4", "picture.jpg", "z.txt"} {
		lab.CheckSameFile(t, filepath.Join(from, name), filepath.Join(into, name))
	}
	if all, err := os.ReadDir(into); err != nil || len(all) != 3 {
		t.Errorf("the directory holds %v, %v", all, err)
	}
	var wide bool
	b.Eval(`document.documentElement.scrollWidth > innerWidth`, &wide)
	if wide {
		t.Error("the page is wider than the phone")
	}

	// The phone loses its Wi-Fi after a file has arrived, but before it gets the response.
	last := filepath.Join(from, "last.jpg")
	lab.WriteRandom(t, last, 10*lab.KiB, "last")
	b.Run(`{ const send = XMLHttpRequest.prototype.send; XMLHttpRequest.prototype.send = function (file) { this.onload = this.onerror; send.call(this, file) } }`)
	b.ChooseFiles("#send input", last)
	b.Run(`document.querySelector('#send button').click()`)
	b.Await("the end of the last", `/^4 files have arrived/.test(document.getElementById('sent').textContent)`)
	if all, err := os.ReadDir(into); err != nil || len(all) != 4 {
		t.Errorf("the directory holds %v, %v", all, err)
	}
	host.End(t, os.Interrupt)
}
