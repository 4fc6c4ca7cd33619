package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestBrowsersCanBeControlled checks the parts of the drivers that other tests use: choose a file, and save
// it under another name. If those tests fail with a new browser, it shows whether the driver is the reason.
func TestBrowsersCanBeControlled(t *testing.T) {
	t.Parallel()
	testset.SoakOnly(t, "other tests use the same functions")
	inet := lab.NewNetwork(t).Internet()
	dir := t.TempDir()
	page, letter := filepath.Join(dir, "page.html"), filepath.Join(dir, "letter")
	lab.WriteRandom(t, letter, 10*lab.KiB, "letter")
	if err := os.WriteFile(page, []byte(`<!doctype html><input type=file><a download=copy.bin></a>`), 0o644); err != nil {
		t.Fatal(err)
	}
	for name, start := range lab.Browsers {
		t.Run(name, func(t *testing.T) {
			v := start(t, inet.Home(name, lab.Router{}).Host(name), t.TempDir())
			downloads := t.TempDir()
			v.SaveTo(downloads)
			v.Open("file://" + page)
			v.Await("the page", `document.querySelector('a')`)
			v.ChooseFiles("input", letter)
			if got := v.Text(`document.querySelector('input').files[0].name`); got != "letter" {
				t.Errorf("the chosen file is %q", got)
			}
			v.Run(`{ const a = document.querySelector('a'); a.href = URL.createObjectURL(document.querySelector('input').files[0]); a.click() }`)
			lab.AwaitSaved(t, v, letter, filepath.Join(downloads, "copy.bin"))
			if memory, cpu := lab.BrowserUsage(v); memory < 50*lab.MiB || cpu == 0 {
				t.Errorf("the browser uses %d bytes and %v of processor time", memory, cpu)
			}
		})
	}
}
