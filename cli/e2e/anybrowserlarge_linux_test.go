package e2e

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/testset"
)

// TestLargeFileInBrowsers downloads a file that Firefox needs more than a second to copy to the downloads. The
// page must keep its own copy until then. With TESTS=soak it downloads 2 GB, also in Chromium, and all processes
// of the browser together may use 300 MB more than before.
func TestLargeFileInBrowsers(t *testing.T) {
	parallelIfShort(t)
	testset.Long(t, "browsers and network namespaces")
	names := []string{"Firefox"}
	if testset.Soak() {
		names = append(names, "Chromium")
	}
	size := int64(testset.Count(0, 100*mib, 2e9))
	inet := newLab(t).internet()
	ann := newPeer(t, "--no-lan", "--no-dht", "--web-page", inet.hostPage())
	ann.netns = inet.public("ann", "44.0.0.30")
	film := filepath.Join(ann.dir, "film.mkv")
	writeRandom(t, film, size, "film")
	send, link := ann.webLink(t, "film.mkv", "--receivers", "2")
	for i, name := range names {
		t.Run(name, func(t *testing.T) {
			v := visitors[name](t, inet.public(name, fmt.Sprint("44.0.0.", 40+i)), t.TempDir())
			downloads := t.TempDir()
			v.saveTo(downloads)
			visit(v, link)
			v.await("the offer", button("Download"))
			v.run(`globalThis.showSaveFilePicker = undefined`) // headless browsers have no dialog for it
			before, cpu := browserUse(v)
			sender, began, peak := send.cpu(t), time.Now(), int64(0)
			click(v, "Download")
			for done := false; !done; {
				select {
				case <-v.saves():
					done = true
				case <-time.After(time.Second): // each look takes 50 ms
					now, _ := browserUse(v)
					peak = max(peak, now)
				}
				if time.Since(began) > time.Duration(size/mib)*4*time.Second { // the machine may be busy
					t.Fatalf("the download takes too long; the page says:\n%s\n%s", v.text(`document.body.innerText`), v.log())
				}
			}
			took := time.Since(began).Seconds()
			_, cpuAfter := browserUse(v)
			same(t, film, filepath.Join(downloads, "film.mkv"))
			t.Logf("%.1f MB/s; memory %d MB before, at most %d MB; processor time %v in the browser, %v in the sender",
				float64(size)/took/1e6, before/1e6, peak/1e6, cpuAfter-cpu, send.cpu(t)-sender)
			if peak-before > 300e6 {
				t.Errorf("the download needs %d MB of memory, want at most 300", (peak-before)/1e6)
			}
		})
	}
}
