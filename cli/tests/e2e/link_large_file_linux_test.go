package e2e

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestLargeFileInBrowsers downloads a file that Firefox needs more than a second to copy to the downloads. The
// page must keep its own copy until then. With TESTS=soak it downloads 2 GB, also in Chromium, and all processes
// of the browser together may use 300 MB more than before.
func TestLargeFileInBrowsers(t *testing.T) {
	lab.ParallelIfShort(t)
	testset.Long(t, "browsers and network namespaces")
	names := []string{"Firefox"}
	if testset.Soak() {
		names = append(names, "Chromium")
	}
	size := int64(testset.Count(0, 100*lab.MiB, 2e9))
	inet := lab.NewNetwork(t).Internet()
	ann := lab.NewPeer(t, "--no-lan", "--no-dht", "--web-page", hostPage(inet))
	ann.Netns = inet.PublicHost("ann", "44.0.0.30")
	film := filepath.Join(ann.Dir, "film.mkv")
	lab.WriteRandom(t, film, size, "film")
	send, link := sendLink(t, ann, "film.mkv", "--receivers", "2")
	for i, name := range names {
		t.Run(name, func(t *testing.T) {
			v := lab.Browsers[name](t, inet.PublicHost(name, fmt.Sprint("44.0.0.", 40+i)), t.TempDir())
			downloads := t.TempDir()
			v.SaveTo(downloads)
			visit(v, link)
			v.Await("the offer", button("Download"))
			v.Run(`globalThis.showSaveFilePicker = undefined`) // headless browsers have no dialog for it
			before, cpu := lab.BrowserUsage(v)
			sender := send.CPU(t)
			began := time.Now()
			peak := int64(0)
			click(v, "Download")
			for done := false; !done; {
				select {
				case <-v.Saves():
					done = true
				case <-time.After(time.Second): // each look takes 50 ms
					now, _ := lab.BrowserUsage(v)
					peak = max(peak, now)
				}
				if time.Since(began) > time.Duration(size/lab.MiB)*4*time.Second { // the machine may be busy
					t.Fatalf("the download takes too long; the page says:\n%s\n%s", v.Text(`document.body.innerText`), v.Log())
				}
			}
			took := time.Since(began).Seconds()
			_, cpuAfter := lab.BrowserUsage(v)
			lab.CheckSame(t, film, filepath.Join(downloads, "film.mkv"))
			t.Logf("%.1f MB/s; memory %d MB before, at most %d MB; processor time %v in the browser, %v in the sender",
				float64(size)/took/1e6, before/1e6, peak/1e6, cpuAfter-cpu, send.CPU(t)-sender)
			if peak-before > 300e6 {
				t.Errorf("the download needs %d MB of memory, want at most 300", (peak-before)/1e6)
			}
		})
	}
}
