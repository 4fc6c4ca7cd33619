package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/testset"
)

// visitor is the browser of somebody without p2pshare: Chromium or Firefox.
type visitor interface {
	shownPage
	open(address string)
	reload() // also if the page asks whether to leave it
	chooseFiles(selector string, paths ...string)
	saveTo(dir string)      // sets the directory for downloads
	saves() <-chan struct{} // receives a token after each download
	id() int                // process ID
	reportTo(t testing.TB)  // sets the test that fails with the browser
	problemsSoFar() string  // console errors and exceptions
	log() string            // other messages on the console
}

func (b *browser) reload() {
	b.t.Helper()
	for len(b.loaded) > 0 {
		<-b.loaded
	}
	b.run(`setTimeout(() => location.reload())`)
	select {
	case <-b.leaving:
		b.must("Page.handleJavaScriptDialog", event{"accept": true}, nil)
	case <-b.loaded:
	case <-time.After(browserMax):
		b.t.Fatal("the page does not reload")
	}
}

func (b *browser) saves() <-chan struct{} { return b.saved }

func (b *browser) reportTo(t testing.TB) { b.t = t }

func (b *browser) id() int { return b.pid }

func (b *browser) log() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Join(b.logged, "\n")
}

// browserUse is the current memory and the processor time so far of all processes of a browser. Memory that
// several processes share counts once.
func browserUse(v visitor) (memory int64, cpu time.Duration) {
	for _, pid := range processTree(v.id()) {
		sizes, err := os.ReadFile(filepath.Join("/proc", pid, "smaps_rollup"))
		stat, err2 := os.ReadFile(filepath.Join("/proc", pid, "stat"))
		if err != nil || err2 != nil {
			continue // the process has ended
		}
		_, rest, _ := strings.Cut(string(sizes), "\nPss:")
		var kib int64
		fmt.Sscan(rest, &kib)
		memory += kib << 10
		cpu += cpuIn(string(stat))
	}
	return memory, cpu
}

// processTree returns a process and its descendants.
func processTree(pid int) (all []string) {
	all = []string{strconv.Itoa(pid)}
	for i := 0; i < len(all); i++ {
		lists, _ := filepath.Glob(filepath.Join("/proc", all[i], "task", "*", "children"))
		for _, path := range lists {
			list, _ := os.ReadFile(path)
			all = append(all, strings.Fields(string(list))...)
		}
	}
	return all
}

// comingChromium turns on restrictions that Chromium will have for everybody: pages may not change the ICE
// user name in SDP, and pages on the internet need permission for connections to the local network.
var comingChromium = []string{"--force-fieldtrials=WebRTC-NoSdpMangleUfrag/Enabled/",
	"--enable-features=LocalNetworkAccessChecks,LocalNetworkAccessChecksWebRTC"}

// visitors starts each of the browsers in a namespace, with its profile in an empty directory.
var visitors = map[string]func(t testing.TB, ns, profile string) visitor{
	"Chromium": func(t testing.TB, ns, profile string) visitor {
		t.Cleanup(func() { emptyProfile(t, profile) }) // runs after the browser was closed
		return startBrowserIn(t, ns, slices.Concat(comingChromium, []string{"--ignore-certificate-errors", "--user-data-dir=" + profile})...)
	},
	"Firefox": func(t testing.TB, ns, profile string) visitor { return startFirefox(t, ns, profile) },
}

// TestBrowsersCanBeControlled checks the parts of the drivers that other tests use: choose a file, and save
// it under another name. If those tests fail with a new browser, it shows whether the driver is the reason.
func TestBrowsersCanBeControlled(t *testing.T) {
	t.Parallel()
	testset.SoakOnly(t, "other tests use the same functions")
	inet := newLab(t).internet()
	dir := t.TempDir()
	page, letter := filepath.Join(dir, "page.html"), filepath.Join(dir, "letter")
	writeRandom(t, letter, 10*kib, "letter")
	if err := os.WriteFile(page, []byte(`<!doctype html><input type=file><a download=copy.bin></a>`), 0o644); err != nil {
		t.Fatal(err)
	}
	for name, start := range visitors {
		t.Run(name, func(t *testing.T) {
			v, downloads := start(t, inet.home(name, router{}).host(name), t.TempDir()), t.TempDir()
			v.saveTo(downloads)
			v.open("file://" + page)
			v.await("the page", `document.querySelector('a')`)
			v.chooseFiles("input", letter)
			if got := v.text(`document.querySelector('input').files[0].name`); got != "letter" {
				t.Errorf("the chosen file is %q", got)
			}
			v.run(`{ const a = document.querySelector('a'); a.href = URL.createObjectURL(document.querySelector('input').files[0]); a.click() }`)
			awaitSaved(t, v, letter, filepath.Join(downloads, "copy.bin"))
			if memory, cpu := browserUse(v); memory < 50*mib || cpu == 0 {
				t.Errorf("the browser uses %d bytes and %v of processor time", memory, cpu)
			}
		})
	}
}

// awaitSaved waits for the next download, and compares it with the original.
func awaitSaved(t testing.TB, v visitor, original, path string) {
	t.Helper()
	awaitDownload(t, v)
	same(t, original, path)
}

func awaitDownload(t testing.TB, v visitor) {
	t.Helper()
	select {
	case <-v.saves():
	case <-time.After(browserMax):
		t.Fatalf("nothing was saved; the page says:\n%s\nconsole:\n%s\n%s", v.text(`document.body.innerText`), v.problemsSoFar(), v.log())
	}
}
